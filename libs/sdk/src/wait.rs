//! A step that waits for a decision. It has no handler: the saga's own row sleeps, and the decision wakes it.

use std::time::{Duration, SystemTime};

use sqlx::{Postgres, Transaction};
use tercet_saga::{Judgement, Otherwise, Saga, Step};
use tercet_saga_postgres::{Engine, admin};
use tercet_statements::{acquire, solo::is_conflict};
use uuid::Uuid;

use crate::{
    action::Action,
    command::Reply,
    error::{ErrorKind, Result},
    participant::{Decided, Host, early::Whose},
};

/// Stands for a wait's participant. No service can have this name.
const NO_PARTICIPANT: &str = "";

/// Declares a step that waits for a decision of the type `R`, such as an approval or a webhook.
///
/// Make the step with `within` or `until`, and decide it with [`Running::decide_step`](crate::Running::decide_step).
/// For later steps, [`Results::get`](crate::Results::get) has the decision, or `None` if the limit came first.
pub type Wait<R = ()> = Action<Waiting, R>;

/// Marks an [`Action`] as a [`Wait`], which has no argument and no handler.
#[derive(Debug)]
#[non_exhaustive]
pub enum Waiting {}

impl<R> Action<Waiting, R> {
    /// Declares a wait. Its name is kebab-case, and is the name of its step.
    pub const fn named(name: &'static str) -> Self {
        Self::new(NO_PARTICIPANT, name)
    }

    /// Makes a step that waits for its decision for at most `limit`, from when the saga reaches it.
    pub fn within<S: Saga>(self, limit: Duration, otherwise: Otherwise) -> Step<S> {
        Step::wait(self.step, limit, otherwise)
    }

    /// Makes a step that waits for its decision until a time in the saga's data.
    pub fn until<S: Saga>(self, time: fn(&S::Data) -> SystemTime, otherwise: Otherwise) -> Step<S> {
        Step::wait_until(self.step, time, otherwise)
    }
}

impl<A, R> Action<A, R> {
    pub(crate) fn is_wait(self) -> bool {
        self.participant == NO_PARTICIPANT
    }
}

/// Returns the saga that a decision is for.
pub(crate) async fn find_saga(host: &Host, whose: Whose) -> Result<Uuid> {
    let (Whose::Subject(id) | Whose::Saga(id)) = whose;
    let saga = admin::find(&mut *acquire(&host.pool).await?, id).await?;
    let saga = saga.ok_or_else(|| ErrorKind::no_saga(id))?;
    whose.require_id_of(&saga)?;
    Ok(saga.saga_id)
}

pub(crate) async fn decide(
    host: &Host,
    engine: &Engine,
    saga_id: Uuid,
    step: &str,
    reply: Reply,
) -> Result<Decided> {
    host.require_publishable(&reply)?;
    let (event_type, body) = &reply.into_decision()?.to_event();
    let work = |mut tx: Transaction<'static, Postgres>| async move {
        (
            engine
                .decide(&mut tx, saga_id, step, event_type, body)
                .await,
            tx,
        )
    };
    let (judgement, follow_up) = host
        .solo
        .commit("orchestrator.decide", &work, |error| is_conflict(error))
        .await?;
    if let Some(follow_up) = follow_up {
        engine.follow_up(follow_up);
    }
    Ok(match judgement {
        Judgement::Applied => Decided::Applied,
        Judgement::Early => Decided::Kept,
        _ => Decided::TooLate,
    })
}
