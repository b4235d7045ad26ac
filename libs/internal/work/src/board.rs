//! The health of the real work: each background loop and each write reports its results to its service's [`Board`].
//!
//! The board is a task-local, so that services in one process stay apart. A spawned task needs [`inherit`]. Without a
//! board, a report takes no lock, allocates nothing and stores nothing.

use std::borrow::Cow;
use std::error::Error;
use std::iter::successors;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use sqlx::error::DatabaseError;
use tercet_error_chain::{chain, redact};
use tokio::task::futures::TaskLocalFuture;

use crate::state::{Entry, LoopState, State};

/// Otherwise an hourly loop would take an hour to confirm its failure, and another to notice the repair.
const PAUSE_AFTER_FAILURE_MAX: Duration = Duration::from_secs(10);
const DISK_FULL: &str = "53100";
/// The SQLSTATEs, or their classes, that neither a bad request nor load can cause.
const FAULTS: [&str; 10] = [
    DISK_FULL, // disk_full
    "58",      // system errors, such as io_error
    "XX001",   // data_corrupted
    "XX002",   // index_corrupted
    "25006",   // read_only_sql_transaction
    "55000",   // object_not_in_prerequisite_state, such as a missing replica identity
    "42501",   // insufficient_privilege
    "42P01",   // undefined_table
    "42703",   // undefined_column
    "42883",   // undefined_function
];
/// The classes of invalid data, violated constraints and errors of triggers.
const REFUSALS: [&str; 3] = ["22", "23", "P0"];
/// A division by zero, with which a statement signals a saga's conflict.
const CONFLICT: &str = "22012";

tokio::task_local! {
    static CURRENT: Board;
}

/// The latest results of one service's loops and writes. All clones share them.
#[derive(Debug, Clone)]
pub struct Board {
    state: Option<Arc<Mutex<State>>>,
    /// The loop whose round this task works for.
    round_of: Option<u64>,
}

impl Default for Board {
    fn default() -> Self {
        Self {
            state: Some(Arc::default()),
            round_of: None,
        }
    }
}

impl Board {
    /// The board of this task. Outside a [`scope`](Self::scope), one that discards all reports.
    pub fn current() -> Self {
        CURRENT.try_with(Clone::clone).unwrap_or(Self {
            state: None,
            round_of: None,
        })
    }

    /// Makes this the current board of `future`.
    pub fn scope<F: Future>(self, future: F) -> TaskLocalFuture<Self, F> {
        CURRENT.scope(self, future)
    }

    /// Call it once per second. The board has no other clock, so the time in which a process was suspended does not
    /// count against its work.
    ///
    /// # Errors
    /// The work that has stopped, as `name: cause; name: cause`. The text has no ages, so its changes can be logged.
    pub fn tick(&self) -> Result<(), String> {
        self.with_state(State::tick).unwrap_or(Ok(()))
    }

    /// Stops counting the failures and the waiting so far, for an outage that is reported elsewhere.
    pub fn forgive(&self) {
        self.with_state(State::forgive);
    }

    /// The running loops and the writes that have reported, sorted by name.
    pub fn entries(&self) -> Vec<Entry> {
        self.with_state(|state| state.entries()).unwrap_or_default()
    }

    fn with_state<T>(&self, action: impl FnOnce(&mut State) -> T) -> Option<T> {
        let mut state = self
            .state
            .as_ref()?
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        Some(action(&mut state))
    }

    fn record_if_disk_full(&self, name: &str, error: &(dyn Error + 'static)) {
        if self.is_recording() && sqlstate(error).as_deref() == Some(DISK_FULL) {
            let cause = redact(&chain(error));
            self.with_state(|state| state.found_disk_full(name, cause));
        }
    }

    fn is_recording(&self) -> bool {
        self.state.is_some()
    }
}

/// Passes the current board on to a future that will be spawned.
pub fn inherit<F: Future>(future: F) -> TaskLocalFuture<Board, F> {
    Board::current().scope(future)
}

/// A background loop's entry on the board, until it is dropped.
#[derive(Debug)]
pub struct Loop {
    board: Board,
    pub(crate) name: &'static str,
    id: u64,
    is_failing: AtomicBool,
}

impl Loop {
    /// Call it in the task that runs the loop, because it takes the current board.
    pub fn new(name: &'static str) -> Self {
        let board = Board::current();
        let id = board.with_state(|state| state.add_loop(name));
        Self {
            board,
            name,
            id: id.unwrap_or_default(),
            is_failing: AtomicBool::new(false),
        }
    }

    /// Runs one round, and reports its beginning and its result. A loop that only waits between its rounds uses
    /// [`Rounds`](crate::Rounds) instead.
    pub async fn round<T, E: Error + 'static>(
        &self,
        round: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        self.report(self.begun(round).await)
    }

    pub(crate) fn begun<F: Future>(&self, round: F) -> TaskLocalFuture<Board, F> {
        self.begin();
        let mut board = self.board.clone();
        board.round_of = Some(self.id);
        board.scope(round)
    }

    /// Work is due until the next success or failure. After 30 s the loop counts as stopped.
    pub fn begin(&self) {
        self.update(LoopState::begin);
    }

    /// A round has succeeded, also if it found nothing to do.
    pub fn succeeded(&self) {
        self.is_failing.store(false, Ordering::Relaxed);
        self.update(LoopState::succeeded);
    }

    /// A round has failed. After 15 s of only failures the loop counts as stopped.
    pub fn failed(&self, cause: &str) {
        self.record_failure(|| redact(cause));
    }

    /// Reports the result of a round, and returns it.
    pub fn report<T, E: Error + 'static>(&self, result: Result<T, E>) -> Result<T, E> {
        match &result {
            Ok(_) => self.succeeded(),
            Err(error) => self.failed_with(error),
        }
        result
    }

    pub(crate) fn failed_with(&self, error: &(dyn Error + 'static)) {
        self.record_failure(|| redact(&chain(error)));
        self.board.record_if_disk_full(self.name, error);
    }

    /// The pause before the next round: `usual`, but at most 10 s after a failure.
    pub fn pause(&self, usual: Duration) -> Duration {
        if self.is_failing.load(Ordering::Relaxed) {
            usual.min(PAUSE_AFTER_FAILURE_MAX)
        } else {
            usual
        }
    }

    fn record_failure(&self, cause: impl FnOnce() -> String) {
        self.is_failing.store(true, Ordering::Relaxed);
        if self.board.is_recording() {
            let cause = cause();
            self.update(|it, now| it.failed(now, cause));
        }
    }

    fn update(&self, change: impl FnOnce(&mut LoopState, u64)) {
        self.board
            .with_state(|state| state.update_loop(self.id, change));
    }
}

impl Drop for Loop {
    fn drop(&mut self) {
        self.board.with_state(|state| state.remove_loop(self.id));
    }
}

/// The current round has finished a part of its work, such as one batch of a purge. So it does not hang, however long
/// it takes. Outside a round it does nothing.
pub fn progressed() {
    let board = Board::current();
    if let Some(id) = board.round_of {
        board.with_state(|state| state.update_loop(id, LoopState::progressed));
    }
}

/// A write that may never be repeated has succeeded. Its entry stays, so `name` must come from a fixed set.
pub fn wrote(name: &str) {
    Board::current().with_state(|state| state.wrote(name));
}

/// Like [`wrote`], for work that may only have read. So it does not show that a full disk has room again.
pub fn polled(name: &str) {
    Board::current().with_state(|state| state.succeeded(name));
}

/// A write in the background has failed. Every error is stored, but those that load can cause do not count.
pub fn write_failed(name: &str, error: &(dyn Error + 'static)) {
    let board = Board::current();
    if board.is_recording() {
        let is_counted = has_code(error, &FAULTS)
            || (has_code(error, &REFUSALS) && !has_code(error, &[CONFLICT]));
        let cause = redact(&chain(error));
        board.with_state(|state| state.write_failed(name, cause, is_counted));
        board.record_if_disk_full(name, error);
    }
}

/// A caller's write has failed. Only faults of the database are recorded, so that no caller can make a service look
/// broken.
pub fn call_failed(name: &str, error: &(dyn Error + 'static)) {
    if Board::current().is_recording() && has_code(error, &FAULTS) {
        write_failed(name, error);
    }
}

fn has_code(error: &(dyn Error + 'static), prefixes: &[&str]) -> bool {
    sqlstate(error).is_some_and(|code| prefixes.iter().any(|it| code.starts_with(*it)))
}

/// PostgreSQL's code, if the server's error is among the causes of `error`.
pub fn sqlstate(error: &(dyn Error + 'static)) -> Option<String> {
    // Not `sqlx::Error` itself: an `Arc` or a transparent wrapper hides it, and passes on only its source.
    let mut causes = successors(Some(error), |cause| (**cause).source());
    let database = causes.find_map(|cause| cause.downcast_ref::<Box<dyn DatabaseError>>())?;
    database.code().map(Cow::into_owned)
}
