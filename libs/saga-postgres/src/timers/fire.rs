//! Finds the sagas whose timers are due, and orphaned sagas.
//!
//! A command or its outcome can be lost, for example in a crash between a commit and the send. Then no message would
//! ever move the saga again. So each live saga has a timer in its row, and every engine polls for those that are due:
//!
//! 1. Read a page of ids, without locks. The page is limited to the room that the engine has for more sagas.
//! 2. Run the page in one transaction, which moves each timer forward. After a crash before the commit, the timers are
//!    still due. After a later one, they fire again at their new time.
//!
//! An *orphaned* saga is one whose timer is missing or long overdue. A slower scan finds these, and resumes them under
//! a higher epoch. A participant that has seen that epoch rejects the commands of an engine that was only suspended.

use std::{sync::Arc, time::Duration};

use tercet_saga::recovery::Candidate;
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::{run::Trigger, state::Timers};
use crate::{error::Error, store, transitions::Transitions};

/// A smaller page is not worth a transaction while more sagas wait.
const PAGE_MIN: i64 = 32;
const ROOM_WAIT_MAX: Duration = Duration::from_millis(250);

/// The shutdown of a running engine. `None` for a single call: it waits for no room, because nothing may be sending.
type Running<'a> = Option<&'a CancellationToken>;

impl Timers {
    /// Fires the timers that are due, and those of parked sagas whose participants are back. Returns how many it read.
    pub(crate) async fn fire_timers(
        self: &Arc<Self>,
        running: Running<'_>,
    ) -> Result<usize, Error> {
        self.check_handed_over().await?;
        let mut seen = 0;
        let mut woken = 0;
        loop {
            seen += self.fire_due(running).await?;
            woken = self.wake_parked(running, woken > 0).await?;
            if woken == 0 {
                return Ok(seen);
            }
            seen += woken;
        }
    }

    async fn fire_due(self: &Arc<Self>, running: Running<'_>) -> Result<usize, Error> {
        if !self
            .tasks
            .liveness
            .watch(store::is_any_due(&self.pool))
            .await?
        {
            return Ok(0);
        }
        let mut scan = None;
        let mut seen = 0;
        let mut is_behind = false;
        while let Some(page) = self.next_page(running, is_behind).await {
            let due = async {
                let mut tx = store::begin_scan(&self.pool).await?;
                let due = store::due(&mut tx, self.registry().definitions(), scan, page).await;
                tx.rollback().await?;
                due
            };
            let (due, next) = self.tasks.liveness.watch(due).await?;
            seen += due.len();
            let is_runnable = |&(saga_id, timer): &_| {
                (!self.unreadable().is_paused(Instant::now(), saga_id, timer)).then_some(saga_id)
            };
            let runnable: Vec<Uuid> = due.iter().filter_map(is_runnable).collect();
            self.run_page(&runnable, Trigger::Timer).await?;
            if !is_full(due.len(), page) {
                break;
            }
            (scan, is_behind) = (next, !runnable.is_empty());
        }
        Ok(seen)
    }

    /// Fires the timers of a page of parked sagas, and returns how many.
    async fn wake_parked(
        self: &Arc<Self>,
        running: Running<'_>,
        is_behind: bool,
    ) -> Result<usize, Error> {
        let Some(page) = self.next_page(running, is_behind).await else {
            return Ok(0);
        };
        let Some(except) = self.sender.unreachable().wake_except(Instant::now()) else {
            return Ok(0);
        };
        let retry = self
            .registry()
            .kinds()
            .map(|kind| kind.timing().cap_cannot_connect);
        let retry = retry.max().unwrap_or_default().as_secs_f64();
        let parked = async {
            let mut tx = store::begin_scan(&self.pool).await?;
            let parked =
                store::parked(&mut tx, self.registry().definitions(), retry, &except, page).await;
            tx.rollback().await?;
            parked
        };
        let parked = self.tasks.liveness.watch(parked).await?;
        let woken = self.run_page(&parked, Trigger::Wake).await?;
        if woken == 0 {
            self.sender.unreachable().none_parked(Instant::now());
        }
        Ok(woken)
    }

    /// How many sagas to run now; `None` after the shutdown. A backlog is fed as fast as sagas finish: if all of it
    /// were in progress, every outcome would be late, and every command would be repeated.
    async fn next_page(&self, running: Running<'_>, is_behind: bool) -> Option<i64> {
        tercet_work::progressed();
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
    pub(crate) async fn resume_orphaned(
        self: &Arc<Self>,
        running: Running<'_>,
    ) -> Result<usize, Error> {
        self.unreadable().prune(Instant::now());
        let kinds = self.registry().names();
        let overdue = self.options.overdue_after.as_secs_f64();
        let mut after = Uuid::nil();
        let mut resumed = 0;
        while let Some(page) = self.next_page(running, resumed > 0).await {
            let idle = async {
                let mut tx = store::begin_scan(&self.pool).await?;
                let idle = store::idle(&mut tx, &kinds, overdue, after, page).await;
                tx.rollback().await?;
                idle
            };
            let idle = self.tasks.liveness.watch(idle).await?;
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
        let saga_id = candidate.saga_id;
        let started_by = &candidate.definition;
        let is_paused = |timer| self.unreadable().is_paused(Instant::now(), saga_id, timer);
        if !self.is_orphaned(candidate, now) || candidate.next_action_at.is_some_and(is_paused) {
            return false;
        }
        let is_here = self.runs_here(started_by);
        if !is_here && !self.runs_elsewhere(started_by) {
            let error = Error::unknown_definition(saga_id, started_by);
            self.quarantine(saga_id, &error).await;
        }
        is_here
    }
}

fn is_full(rows: usize, page: i64) -> bool {
    i64::try_from(rows).is_ok_and(|rows| rows >= page.max(1))
}
