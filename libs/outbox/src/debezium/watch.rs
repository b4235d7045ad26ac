//! The task beside the relay that applies the process's [`Mode`], follows the slot, and says when the relay must run.

use std::{convert::Infallible, time::Duration};

use sqlx::PgPool;
use tercet_error_chain::chain;
use tercet_work::Rounds;
use tokio::{sync::watch, time::timeout};

use super::{
    Mode, Status,
    confirmation::{self, Barrier},
    replay::Replay,
    status,
    switch::{self, Step},
};
use crate::{Error, RelayOptions, leases::register_idle, metrics::Metrics};

/// While Debezium publishes, or is about to.
const POLL_FAST: Duration = Duration::from_millis(500);
/// Also after a switch that failed: each attempt makes the writers wait.
const POLL_SLOW: Duration = Duration::from_secs(5);
const POLL_TIMEOUT: Duration = Duration::from_secs(15);

/// Whether the relay must run, and what its health must report.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Activation {
    /// Nothing is pending, and nothing will be.
    pub(crate) is_idle: bool,
    pub(crate) problem: Option<String>,
}

pub(crate) struct Watcher {
    pool: PgPool,
    options: RelayOptions,
    activation: watch::Sender<Activation>,
    metrics: Metrics,
    /// `None` once it is applied.
    wanted: Option<Mode>,
    /// The position that a connector must confirm before it gets the events: then it has written to Kafka.
    proof: Option<i64>,
    barrier: Option<Barrier>,
    replay: Replay,
}

impl Watcher {
    pub(crate) fn new(
        pool: PgPool,
        options: RelayOptions,
        activation: watch::Sender<Activation>,
    ) -> Self {
        Self {
            pool,
            wanted: options.mode,
            options,
            activation,
            metrics: Metrics::new(),
            proof: None,
            barrier: None,
            replay: Replay::default(),
        }
    }

    pub(crate) async fn run(mut self) -> Infallible {
        let mut rounds = Rounds::new("debezium-watch", POLL_SLOW);
        loop {
            let round = async {
                let polled = timeout(POLL_TIMEOUT, self.poll()).await;
                let polled = polled.unwrap_or_else(|_| Err(Error::unresponsive()));
                polled.inspect_err(|error| self.report_error(error))
            };
            if let Some(pause) = rounds.run(round).await {
                rounds.next_in(pause);
            }
        }
    }

    /// Returns the pause until the next poll.
    async fn poll(&mut self) -> Result<Duration, Error> {
        let mut conn = self.pool.acquire().await?;
        let status = status(&mut conn).await?;
        if status.is_debezium() {
            register_idle(&mut conn, &self.options.owner).await?;
        }
        if self.replay.advance(&mut conn, &status, self.wanted).await? {
            self.barrier = confirmation::advance(&mut conn, &status, self.barrier.take()).await?;
        }
        drop(conn);

        // Without a slot's name, there is no status: perhaps the server is a standby for the moment.
        let is_known = !status.slot.name.is_empty();
        let is_applied = |mode: &mut Mode| (*mode == Mode::Debezium) == status.is_debezium();
        self.wanted.take_if(|mode| is_known && is_applied(mode));
        let mut problem = status.problem().map(|it| it.what);
        let is_involved = status.is_debezium() || self.wanted == Some(Mode::Debezium);
        let mut pause = if is_involved { POLL_FAST } else { POLL_SLOW };
        if let Some(mode) = self.wanted.filter(|it| is_known || *it == Mode::Debezium) {
            problem = self.objection(&status).filter(|_| mode == Mode::Debezium);
            if problem.is_none() {
                match switch::step(&self.pool, mode, &self.options).await? {
                    Step::Done => tracing::info!(?mode, "outbox switched"),
                    Step::Again => {}
                    Step::Refused(why) => (problem, pause) = (Some(why.to_owned()), POLL_SLOW),
                }
            }
            let Some(why) = problem else {
                // The writers' turn. A relay that is to take over starts with the first moved events.
                self.activation
                    .send_if_modified(|it| std::mem::take(&mut it.is_idle));
                return Ok(POLL_FAST / 5);
            };
            problem = Some(format!(
                "not switched to Debezium, the relay publishes: {why}"
            ));
        }
        self.metrics.debezium(&status, problem.is_some());
        self.report(&Activation {
            is_idle: status.is_debezium() && !status.has_pending,
            problem,
        });
        Ok(pause)
    }

    /// Why Debezium cannot be trusted with the events yet.
    fn objection(&mut self, status: &Status) -> Option<String> {
        if status.slot.name.is_empty() {
            return Some(
                "the database is a standby, or lacks the table outbox_debezium or its row"
                    .to_owned(),
            );
        }
        if let Some(fault) = status.slot.fault() {
            self.proof = None;
            return Some(fault);
        }
        let proof = *self.proof.get_or_insert(status.wal_end + 1);
        let name = &status.slot.name;
        let waits = || format!("the connector {name} has not confirmed a heartbeat yet");
        (!status.slot.has_confirmed(proof)).then(waits)
    }

    /// While the relay publishes as wanted, it reports the database's errors itself.
    fn report_error(&self, error: &Error) {
        let Activation { is_idle, .. } = *self.activation.borrow();
        if is_idle || self.wanted == Some(Mode::Debezium) {
            let problem = Some(chain(error));
            self.report(&Activation { is_idle, problem });
        }
    }

    fn report(&self, activation: &Activation) {
        self.activation
            .send_if_modified(|it| std::mem::replace(it, activation.clone()) != *activation);
    }
}
