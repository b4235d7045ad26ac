//! Outcomes of commands. Those that arrive together are delivered in one transaction.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use sqlx::{Connection as _, PgConnection, Row as _};
use tercet_batching::{Batch, Job};
use tercet_crash_point::{commit, durable};
use tercet_error_chain::chain;
use tercet_saga::{Input, Judgement};
use tracing::Span;
use uuid::Uuid;

use crate::{
    delivery::Delivery,
    error::Error,
    kind::{AfterCommit, Change},
    participants::OutcomeEvent,
    shared::{LOCK_TIMEOUT, Outcomes, Shared},
    store,
    transition::run_local_steps,
};

const CRASH_POINT: &str = "saga.outcome";

/// An outcome on its way to its saga.
pub(crate) struct Arrival {
    engine: Arc<Shared>,
    outcome: Arc<OutcomeEvent>,
}

impl Batch for Outcomes {
    type Item = Arrival;
    type Key = Uuid;
    type Output = Delivery;
    type Error = Error;

    /// The second outcome of a saga may depend on the first.
    fn key(&self, arrival: &Arrival) -> Uuid {
        arrival.outcome.saga_id
    }

    fn bytes(&self, arrival: &Arrival) -> usize {
        arrival.outcome.payload.len()
    }

    async fn run(&self, jobs: &[Job<Arrival>]) -> Result<Vec<Delivery>, Error> {
        let Some(Job { item: first, .. }) = jobs.first() else {
            return Ok(Vec::new());
        };
        let outcomes: Vec<_> = jobs
            .iter()
            .map(|job| (&*job.item.outcome, &job.span))
            .collect();
        let deliver = Box::pin(first.engine.deliver(&outcomes));
        first.engine.tasks.liveness.watch(deliver).await
    }
}

impl Shared {
    /// [`Engine::outcome`](crate::Engine::outcome)
    pub(crate) async fn outcome(
        self: &Arc<Self>,
        outcome: OutcomeEvent,
    ) -> Result<Delivery, Error> {
        let outcome = Arc::new(outcome);
        let arrival = Arrival {
            engine: Arc::clone(self),
            outcome: Arc::clone(&outcome),
        };
        let delivered = match self.outcomes.submit(arrival).await {
            Ok(delivery) => Ok(delivery),
            Err(tercet_batching::Error::Failed(error)) => Err(error),
            Err(tercet_batching::Error::Aborted) => self.deliver_alone(outcome).await,
        };
        match delivered {
            Err(Error::Unknown { .. }) => Ok(Delivery::UnknownSaga),
            Err(error @ Error::Early { .. }) => {
                tracing::warn!(%error, "saga is older than its participants: database may have been restored");
                Ok(Delivery::Early)
            }
            Err(Error::UnknownDefinition { .. }) => Ok(Delivery::OtherSteps),
            Err(error) if error.is_about_the_row() => {
                tracing::error!(error = %chain(&error), "outcome not applied: the saga's row must be repaired");
                Ok(Delivery::Unrunnable)
            }
            delivered => delivered,
        }
    }

    /// After a panic: the error of the engine's own task has it.
    async fn deliver_alone(
        self: &Arc<Self>,
        outcome: Arc<OutcomeEvent>,
    ) -> Result<Delivery, Error> {
        let (shared, span) = (Arc::clone(self), Span::current());
        let deliver = async move { shared.deliver(&[(&*outcome, &span)]).await };
        let deliveries = self.tasks.transaction(deliver).await?;
        Ok(deliveries.first().copied().unwrap_or(Delivery::Duplicate))
    }

    /// One transaction for outcomes of different sagas: all of them, or none. Returns what became of each, in
    /// their order.
    async fn deliver(&self, outcomes: &[(&OutcomeEvent, &Span)]) -> Result<Vec<Delivery>, Error> {
        // Not for a batch: it shares the cost of locking, and a conflict of one saga would waste the work for all.
        if let [(outcome, span)] = outcomes
            && self.try_without_lock(outcome, span).await?
        {
            return Ok(vec![Delivery::Applied]);
        }
        let mut tx = self.batches.begin(outcomes.len(), LOCK_TIMEOUT).await?;
        let applied = self.apply(&mut tx, outcomes).await;
        let mut deliveries = HashMap::new();
        for (delivery, after_commit) in commit(CRASH_POINT, tx, applied).await? {
            deliveries.insert(after_commit.saga.saga_id, delivery);
            self.follow_up(after_commit);
        }
        let delivery = |(outcome, _): &(&OutcomeEvent, _)| {
            let applied = deliveries.remove(&outcome.saga_id);
            applied.unwrap_or(Delivery::Duplicate)
        };
        Ok(outcomes.iter().map(delivery).collect())
    }

    /// The usual case in two statements: reads the saga, and saves it if it has not changed since. Returns whether the
    /// outcome was applied. If not, nothing was written, and [`apply`](Self::apply) decides under the lock.
    async fn try_without_lock(&self, outcome: &OutcomeEvent, span: &Span) -> Result<bool, Error> {
        let mut conn = self.batches.acquire().await?;
        let Some(row) = store::read_unlocked(&mut conn, outcome.saga_id).await? else {
            return Ok(false);
        };
        let change = span.in_scope(|| self.kind_of(&row)?.advance(&row, input(outcome)));
        let is_usual = |it: &Change| it.judgement == Judgement::Applied && it.save.is_some();
        let Some(change) = change.ok().filter(is_usual) else {
            return Ok(false);
        };
        let saved = if change.local_steps.is_none() {
            durable(CRASH_POINT, save(&mut conn, outcome, change, span)).await
        } else {
            let mut tx = conn.begin().await?;
            let saved = save(&mut tx, outcome, change, span).await;
            commit(CRASH_POINT, tx, saved).await
        };
        if let Err(Error::VersionConflict { .. }) = saved {
            return Ok(false);
        }
        for (_, after_commit) in saved? {
            self.follow_up(after_commit);
        }
        Ok(true)
    }

    /// Returns what became of those that are no duplicates.
    async fn apply(
        &self,
        conn: &mut PgConnection,
        outcomes: &[(&OutcomeEvent, &Span)],
    ) -> Result<Vec<(Delivery, AfterCommit)>, Error> {
        // An event that names two sagas counts for the first.
        let mut events = HashSet::new();
        let outcomes = outcomes.iter().filter(|(it, _)| events.insert(it.event_id));
        let outcomes: HashMap<Uuid, _> = outcomes.map(|it| (it.0.saga_id, *it)).collect();
        let ids = outcomes.values().map(|(it, _)| (it.event_id, it.saga_id));
        let (events, sagas): (Vec<Uuid>, Vec<Uuid>) = ids.unzip();
        let mut found = Vec::with_capacity(sagas.len());
        for row in store::record_and_lock(conn, &events, &sagas).await? {
            let saga_id = row.try_get("wanted")?;
            let id: Option<Uuid> = row.try_get("id")?;
            let outcome = id.and_then(|id| outcomes.get(&id));
            found.push((row, *outcome.ok_or(Error::Unknown { saga_id })?));
        }
        let inputs = (found.iter()).map(|(row, (it, span))| (row, input(it), (*span).clone()));
        let advanced = self.advance_all(conn, inputs.collect(), None).await?;
        let mut applied = Vec::with_capacity(advanced.len());
        for ((_, (outcome, _)), (judgement, after_commit)) in found.iter().zip(advanced) {
            let delivery = match judgement {
                Judgement::Applied => Delivery::Applied,
                // With an inbox row it would be a duplicate when the saga sends the command, and never
                // applied.
                Judgement::Early => {
                    let command_id = outcome.command_id.clone();
                    return Err(Error::Early { command_id });
                }
                _ => Delivery::Late,
            };
            applied.push((delivery, after_commit));
        }
        Ok(applied)
    }
}

fn input(reply: &OutcomeEvent) -> Input<&OutcomeEvent> {
    let command_id = reply.command_id.clone();
    Input::Outcome { command_id, reply }
}

/// Saves a transition that was made without the lock, with the inbox row of its outcome. Then runs its local steps.
async fn save(
    conn: &mut PgConnection,
    outcome: &OutcomeEvent,
    change: Change,
    span: &Span,
) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
    if let Some(save) = &change.save {
        store::record_and_save(conn, outcome.event_id, save).await?;
    }
    run_local_steps(conn, vec![(change, span.clone())]).await
}
