//! Counts within the process, so that measuring costs the database nothing.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};

use tokio_util::sync::CancellationToken;

use crate::Result;

const START_WITHIN: Duration = Duration::from_mins(1);
const SAMPLE_EVERY: Duration = Duration::from_millis(50);

pub(super) struct Figures {
    pub(super) per_second: f64,
    /// Of the resident memory, from the start to its peak.
    pub(super) growth_mib: Option<f64>,
    pub(super) peak_mib: Option<f64>,
    pub(super) is_complete: bool,
}

pub(super) struct Meter {
    /// Cancelled when the measurement is over.
    pub(super) stop: CancellationToken,
    events: u32,
    limit: Duration,
    counts_first_read: bool,
    done: AtomicU32,
    start: OnceLock<Instant>,
    end: OnceLock<Instant>,
}

impl Meter {
    pub(super) fn new(events: u32, limit: Duration) -> Arc<Self> {
        Self::create(events, limit, false)
    }

    /// Its clock starts with the work, and not with the first event.
    pub(super) fn with_first_read(events: u32, limit: Duration) -> Arc<Self> {
        Self::create(events, limit, true)
    }

    fn create(events: u32, limit: Duration, counts_first_read: bool) -> Arc<Self> {
        Arc::new(Self {
            stop: CancellationToken::new(),
            events,
            limit,
            counts_first_read,
            done: AtomicU32::new(0),
            start: OnceLock::new(),
            end: OnceLock::new(),
        })
    }

    /// The first call starts the clock.
    pub(super) fn begin_event(&self) {
        self.start.get_or_init(Instant::now);
    }

    pub(super) fn finish_event(&self) {
        if self.done.fetch_add(1, Ordering::Relaxed) + 1 == self.events {
            self.end.get_or_init(Instant::now);
        }
    }

    /// `work` must end when `stop` is cancelled.
    pub(super) async fn measure(&self, work: impl Future<Output = Result>) -> Result<Figures> {
        if self.counts_first_read {
            self.begin_event();
        }
        let (figures, ()) = tokio::try_join!(self.watch(), work)?;
        Ok(figures)
    }

    async fn watch(&self) -> Result<Figures> {
        let _stop = self.stop.clone().drop_guard();
        let (called, before) = (Instant::now(), resident_kib());
        let mut peak = before;
        let (done, time) = loop {
            tokio::time::sleep(SAMPLE_EVERY).await;
            peak = peak.max(resident_kib());
            match (self.start.get(), self.end.get()) {
                (Some(start), Some(end)) => break (self.events, end.duration_since(*start)),
                (Some(start), None) if start.elapsed() >= self.limit => {
                    break (self.done.load(Ordering::Relaxed), start.elapsed());
                }
                (None, _) if called.elapsed() >= START_WITHIN => {
                    return Err(format!("no event was read within {START_WITHIN:?}").into());
                }
                _ => {}
            }
        };
        if done == 0 {
            return Err(format!("no event was finished within {time:?}").into());
        }
        Ok(Figures {
            per_second: f64::from(done) / time.as_secs_f64(),
            is_complete: done >= self.events,
            peak_mib: peak.map(|it| f64::from(it) / 1024.0),
            growth_mib: peak
                .zip(before)
                .map(|(peak, before)| f64::from(peak - before) / 1024.0),
        })
    }
}

/// Only on Linux.
fn resident_kib() -> Option<u32> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    status
        .split_once("VmRSS:")?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}
