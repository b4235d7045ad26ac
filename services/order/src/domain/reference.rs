//! Keeps the references of customers and of replacements apart from those of the shop's paid orders.

use super::order::Order;

const CUSTOMER_PREFIX: &str = "customer:";
const REPLACEMENT_PREFIX: &str = "replacement:";
/// The limit of `card::check_reference`, which payment-service applies too.
const CHARS_MAX: usize = 64;

/// A shop finds its own order by the reference in an event. If a customer could choose `A-1001`, a cheap order would
/// mark that one as paid. A reference that is too long with the prefix is cut, so that the order is still placed.
pub(crate) fn customers_reference(sent: &str) -> String {
    with_prefix(CUSTOMER_PREFIX, sent)
}

impl Order {
    /// For its events. With the reference of its original, a cancelled replacement would mark that one as cancelled.
    pub(crate) fn published_reference(&self) -> String {
        let is_own = match &self.original {
            Some(original) => original.reference.as_ref() != Some(&self.reference),
            None => self.replaces_order_id.is_none(),
        };
        if is_own {
            self.reference.clone()
        } else {
            with_prefix(REPLACEMENT_PREFIX, &self.reference)
        }
    }
}

fn with_prefix(prefix: &str, sent: &str) -> String {
    if sent.is_empty() {
        return String::new();
    }
    let prefixed = prefix.chars().chain(sent.chars());
    let prefixed: String = prefixed.take(CHARS_MAX).collect();
    prefixed.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use tercet_money::card::check_reference;

    use super::*;

    #[test]
    fn customers_reference_has_a_prefix_and_stays_valid() {
        assert_eq!(customers_reference(""), "");
        assert_eq!(customers_reference("A-1001"), "customer:A-1001");
        for longest in ["𝄞".repeat(64), "x".repeat(54) + " 123456789"] {
            let prefixed = customers_reference(&longest);
            assert!(prefixed.starts_with(CUSTOMER_PREFIX), "{prefixed}");
            assert_eq!(check_reference(&prefixed), Ok(()), "{prefixed}");
        }
    }
}
