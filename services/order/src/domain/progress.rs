//! How far an order's saga has come, and the sentence that says so to a client.

use tercet_order_model::{
    domain::OrderState,
    saga::{
        self,
        steps::{CHALLENGE_OPEN, MARK_CANCELLING},
    },
};
use tercet_saga::Direction;
use time::OffsetDateTime;

pub(super) const CHALLENGE_STAGE: &str = "waiting for the customer to authenticate (3-D Secure)";

/// The current step of a saga. Its reasons are `UPPER_SNAKE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(crate) step: String,
    pub(crate) direction: Direction,
    /// Set while the participant reports a wait.
    pub(crate) waiting_reason: Option<String>,
    /// Set while the saga is stuck.
    pub(crate) stuck_reason: Option<String>,
    /// Set once the saga compensates.
    pub(crate) failure_reason: Option<String>,
    /// Set while the participant reports a wait: when a challenge that began with the step ends.
    pub(crate) challenge_until: Option<OffsetDateTime>,
    /// The saga's.
    pub(crate) version: i64,
}

impl Progress {
    fn waits_for_customer(&self) -> bool {
        self.waiting_reason.as_deref() == Some(CHALLENGE_OPEN) && self.stuck_reason.is_none()
    }
}

pub(crate) fn stage(
    state: OrderState,
    progress: Option<&Progress>,
    refund_failure: Option<&str>,
) -> String {
    let stage = stage_of_saga(state, progress);
    match refund_failure {
        Some(reason) => format!("{stage}; a refund failed, an operator must act ({reason})"),
        None if progress.is_some_and(Progress::waits_for_customer) => CHALLENGE_STAGE.to_owned(),
        None => stage,
    }
}

/// The state says enough about a finished order, except where a cancellation was refused.
fn stage_of_saga(state: OrderState, progress: Option<&Progress>) -> String {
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
    use tercet_order_model::saga::steps::{
        CHARGE_PAYMENT, COMMIT_STOCK, CONFIRM_ORDER, RESERVE_STOCK,
    };

    use super::*;

    fn at(step: &str, direction: Direction, stuck: Option<&str>) -> Progress {
        Progress {
            step: step.to_owned(),
            direction,
            stuck_reason: stuck.map(str::to_owned),
            waiting_reason: None,
            failure_reason: None,
            challenge_until: None,
            version: 1,
        }
    }

    fn pending(progress: &Progress) -> String {
        stage_of_saga(OrderState::Pending, Some(progress))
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
            stage_of_saga(OrderState::Confirmed, Some(&refused)),
            "confirmed; it could not be cancelled (CHARGE_DISPUTED)"
        );
    }

    #[test]
    fn finished_order_shows_its_state_only() {
        let last = at(CONFIRM_ORDER, Direction::Forward, None);
        assert_eq!(
            stage_of_saga(OrderState::Confirmed, Some(&last)),
            "confirmed"
        );
        assert_eq!(stage_of_saga(OrderState::Cancelled, None), "cancelled");
    }
}
