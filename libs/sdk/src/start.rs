//! Starts a saga: always, or only if its subject has none of that kind.
//!
//! A client that gets no response repeats its request, perhaps at another replica, and perhaps after the saga has
//! finished. For such a start, the saga's own row is the record of the first request:
//!
//! 1. Lock the subject, so that a concurrent repeat waits for the first start's commit.
//! 2. Look for the saga. If it exists, return its id, and roll the caller's transaction back.
//! 3. Otherwise insert it, and commit.
//!
//! Starts that bring no transaction share one if they arrive together, unless they begin with a local step.
//!
//! A start that the engine does not admit has only step 2. It writes nothing, and waits for no admitted start.

use std::{
    collections::HashMap,
    marker::PhantomData,
    slice,
    sync::{Mutex, PoisonError},
};

use serde::Deserialize as _;
use serde_json::Value;
use sqlx::{PgConnection, PgPool, Postgres, Transaction};
use tercet_batching::{Batch, Batcher, Job, Limits};
use tercet_crash_point::commit;
use tercet_saga::Saga;
use tercet_saga_postgres::{Admission, Engine, FollowUp, NewSaga, Overloaded, SagaRef};
use tercet_service_kit::owned;
use tercet_statements::acquire;
use tercet_telemetry::propagation;
use tonic::Extensions;
use tracing::Span;
use uuid::Uuid;

use crate::{
    error::{Error, OtherData, Result},
    orchestrator::may_begin_locally,
    participant::Host,
};

const WORK: &str = "saga-start";
/// That of the rows of [`LOCK_SUBJECTS`].
pub(crate) const INBOX_NAME: &str = "start";
/// Rows, and not advisory locks. A REPEATABLE READ transaction would not see the saga that it has waited for. Here it
/// gets a serialization failure instead of starting a second one.
const LOCK_SUBJECTS: &str = "INSERT INTO inbox_messages (consumer, message_id)
    SELECT 'start', id FROM unnest($1::uuid[]) AS id ORDER BY id
        ON CONFLICT (consumer, message_id) DO UPDATE SET received_at = now()";
const EARLIER: &str =
    "SELECT subject, saga.* FROM unnest($1::uuid[], $2::text[]) AS wanted (subject, kind),
    LATERAL (SELECT id, data FROM sagas WHERE subject_id = subject AND kind = wanted.kind
              ORDER BY started_at DESC LIMIT 1) AS saga";

/// The result of [`Running::start_once`](crate::Running::start_once).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Started {
    /// The saga's id. Each repeat of a start returns the same one.
    pub saga_id: Uuid,
    /// Whether this call has started the saga. It is false for a repeat, which changes nothing.
    pub is_new: bool,
}

/// What a start does if its subject has had a saga of that kind.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnRepeat {
    StartAnother,
    ReturnFirst,
}

/// The starts of one service.
#[derive(Debug)]
pub(crate) struct Starts {
    engine: Engine,
    host: Host,
    /// A [`Starter`] and a [`Finder`] for each type of saga.
    batchers: Mutex<Extensions>,
}

impl Starts {
    pub(crate) fn new(engine: Engine, host: Host) -> Self {
        Self {
            engine,
            host,
            batchers: Mutex::default(),
        }
    }

    /// Starts a saga in the current trace, and in the caller's transaction if there is one.
    pub(crate) async fn start<S: Saga>(
        &self,
        tx: Option<Transaction<'static, Postgres>>,
        subject_id: Uuid,
        data: S::Data,
        on_repeat: OnRepeat,
    ) -> Result<Started> {
        let mut saga = SagaRef::new(subject_id);
        saga.traceparent = propagation::current_stored();
        let permit = match self.engine.admit() {
            Err(overloaded) if on_repeat == OnRepeat::StartAnother => return Err(overloaded.into()),
            permit => permit,
        };
        let start = Start::<S> {
            saga,
            data,
            on_repeat,
            permit,
        };
        if start.permit.is_err() {
            if let Some(tx) = tx {
                tx.rollback().await?;
            }
            let finder = Finder::<S> {
                pool: self.host.pool.clone(),
                kind: PhantomData,
            };
            return self.submit(finder, start).await;
        }
        if let Some(tx) = tx {
            let save = Box::pin(async move { owned(self.starter().commit(tx, start)).await? });
            return self.host.reported(WORK, save).await;
        }
        if may_begin_locally(S::steps_of(S::NAME, S::VERSION).into_iter()) {
            let save = Box::pin(async move { owned(self.starter().alone(start)).await? });
            return self.host.reported(WORK, save).await;
        }
        let save = Box::pin(self.submit(self.starter::<S>(), start));
        self.host.reported(WORK, save).await
    }

    async fn submit<B>(&self, batch: B, start: B::Item) -> Result<Started>
    where
        B: Batch<Output = Result<Started>, Error = Error>,
    {
        let batcher = self.batcher(batch);
        match owned(async move { batcher.submit(start).await }).await? {
            Ok(started) => started,
            Err(tercet_batching::Error::Failed(error)) => Err(error),
            Err(tercet_batching::Error::Aborted) => Err("the saga's own code panicked".into()),
        }
    }

    fn starter<S>(&self) -> Starter<S> {
        Starter {
            engine: self.engine.clone(),
            host: self.host.clone(),
            kind: PhantomData,
        }
    }

    fn batcher<B: Batch>(&self, batch: B) -> Batcher<B> {
        let mut batchers = self.batchers.lock().unwrap_or_else(PoisonError::into_inner);
        batchers
            .get_or_insert_with(|| Batcher::new(batch, Limits::default()))
            .clone()
    }
}

struct Start<S: Saga> {
    saga: SagaRef,
    data: S::Data,
    on_repeat: OnRepeat,
    /// A repeat is answered also without one.
    permit: std::result::Result<Admission, Overloaded>,
}

impl<S: Saga> Start<S> {
    /// `earlier` has the id and the data of the subject's saga.
    fn result(&self, earlier: Option<&(Uuid, Value)>) -> Result<Started> {
        let Some(&(saga_id, ref stored)) = earlier else {
            self.permit.as_ref().map_err(|overloaded| *overloaded)?;
            return Ok(Started {
                saga_id: self.saga.saga_id,
                is_new: true,
            });
        };
        // As a value too, because a set has no fixed order in JSON.
        let read = S::Data::deserialize(stored).ok();
        let rewritten = read.as_ref().map(serde_json::to_value).transpose()?;
        let is_same = read.as_ref() == Some(&self.data)
            || agrees(
                stored,
                &serde_json::to_value(&self.data)?,
                rewritten.as_ref(),
            );
        if !is_same {
            return Err(OtherData { saga_id }.into());
        }
        Ok(Started {
            saga_id,
            // A batch whose commit got no response runs again, and finds its own sagas.
            is_new: saga_id == self.saga.saga_id,
        })
    }
}

/// Whether `new` differs from `stored` only by fields that another release had, or lacked. `rewritten` is `stored` as this
/// release writes it, if it can read it. So a further entry of a map still differs.
fn agrees(stored: &Value, new: &Value, rewritten: Option<&Value>) -> bool {
    match (stored, new) {
        (Value::Object(stored), Value::Object(new)) => {
            let is_known = |field: &str| rewritten.is_none_or(|it| it.get(field).is_some());
            new.keys()
                .all(|field| stored.contains_key(field) || is_known(field))
                && stored.iter().all(|(field, value)| match new.get(field) {
                    Some(new) => agrees(value, new, rewritten.and_then(|it| it.get(field))),
                    // Unless it is read under another name.
                    None => {
                        !is_known(field)
                            && new.iter().all(|(name, it)| {
                                stored.contains_key(name)
                                    || it == value
                                    || rewritten.and_then(|all| all.get(name)) != Some(value)
                            })
                    }
                })
        }
        (Value::Array(stored), Value::Array(new)) if stored.len() == new.len() => (0..)
            .zip(stored.iter().zip(new))
            .all(|(at, (stored, new))| agrees(stored, new, rewritten.and_then(|it| it.get(at)))),
        _ => stored == new,
    }
}

/// Answers the starts without a permit. They share a query: with one each, they would take the pool from the sagas.
struct Finder<S> {
    pool: PgPool,
    kind: PhantomData<S>,
}

impl<S: Saga> Batch for Finder<S> {
    type Item = Start<S>;
    type Key = Uuid;
    type Output = Result<Started>;
    type Error = Error;

    fn key(&self, start: &Start<S>) -> Uuid {
        start.saga.subject_id
    }

    async fn run(&self, starts: &[Job<Start<S>>]) -> Result<Vec<Result<Started>>> {
        let (subjects, kinds) = possible_repeats(starts);
        let mut conn = acquire(&self.pool).await?;
        let earlier = find(&mut conn, &subjects, &kinds).await?;
        Ok(starts
            .iter()
            .map(|it| it.item.result(earlier.get(&it.item.saga.subject_id)))
            .collect())
    }
}

/// Saves the starts of one type of saga.
struct Starter<S> {
    engine: Engine,
    host: Host,
    kind: PhantomData<S>,
}

impl<S: Saga> Batch for Starter<S> {
    type Item = Start<S>;
    type Key = Uuid;
    type Output = Result<Started>;
    type Error = Error;

    fn key(&self, start: &Start<S>) -> Uuid {
        start.saga.subject_id
    }

    async fn run(&self, starts: &[Job<Start<S>>]) -> Result<Vec<Result<Started>>> {
        let mut tx = self.host.participant.begin(starts.len()).await?;
        let inserted = self.insert(tx.conn(), starts).await;
        let (results, follow_ups) = tx.commit("orchestrator.start", inserted).await?;
        for follow_up in follow_ups {
            self.engine.follow_up(follow_up);
        }
        Ok(results)
    }
}

impl<S: Saga> Starter<S> {
    async fn alone(self, item: Start<S>) -> Result<Started> {
        let (this, starts) = (
            &self,
            &[Job {
                item,
                span: Span::current(),
            }],
        );
        let work = |mut tx: Transaction<'static, Postgres>| async move {
            (this.insert(&mut tx, starts).await, tx)
        };
        let (mut results, follow_ups) = self
            .host
            .solo
            .commit("orchestrator.start", &work, Error::is_conflict)
            .await?;
        for follow_up in follow_ups {
            self.engine.follow_up(follow_up);
        }
        results.pop().ok_or("the start has no result")?
    }

    async fn commit(
        self,
        mut tx: Transaction<'static, Postgres>,
        item: Start<S>,
    ) -> Result<Started> {
        let start = Job {
            item,
            span: Span::current(),
        };
        self.host.solo.settings().join(&mut tx).await?;
        let (mut results, mut follow_ups) = self.insert(&mut tx, slice::from_ref(&start)).await?;
        if let Some(follow_up) = follow_ups.pop() {
            // For the application's deferred triggers.
            let restored = self.host.solo.settings().resume(&mut tx).await;
            commit("orchestrator.start", tx, restored).await?;
            self.engine.follow_up(follow_up);
        } else {
            tx.rollback().await?;
        }
        results.pop().ok_or("the start has no result")?
    }

    /// Returns the result of each start, and the follow-ups of the new sagas.
    async fn insert(
        &self,
        conn: &mut PgConnection,
        starts: &[Job<Start<S>>],
    ) -> Result<(Vec<Result<Started>>, Vec<FollowUp>)> {
        let earlier = lock_and_find(conn, starts).await?;
        let (mut results, mut new) = (Vec::new(), Vec::new());
        for Job { item, span } in starts {
            let earlier = earlier.get(&item.saga.subject_id);
            let result = item.result(earlier);
            if earlier.is_none() && result.is_ok() {
                new.push(NewSaga {
                    saga: item.saga.clone(),
                    data: item.data.clone(),
                    span: span.clone(),
                });
            }
            results.push(result);
        }
        Ok((results, self.engine.start_all::<S>(conn, new).await?))
    }
}

/// Their subjects and kinds.
fn possible_repeats<S: Saga>(starts: &[Job<Start<S>>]) -> (Vec<Uuid>, Vec<&'static str>) {
    (starts.iter())
        .filter(|it| it.item.on_repeat == OnRepeat::ReturnFirst)
        .map(|it| (it.item.saga.subject_id, S::kind_of(&it.item.data)))
        .unzip()
}

/// Steps 1 and 2.
async fn lock_and_find<S: Saga>(
    conn: &mut PgConnection,
    starts: &[Job<Start<S>>],
) -> sqlx::Result<HashMap<Uuid, (Uuid, Value)>> {
    let (subjects, kinds) = possible_repeats(starts);
    if subjects.is_empty() {
        return Ok(HashMap::new());
    }
    sqlx::query(LOCK_SUBJECTS)
        .bind(&subjects)
        .execute(&mut *conn)
        .await?;
    find(conn, &subjects, &kinds).await
}

/// By subject, the id and the data of its earlier saga.
async fn find(
    conn: &mut PgConnection,
    subjects: &[Uuid],
    kinds: &[&str],
) -> sqlx::Result<HashMap<Uuid, (Uuid, Value)>> {
    let earlier = sqlx::query_as(EARLIER).bind(subjects).bind(kinds);
    let rows = earlier.fetch_all(conn).await?.into_iter();
    Ok(rows
        .map(|(subject, id, data)| (subject, (id, data)))
        .collect())
}

#[cfg(test)]
mod tests;
