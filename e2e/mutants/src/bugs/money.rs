//! Money.

use crate::bug::{Bug, Unit};

pub(super) const BUGS: &[Bug] = &[
    Bug {
        name: "amounts in different currencies are added",
        file: "services/shared/money/src/amount.rs",
        before: "if left == right {",
        after: "if true {",
        test: Unit("amount::tests::different_currencies_cannot_be_added_or_subtracted"),
    },
    Bug {
        name: "an overflowing sum wraps around",
        file: "services/shared/money/src/amount.rs",
        before: "self.minor.checked_add(other.minor)",
        after: "Some(self.minor.wrapping_add(other.minor))",
        test: Unit("amount::tests::arithmetic_reports_overflow"),
    },
    Bug {
        name: "a fraction of a cent is parsed as cents",
        file: "services/shared/money/src/amount.rs",
        before: "if part.len() > exponent {",
        after: "if false {",
        test: Unit("amount::tests::parse_accepts_decimals_down_to_the_minor_unit_only"),
    },
];
