//! Refuses new sagas that could not be finished soon. The [`Window`](crate::window::Window) decides.

use std::{fmt, mem, sync::Arc, time::Duration};

use tokio::time::Instant;
use uuid::Uuid;

use crate::{error::Error, shared::Shared, store};

/// How often the window is compared with the rows.
pub(crate) const SURVEY_INTERVAL: Duration = Duration::from_millis(200);
/// How long [`Engine::overload`](crate::Engine::overload) reports a refusal.
const REPORT_FOR: Duration = Duration::from_secs(5);

/// When [`Engine::admit`](crate::Engine::admit) refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AdmissionLimits {
    /// The time in which the sagas in progress must finish, at the measured pace. Set it longer than a saga takes
    /// without load. Default: 1 s.
    pub wait_max: Duration,
    /// The live sagas of all engines, including those that wait for something that is away. Default: 100,000.
    pub backlog_max: usize,
}

impl Default for AdmissionLimits {
    fn default() -> Self {
        Self {
            wait_max: Duration::from_secs(1),
            backlog_max: 100_000,
        }
    }
}

/// Why a new saga is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Overloaded {
    /// See [`AdmissionLimits::wait_max`].
    #[error("{in_progress} sagas are in progress, and more could not be finished soon")]
    Busy {
        /// Those of this engine.
        in_progress: usize,
    },
    /// See [`AdmissionLimits::backlog_max`].
    #[error("{waiting} sagas are unfinished, which is the limit")]
    Backlog {
        /// Those of all engines.
        waiting: usize,
    },
}

impl Overloaded {
    /// When it is worth trying again.
    pub fn retry_after(self) -> Duration {
        match self {
            Self::Busy { .. } => Duration::from_secs(1),
            Self::Backlog { .. } => Duration::from_secs(10),
        }
    }
}

/// The place of a new saga. Keep it until [`Engine::follow_up`](crate::Engine::follow_up), or until the saga's
/// transaction has failed.
#[must_use = "dropping it frees the place"]
pub struct Admission(Arc<Shared>);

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

impl Shared {
    /// [`Engine::admit`](crate::Engine::admit)
    pub(crate) fn admit(self: &Arc<Self>) -> Result<Admission, Overloaded> {
        let now = Instant::now();
        let admitted = self.window().admit(now);
        if let Err(why) = admitted {
            self.metrics.refused(why);
            *self.last_refusal() = Some((now, why));
        }
        admitted.map(|()| Admission(Arc::clone(self)))
    }

    /// Keeps the window true. Outcomes arrive at any engine, so only the rows show that a saga has moved.
    pub(crate) async fn survey(&self) -> Result<(), Error> {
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
        let steps = store::steps_of_live(&mut *self.pool.acquire().await?, &ids).await?;
        let (now, mut window) = (Instant::now(), self.window());
        for (id, from) in &unmoved {
            window.found(now, *id, from, steps.get(id).map(String::as_str));
        }
        self.room.notify_waiters();
        Ok(())
    }

    fn report_refusals(&self, now: Instant) {
        let recent = self.last_refusal().filter(|(at, _)| *at + REPORT_FOR > now);
        let recent = recent.map(|(_, why)| why);
        (self.overload).send_if_modified(|reported| mem::replace(reported, recent) != recent);
    }
}
