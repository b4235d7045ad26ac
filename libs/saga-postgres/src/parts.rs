//! Connects the parts of an engine, and runs their loops.
//!
//! ```text
//! outcomes, operators ──▶ transitions ──▶ queue ──▶ sender ──▶ participants
//!              timers ──▶  ▲      │                   │
//!                          │      └──▶ gate           │
//!                          └───────── answers ────────┘
//! ```

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use sqlx::PgPool;
use tercet_statements::{BatchPool, solo::Solo};
use tercet_work::Rounds;
use tokio::{sync::broadcast, time::Instant};
use tokio_util::sync::CancellationToken;

use crate::{
    admission::{Gate, SURVEY_INTERVAL},
    error::Error,
    metrics::Metrics,
    options::EngineOptions,
    queue::Queue,
    registry::Registry,
    sender::Sender,
    tasks::Tasks,
    timers::{HandedOver, Timers},
    transitions::{Outcomes, Source, Transitions},
    watchers::Watchers,
};

const COUNT_INTERVAL: Duration = Duration::from_secs(10);
/// Several batches.
const SETTLED_MAX: usize = 1024;
/// After the database was unavailable.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);

/// Each part has its own state, and knows only those above it here.
pub(crate) struct Parts {
    pub(crate) pool: PgPool,
    pub(crate) tasks: Tasks,
    pub(crate) gate: Arc<Gate>,
    pub(crate) transitions: Arc<Transitions>,
    pub(crate) outcomes: Outcomes,
    pub(crate) own_outcomes: Outcomes,
    pub(crate) sender: Arc<Sender>,
    pub(crate) timers: Arc<Timers>,
}

impl Parts {
    pub(crate) fn new(
        pool: PgPool,
        registry: Registry,
        options: EngineOptions,
        batch_connections: u32,
        paused_subjects: Option<&'static str>,
        restore_check: Option<&'static str>,
        solo: Option<Solo>,
    ) -> Self {
        let tasks = Tasks::new(&pool, options.answer_timeout);
        let metrics = Metrics::new();
        let gate = Arc::new(Gate::new(metrics.clone()));
        let transitions = Arc::new(Transitions {
            registry,
            batches: BatchPool::new(&pool, batch_connections),
            restore_check,
            solo,
            gate: Arc::clone(&gate),
            queue: Arc::new(Queue::new(options.queue_max)),
            settled: broadcast::Sender::new(SETTLED_MAX),
            watchers: Watchers::default(),
        });
        let outcomes = Outcomes::new(Arc::clone(&transitions), tasks.clone(), Source::Messages);
        let own_outcomes = Outcomes::new(Arc::clone(&transitions), tasks.clone(), Source::Handlers);
        let sender = Sender::new(
            &transitions,
            outcomes.clone(),
            tasks.clone(),
            metrics,
            &options,
        );
        let sender = Arc::new(sender);
        let timers = Arc::new(Timers {
            pool: pool.clone(),
            tasks: tasks.clone(),
            options,
            transitions: Arc::clone(&transitions),
            sender: Arc::clone(&sender),
            handed_over: HandedOver::default(),
            paused_subjects,
            alone: Mutex::default(),
            unreadable: Mutex::default(),
        });
        Self {
            pool,
            tasks,
            gate,
            transitions,
            outcomes,
            own_outcomes,
            sender,
            timers,
        }
    }

    /// [`Engine::run`](crate::Engine::run)
    pub(crate) async fn run(self: &Arc<Self>, shutdown: &CancellationToken) {
        let options = &self.timers.options;
        // Scans run in tasks of their own: a shutdown ends them between two transactions, never in one.
        let timers = repeat("saga-timers", shutdown, options.timer_interval, || {
            let parts = Arc::clone(self);
            let until = shutdown.clone();
            let fire = async move { parts.timers.fire_timers(Some(&until)).await.map(drop) };
            self.tasks.run(fire)
        });
        let resume = repeat("saga-resume", shutdown, options.resume_interval, || {
            let parts = Arc::clone(self);
            let until = shutdown.clone();
            self.tasks.run(async move {
                let resumed = parts.timers.resume_orphaned(Some(&until)).await?;
                if resumed > 0 {
                    tracing::warn!(resumed, "resumed orphaned sagas");
                }
                Ok(())
            })
        });
        let count = repeat("saga-count", shutdown, Some(COUNT_INTERVAL), || {
            let parts = Arc::clone(self);
            let count = async move {
                parts
                    .gate
                    .count(&parts.pool, &parts.transitions.registry)
                    .await
            };
            self.tasks.transaction(count)
        });
        let survey = repeat("saga-survey", shutdown, Some(SURVEY_INTERVAL), || {
            let parts = Arc::clone(self);
            let survey = async move { parts.gate.survey(&parts.pool).await };
            self.tasks.transaction(survey)
        });
        let due = shutdown.run_until_cancelled(async {
            if let Some(interval) = options.timer_interval {
                let sagas = tercet_work::Queue::new("sagas", crate::store::oldest_due(interval));
                sagas.watch(&self.pool).await;
            }
        });
        tokio::join!(
            self.sender.run(shutdown),
            timers,
            resume,
            count,
            survey,
            due
        );
        self.sender.finish().await;
    }
}

async fn repeat<F>(
    name: &'static str,
    shutdown: &CancellationToken,
    every: Option<Duration>,
    mut work: impl FnMut() -> F,
) where
    F: Future<Output = Result<(), Error>>,
{
    let Some(every) = every else { return };
    let mut rounds = Rounds::new(name, every.max(PAUSE_AFTER_FAILURE));
    while shutdown.run_until_cancelled(rounds.due()).await.is_some() {
        let began = Instant::now();
        if rounds.run(work()).await.is_some() {
            rounds.next_in(every.saturating_sub(began.elapsed()));
        }
    }
}
