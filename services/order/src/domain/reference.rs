//! Keeps the references that customers choose apart from the shop's.

const CUSTOMER_PREFIX: &str = "customer:";
/// The limit of `card::check_reference`, which payment-service applies too.
const CHARS_MAX: usize = 64;

/// A shop finds its own order by the reference in an event. If a customer could choose `A-1001`, a cheap order would
/// mark that one as paid. A reference that is too long with the prefix is cut, so that the order is still placed.
pub(crate) fn customers_reference(sent: &str) -> String {
    if sent.is_empty() {
        return String::new();
    }
    let marked = CUSTOMER_PREFIX.chars().chain(sent.chars());
    let marked: String = marked.take(CHARS_MAX).collect();
    marked.trim_end().to_owned()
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
            let marked = customers_reference(&longest);
            assert!(marked.starts_with(CUSTOMER_PREFIX), "{marked}");
            assert_eq!(check_reference(&marked), Ok(()), "{marked}");
        }
    }
}
