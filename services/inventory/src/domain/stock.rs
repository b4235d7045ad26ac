//! The stock of a SKU, and the movements and adjustments that change it.

use super::{ids::AdjustmentId, sku::Sku};

/// The stock of one SKU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StockLevel {
    pub sku: Sku,
    /// Units in stock, reserved ones included.
    pub on_hand: i64,
    /// Units of PENDING reservations.
    pub reserved: i64,
    /// Shards over which available stock is distributed: 1, except for hot SKUs.
    pub shards: i64,
}

impl StockLevel {
    pub(crate) const fn available(&self) -> i64 {
        self.on_hand - self.reserved
    }
}

/// Why a reservation changes stock. Stored in the journal with the change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(
    dead_code,
    reason = "the statements that reserve and sell write their names"
)]
pub(crate) enum Movement {
    Reserved,
    Released,
    Expired,
    Committed,
    SoldAfterExpiry,
    Returned,
}

impl Movement {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Reserved => "RESERVED",
            Self::Released => "RELEASED",
            Self::Expired => "EXPIRED",
            Self::Committed => "COMMITTED",
            Self::SoldAfterExpiry => "SOLD_AFTER_EXPIRY",
            Self::Returned => "RETURNED",
        }
    }

    /// The change of `on_hand` per unit.
    pub(crate) const fn on_hand_sign(self) -> i64 {
        match self {
            Self::Reserved | Self::Released | Self::Expired => 0,
            Self::Committed | Self::SoldAfterExpiry => -1,
            Self::Returned => 1,
        }
    }

    /// The change of `reserved` per unit.
    pub(crate) const fn reserved_sign(self) -> i64 {
        match self {
            Self::Reserved => 1,
            Self::Released | Self::Expired | Self::Committed => -1,
            // The stock is taken in one movement, without a reservation.
            Self::SoldAfterExpiry | Self::Returned => 0,
        }
    }
}

/// An adjustment of `on_hand`: not 0, and at most [`Delta::MAX`] up or down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Delta(i64);

/// The adjustment is 0 or out of range.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("must be -{0} to {0}, and not 0", Delta::MAX)]
pub(crate) struct InvalidDelta;

impl Delta {
    pub(crate) const MAX: i64 = 1_000_000_000;

    pub(crate) fn parse(number: i64) -> Result<Self, InvalidDelta> {
        if number != 0 && (-Self::MAX..=Self::MAX).contains(&number) {
            Ok(Self(number))
        } else {
            Err(InvalidDelta)
        }
    }

    pub(crate) const fn get(self) -> i64 {
        self.0
    }
}

/// A delivery, a loss or a correction of stock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Adjustment {
    pub id: AdjustmentId,
    pub sku: Sku,
    pub delta: Delta,
    pub reason: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In the end nothing is reserved, and stock is gone only if it was sold and not returned.
    #[test]
    fn movements_of_every_reservation_history_add_up() {
        use Movement::{Committed, Expired, Released, Reserved, Returned, SoldAfterExpiry};
        let histories: [(&[Movement], i64); 6] = [
            (&[Reserved, Committed], -1),
            (&[Reserved, Released], 0),
            (&[Reserved, Expired], 0),
            (&[Reserved, Expired, SoldAfterExpiry], -1),
            (&[Reserved, Committed, Returned], 0),
            (&[Reserved, Expired, SoldAfterExpiry, Returned], 0),
        ];
        for (history, sold) in histories {
            let on_hand: i64 = history.iter().map(|movement| movement.on_hand_sign()).sum();
            let reserved: i64 = history
                .iter()
                .map(|movement| movement.reserved_sign())
                .sum();
            assert_eq!((on_hand, reserved), (sold, 0), "{history:?}");
        }
    }
}
