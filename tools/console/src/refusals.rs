//! Why the service would refuse an action on a saga, for buttons and previews.

use tercet_client::view::SagaView;
use tercet_contracts::saga::v1::saga::Status;
use tercet_order_model::saga::StepInfo;

pub(crate) fn retry_refusal(saga: &SagaView) -> Option<&'static str> {
    (!saga.is_live()).then_some("The saga is finished.")
}

/// At a step of another program or version, the service decides.
pub(crate) fn compensate_refusal(saga: &SagaView) -> Option<&'static str> {
    let is_compensating = saga.status() == Status::Compensating;
    let is_at_pivot = saga.is_of_an_order()
        && StepInfo::find(&saga.step).is_some_and(|step| !step.is_before_pivot());
    retry_refusal(saga)
        .or(is_compensating.then_some("The saga is being compensated already."))
        .or(is_at_pivot.then_some("The saga has reached its pivot, and can only go forward."))
}

pub(crate) fn close_refusal(saga: &SagaView) -> Option<&'static str> {
    let is_not_stuck = saga.stuck_reason.is_empty();
    retry_refusal(saga).or(is_not_stuck.then_some("The saga is not stuck, and may still finish."))
}
