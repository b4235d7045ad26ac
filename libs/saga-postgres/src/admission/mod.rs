//! Refuses new sagas that could not be finished soon. The [`Gate`] keeps the [`Window`] true, and the window decides.

mod limits;
mod window;

use std::{
    fmt, mem,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use sqlx::PgPool;
use tercet_statements::acquire;
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};
use uuid::Uuid;

pub use limits::{AdmissionLimits, Overloaded};
use window::Window;

use crate::{
    error::Error,
    metrics::{BACKLOG, BUSY, Metrics},
    registry::{AfterCommit, Registry},
    store,
};

/// How often the window is compared with the rows.
pub(crate) const SURVEY_INTERVAL: Duration = Duration::from_millis(200);
/// How long [`Engine::overload`](crate::Engine::overload) reports a refusal.
const REPORT_FOR: Duration = Duration::from_secs(5);

/// The permit of a new saga. Keep it until [`Engine::follow_up`](crate::Engine::follow_up), or until the saga's
/// transaction has failed.
#[must_use = "dropping it frees the permit"]
pub struct Admission(Arc<Gate>);

impl Drop for Admission {
    fn drop(&mut self) {
        self.0.window().started();
    }
}

impl fmt::Debug for Admission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admission").finish_non_exhaustive()
    }
}

/// The part of the engine that knows how much is in progress.
pub(crate) struct Gate {
    window: Mutex<Window>,
    last_refusal: Mutex<Option<(Instant, Overloaded)>>,
    pub(crate) overload: watch::Sender<Option<Overloaded>>,
    /// The window or the queue may have room again.
    pub(crate) room: Notify,
    metrics: Metrics,
}

impl Gate {
    pub(crate) fn new(metrics: Metrics) -> Self {
        Self {
            window: Mutex::new(Window::new(Instant::now())),
            last_refusal: Mutex::default(),
            overload: watch::Sender::new(None),
            room: Notify::new(),
            metrics,
        }
    }

    pub(crate) fn window(&self) -> MutexGuard<'_, Window> {
        self.window.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// [`Engine::admit`](crate::Engine::admit)
    pub(crate) fn admit(self: &Arc<Self>) -> Result<Admission, Overloaded> {
        let now = Instant::now();
        let admitted = self.window().admit(now);
        if let Err(why) = admitted {
            self.metrics.refused(match why {
                Overloaded::Busy { .. } => BUSY,
                Overloaded::Backlog { .. } => BACKLOG,
            });
            *self.last_refusal() = Some((now, why));
        }
        admitted.map(|()| Admission(Arc::clone(self)))
    }

    /// This engine has committed a transition.
    pub(crate) fn moved(&self, moved: &AfterCommit) {
        let now = Instant::now();
        let saga_id = moved.saga.saga_id;
        let mut window = self.window();
        if moved.was_asleep && !moved.is_asleep {
            window.woke();
        }
        if moved.is_queued {
            // It keeps nothing busy here, however long its participant's queue is.
            window.leave(saga_id);
        } else if let Some(command) = moved.command.as_ref().filter(|_| !moved.is_asleep) {
            window.enter(now, saga_id, command.step, moved.is_start);
        }
        if moved.finished.is_some() || (moved.is_asleep && !moved.was_asleep) {
            window.finished(now, saga_id);
            self.room.notify_waiters();
        }
        if let Some(step) = &moved.answered {
            window.answered(now, step);
        }
        if let Some((status, age)) = moved.finished {
            let kind = &moved.kind.definition().kind;
            self.metrics.finished(kind, status, age);
        }
    }

    /// Outcomes arrive at any engine, so only the rows show that a saga has moved.
    pub(crate) async fn survey(&self, pool: &PgPool) -> Result<(), Error> {
        let now = Instant::now();
        self.report_refusals(now);
        let unmoved = {
            let mut window = self.window();
            window.expire(now);
            (self.metrics).in_progress(window.in_progress(now), window.longest_wait(now));
            window.unmoved_for(now, SURVEY_INTERVAL)
        };
        if unmoved.is_empty() {
            return Ok(());
        }
        let ids: Vec<Uuid> = unmoved.iter().map(|(id, _)| *id).collect();
        let steps = store::steps_of_awake(&mut *acquire(pool).await?, &ids).await?;
        let now = Instant::now();
        let mut window = self.window();
        for (id, from) in &unmoved {
            window.found(now, *id, from, steps.get(id).map(String::as_str));
        }
        self.room.notify_waiters();
        Ok(())
    }

    /// Counts the live sagas of all engines, for the backlog's limit and the metrics.
    pub(crate) async fn count(&self, pool: &PgPool, registry: &Registry) -> Result<(), Error> {
        let mut conn = acquire(pool).await?;
        let long_waits = registry.kinds().flat_map(|kind| kind.long_waits());
        let long_waits: Vec<&str> = long_waits.copied().collect();
        let kinds = store::live(&mut conn, &registry.names(), &long_waits).await?;
        let awake = kinds.iter().map(|live| live.awake);
        (self.window()).count_live(usize::try_from(awake.sum::<i64>()).unwrap_or(usize::MAX));
        for mut live in kinds {
            let versions = registry
                .kinds()
                .filter(|kind| kind.definition().kind == live.kind);
            let sleeps: Vec<_> = versions.flat_map(|kind| kind.sleeping_steps()).collect();
            if !sleeps.is_empty() && live.oldest_seconds > 0.0 {
                live.oldest_seconds =
                    store::longest_awake(&mut conn, &live.kind, &sleeps, &long_waits).await?;
            }
            self.metrics.live(live);
        }
        Ok(())
    }

    fn last_refusal(&self) -> MutexGuard<'_, Option<(Instant, Overloaded)>> {
        (self.last_refusal.lock()).unwrap_or_else(PoisonError::into_inner)
    }

    fn report_refusals(&self, now: Instant) {
        let recent = self.last_refusal().filter(|(at, _)| *at + REPORT_FOR > now);
        let recent = recent.map(|(_, why)| why);
        (self.overload).send_if_modified(|reported| mem::replace(reported, recent) != recent);
    }
}
