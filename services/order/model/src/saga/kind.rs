//! The kinds of sagas. A saga's row stores its kind, which names its list of steps.

use super::steps::{CANCEL, RETURN, Row, WITH_CHARGE, WITH_HOLD};

pub const PLACE_ORDER: &str = "place-order";
/// It has the steps of [`PLACE_ORDER`]. Only stored sagas have this kind.
pub const PLACE_WITH_REFERENCE: &str = "place-order-with-reference";
pub const PLACE_WITH_HOLD: &str = "place-order-with-hold";
pub const PLACE_FREE: &str = "place-free-order";
pub const CANCEL_ORDER: &str = "cancel-order";
pub const CANCEL_FREE: &str = "cancel-free-order";
pub const RETURN_LINES: &str = "return-lines";
pub const RETURN_FREE: &str = "return-free-lines";

/// The version of all kinds that place an order.
pub const PLACE_VERSION: u32 = version(WITH_CHARGE, version(WITH_HOLD, 1));
pub const CANCEL_VERSION: u32 = version(CANCEL, 1);
pub const RETURN_VERSION: u32 = version(RETURN, 1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Price {
    Paid,
    /// The steps of payment-service are left out.
    Free,
}

pub(super) const KINDS: [(&str, &[Row], Price); 8] = [
    (PLACE_ORDER, WITH_CHARGE, Price::Paid),
    (CANCEL_ORDER, CANCEL, Price::Paid),
    (PLACE_WITH_HOLD, WITH_HOLD, Price::Paid),
    (PLACE_WITH_REFERENCE, WITH_CHARGE, Price::Paid),
    (PLACE_FREE, WITH_CHARGE, Price::Free),
    (CANCEL_FREE, CANCEL, Price::Free),
    (RETURN_LINES, RETURN, Price::Paid),
    (RETURN_FREE, RETURN, Price::Free),
];

/// The version in which the newest of these steps was added.
const fn version(steps: &[Row], at_least: u32) -> u32 {
    match steps {
        [] => at_least,
        [step, rest @ ..] if step.since > at_least => version(rest, step.since),
        [_, rest @ ..] => version(rest, at_least),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_step_raises_the_version() {
        let old = WITH_CHARGE[0];
        assert_eq!(version(&[old, old], 1), 1);
        assert_eq!(version(&[old, old.since(3), old.since(2)], 1), 3);
    }
}
