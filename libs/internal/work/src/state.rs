//! When work counts as stopped. All times are ticks of one second.

use std::collections::BTreeMap;

/// Between the first and the latest failure of a loop. Shorter faults, such as a failover, are not reported.
const FAILING_TICKS: u64 = 15;
const NO_PROGRESS_TICKS: u64 = 30;
const WRITE_FAILURES: u64 = 3;
/// A failed write is reported only this long, because no later write may come to show the repair.
const QUIET_TICKS: u64 = 30;
/// A full disk is reported this long if no write succeeds.
const DISK_FULL_TICKS: u64 = 15 * 60;

/// The latest results of a loop or a write.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Entry {
    /// Several loops may have the same.
    pub name: String,
    /// `None` before its first success.
    pub seconds_since_success: Option<u64>,
    /// With secrets masked. It stays after a success.
    pub last_error: Option<String>,
    /// The number of rounds that a loop has begun.
    pub rounds: u64,
    /// How long its latest round has taken, or has been running.
    pub round_seconds: u64,
}

#[derive(Debug, Default)]
pub(super) struct State {
    now: u64,
    last_id: u64,
    loops: BTreeMap<u64, LoopState>,
    writes: BTreeMap<String, WriteState>,
    /// By loop or write. A success alone does not clear it, because some rows still fit on a full disk.
    disk_full: BTreeMap<String, Failure>,
    has_written_since_disk_full: bool,
}

impl State {
    pub(super) fn tick(&mut self) -> Result<(), String> {
        self.now += 1;
        let keep = if self.has_written_since_disk_full {
            QUIET_TICKS
        } else {
            DISK_FULL_TICKS
        };
        self.disk_full.retain(|_, it| self.now - it.at < keep);
        let full = self.disk_full.iter();
        let full = full.map(|(name, it)| (name.as_str(), Some(it.cause.as_str())));
        let loops = self.loops.values().map(|it| (it.name, it.fault(self.now)));
        let writes = self.writes.iter();
        let writes = writes.map(|(name, it)| (name.as_str(), it.fault(self.now)));
        let mut faults: Vec<_> = loops
            .filter_map(describe)
            .chain(writes.filter_map(describe))
            .chain(full.filter_map(describe))
            .collect();
        faults.sort_unstable();
        faults.dedup();
        if faults.is_empty() {
            Ok(())
        } else {
            Err(faults.join("; "))
        }
    }

    pub(super) fn forgive(&mut self) {
        for it in self.loops.values_mut() {
            it.failing_since = None;
            it.due_since = it.due_since.and(Some(self.now));
        }
        for it in self.writes.values_mut() {
            it.failures = 0;
        }
        self.disk_full.clear();
    }

    pub(super) fn entries(&self) -> Vec<Entry> {
        let entry = |name: &str, latest: &Latest| Entry {
            name: name.to_owned(),
            seconds_since_success: latest.success_at.map(|at| self.now - at),
            last_error: latest.failure.as_ref().map(|it| it.cause.clone()),
            rounds: 0,
            round_seconds: 0,
        };
        let loops = self.loops.values().map(|it| Entry {
            rounds: it.rounds,
            round_seconds: it.due_since.map_or(it.ended_at, |_| self.now) - it.began_at,
            ..entry(it.name, &it.latest)
        });
        let writes = self.writes.iter().map(|(name, it)| entry(name, &it.latest));
        let mut entries: Vec<_> = loops.chain(writes).collect();
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        entries
    }

    pub(super) fn add_loop(&mut self, name: &'static str) -> u64 {
        self.last_id += 1;
        self.loops.entry(self.last_id).or_default().name = name;
        self.last_id
    }

    pub(super) fn update_loop(&mut self, id: u64, change: impl FnOnce(&mut LoopState, u64)) {
        if let Some(it) = self.loops.get_mut(&id) {
            change(it, self.now);
        }
    }

    pub(super) fn remove_loop(&mut self, id: u64) {
        self.loops.remove(&id);
    }

    pub(super) fn wrote(&mut self, name: &str) {
        self.has_written_since_disk_full = true;
        self.succeeded(name);
    }

    pub(super) fn succeeded(&mut self, name: &str) {
        // `entry` alone would allocate the name for each write.
        let write = match self.writes.get_mut(name) {
            Some(write) => write,
            None => self.writes.entry(name.to_owned()).or_default(),
        };
        write.latest.success_at = Some(self.now);
        write.failures = 0;
    }

    pub(super) fn write_failed(&mut self, name: &str, cause: String, is_counted: bool) {
        let failure = Failure {
            at: self.now,
            cause,
        };
        let write = self.writes.entry(name.to_owned()).or_default();
        if is_counted {
            write.counted = Some(failure.clone());
            write.failures += 1;
        }
        write.latest.failure = Some(failure);
    }

    pub(super) fn found_disk_full(&mut self, name: &str, cause: String) {
        let at = self.now;
        self.disk_full
            .insert(name.to_owned(), Failure { at, cause });
        self.has_written_since_disk_full = false;
    }
}

fn describe((name, fault): (&str, Option<&str>)) -> Option<String> {
    fault.map(|cause| format!("{name}: {cause}"))
}

#[derive(Debug, Default)]
struct Latest {
    success_at: Option<u64>,
    failure: Option<Failure>,
}

#[derive(Debug, Clone)]
struct Failure {
    at: u64,
    cause: String,
}

#[derive(Debug, Default)]
pub(super) struct LoopState {
    name: &'static str,
    latest: Latest,
    failing_since: Option<u64>,
    /// While a round runs: its beginning, or its latest progress.
    due_since: Option<u64>,
    rounds: u64,
    began_at: u64,
    ended_at: u64,
}

impl LoopState {
    pub(super) fn begin(&mut self, now: u64) {
        if self.due_since.is_none() {
            self.rounds += 1;
            (self.began_at, self.due_since) = (now, Some(now));
        }
    }

    pub(super) fn progressed(&mut self, now: u64) {
        self.due_since = self.due_since.and(Some(now));
    }

    fn end(&mut self, now: u64) {
        if self.due_since.take().is_some() {
            self.ended_at = now;
        }
    }

    pub(super) fn succeeded(&mut self, now: u64) {
        self.latest.success_at = Some(now);
        self.failing_since = None;
        self.end(now);
    }

    pub(super) fn failed(&mut self, now: u64, cause: String) {
        self.latest.failure = Some(Failure { at: now, cause });
        self.failing_since.get_or_insert(now);
        self.end(now);
    }

    fn fault(&self, now: u64) -> Option<&str> {
        if let (Some(since), Some(failure)) = (self.failing_since, &self.latest.failure)
            && failure.at - since >= FAILING_TICKS
        {
            return Some(&failure.cause);
        }
        (now - self.due_since? >= NO_PROGRESS_TICKS).then_some("has due work and makes no progress")
    }
}

#[derive(Debug, Default)]
struct WriteState {
    latest: Latest,
    /// Since the last success.
    failures: u64,
    /// The latest of those `failures`.
    counted: Option<Failure>,
}

impl WriteState {
    fn fault(&self, now: u64) -> Option<&str> {
        let latest = self.counted.as_ref()?;
        (self.failures >= WRITE_FAILURES && now - latest.at < QUIET_TICKS)
            .then_some(latest.cause.as_str())
    }
}
