//! An order as clients see it, with a sentence that says what is happening to it.

use serde::{Deserialize, Serialize};
use tercet_order_model::saga::{self, cancel_order::MARK_CANCELLING};

use crate::layers::{
    domain::{Order, OrderState},
    store::{Progress, TrackedOrder},
};

const CHALLENGE: &str = "waiting for the customer to authenticate (3-D Secure)";

/// See the module. Stored as the response of an idempotency key, so that a repeated request gets the
/// same one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub order: Order,
    /// Readable text, for example "payment is being confirmed".
    pub stage: String,
}

impl Snapshot {
    pub(crate) fn waits_for_customer(&self) -> bool {
        self.stage == CHALLENGE
    }

    pub fn new(order: Order, progress: Option<&Progress>) -> Self {
        let stage = stage(order.state, progress);
        Self { order, stage }
    }
}

impl From<TrackedOrder> for Snapshot {
    fn from(tracked: TrackedOrder) -> Self {
        let Self { order, stage } = Self::new(tracked.order, tracked.progress.as_ref());
        let stage = match tracked.refund_failure {
            Some(reason) => format!("{stage}; a refund failed, an operator must act ({reason})"),
            None if tracked.revision.waits_for_customer => CHALLENGE.to_owned(),
            None => stage,
        };
        Self { order, stage }
    }
}

/// The state says enough about a finished order, except where a cancellation was refused.
fn stage(state: OrderState, progress: Option<&Progress>) -> String {
    match (state, progress) {
        (OrderState::Confirmed, Some(progress)) if progress.step == MARK_CANCELLING => {
            let reason = progress.failure_reason.as_deref().unwrap_or("unknown");
            format!("confirmed; it could not be cancelled ({reason})")
        }
        (OrderState::Confirmed, _) => "confirmed".to_owned(),
        (OrderState::Cancelled, _) => "cancelled".to_owned(),
        (OrderState::Pending, None) => "not started yet".to_owned(),
        (OrderState::Cancelling, None) => "being cancelled".to_owned(),
        (_, Some(progress)) => current_step(progress),
    }
}

fn current_step(progress: &Progress) -> String {
    let step = saga::stage(&progress.step, progress.direction);
    match &progress.stuck_reason {
        None => step,
        Some(reason) => format!("stuck, an operator must act: {step} ({reason})"),
    }
}

#[cfg(test)]
mod tests {
    use tercet_order_model::saga::place_order::{
        CHARGE_PAYMENT, COMMIT_STOCK, CONFIRM_ORDER, RESERVE_STOCK,
    };
    use tercet_saga::Direction;

    use super::*;

    fn at(step: &str, direction: Direction, stuck: Option<&str>) -> Progress {
        Progress {
            step: step.to_owned(),
            direction,
            stuck_reason: stuck.map(str::to_owned),
            failure_reason: None,
        }
    }

    fn pending(progress: &Progress) -> String {
        stage(OrderState::Pending, Some(progress))
    }

    #[test]
    fn pending_order_shows_its_current_step() {
        use Direction::{Backward, Forward};
        for (step, direction, expected) in [
            (RESERVE_STOCK, Forward, "stock is being reserved"),
            (CHARGE_PAYMENT, Forward, "payment is being confirmed"),
            (COMMIT_STOCK, Forward, "stock is being committed"),
            (CHARGE_PAYMENT, Backward, "payment is being refunded"),
            (RESERVE_STOCK, Backward, "stock is being released"),
            ("later-step", Forward, "later-step is running"),
        ] {
            assert_eq!(pending(&at(step, direction, None)), expected);
        }
    }

    #[test]
    fn stuck_order_shows_the_reason_and_that_an_operator_must_act() {
        let stuck = at(CHARGE_PAYMENT, Direction::Backward, Some("REFUND_REFUSED"));
        assert_eq!(
            pending(&stuck),
            "stuck, an operator must act: payment is being refunded (REFUND_REFUSED)"
        );
    }

    #[test]
    fn order_with_a_refused_cancellation_shows_the_reason() {
        let refused = Progress {
            failure_reason: Some("CHARGE_DISPUTED".to_owned()),
            ..at(MARK_CANCELLING, Direction::Backward, None)
        };
        assert_eq!(
            stage(OrderState::Confirmed, Some(&refused)),
            "confirmed; it could not be cancelled (CHARGE_DISPUTED)"
        );
    }

    #[test]
    fn finished_order_shows_its_state_only() {
        let last = at(CONFIRM_ORDER, Direction::Forward, None);
        assert_eq!(stage(OrderState::Confirmed, Some(&last)), "confirmed");
        assert_eq!(stage(OrderState::Cancelled, None), "cancelled");
    }
}
