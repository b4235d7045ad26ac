//! `SagaAdminService` is that of every saga. This adds the rules for orders.

use tercet_admin::reason_with_override;
use tercet_order_model::saga::{StepInfo, is_placing};
use tercet_saga::EndState;
use tercet_saga_postgres::Outline;
use tercet_saga_postgres::protocol::admin::{self, Why, Wish};
use tonic::Status;
use uuid::Uuid;

use crate::{
    app::{
        App,
        back_office::sagas::{Intervene, Operation, OrderEnd},
    },
    domain::Remark,
    error::Error,
};

const NEVER_SKIPPED: &str = "no step of an order can be skipped, because its money and stock must add up: remove the cause that `tercet why` names, and retry the saga";

/// It shows no data, which has what operators do not see of an order, such as its return URL.
impl admin::Intervene for App {
    async fn fulfil(&self, mut wish: Wish) -> Result<(), Status> {
        if wish.accepts_restored {
            wish.reason = reason_with_override(&wish.reason);
        } else {
            self.check_saga_not_paused(wish.saga_id).await?;
        }
        // The wish was checked by the same rules.
        let remark = |text| Remark::parse(text).map_err(|error| Error::Internal(error.into()));
        let request = Intervene {
            saga_id: wish.saga_id,
            operation: match wish.operation {
                admin::Operation::Retry => Operation::Retry,
                admin::Operation::Compensate => Operation::TurnBack,
                admin::Operation::Close(EndState::Done) => Operation::Close(OrderEnd::Confirmed),
                admin::Operation::Close(EndState::Undone) => Operation::Close(OrderEnd::Cancelled),
                admin::Operation::Skip => {
                    return Err(admin::problem(wish.saga_id, Why::State, NEVER_SKIPPED).into());
                }
                other => return Err(Status::unimplemented(format!("{other:?}"))),
            },
            actor: remark(&wish.actor)?,
            reason: remark(&wish.reason)?,
            expected_version: wish.expected_version,
        };
        self.intervene(request).await?;
        Ok(())
    }

    async fn outline(&self, saga_id: Uuid) -> Result<Option<Outline>, Status> {
        let Some(mut outline) = admin::Intervene::outline(&self.engine, saga_id).await? else {
            return Ok(None);
        };
        outline.can_skip = false;
        for step in outline.steps.iter_mut().filter(|step| !step.is_local) {
            step.participant = StepInfo::find(step.name).map(|info| info.service.facts().program);
        }
        // A saga that cancels or returns is closed as done, also when its order ends as cancelled.
        if !is_placing(&self.find_saga(saga_id).await?.kind) {
            outline.not_run_if_undone = outline.not_run_if_done.clone();
        }
        Ok(Some(outline))
    }
}
