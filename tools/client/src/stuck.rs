//! What an operator can do about a stuck saga. `tercet why`, `tercet saga show` and the console say the same.

use std::fmt::Display;

use tercet_order_model::saga::StepInfo;
use tercet_saga::{
    CALL_QUEUED, COMMAND_REJECTED, DECISION, DELAY, MAY_BE_BEHIND, NO_ACK, RESTORED, TIME_IS_UP,
};

use crate::view::WholeSagaView;

const UNKNOWN_DEFINITION: &str = "UNKNOWN_DEFINITION";
const CORRUPT_ROW: &str = "CORRUPT_ROW";
/// In the cause of [`CORRUPT_ROW`] if the row is sound, and the program ignores one of its fields.
const LOST_FIELD: &str = "this program would lose";
/// In the cause of a saga that is flagged because of its `Saga::DEADLINE`.
const DEADLINE_PASSED: &str = "the saga's deadline";
/// In the cause of a saga whose call another system keeps putting off.
const PUT_OFF: &str = "not now";
const RETRIED: &str =
    "it is still retried: an outcome of the outstanding command ends it at any time";

/// The way out for one saga.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Remedy {
    /// What happens without an operator.
    pub next: Option<&'static str>,
    pub advice: Option<String>,
}

/// Whether a saga with this stuck reason cannot be run at all: it sends no command, and applies no outcome.
pub fn is_unrunnable(reason: &str) -> bool {
    matches!(reason, UNKNOWN_DEFINITION | CORRUPT_ROW)
}

/// For the saga of an order. `step` is its name, and whether its undo is outstanding.
pub fn remedy_of_order(
    id: impl Display,
    reason: &str,
    step: (&str, bool),
    is_captured: bool,
) -> Remedy {
    Stuck::of_order(&id.to_string(), reason, step, is_captured).remedy()
}

/// For any saga. `None` unless it is stuck.
pub fn remedy_of_saga(whole: &WholeSagaView) -> Option<Remedy> {
    let saga = &whole.saga;
    if saga.stuck_reason.is_empty() || !saga.is_live() {
        return None;
    }
    let (id, reason) = (&saga.saga_id, &saga.stuck_reason);
    if saga.is_of_an_order() {
        let step = (saga.step.as_str(), saga.is_backward());
        return Some(remedy_of_order(id, reason, step, true));
    }
    let outline = whole.outline.as_ref();
    let stuck = Stuck {
        id,
        reason,
        is_backward: saga.is_backward(),
        program: whole.participant().unwrap_or("its participant"),
        can_compensate: outline.is_some_and(|outline| outline.can_compensate),
        can_skip: outline.is_some_and(|outline| outline.can_skip),
        is_captured: None,
        awaited: whole
            .waiting_reason()
            .filter(|reason| *reason != CALL_QUEUED),
        cause: &whole.stuck_cause,
    };
    Some(stuck.remedy())
}

/// What the remedy depends on.
pub(crate) struct Stuck<'a> {
    pub(crate) id: &'a str,
    pub(crate) reason: &'a str,
    pub(crate) is_backward: bool,
    /// The one that has the outstanding command.
    pub(crate) program: &'a str,
    pub(crate) can_compensate: bool,
    pub(crate) can_skip: bool,
    /// Whether its order's money was captured. `None` if it has no order.
    pub(crate) is_captured: Option<bool>,
    /// What its participant has reported that it waits for.
    pub(crate) awaited: Option<&'a str>,
    /// The reason with its text, if that is known.
    pub(crate) cause: &'a str,
}

impl<'a> Stuck<'a> {
    pub(crate) fn of_order(
        id: &'a str,
        reason: &'a str,
        (step, is_backward): (&str, bool),
        is_captured: bool,
    ) -> Self {
        let step = StepInfo::find(step);
        Self {
            id,
            reason,
            is_backward,
            program: step.map_or("its participant", |step| step.service.facts().program),
            can_compensate: !is_backward && step.is_some_and(StepInfo::is_before_pivot),
            can_skip: false,
            is_captured: Some(is_captured),
            awaited: None,
            cause: reason,
        }
    }

    pub(crate) fn remedy(&self) -> Remedy {
        let next = match self.reason {
            RESTORED | MAY_BE_BEHIND | UNKNOWN_DEFINITION | CORRUPT_ROW => None,
            NO_ACK | TIME_IS_UP | COMMAND_REJECTED => Some(RETRIED),
            // A participant of the SDK answers every resend with the refusal that it has stored.
            _ if self.is_captured.is_none() && !self.is_backward => None,
            _ => Some(RETRIED),
        };
        let id = self.id;
        let effect = if self.is_backward {
            "leaves this undo to you, and runs the earlier ones"
        } else {
            "continues without this step"
        };
        let skip = format!(
            "; or check at its participant that it has not taken effect, then `tercet saga skip {id} --reason WHY` {effect}"
        );
        let skip = if self.can_skip { skip.as_str() } else { "" };
        let advice = self
            .own_saga_advice()
            .or_else(|| self.advice())
            .map(|advice| advice + skip);
        Remedy { next, advice }
    }

    /// For the causes that only a saga without an order has.
    fn own_saga_advice(&self) -> Option<String> {
        let Self { id, program, .. } = *self;
        let continues =
            format!("then it continues, immediately with `tercet saga retry {id} --reason WHY`");
        Some(match (self.reason, self.awaited) {
            _ if self.is_captured.is_some() => return None,
            (CORRUPT_ROW, _) if self.cause.contains(LOST_FIELD) => format!(
                "leave its row as it is: roll the orchestrator back, or deploy one that reads the field with \
                 #[serde(alias)] or lists it in DROPPED_FIELDS; {continues}"
            ),
            (COMMAND_REJECTED, _) => format!(
                "{program} rejects the command: its log and `tercet saga show {id}` say why; if a deployment has \
                 changed the handler or its argument, roll it back or deploy a fix; {continues}"
            ),
            (TIME_IS_UP, _) if self.cause.contains(DEADLINE_PASSED) => format!(
                "it has reached its pivot, so it cannot be undone, and continues late; find out why {program} is slow"
            ),
            (TIME_IS_UP, _) if self.cause.contains(PUT_OFF) => format!(
                "the system that {program} calls keeps answering \"not now\" (HTTP 429) for this call: find out why"
            ),
            (MAY_BE_BEHIND, _) => format!(
                "its database was restored, so check what happened in the lost time: give a lost decision again in \
                 your application, repeat a lost cancel with `tercet saga compensate {id} --reason WHY`, or let its \
                 limits and refusals count again with `tercet saga retry {id} --reason WHY`"
            ),
            (TIME_IS_UP, Some(sleep @ (DELAY | DECISION))) => format!(
                "the step after its {} fails: fix the error that `tercet saga show {id}` names; {continues}",
                if sleep == DELAY { "delay" } else { "wait" }
            ),
            (TIME_IS_UP, Some(awaited)) if !self.can_compensate && !self.is_backward => format!(
                "{program} still waits for {awaited}, and this step cannot be undone: find out its result and \
                 report it to {program}, then the saga continues"
            ),
            _ => return None,
        })
    }

    fn advice(&self) -> Option<String> {
        let Self {
            id,
            reason,
            program,
            ..
        } = *self;
        let retry = format!("`tercet saga retry {id} --reason WHY`");
        let restored =
            "a database was restored to an older state, and the participant has undone this step";
        Some(match (reason, self.is_captured) {
            (RESTORED, _) if self.can_compensate => {
                format!("{restored}: `tercet saga compensate {id} --reason WHY` undoes the rest")
            }
            // The recovery and the audit leave out an order whose saga was closed.
            (RESTORED, Some(_)) => format!(
                "{restored}: run `tercet recover` first; only if it leaves this saga, settle the other steps at \
                 their participants, then end it with `tercet saga close`"
            ),
            (RESTORED, None) => format!(
                "{restored}: settle the other steps at their participants, then end it with `tercet saga close`"
            ),
            (UNKNOWN_DEFINITION, Some(_)) => {
                "start an order-service that has the definition it was started with".to_owned()
            }
            (UNKNOWN_DEFINITION, None) => {
                "start an orchestrator that has the version it was started with".to_owned()
            }
            (CORRUPT_ROW, _) => format!(
                "if it began with a deployment or a rollback, undo that; otherwise repair the row {id} of the table \
                 sagas: its log says what is wrong; then it continues, immediately with {retry}"
            ),
            (NO_ACK | TIME_IS_UP, _) => format!(
                "find out why {program} fails or does not answer; then it continues, immediately with {retry}"
            ),
            (COMMAND_REJECTED, _) => {
                format!(
                    "{program} rejects the command: its log and `tercet saga show {id}` say why"
                )
            }
            (_, None) => {
                format!("remove the cause that {program} reports, then {retry} runs it again")
            }
            (_, Some(false)) if self.is_backward => format!(
                "no captured money is recorded, so there is no refund to settle: remove the cause that {program} \
                 reports (tercet explain {reason}), and the saga continues"
            ),
            (_, Some(true)) if self.is_backward => {
                "settle it with the card processor: once the refund is allowed, the saga continues, so do not pay \
                 the customer in another way"
                    .to_owned()
            }
            (_, Some(_)) => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compensation_is_advised_only_before_the_pivot() {
        let advice = |step| {
            remedy_of_order(7, RESTORED, (step, false), true)
                .advice
                .unwrap()
        };
        assert!(advice("charge-payment").contains("saga compensate 7"));
        for step in ["commit-stock", "confirm-order", "of-a-later-version"] {
            assert!(!advice(step).contains("compensate"), "{step}");
            assert!(advice(step).contains("`tercet recover` first"), "{step}");
        }
    }
}
