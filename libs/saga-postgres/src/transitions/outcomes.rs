//! Delivers the outcomes of commands to their sagas.
//!
//! An outcome can arrive several times: Kafka delivers at least once, and the ack of a repeated command carries a copy.
//! It must move its saga once. Outcomes that arrive together share one transaction:
//!
//! 1. Insert each event's id into the inbox, and lock its saga. An id that is there already is a duplicate.
//! 2. Advance the sagas and save them.
//! 3. Commit. A crash before that also removes the inbox rows, so the outcomes are applied when they arrive again.
//!    After a later crash, they arrive again as duplicates.
//! 4. Queue the next commands. After a crash, the sagas' timers send them.
//!
//! If the transaction fails, each outcome is delivered again alone, so one that cannot be applied fails no other.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use sqlx::PgConnection;
use tercet_batching::{Batch, Batcher, Job, Limits};
use tercet_error_chain::chain;
use tercet_saga::{Input, Judgement};
use tracing::Span;
use uuid::Uuid;

use super::{
    advance::Transitions,
    transaction::{Sharing, Tx},
};
use crate::{
    delivery::Delivery, error::Error, participants::OutcomeEvent, registry::AfterCommit, store,
    tasks::Tasks,
};

type Arrival = Job<Arc<OutcomeEvent>>;

/// Delivers outcomes to their sagas in batches, whether they come as events or with acks.
#[derive(Clone)]
pub(crate) struct Outcomes {
    batcher: Batcher<Deliver>,
    deliver: Deliver,
}

#[derive(Clone)]
struct Deliver {
    transitions: Arc<Transitions>,
    tasks: Tasks,
    source: Source,
}

/// Where outcomes come from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// Events and acks, which come in groups and may come again.
    Messages,
    /// Handlers in this process, one at a time and once. They need no inbox.
    Handlers,
}

impl Outcomes {
    pub(crate) fn new(transitions: Arc<Transitions>, tasks: Tasks, source: Source) -> Self {
        let deliver = Deliver {
            transitions,
            tasks,
            source,
        };
        let batcher = Batcher::new(deliver.clone(), Limits::default());
        Self { batcher, deliver }
    }

    /// Delivers one outcome, together with others that wait. [`Engine::outcome`](crate::Engine::outcome) calls this.
    pub(crate) async fn submit(&self, outcome: OutcomeEvent) -> Result<Delivery, Error> {
        let outcome = Arc::new(outcome);
        let delivered = match self.batcher.submit(Arc::clone(&outcome)).await {
            Ok(Some(delivery)) => Ok(delivery),
            Err(tercet_batching::Error::Failed(error)) => Err(error),
            Ok(None) | Err(tercet_batching::Error::Aborted) => self.alone(outcome).await,
        };
        match delivered {
            Err(Error::Unknown { .. }) => Ok(Delivery::UnknownSaga),
            Err(error @ Error::Early { .. }) => {
                tracing::warn!(
                    %error,
                    "saga is older than its participants: database may have been restored"
                );
                Ok(Delivery::Early)
            }
            Err(Error::UnknownDefinition { .. }) => Ok(Delivery::OtherSteps),
            Err(error) if error.needs_other_release() => Ok(Delivery::Unrunnable),
            Err(error) if error.is_about_the_row() => {
                tracing::error!(
                    error = %chain(&error),
                    "outcome not applied: the saga's row must be repaired"
                );
                Ok(Delivery::Unrunnable)
            }
            delivered => delivered,
        }
    }

    /// Delivers an outcome in a transaction of its own. That runs in a task of the engine, so a panic is returned as an
    /// error.
    async fn alone(&self, item: Arc<OutcomeEvent>) -> Result<Delivery, Error> {
        let deliver = self.deliver.clone();
        let span = Span::current();
        let alone = async move {
            deliver
                .deliver(&[&Job { item, span }], Sharing::Alone)
                .await
        };
        let deliveries = self.deliver.tasks.transaction(alone).await?;
        Ok(deliveries
            .into_values()
            .next()
            .unwrap_or(Delivery::Duplicate))
    }

    /// Waits for the deliveries that are in progress.
    pub(crate) async fn finish(&self) {
        self.batcher.finish().await;
    }
}

impl Batch for Deliver {
    type Item = Arc<OutcomeEvent>;
    type Key = Uuid;
    /// The output is `None` for an outcome that needs a transaction of its own.
    type Output = Option<Delivery>;
    type Error = Error;

    /// Keeps two outcomes of one saga out of the same batch, because the second may depend on the first.
    fn key(&self, outcome: &Self::Item) -> Uuid {
        outcome.saga_id
    }

    fn gathers(&self) -> bool {
        self.source == Source::Messages
    }

    fn bytes(&self, outcome: &Self::Item) -> usize {
        outcome.payload.len()
    }

    async fn run(&self, outcomes: &[Arrival]) -> Result<Vec<Option<Delivery>>, Error> {
        let (mut shared, mut deliveries) = (Vec::from_iter(outcomes), HashMap::new());
        while !shared.is_empty() && deliveries.is_empty() {
            let before = shared.len();
            let deliver = Box::pin(self.deliver(&shared, Sharing::Batch(before)));
            match self.tasks.liveness.watch(deliver).await {
                Ok(all) => deliveries = all,
                Err(error) => {
                    let alone = error.not_alone().unwrap_or_default();
                    shared.retain(|outcome| !alone.contains(&outcome.item.saga_id));
                    if shared.len() == before {
                        return Err(error);
                    }
                }
            }
        }
        Ok(outcomes
            .iter()
            .map(|outcome| deliveries.remove(&outcome.item.saga_id))
            .collect())
    }
}

impl Deliver {
    /// Delivers outcomes of different sagas in one transaction: all of them, or none. Returns the result of each, by
    /// its saga's id.
    async fn deliver(
        &self,
        outcomes: &[&Arrival],
        sharing: Sharing,
    ) -> Result<HashMap<Uuid, Delivery>, Error> {
        let work = |mut tx: Tx| async move { (self.apply(&mut tx, outcomes).await, tx) };
        let applied = self
            .transitions
            .commit("saga.outcome", sharing, &work)
            .await?;
        let mut deliveries: HashMap<_, _> = outcomes
            .iter()
            .map(|outcome| (outcome.item.saga_id, Delivery::Duplicate))
            .collect();
        for (delivery, after_commit) in applied {
            deliveries.insert(after_commit.saga.saga_id, delivery);
            self.transitions.follow_up(after_commit);
        }
        Ok(deliveries)
    }

    /// Writes the inbox rows, and advances the sagas. Returns the result of each outcome that is not a duplicate.
    async fn apply(
        &self,
        conn: &mut PgConnection,
        outcomes: &[&Arrival],
    ) -> Result<Vec<(Delivery, AfterCommit)>, Error> {
        // An event that names two sagas counts for the first.
        let mut seen = HashSet::new();
        let outcomes: HashMap<Uuid, &Arrival> = outcomes
            .iter()
            .filter(|outcome| seen.insert(outcome.item.event_id))
            .map(|outcome| (outcome.item.saga_id, *outcome))
            .collect();
        let ids = outcomes
            .iter()
            .map(|(saga_id, outcome)| (outcome.item.event_id, *saga_id));
        let (events, sagas): (Vec<Uuid>, Vec<Uuid>) = ids.unzip();
        let mut inputs = Vec::new();
        let mut commands = Vec::new();
        let rows = match self.source {
            Source::Messages => store::record_and_lock(conn, &events, &sagas).await?,
            Source::Handlers => store::lock(conn, &sagas, store::IfLocked::Wait).await?,
        };
        for row in rows {
            let saga_id = row.saga.saga_id;
            let Job { item, span } = outcomes.get(&saga_id).ok_or(Error::Unknown { saga_id })?;
            let command_id = item.command_id.clone();
            let reply = &**item;
            commands.push(&item.command_id);
            inputs.push((row, Input::Outcome { command_id, reply }, span.clone()));
        }
        let advanced = self.transitions.advance_all(conn, inputs, None).await?;
        let mut applied = Vec::with_capacity(advanced.len());
        for (command_id, (judgement, after_commit)) in commands.into_iter().zip(advanced) {
            let delivery = match judgement {
                Judgement::Applied => Delivery::Applied,
                // With an inbox row it would be a duplicate when the saga sends the command, and never
                // applied.
                Judgement::Early => {
                    let command_id = command_id.clone();
                    return Err(Error::Early { command_id });
                }
                _ => Delivery::Late,
            };
            applied.push((delivery, after_commit));
        }
        Ok(applied)
    }
}
