//! What happens to a saga whose participant does not answer for long, and when.

use std::time::Duration;

use tercet_order_model::saga::budgets::{self, BEFORE_PIVOT};
use tercet_saga::Timing;

use super::Live;
use crate::{
    records::When,
    why::words::{moment, span},
};

impl Live<'_> {
    /// The end of the step's time budget, and its consequence. No row has order-service's settings, so the times are
    /// those of the defaults.
    pub(super) fn timeout(&self) -> String {
        let Some(step) = self.step else {
            let step = &self.saga.step;
            return format!(
                "this version of tercet does not have the step {step}, nor its time budget"
            );
        };
        if self.saga.waits_for_pending_refund() {
            return "the wait for a pending refund has no time budget".to_owned();
        }
        if self.saga.waits_for_customer() {
            let limit = budgets::CHALLENGE.variable;
            return format!("it goes on when the challenge ends, or is cancelled after {limit}");
        }
        let is_forward = !self.saga.is_backward();
        let (budget, setting) = match budgets::of_step(step.name).filter(|_| is_forward) {
            Some(it) => (
                Duration::from_secs(it.default_seconds.into()),
                format!("the default of {}", it.variable),
            ),
            None => (Timing::DEFAULT_BUDGET, "it has no setting".to_owned()),
        };
        let since = self.saga.step_since;
        let end = moment(When {
            at: since.at + budget,
            ..since
        });
        let ends = format!(
            "the step's time budget of {} ({setting}) ends at {end}",
            span(budget)
        );
        if is_forward && step.is_before_pivot() {
            let (variable, seconds) = (BEFORE_PIVOT.variable, BEFORE_PIVOT.default_seconds);
            format!(
                "{ends}; then the order is cancelled, also {} after it was placed (the default of {variable})",
                span(Duration::from_secs(seconds.into()))
            )
        } else {
            format!(
                "{ends}; from then on the saga is marked STUCK for an operator, and is still retried"
            )
        }
    }
}
