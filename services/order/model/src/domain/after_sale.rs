//! What has happened to an order since it was confirmed: the warehouse's claim, parcels and returns.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Quantity by SKU.
pub type Units = BTreeMap<String, i64>;

/// Stored in the order's row. It is the sum of the order's [`Change`]s, each of which is an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AfterSale {
    pub is_claimed: bool,
    pub shipments: Vec<Shipment>,
    pub returns: Vec<Return>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Shipment {
    /// From 1. It names a parcel without a tracking number.
    pub number: u32,
    pub tracking_number: String,
    /// Empty while only the carrier has reported it.
    pub lines: Units,
    pub state: ShipmentState,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[non_exhaustive]
pub enum ShipmentState {
    #[default]
    InTransit,
    Undeliverable,
    Delivered,
}

impl ShipmentState {
    /// Any other report is late or repeated. So the same reports lead to the same state, in any order.
    const TRANSITIONS: [(Self, Self); 3] = [
        (Self::InTransit, Self::Undeliverable),
        (Self::InTransit, Self::Delivered),
        (Self::Undeliverable, Self::Delivered),
    ];

    pub fn can_become(self, reported: Self) -> bool {
        Self::TRANSITIONS.contains(&(self, reported))
    }

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::InTransit => "IN_TRANSIT",
            Self::Undeliverable => "UNDELIVERABLE",
            Self::Delivered => "DELIVERED",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Return {
    /// Also that of its saga and its refund. It is derived from `key`, so a repeat has it also after a restore.
    pub id: Uuid,
    pub key: String,
    pub lines: Units,
    /// Those of `lines` that were never shipped.
    pub dropped: Units,
    pub is_unsellable: bool,
    pub refunds_shipping: bool,
    /// Its share of the total.
    pub amount_minor: i64,
    /// Once it is completed.
    pub refunded_minor: Option<i64>,
    /// Once it is refused; `UPPER_SNAKE`.
    pub refusal: Option<String>,
}

impl Return {
    pub fn is_pending(&self) -> bool {
        self.refunded_minor.is_none() && self.refusal.is_none()
    }

    pub fn is_completed(&self) -> bool {
        self.refunded_minor.is_some()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    Claimed,
    Released,
    /// With the state that was reported.
    Shipment(Shipment),
    Return(Return),
}

impl AfterSale {
    /// A parcel or a return never goes back, so it does no harm to apply their changes again.
    pub fn apply(&mut self, change: Change) {
        match change {
            Change::Claimed => self.is_claimed = true,
            Change::Released => self.is_claimed = false,
            Change::Shipment(new) => {
                let is_same = |known: &&mut Shipment| {
                    known.tracking_number == new.tracking_number
                        && (!known.tracking_number.is_empty() || known.number == new.number)
                };
                let Some(known) = self.shipments.iter_mut().find(is_same) else {
                    return self.shipments.push(new);
                };
                if known.state.can_become(new.state) {
                    known.state = new.state;
                }
                if known.lines.is_empty() {
                    known.lines = new.lines;
                }
            }
            Change::Return(new) => match self.returns.iter_mut().find(|known| known.id == new.id) {
                None => self.returns.push(new),
                Some(known) if known.is_pending() => *known = new,
                Some(_) => {}
            },
        }
    }

    /// Whether goods have left, or may be about to. Such an order cannot be cancelled.
    pub fn is_with_warehouse(&self) -> bool {
        self.is_claimed || !self.shipments.is_empty()
    }

    pub fn find_return(&self, id: Uuid) -> Option<&Return> {
        self.returns.iter().find(|taken| taken.id == id)
    }

    pub fn is_returning(&self) -> bool {
        self.returns.iter().any(Return::is_pending)
    }

    /// Those that are completed or pending.
    pub fn accepted_returns(&self) -> impl Iterator<Item = &Return> {
        self.returns.iter().filter(|taken| taken.refusal.is_none())
    }

    pub fn shipped(&self, sku: &str) -> i64 {
        self.shipments
            .iter()
            .filter_map(|parcel| parcel.lines.get(sku))
            .sum()
    }

    pub fn returned(&self, sku: &str) -> i64 {
        self.accepted_returns()
            .filter_map(|taken| taken.lines.get(sku))
            .sum()
    }

    /// Those of the `ordered` units that are neither shipped nor dropped.
    pub fn open(&self, ordered: &Units) -> Units {
        let mut open = ordered.clone();
        open.retain(|sku, quantity| {
            let dropped = self
                .accepted_returns()
                .filter_map(|taken| taken.dropped.get(sku));
            *quantity -= self.shipped(sku) + dropped.sum::<i64>();
            *quantity != 0
        });
        open
    }

    pub fn refunded_minor(&self) -> i64 {
        self.returns
            .iter()
            .filter_map(|taken| taken.refunded_minor)
            .sum()
    }

    /// For example "delivered" and "partly returned".
    pub fn phrases(&self, ordered: &Units) -> Vec<String> {
        let has = |state| self.shipments.iter().any(|parcel| parcel.state == state);
        let shipping = if self.shipments.is_empty() {
            self.is_claimed.then_some("claimed by the warehouse")
        } else if has(ShipmentState::Undeliverable) {
            Some("a parcel is undeliverable")
        } else if !self.open(ordered).is_empty() {
            Some("partly shipped")
        } else if has(ShipmentState::InTransit) {
            Some("shipped")
        } else {
            Some("delivered")
        };
        let returned: i64 = ordered.keys().map(|sku| self.returned(sku)).sum();
        let returns = match returned {
            _ if self.is_returning() => Some("a return is in progress"),
            0 => None,
            _ if returned < ordered.values().sum() => Some("partly returned"),
            _ => Some("returned"),
        };
        let refusal = self.returns.last().and_then(|last| last.refusal.as_ref());
        let refusal = refusal.map(|reason| format!("a return was refused ({reason})"));
        shipping
            .into_iter()
            .chain(returns)
            .map(str::to_owned)
            .chain(refusal)
            .collect()
    }
}
