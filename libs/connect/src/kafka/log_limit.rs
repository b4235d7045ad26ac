//! Limits a log line that would appear many times a second to one a minute.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

const EVERY: Duration = Duration::from_mins(1);

/// Lets a log line through once a minute, such as the failure to connect to a broker. Shared by its clones.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct LogLimit(Arc<Mutex<Option<Instant>>>);

impl LogLimit {
    /// Whether to log the line now. If so, the minute starts.
    pub fn is_due(&self) -> bool {
        let mut logged_at = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = logged_at.is_none_or(|at| at.elapsed() >= EVERY);
        if is_due {
            *logged_at = Some(Instant::now());
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_logged_once_a_minute() {
        let limit = LogLimit::default();
        assert!(limit.is_due());
        assert!(!limit.clone().is_due(), "clones share the minute");
        let a_minute_ago = Instant::now().checked_sub(EVERY);
        *limit.0.lock().unwrap() = a_minute_ago;
        assert!(a_minute_ago.is_some() && limit.is_due());
    }
}
