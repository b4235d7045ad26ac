//! Runs the sagas that a scan has found.
//!
//! The scan took no locks, and several engines may have found the same sagas. So each saga is locked and checked again
//! here. One that another engine has locked is skipped, and one whose timer has moved ignores the input.
//!
//! A page shares one transaction. If that fails, each saga runs alone, so that one that cannot be run never delays the
//! others. That one is quarantined if its row is the cause, and postponed otherwise.

use std::{panic::AssertUnwindSafe, time::Duration};

use futures::FutureExt as _;
use sqlx::PgConnection;
use tercet_crash_point::{commit, durable};
use tercet_error_chain::chain;
use tercet_saga::{
    Input,
    recovery::{self, Candidate},
};
use tercet_work::{write_failed, wrote};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{quarantine::quarantine, state::Timers};
use crate::{
    error::Error,
    store::{self, Lease, Rival, SagaRow},
};

/// When a saga whose step failed is tried again.
const RETRY_FAILED_AFTER: Duration = Duration::from_secs(5);

/// When the timer of a paused saga is looked at again.
const PAUSE: Duration = Duration::from_secs(20);

/// Why a saga is run.
#[derive(Clone, Copy)]
pub(super) enum Trigger {
    Timer,
    /// It is parked, and its participant may be back.
    Wake,
    Resume,
}

impl Timers {
    pub(super) fn is_orphaned(&self, candidate: &Candidate, now: OffsetDateTime) -> bool {
        let overdue_after = self.options.overdue_after;
        recovery::decide(candidate, &candidate.definition, now, overdue_after).is_ok()
    }

    /// Runs these sagas, and returns for how many there was anything to do. The failure of a saga, and a panic of its
    /// code, is logged here and affects no other; only an unavailable database is an error.
    pub(super) async fn run_page(
        &self,
        saga_ids: &[Uuid],
        trigger: Trigger,
    ) -> Result<usize, Error> {
        if saga_ids.len() > 1 {
            match self.run_watched(saga_ids, trigger).await {
                Ok(ran) => return Ok(ran),
                Err(error) if error.is_about_the_database() => return Err(error),
                Err(_) => tracing::debug!("batch failed, running its sagas one by one"),
            }
        }
        let mut ran = 0;
        for &saga_id in saga_ids {
            match self.run_watched(&[saga_id], trigger).await {
                Ok(count) => ran += count,
                Err(error) if error.is_about_the_database() => return Err(error),
                Err(error) if error.is_about_the_row() => self.quarantine(saga_id, &error).await,
                Err(error) => {
                    tracing::error!(
                        tercet.saga.id = %saga_id,
                        error = %chain(&error),
                        "saga step failed"
                    );
                    self.liveness.watch(self.postpone(saga_id)).await;
                }
            }
        }
        Ok(ran)
    }

    async fn run_watched(&self, saga_ids: &[Uuid], trigger: Trigger) -> Result<usize, Error> {
        let ran = self.liveness.watch(self.run(saga_ids, trigger)).await;
        match &ran {
            Ok(_) => wrote("saga-step"),
            Err(error) => write_failed("saga-step", error),
        }
        ran
    }

    /// One transaction for these sagas. Those that another transaction has locked, or another program runs, are left
    /// out.
    async fn run(&self, saga_ids: &[Uuid], trigger: Trigger) -> Result<usize, Error> {
        let (input, lease, occasion) = match trigger {
            Trigger::Timer | Trigger::Wake => (Input::Timer, None, "timer"),
            Trigger::Resume => {
                let lease = Lease {
                    owner: &self.options.owner,
                    seconds: self.options.lease.as_secs_f64(),
                };
                (Input::Resume, Some(lease), "resume")
            }
        };
        let mut tx = self.transitions.begin(saga_ids.len()).await?;
        let advanced = async {
            if let Trigger::Wake = trigger {
                store::wake(&mut tx, saga_ids).await?;
            }
            let mut inputs = Vec::with_capacity(saga_ids.len());
            for row in self.lock_unpaused(&mut tx, saga_ids).await? {
                if self.runs_elsewhere(&row.head.definition) {
                    continue;
                }
                let kind = self.registry().kind_of(&row)?;
                // Checked again under the lock: another engine may have resumed it.
                if matches!(trigger, Trigger::Resume) && !self.is_orphaned(&row.head, row.now) {
                    continue;
                }
                let span = kind.span(&row.saga, occasion);
                inputs.push((row, input.clone(), span));
            }
            self.transitions.advance_all(&mut tx, inputs, lease).await
        };
        // Unwind safe: all that a panic leaves behind is the transaction. Its rollback is awaited, so that the sagas
        // are not locked when they run alone.
        let advanced = AssertUnwindSafe(advanced).catch_unwind().await;
        let saga_id = saga_ids.first().copied().unwrap_or_default();
        let advanced = advanced.unwrap_or(Err(Error::Panicked { saga_id }));
        let advanced = commit("saga.timer", tx, advanced).await?;
        let ran = advanced.len();
        for (_, after_commit) in advanced {
            self.transitions.follow_up(after_commit);
        }
        Ok(ran)
    }

    async fn lock_unpaused(
        &self,
        conn: &mut PgConnection,
        saga_ids: &[Uuid],
    ) -> Result<Vec<SagaRow>, Error> {
        let mut rows = store::lock(conn, saga_ids, Rival::Skip).await?;
        if let Some(subjects) = self.paused_subjects {
            let locked = rows.iter().map(|row| row.saga.saga_id).collect();
            let paused = store::pause(conn, locked, subjects, PAUSE.as_secs_f64()).await?;
            rows.retain(|row| !paused.contains(&row.saga.saga_id));
        }
        Ok(rows)
    }

    pub(super) async fn quarantine(&self, saga_id: Uuid, why: &Error) {
        let quarantine = quarantine(&self.pool, self.registry(), saga_id, why);
        self.liveness.watch(quarantine).await;
    }

    async fn postpone(&self, saga_id: Uuid) {
        let postpone = async {
            let mut conn = self.pool.acquire().await?;
            let postpone = store::postpone(&mut conn, saga_id, RETRY_FAILED_AFTER.as_secs_f64());
            durable("saga.put_off", postpone).await
        };
        if let Err(error) = postpone.await {
            tracing::warn!(
                tercet.saga.id = %saga_id,
                error = %chain(&error),
                "cannot move saga timer"
            );
        }
    }
}
