//! Why the service would refuse an action on a saga, for buttons and previews.

use tercet_client::{admin::End, view::WholeSagaView};
use tercet_contracts::saga::v1::saga::Status;
use tercet_order_model::saga::{StepInfo, awaits_answer, is_returning};

pub(crate) fn retry_refusal(whole: &WholeSagaView) -> Option<&'static str> {
    (!whole.saga.is_live()).then_some("The saga is finished.")
}

pub(crate) fn compensate_refusal(whole: &WholeSagaView) -> Option<&'static str> {
    let saga = &whole.saga;
    let is_compensating = saga.saga_status() == Status::Compensating;
    let is_at_pivot = (whole.outline.as_ref()).is_some_and(|outline| !outline.can_compensate);
    change_refusal(whole)
        .or(is_compensating.then_some("The saga is being compensated already."))
        .or(is_at_pivot.then_some("The saga has reached its pivot, and can only go forward."))
}

/// `false` at a step that only another version of the program has.
pub(crate) fn has_order_reached_pivot(step: &str) -> bool {
    StepInfo::find(step).is_some_and(|step| !step.is_before_pivot())
}

pub(crate) fn skip_refusal(whole: &WholeSagaView) -> Option<&'static str> {
    let can_skip = (whole.outline.as_ref()).is_some_and(|outline| outline.can_skip);
    change_refusal(whole).or((!can_skip).then_some(
        "Only a stuck undo or step after the pivot can be skipped, and only if its orchestrator allows it.",
    ))
}

pub(crate) fn close_refusal(whole: &WholeSagaView) -> Option<&'static str> {
    let is_not_stuck = whole.saga.stuck_reason.is_empty();
    change_refusal(whole).or(is_not_stuck.then_some("The saga is not stuck, and may still finish."))
}

pub(crate) fn close_order_refusal(whole: &WholeSagaView, end: End) -> Option<&'static str> {
    let saga = &whole.saga;
    let undoes_a_return = is_returning(&saga.kind) && end == End::Undone;
    close_refusal(whole)
        .or(awaits_answer(&saga.stuck_reason).then_some(
            "Money or stock may still move. The saga continues when its participant has answered.",
        ))
        .or(undoes_a_return.then_some("A return can only be closed as done."))
}

/// Not for an order, which has its own rules for closing.
pub(crate) fn close_as_undone_refusal(whole: &WholeSagaView) -> Option<&'static str> {
    let is_past_pivot = whole.step().is_some_and(|step| step.class == "RETRIABLE");
    close_refusal(whole)
        .or(is_past_pivot.then_some("The saga's pivot is done, so it can only be closed as done."))
}

/// What prevents every action that needs the saga's definition.
fn change_refusal(whole: &WholeSagaView) -> Option<&'static str> {
    let lacks_definition = whole.outline.is_none();
    retry_refusal(whole).or(lacks_definition
        .then_some("The orchestrator lacks this version of the saga, or cannot read its row."))
}
