//! Operators' actions on a saga: retry, compensate, close. Each intervention is stored with actor and
//! reason.

use tercet_order_model::{
    pause,
    saga::{awaits_answer, is_placing, is_returning},
};
use tercet_saga::{EndState, Failure};
use tercet_saga_postgres::{
    Action, Error as EngineError, Intervention,
    admin::{self, SagaView},
};
use uuid::Uuid;

use crate::{
    app::App,
    domain::{CancelReason, Refusal, Remark},
    error::{Error, SagaError},
};

#[derive(Clone, Debug)]
pub(crate) struct Intervene {
    pub saga_id: Uuid,
    pub operation: Operation,
    pub actor: Remark,
    pub reason: Remark,
    /// The version that the operator saw. If the saga has changed since, nothing is done.
    pub expected_version: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Retry,
    TurnBack,
    Close(OrderEnd),
}

/// The state that an order gets when its saga is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OrderEnd {
    Confirmed,
    Cancelled,
}

impl App {
    /// Returns the changed saga.
    pub(crate) async fn intervene(&self, request: Intervene) -> Result<SagaView, Error> {
        let saga_id = request.saga_id;
        let saga = self.find_saga(saga_id).await?;
        let intervention = Intervention {
            saga_id,
            expected_version: request.expected_version,
            actor: request.actor.as_str().to_owned(),
            reason: request.reason.as_str().to_owned(),
            action: match request.operation {
                Operation::Retry => Action::Retry,
                Operation::TurnBack => Action::TurnBack(failure()),
                Operation::Close(end) => Action::Close {
                    end: end_of_steps(&saga, end)?,
                    failure: failure(),
                },
            },
        };
        let done = self.engine.intervene(intervention).await;
        done.map_err(|error| match error {
            EngineError::Unknown { saga_id } => SagaError::NotFound(saga_id).into(),
            EngineError::Refused { saga_id, refusal } => {
                SagaError::Refused { saga_id, refusal }.into()
            }
            error if error.is_about_the_row() => SagaError::Unrunnable(saga_id).into(),
            error => Error::from(error),
        })?;
        self.find_saga(saga_id).await
    }

    /// A paused saga may have finished after the backup. Even a retry is unsafe, because the recovery must first repair
    /// what the participants have lost.
    pub(crate) async fn check_saga_not_paused(&self, saga_id: Uuid) -> Result<(), Error> {
        let order_id = self.find_saga(saga_id).await?.subject_id;
        self.run_to_completion(move |app| async move {
            let mut conn = app.pool.acquire().await?;
            if pause::is_paused(&mut conn, order_id).await? {
                return Err(Error::from(Refusal::Restored { can_override: true }));
            }
            Ok(())
        })
        .await
    }

    pub(crate) async fn find_saga(&self, saga_id: Uuid) -> Result<SagaView, Error> {
        self.run_to_completion(move |app| async move {
            let mut conn = app.pool.acquire().await?;
            let saga = admin::find(&mut conn, saga_id).await?;
            // `find` takes an order's id, too. Here that is an error: the caller has to say which of the
            // order's sagas it means.
            let saga = saga.filter(|saga| saga.saga_id == saga_id);
            Ok(saga.ok_or(SagaError::NotFound(saga_id))?)
        })
        .await
    }
}

/// How the saga's steps count if it is closed with this end, or why it cannot be.
fn end_of_steps(saga: &SagaView, end: OrderEnd) -> Result<EndState, SagaError> {
    let id = saga.saga_id;
    if saga.stuck_reason.as_deref().is_some_and(awaits_answer) {
        return Err(SagaError::AwaitsAnswer(id));
    }
    let (places, returns) = (is_placing(&saga.kind), is_returning(&saga.kind));
    match end {
        // A return leaves its order confirmed.
        OrderEnd::Confirmed if returns || (places && saga.direction != "BACKWARD") => {
            Ok(EndState::Done)
        }
        OrderEnd::Confirmed => Err(SagaError::OnlyCancelled(id)),
        OrderEnd::Cancelled if returns => Err(SagaError::OnlyDone(id)),
        OrderEnd::Cancelled if places => Ok(EndState::Undone),
        OrderEnd::Cancelled => Ok(EndState::Done),
    }
}

pub(crate) fn failure() -> Failure {
    let why = CancelReason::by_operator();
    Failure::new(why.reason, why.message)
}
