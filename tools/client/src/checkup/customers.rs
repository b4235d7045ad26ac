//! What the settings of order-service let the role `customer` do.

use tercet_connect::Variables;
use tercet_order_model::{CANCEL_HOURS_VARIABLE, RESTRICT_CUSTOMERS_VARIABLE};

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
    if matches!(variables.flag(name), Ok(Some(true))) {
        format!("{name}: customers can only read, watch, authenticate and cancel")
    } else {
        format!("{name} is not on here: customers can order without your shipping costs and taxes")
    }
}

fn cancelling(variables: &Variables) -> String {
    let name = CANCEL_HOURS_VARIABLE;
    match variables.get(name) {
        Some(hours) => format!("{name}: customers can cancel for {hours} hours"),
        None => format!(
            "{name} is not set here: customers can cancel any order until it is claimed or shipped"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doctor_says_why_customers_should_be_restricted() {
        for (value, words) in [
            ("", "without your shipping"),
            ("false", "without your shipping"),
            ("true", "can only read"),
        ] {
            let variables = Variables::from_iter([(RESTRICT_CUSTOMERS_VARIABLE, value)]);
            let [check, _] = customer_rights(&variables);
            assert!(check.found.contains(words), "{check:?}");
        }
    }
}
