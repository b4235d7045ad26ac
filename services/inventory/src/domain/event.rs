//! The events of a reservation.

use time::OffsetDateTime;

use super::{
    basket::{Line, MissingLine},
    ids::{OrderId, ReservationId},
    reservation::Reservation,
};

/// One event of one reservation. `version` was taken under the reservation's row lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReservationEvent {
    pub(crate) reservation_id: ReservationId,
    pub(crate) order_id: OrderId,
    pub(crate) version: i64,
    pub(crate) kind: EventKind,
}

impl ReservationEvent {
    /// The event of a reservation that was just inserted.
    pub(crate) fn first(reservation_id: ReservationId, order_id: OrderId, kind: EventKind) -> Self {
        Self {
            reservation_id,
            order_id,
            version: 1,
            kind,
        }
    }

    /// The event of a change of `reservation`, which the caller has locked. Each change raises its version by one.
    pub(crate) fn next(reservation: &Reservation, kind: EventKind) -> Self {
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
pub(crate) enum EventKind {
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
    /// A part of the sold stock came back with a return.
    LinesRestocked {
        /// Empty if only shipping costs go back, or if all stock had been returned before.
        lines: Vec<Line>,
        is_sellable: bool,
    },
}
