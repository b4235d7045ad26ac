//! Runs the sagas that a scan has found.
//!
//! The scan took no locks, and several engines may have found the same sagas. So each saga is locked and checked again
//! here. One that another engine has locked is skipped, and one whose timer has moved ignores the input.
//!
//! A page shares one transaction. If that fails, each saga runs alone, so that one that cannot be run never delays the
//! others. That one is quarantined if its row is the cause, and postponed otherwise.

use std::{panic::AssertUnwindSafe, sync::Arc, time::Duration};

use futures::FutureExt as _;
use sqlx::PgConnection;
use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_saga::{
    Input, Judgement,
    recovery::{self, Candidate},
};
use tercet_work::{write_failed, wrote};
use time::OffsetDateTime;
use tokio::time::Instant;
use uuid::Uuid;

use super::{
    quarantine::{RETRY_FAILED_AFTER, quarantine},
    state::Timers,
};
use crate::{
    admin,
    error::Error,
    registry::AfterCommit,
    store::{self, IfLocked, Lease, SagaRow},
    transitions::{Sharing, Tx},
};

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
        self: &Arc<Self>,
        saga_ids: &[Uuid],
        trigger: Trigger,
    ) -> Result<usize, Error> {
        let mut saga_ids = saga_ids.to_vec();
        saga_ids.retain(|id| !self.alone().contains(id));
        if saga_ids.len() > 1 {
            match self
                .run_watched(&saga_ids, trigger, Sharing::Batch(saga_ids.len()))
                .await
            {
                Ok(ran) => return Ok(ran),
                Err(error) if error.is_about_the_database() => return Err(error),
                Err(_) => tracing::debug!("batch failed, running its sagas one by one"),
            }
        }
        let mut ran = 0;
        for saga_id in saga_ids {
            match self
                .run_watched(&[saga_id], trigger, Sharing::Batch(1))
                .await
            {
                Ok(count) => ran += count,
                Err(error) if error.is_about_the_database() => return Err(error),
                Err(error) if error.not_alone().is_some() => {
                    self.run_alone(saga_id, trigger).await;
                    ran += 1;
                }
                Err(error) => self.set_aside(saga_id, &error).await,
            }
        }
        Ok(ran)
    }

    /// In the background, because its local step may wait for a lock. A caller that fires the timers itself waits.
    async fn run_alone(self: &Arc<Self>, saga_id: Uuid, trigger: Trigger) {
        self.alone().insert(saga_id);
        let timers = Arc::clone(self);
        let run = Box::pin(async move {
            if let Err(error) = timers
                .run_watched(&[saga_id], trigger, Sharing::Alone)
                .await
            {
                timers.set_aside(saga_id, &error).await;
            }
            timers.alone().remove(&saga_id);
        });
        match self.options.timer_interval {
            Some(_) => self.tasks.spawn(run),
            None => run.await,
        }
    }

    async fn set_aside(&self, saga_id: Uuid, error: &Error) {
        // A delay has no budget whose end would report that the next step keeps failing.
        let is_in_code = matches!(error, Error::Local { .. } | Error::Panicked { .. });
        if error.needs_other_release() {
            self.unreadable().add(Instant::now(), saga_id);
        }
        if error.is_about_the_row() || (is_in_code && self.is_at_delay(saga_id).await) {
            return self.quarantine(saga_id, error).await;
        }
        tracing::error!(tercet.saga.id = %saga_id, error = %chain(error), "saga step failed");
        self.tasks.liveness.watch(self.postpone(saga_id)).await;
    }

    async fn is_at_delay(&self, saga_id: Uuid) -> bool {
        let find = async { admin::find(&mut *self.pool.acquire().await?, saga_id).await };
        let Ok(Some(saga)) = self.tasks.liveness.watch(find).await else {
            return false;
        };
        let mut kinds = self.registry().kinds();
        kinds.any(|it| it.definition().kind == saga.kind && it.is_delay(&saga.step))
    }

    /// One transaction for these sagas.
    async fn run_watched(
        &self,
        saga_ids: &[Uuid],
        trigger: Trigger,
        sharing: Sharing,
    ) -> Result<usize, Error> {
        // Unwind safe: all that a panic leaves behind is the transaction. Its rollback is awaited, so that the sagas
        // are not locked when they run alone.
        let work = |mut tx: Tx| async move {
            let advanced = AssertUnwindSafe(self.advance(&mut tx, saga_ids, trigger))
                .catch_unwind()
                .await;
            let saga_id = saga_ids.first().copied().unwrap_or_default();
            (advanced.unwrap_or(Err(Error::Panicked { saga_id })), tx)
        };
        let transaction = self.transitions.commit("saga.timer", sharing, &work);
        let advanced = self.tasks.liveness.watch(Box::pin(transaction)).await;
        match &advanced {
            Ok(_) => wrote("saga-step"),
            Err(error) if error.not_alone().is_some() => {}
            Err(error) => write_failed("saga-step", error),
        }
        let advanced = advanced?;
        let ran = advanced.len();
        for (_, after_commit) in advanced {
            self.transitions.follow_up(after_commit);
        }
        Ok(ran)
    }

    /// Leaves out the sagas that another transaction has locked, or another program runs.
    async fn advance(
        &self,
        conn: &mut PgConnection,
        saga_ids: &[Uuid],
        trigger: Trigger,
    ) -> Result<Vec<(Judgement, AfterCommit)>, Error> {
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
        if let Trigger::Wake = trigger {
            store::wake(conn, saga_ids).await?;
        }
        let mut inputs = Vec::with_capacity(saga_ids.len());
        for row in self.lock_unpaused(conn, saga_ids).await? {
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
        self.transitions.advance_all(conn, inputs, lease).await
    }

    async fn lock_unpaused(
        &self,
        conn: &mut PgConnection,
        saga_ids: &[Uuid],
    ) -> Result<Vec<SagaRow>, Error> {
        let mut rows = store::lock(conn, saga_ids, IfLocked::Skip).await?;
        if let Some(subjects) = self.paused_subjects {
            let locked = rows.iter().map(|row| row.saga.saga_id).collect();
            let paused = store::pause(conn, locked, subjects, PAUSE.as_secs_f64()).await?;
            rows.retain(|row| !paused.contains(&row.saga.saga_id));
        }
        Ok(rows)
    }

    pub(super) async fn quarantine(&self, saga_id: Uuid, why: &Error) {
        let quarantine = quarantine(&self.pool, self.registry(), saga_id, why);
        self.tasks.liveness.watch(quarantine).await;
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
