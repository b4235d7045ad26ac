//! What has happened to an order since it was confirmed: the warehouse's claim, parcels, returns and withdrawals.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Link, Refunds, Replacement};

/// Quantity by SKU.
pub type Units = BTreeMap<String, i64>;

/// Stored in the order's row. The claim, the parcels and the returns are the sum of the order's [`Change`]s, each of
/// which is an event. The rest is a copy of what its payment and its replacements have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AfterSale {
    pub is_claimed: bool,
    /// Who has the claim. Empty if that is unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub packer: String,
    pub shipments: Vec<Shipment>,
    pub returns: Vec<Return>,
    /// Money that has left without a return or a cancellation, as the payment has reported it. The order shows
    /// [`unaccounted_minor`](Self::unaccounted_minor).
    #[serde(default)]
    pub withdrawn_minor: i64,
    /// The payment's version at that report.
    #[serde(default)]
    pub withdrawn_version: i64,
    /// Of the same report. `None` before the first one, and if an earlier release has made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refunds: Option<Refunds>,
    /// By their ids.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub replacements: BTreeMap<Uuid, Replacement>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shipment {
    /// From 1. It names a parcel without a tracking number.
    pub number: u32,
    pub tracking_number: String,
    /// Empty while only the carrier has reported it, and if it is extra.
    pub lines: Units,
    pub state: ShipmentState,
    /// It takes no units: it is a second box, or replaces another parcel.
    #[serde(default)]
    pub is_extra: bool,
    /// Empty if it replaces none.
    #[serde(default)]
    pub replaces_tracking_number: String,
}

impl Shipment {
    /// Whether the warehouse has said what is in it.
    pub fn is_described(&self) -> bool {
        self.is_extra || !self.lines.is_empty()
    }
}

/// Labels print a tracking number in groups, and people type it in any case: `1Z 000 AB1` is `1z000ab1`.
pub fn is_same_tracking_number(one: &str, other: &str) -> bool {
    let key = |number: &str| {
        let is_separator = |character: char| !character.is_alphanumeric();
        number.replace(is_separator, "").to_lowercase()
    };
    one == other || (key(one) == key(other) && !key(one).is_empty())
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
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
pub struct Return {
    /// Also that of its saga and its refund. It is derived from `key`, so a repeat has it also after a restore.
    pub id: Uuid,
    pub key: String,
    pub lines: Units,
    /// Those of `lines` that were not reported as shipped.
    pub dropped: Units,
    /// It was asked to take only such units. Otherwise a late report can still show that they had left.
    #[serde(default)]
    pub only_unshipped: bool,
    /// The parcels up to this number were known when it began. [`AfterSale::apply`] sets it.
    #[serde(default)]
    pub after_parcel: u32,
    pub is_unsellable: bool,
    pub refunds_shipping: bool,
    /// What it is to refund.
    pub amount_minor: i64,
    /// By how much that is less than its share of the total.
    #[serde(default)]
    pub deducted_minor: i64,
    /// What that is for. `None` if nobody has stated it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<Link>,
    /// The part of the amount that became a debt because its refund failed.
    #[serde(default)]
    pub owed_minor: i64,
    /// Once it is completed.
    pub refunded_minor: Option<i64>,
    /// Once it is refused; `UPPER_SNAKE`.
    pub refusal: Option<String>,
}

impl Return {
    /// The id of the return that an order takes under this key.
    pub fn id_of(order_id: Uuid, key: &str) -> Uuid {
        Uuid::new_v5(&order_id, format!("return:{key}").as_bytes())
    }

    pub fn share_minor(&self) -> i64 {
        self.amount_minor + self.deducted_minor
    }

    fn keep_latest_link(&mut self, other: Option<Link>) {
        let links = other.into_iter().chain(self.link.take());
        self.link = links.max_by_key(|link| link.number);
    }

    /// Whether a late parcel can have its dropped units.
    fn may_have_left(&self) -> bool {
        self.refusal.is_none() && !self.only_unshipped
    }

    pub fn is_pending(&self) -> bool {
        self.refunded_minor.is_none() && self.refusal.is_none()
    }

    pub fn is_completed(&self) -> bool {
        self.refunded_minor.is_some()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// By this packer.
    Claimed(String),
    Released,
    /// With the state that was reported.
    Shipment(Shipment),
    Return(Return),
    /// Of the return with this id.
    Link(Uuid, Link),
}

impl AfterSale {
    /// A parcel, a return or a link never goes back, so it does no harm to apply their changes again.
    pub fn apply(&mut self, change: Change) {
        match change {
            Change::Claimed(packer) => (self.is_claimed, self.packer) = (true, packer),
            Change::Released => (self.is_claimed, self.packer) = (false, String::new()),
            Change::Shipment(new) => self.apply_parcel(new),
            Change::Return(new) => self.apply_return(new),
            Change::Link(id, link) => {
                if let Some(known) = self.returns.iter_mut().find(|known| known.id == id) {
                    known.keep_latest_link(Some(link));
                }
            }
        }
    }

    fn apply_parcel(&mut self, new: Shipment) {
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
        known.is_extra |= new.is_extra;
        if known.replaces_tracking_number.is_empty() {
            known.replaces_tracking_number = new.replaces_tracking_number;
        }
        if known.lines.is_empty() {
            known.lines.clone_from(&new.lines);
            let number = known.number;
            self.undrop(number, new.lines);
        }
    }

    /// A return takes shipped units first. One that came between the carrier's report of a parcel and the warehouse's
    /// would have taken them from these `lines`.
    fn undrop(&mut self, parcel: u32, mut lines: Units) {
        let returns = self.returns.iter_mut();
        for taken in returns.filter(|taken| taken.may_have_left() && taken.after_parcel >= parcel) {
            taken.dropped.retain(|sku, dropped| {
                if let Some(shipped) = lines.get_mut(sku) {
                    let units = i64::min(*shipped, *dropped);
                    *shipped -= units;
                    *dropped -= units;
                }
                *dropped > 0
            });
        }
    }

    fn apply_return(&mut self, mut new: Return) {
        match self.returns.iter_mut().find(|known| known.id == new.id) {
            None => {
                new.after_parcel = self.shipments.last().map_or(0, |last| last.number);
                self.returns.push(new);
            }
            Some(known) if known.is_pending() => {
                new.after_parcel = known.after_parcel;
                new.keep_latest_link(known.link.take());
                *known = new;
            }
            Some(_) => {}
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
        self.unreported(ordered, |_| false)
    }

    /// The open units, and those that the `chosen` returns have dropped only because no parcel had them yet.
    pub fn unreported(&self, ordered: &Units, chosen: impl Fn(&Return) -> bool) -> Units {
        let mut left = ordered.clone();
        left.retain(|sku, quantity| {
            *quantity -= self.shipped(sku);
            for taken in self.accepted_returns() {
                let dropped = taken.dropped.get(sku).copied().unwrap_or_default();
                if !taken.may_have_left() {
                    *quantity -= dropped;
                }
            }
            // A late parcel may have some of these, and they must not count twice.
            let presumed: i64 = (self.returns.iter())
                .filter(|taken| taken.may_have_left() && !chosen(taken))
                .filter_map(|taken| taken.dropped.get(sku))
                .sum();
            *quantity -= presumed.min(*quantity).max(0);
            *quantity != 0
        });
        left
    }

    fn is_superseded(&self, parcel: &Shipment) -> bool {
        let mut others = self.shipments.iter();
        !parcel.tracking_number.is_empty()
            && others.any(|other| {
                is_same_tracking_number(&other.replaces_tracking_number, &parcel.tracking_number)
            })
    }

    pub fn refunded_minor(&self) -> i64 {
        self.returns
            .iter()
            .filter_map(|taken| taken.refunded_minor)
            .sum()
    }

    /// For example "delivered" and "partly returned".
    pub fn phrases(&self, ordered: &Units) -> Vec<String> {
        let has = |state| {
            let mut parcels = self.shipments.iter();
            parcels.any(|parcel| parcel.state == state && !self.is_superseded(parcel))
        };
        let shipping = if self.shipments.is_empty() {
            self.is_claimed.then_some("claimed by the warehouse")
        } else if has(ShipmentState::Undeliverable) {
            Some("a parcel is undeliverable")
        } else if !self.open(ordered).is_empty() {
            Some("partly shipped")
        } else if has(ShipmentState::InTransit) || !has(ShipmentState::Delivered) {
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
        let withdrawal = (self.unaccounted_minor() > 0).then_some("money is withdrawn");
        let doubt = (withdrawal.is_some() && self.may_account_for_more())
            .then_some("a return may account for it, once it is linked");
        let exchange = if self.failed_exchange().is_some() {
            Some("an exchange has failed, an operator must act")
        } else {
            self.is_replaced().then_some("has a replacement")
        };
        shipping
            .into_iter()
            .chain(returns)
            .chain(exchange)
            .chain(withdrawal)
            .chain(doubt)
            .map(str::to_owned)
            .chain(refusal)
            .collect()
    }
}
