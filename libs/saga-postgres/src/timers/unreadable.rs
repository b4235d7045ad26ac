//! The due sagas whose data this engine could not read. PURE.
//!
//! Their timers stay due, so that another release fires them. The scans cannot tell them from others, so this engine
//! would try each of them four times in a second. Instead it passes over them for a while.

use std::{collections::HashMap, time::Duration};

use time::OffsetDateTime;
use tokio::time::Instant;
use uuid::Uuid;

use crate::store::HAND_OVER;

/// The first two pauses end when the saga can be flagged: after a reply, and after a timer. The last is repeated.
const PAUSES: [Duration; 3] = [HAND_OVER, Duration::from_mins(1), PAUSE_MAX];
const PAUSE_MAX: Duration = Duration::from_mins(5);

#[derive(Default)]
pub(crate) struct Unreadable(HashMap<Uuid, Pause>);

struct Pause {
    until: Instant,
    failures: usize,
    /// The saga's timer, from the first scan after the failure. Another one shows that the saga has run since.
    timer: Option<OffsetDateTime>,
}

impl Unreadable {
    pub(super) fn add(&mut self, now: Instant, saga_id: Uuid) {
        let pause = self.0.entry(saga_id).or_insert(Pause {
            until: now,
            failures: 0,
            timer: None,
        });
        pause.until = now + PAUSES.get(pause.failures).copied().unwrap_or(PAUSE_MAX);
        pause.failures += 1;
    }

    /// Returns whether a scan must pass over this saga, whose timer is at `timer`.
    pub(super) fn is_paused(&mut self, now: Instant, saga_id: Uuid, timer: OffsetDateTime) -> bool {
        let Some(pause) = self.0.get_mut(&saga_id) else {
            return false;
        };
        if *pause.timer.get_or_insert(timer) == timer {
            return now < pause.until;
        }
        self.0.remove(&saga_id);
        false
    }

    /// Forgets the sagas that have not failed again, because another engine has taken them.
    pub(super) fn prune(&mut self, now: Instant) {
        self.0.retain(|_, pause| now < pause.until + PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_grows_and_ends_when_the_saga_has_moved() {
        let (mut sagas, mut now, timer) = (
            Unreadable::default(),
            Instant::now(),
            OffsetDateTime::UNIX_EPOCH,
        );
        for pause in [3, 60, 300, 300].map(Duration::from_secs) {
            assert!(!sagas.is_paused(now, Uuid::nil(), timer));
            sagas.add(now, Uuid::nil());
            assert!(sagas.is_paused(now + pause / 2, Uuid::nil(), timer));
            now += pause;
        }
        sagas.add(now, Uuid::nil());
        assert!(!sagas.is_paused(now, Uuid::nil(), timer + HAND_OVER));
    }
}
