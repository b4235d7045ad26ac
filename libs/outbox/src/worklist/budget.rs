//! How many bytes the relay reads and sends at a time. PURE.
//!
//! Both start small, and follow the speed of their link. With fixed amounts, every read or every delivery on a slow
//! link would run into its timeout, and nothing would be published.

use std::time::Duration;

use crate::row::Row;

/// The events in the relay's memory. A read can pass it by one event.
pub(super) const BUFFERED_MAX: usize = 16 << 20;
const READ_MIN: usize = 16 << 10;
const READ_FIRST: usize = 512 << 10;
const READ_MAX: usize = BUFFERED_MAX / 4;
const READ_IS_SLOW: Duration = Duration::from_secs(1);
/// A broker that is slow for another reason than its link still gets a thousand small events at a time.
const SEND_MIN: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct Budget {
    /// For one statement.
    pub(super) read: usize,
    /// Nothing is read while so much waits for its first delivery report.
    pub(super) send: usize,
}

impl Budget {
    pub(super) const FIRST: Self = Self {
        read: READ_FIRST,
        send: SEND_MIN,
    };
    pub(super) const WHOLE: Self = Self {
        read: BUFFERED_MAX,
        send: BUFFERED_MAX,
    };

    pub(super) fn has_read(&mut self, rows: &[Row], took: Duration) {
        let bytes = rows.iter().map(|row| row.bytes);
        let read = if took > READ_IS_SLOW {
            self.read / 2
        } else {
            self.read + bytes.sum::<usize>()
        };
        self.read = read.clamp(READ_MIN, READ_MAX);
    }

    pub(super) fn read_failed(&mut self) {
        self.read = READ_MIN;
    }

    /// A record was acknowledged, or has timed out.
    pub(super) fn reported(&mut self, bytes: usize, is_congested: bool) {
        let send = if is_congested {
            self.send / 2
        } else {
            self.send + bytes
        };
        self.send = send.clamp(SEND_MIN, BUFFERED_MAX);
    }
}
