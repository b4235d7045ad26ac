//! A step that waits for a decision. It has no handler: the saga's own row sleeps, and the decision wakes it.

use std::{
    fmt,
    marker::PhantomData,
    time::{Duration, SystemTime},
};

use serde::de::DeserializeOwned;
use sqlx::{Postgres, Transaction};
use tercet_saga::{Judgement, Otherwise, Saga, Step, StepRef};
use tercet_saga_postgres::{
    Engine,
    admin::{self, SagaView},
};
use tercet_statements::{acquire, solo::is_conflict};
use uuid::Uuid;

use crate::{
    command::Reply,
    error::{ErrorKind, Result},
    participant::{Decided, Host, early::Whose},
};

/// Declares a step that waits for a decision of the type `R`, such as an approval or a webhook.
///
/// Make the step with `within`, `within_time_of` or `until`, and decide it with
/// [`Running::decide_step`](crate::Running::decide_step). For later steps, [`Results::get`](crate::Results::get) has the
/// decision, or `None` if the limit came first.
pub struct Wait<R = ()>(&'static str, PhantomData<fn() -> R>);

impl<R> Wait<R> {
    /// Declares a wait. Its name is kebab-case, and is the name of its step.
    pub const fn named(name: &'static str) -> Self {
        Self(name, PhantomData)
    }
}

impl<R: DeserializeOwned> Wait<R> {
    /// Makes a step that waits for its decision for at most `limit`, from when the saga reaches it.
    pub fn within<S: Saga>(self, limit: Duration, otherwise: Otherwise) -> Step<S> {
        Step::wait(self.0, limit, otherwise).declared_as::<R>(&self.into())
    }

    /// Makes a step as [`within`](Self::within) does, with a limit that each saga has in its data.
    pub fn within_time_of<S: Saga>(
        self,
        limit: fn(&S::Data) -> Duration,
        otherwise: Otherwise,
    ) -> Step<S> {
        Step::wait_for(self.0, limit, otherwise).declared_as::<R>(&self.into())
    }

    /// Makes a step that waits for its decision until a time in the saga's data.
    pub fn until<S: Saga>(self, time: fn(&S::Data) -> SystemTime, otherwise: Otherwise) -> Step<S> {
        Step::wait_until(self.0, time, otherwise).declared_as::<R>(&self.into())
    }

    /// Returns the decision in `reply`, as [`Action::result_in`](crate::Action::result_in) does for a handler.
    pub fn result_in(self, step: &str, reply: &Reply) -> Option<R> {
        reply.result_if(step == self.0)
    }
}

impl<R> From<Wait<R>> for StepRef<R> {
    fn from(wait: Wait<R>) -> Self {
        Self::new(wait.0, None)
    }
}

// Derived implementations would demand the same of `R`.
impl<R> Copy for Wait<R> {}

impl<R> Clone for Wait<R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<R> fmt::Debug for Wait<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// Returns the saga that a decision is for, if this database has it.
pub(crate) async fn find_saga(host: &Host, whose: Whose) -> Result<Option<SagaView>> {
    let (Whose::Subject(id) | Whose::Saga(id)) = whose;
    let saga = admin::find(&mut *acquire(&host.pool).await?, id).await?;
    saga.iter().try_for_each(|saga| whose.require_id_of(saga))?;
    Ok(saga)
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
        Judgement::TooEarly => return Err(ErrorKind::behind(saga_id)),
        _ => Decided::TooLate,
    })
}
