//! Tells a slow link to the broker from an unavailable topic. Records time out in both cases. But on a slow link the
//! relay must send less, and beside an unavailable topic it must go on with the others. PURE.

use std::{collections::HashMap, time::Duration};

use tokio::time::Instant;

use crate::PublishError;

#[derive(Default)]
pub(super) struct Link {
    /// When the latest record was queued that was acknowledged quickly.
    was_fast_at: Option<Instant>,
    /// The topics whose latest report was a timeout, and its error.
    unavailable: HashMap<String, PublishError>,
}

impl Link {
    /// Returns whether the link is congested, if this report shows anything about it.
    pub(super) fn reported(
        &mut self,
        topic: &str,
        queued_at: Instant,
        is_slow: bool,
        result: &Result<(), PublishError>,
    ) -> Option<bool> {
        match result {
            Ok(()) => drop(self.unavailable.remove(topic)),
            Err(error @ PublishError::Unavailable(_)) if is_slow => {
                self.unavailable.insert(topic.to_owned(), error.clone());
            }
            Err(_) => return None,
        }
        if !is_slow {
            self.was_fast_at = self.was_fast_at.max(Some(queued_at));
        }
        // On a congested link, no later record is fast.
        Some(self.was_fast_at < Some(queued_at))
    }

    pub(super) fn error_of(&self, topic: &str) -> Option<&PublishError> {
        self.unavailable.get(topic)
    }
}

pub(super) fn is_slow(took: Duration, delivery_timeout: Duration) -> bool {
    took > delivery_timeout / 4
}
