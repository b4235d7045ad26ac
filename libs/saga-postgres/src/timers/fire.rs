//! Timers that are due, and orphaned sagas. A page of them shares a transaction. If that fails, each runs alone, so
//! that one that cannot be run never delays others.

use std::{panic::AssertUnwindSafe, sync::Arc, time::Duration};

use futures::FutureExt as _;
use sqlx::PgPool;
use tercet_crash_point::{commit, durable};
use tercet_error_chain::chain;
use tercet_postgres_liveness::Liveness;
use tercet_saga::{
    Input,
    recovery::{self, Candidate},
};
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::{hand_over::HandedOver, quarantine::quarantine};
use crate::{
    error::Error,
    options::EngineOptions,
    registry::Registry,
    sender::Sender,
    store::{self, Asking, Lease, Rival},
    transitions::Transitions,
};

/// When a saga whose step failed is tried again.
const RETRY_FAILED_AFTER: Duration = Duration::from_secs(5);

/// A smaller page is not worth a transaction while more sagas wait.
const PAGE_MIN: i64 = 32;
const ROOM_WAIT_MAX: Duration = Duration::from_millis(250);

/// Why a saga is run.
#[derive(Clone, Copy)]
pub(super) enum Trigger {
    Timer,
    /// It is parked, and its participant may be back.
    Wake,
    Resume,
}

/// The shutdown of a running engine. `None` for a single call: it waits for no room, because nothing may be sending.
type Running<'a> = Option<&'a CancellationToken>;

/// The part of the engine that acts when nothing arrives.
pub(crate) struct Timers {
    pub(crate) pool: PgPool,
    pub(crate) liveness: Liveness,
    pub(crate) options: EngineOptions,
    pub(crate) transitions: Arc<Transitions>,
    /// Knows which participants are away.
    pub(crate) sender: Arc<Sender>,
    pub(crate) handed_over: HandedOver,
}

impl Timers {
    pub(super) fn registry(&self) -> &Registry {
        &self.transitions.registry
    }

    /// Fires the timers that are due, and those of parked sagas whose participants are back. Returns how many it read.
    pub(crate) async fn fire_timers(&self, running: Running<'_>) -> Result<usize, Error> {
        self.check_handed_over().await?;
        let (mut seen, mut woken) = (0, 0);
        loop {
            seen += self.fire_due(running).await?;
            woken = self.wake_parked(running, woken > 0).await?;
            if woken == 0 {
                return Ok(seen);
            }
            seen += woken;
        }
    }

    async fn fire_due(&self, running: Running<'_>) -> Result<usize, Error> {
        let (mut scan, mut seen) = (None, 0);
        while let Some(page) = self.next_page(running, scan.is_some()).await {
            let due = async {
                let mut tx = store::begin_scan(&self.pool).await?;
                let due = store::due(&mut tx, self.registry().definitions(), scan, page).await;
                tx.rollback().await?;
                due
            };
            let (due, next) = self.liveness.watch(due).await?;
            seen += due.len();
            self.run_page(&due, Trigger::Timer).await?;
            if !is_full(due.len(), page) {
                break;
            }
            scan = next;
        }
        Ok(seen)
    }

    /// Fires the timers of a page of parked sagas, and returns how many.
    async fn wake_parked(&self, running: Running<'_>, is_behind: bool) -> Result<usize, Error> {
        let Some(page) = self.next_page(running, is_behind).await else {
            return Ok(0);
        };
        let Some(except) = self.sender.unreachable().wake_except(Instant::now()) else {
            return Ok(0);
        };
        let retry = self
            .registry()
            .kinds()
            .map(|it| it.timing().cap_cannot_connect);
        let retry = retry.max().unwrap_or_default().as_secs_f64();
        let parked = async {
            let mut tx = store::begin_scan(&self.pool).await?;
            let parked =
                store::parked(&mut tx, self.registry().definitions(), retry, &except, page).await;
            tx.rollback().await?;
            parked
        };
        let parked = self.liveness.watch(parked).await?;
        let woken = self.run_page(&parked, Trigger::Wake).await?;
        if woken == 0 {
            self.sender.unreachable().none_parked(Instant::now());
        }
        Ok(woken)
    }

    /// How many sagas to run now; `None` after the shutdown. A backlog is fed as fast as sagas finish: if all of it
    /// were in progress, every outcome would be late, and every command would be repeated.
    async fn next_page(&self, running: Running<'_>, is_behind: bool) -> Option<i64> {
        let page = self.options.page.max(1);
        let Some(shutdown) = running else {
            return Some(page);
        };
        let Transitions { gate, queue, .. } = &*self.transitions;
        let room = || {
            let in_queue = (2 * self.options.sends_max).saturating_sub(queue.begun());
            let room = gate.window().room(Instant::now()).min(in_queue);
            i64::try_from(room).unwrap_or(i64::MAX)
        };
        if is_behind {
            gate.window().timers_are_behind(Instant::now());
            let has_room = async {
                while room() < PAGE_MIN {
                    gate.room.notified().await;
                }
            };
            // Without room, timers still fire slowly: they may be what makes room.
            let _ = timeout(ROOM_WAIT_MAX, has_room).await;
        }
        (!shutdown.is_cancelled()).then(|| room().max(PAGE_MIN).min(page))
    }

    /// Resumes orphaned sagas, and returns how many.
    pub(crate) async fn resume_orphaned(&self, running: Running<'_>) -> Result<usize, Error> {
        let (kinds, overdue) = (
            self.registry().names(),
            self.options.overdue_after.as_secs_f64(),
        );
        let (mut after, mut resumed) = (Uuid::nil(), 0);
        while let Some(page) = self.next_page(running, resumed > 0).await {
            let idle = async {
                let mut conn = self.pool.acquire().await?;
                store::idle(&mut conn, &kinds, overdue, after, page).await
            };
            let idle = self.liveness.watch(idle).await?;
            let is_last = !is_full(idle.len(), page);
            let mut orphaned = Vec::new();
            for candidate in idle {
                match candidate {
                    Ok((candidate, now)) => {
                        after = candidate.saga_id;
                        if self.may_resume(&candidate, now).await {
                            orphaned.push(candidate.saga_id);
                        }
                    }
                    Err(error) => {
                        if let Error::Corrupt { saga_id, .. } = error {
                            after = saga_id;
                            self.quarantine(saga_id, &error).await;
                        }
                    }
                }
            }
            resumed += self.run_page(&orphaned, Trigger::Resume).await?;
            if is_last {
                break;
            }
        }
        Ok(resumed)
    }

    /// Whether the saga of a row that was read without a lock is orphaned, and its steps are here. If they are
    /// nowhere, it is quarantined.
    async fn may_resume(&self, candidate: &Candidate, now: OffsetDateTime) -> bool {
        let (saga_id, started_by) = (candidate.saga_id, &candidate.definition);
        if !self.is_orphaned(candidate, now) {
            return false;
        }
        let is_here = self.registry().definitions().any(|it| it == started_by);
        if !is_here {
            let error = Error::unknown_definition(saga_id, started_by);
            self.quarantine(saga_id, &error).await;
        }
        is_here
    }

    fn is_orphaned(&self, candidate: &Candidate, now: OffsetDateTime) -> bool {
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
            match self.liveness.watch(self.run(saga_ids, trigger)).await {
                Ok(ran) => return Ok(ran),
                Err(error) if error.is_about_the_database() => return Err(error),
                Err(_) => tracing::debug!("batch failed, running its sagas one by one"),
            }
        }
        let mut ran = 0;
        for &saga_id in saga_ids {
            match self.liveness.watch(self.run(&[saga_id], trigger)).await {
                Ok(count) => ran += count,
                Err(error) if error.is_about_the_database() => return Err(error),
                Err(error) if error.is_about_the_row() => self.quarantine(saga_id, &error).await,
                Err(error) => {
                    tracing::error!(tercet.saga.id = %saga_id, error = %chain(&error), "saga step failed");
                    self.liveness.watch(self.postpone(saga_id)).await;
                }
            }
        }
        Ok(ran)
    }

    /// One transaction for these sagas. Those that another transaction has locked are left out.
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
            for row in store::lock(&mut tx, saga_ids, Rival::Skip).await? {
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

    /// [`store::make_due`]
    pub(crate) async fn ask_now(
        &self,
        id: Uuid,
        command_id: &str,
        asking: Asking,
    ) -> Result<bool, Error> {
        let mut conn = self.pool.acquire().await?;
        let make_due = store::make_due(&mut conn, id, command_id, asking);
        durable("saga.bring_forward", make_due).await
    }

    async fn quarantine(&self, saga_id: Uuid, why: &Error) {
        if let Error::UnknownDefinition { kind, version, .. } = why
            && (self.options.beside.iter()).any(|it| it.kind == *kind && it.version == *version)
        {
            return;
        }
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
            tracing::warn!(tercet.saga.id = %saga_id, error = %chain(&error), "cannot move saga timer");
        }
    }
}

fn is_full(rows: usize, page: i64) -> bool {
    i64::try_from(rows).is_ok_and(|rows| rows >= page.max(1))
}
