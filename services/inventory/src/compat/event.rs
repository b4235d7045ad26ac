//! The events of a reservation as they were released. [`EventKind`] is exhaustive, so it cannot gain the newer events.
//!
//! No released function passes these types to the service or gets them from it, so they need no conversion.

use tercet_typed_id::typed_id;
use time::OffsetDateTime;

use crate::domain::{Line, MissingLine, OrderId, Reservation, ReservationId};

typed_id! {
    /// An event. Consumers deduplicate by it.
    pub EventId
}

impl Default for EventId {
    fn default() -> Self {
        Self::new()
    }
}

/// One event of one reservation. `version` was taken under the reservation's row lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReservationEvent {
    pub reservation_id: ReservationId,
    pub order_id: OrderId,
    pub version: i64,
    pub kind: EventKind,
}

impl ReservationEvent {
    /// The event of a change of `reservation`, which the caller has locked. Each change raises its version by one.
    pub fn next(reservation: &Reservation, kind: EventKind) -> Self {
        Self {
            reservation_id: reservation.id,
            order_id: reservation.order_id,
            version: reservation.version + 1,
            kind,
        }
    }
}

/// All kinds are outcomes of a command, except [`EventKind::Expired`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EventKind {
    Reserved {
        lines: Vec<Line>,
        expires_at: OffsetDateTime,
    },
    ReservationRefused {
        missing_lines: Vec<MissingLine>,
    },
    Committed {
        after_expiry: bool,
    },
    /// The reservation had expired, and its stock is no longer available.
    CommitRefused {
        missing_lines: Vec<MissingLine>,
    },
    /// A commit without a reservation: it was refused or released before.
    NotReserved,
    Released {
        /// False if nothing was reserved.
        changed: bool,
    },
    Expired,
    Returned {
        /// False if the stock had been returned before.
        changed: bool,
    },
}

impl EventKind {
    /// Renamed to [`NotReserved`](Self::NotReserved).
    #[deprecated(since = "0.1.1", note = "renamed to `NotReserved`")]
    pub const NotHeld: Self = Self::NotReserved;
}
