//! What the settings of order-service let the role `customer` do.

use tercet_connect::Variables;
use tercet_order_model::{
    CANCEL_HOURS_DEFAULT, CANCEL_HOURS_VARIABLE, RESTRICT_CUSTOMERS_VARIABLE,
};

use super::{Check, Purpose};

/// None is a warning, because order-service may have other variables than the command that checks it.
pub fn customer_rights(variables: &Variables) -> [Check; 2] {
    [
        Check::ok(Purpose::Running, "customers", ordering(variables)),
        Check::ok(Purpose::Running, "cancellations", cancelling(variables)),
    ]
}

fn ordering(variables: &Variables) -> String {
    let name = RESTRICT_CUSTOMERS_VARIABLE;
    if matches!(variables.flag(name), Ok(Some(false))) {
        format!("{name} is off here: customers can order without your shipping costs and taxes")
    } else {
        format!("{name}: customers can only read, watch, authenticate and cancel")
    }
}

fn cancelling(variables: &Variables) -> String {
    let (name, default) = (CANCEL_HOURS_VARIABLE, CANCEL_HOURS_DEFAULT.to_string());
    let hours = variables.get(name).unwrap_or(&default);
    format!("{name}: customers can cancel for {hours} h")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doctor_says_why_customers_should_be_restricted() {
        for (value, words) in [
            ("", "can only read"),
            ("false", "without your shipping"),
            ("true", "can only read"),
        ] {
            let variables = Variables::from_iter([(RESTRICT_CUSTOMERS_VARIABLE, value)]);
            let [check, _] = customer_rights(&variables);
            assert!(check.found.contains(words), "{check:?}");
        }
    }
}
