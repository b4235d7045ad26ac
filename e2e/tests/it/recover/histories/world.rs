//! The model of one history: what the clients were told, which goods have moved, and what was paid by hand.

use tercet_contracts::current::order::v1::{self as pb, order_return::State};

use super::history::{Decision, Phase};

/// The units on the shelf before the order.
pub(super) const STOCK: i64 = 10;

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct World {
    pub(super) quantity: i64,
    /// Whether the card processor may refuse its refunds.
    pub(super) may_be_refused: bool,
    pub(super) parcels: Vec<Parcel>,
    pub(super) returns: Vec<Return>,
    /// The accepted refunds that no goods explain, by operators and outside Tercet.
    pub(super) goodwill_minor: i64,
    /// The part of that which Tercet could not limit to what was left: it was made outside, or a transfer was lost.
    pub(super) unlimited_minor: i64,
    /// By bank transfer.
    pub(super) transferred_minor: i64,
    pub(super) was_confirmed: bool,
    /// When the first cancel was accepted.
    pub(super) cancelled_in: Option<Phase>,
    /// The option of `tercet recover` that names the order.
    pub(super) decision: Option<Decision>,
    /// Whether any run has had `--refund-shipped` for it. A later one may have `--except` instead.
    pub(super) is_refund_wanted: bool,
    /// Whether the latest run of `tercet recover` has left its case to a person.
    pub(super) has_open_case: bool,
    /// What any run has said of a case that it could neither end nor put to a person.
    pub(super) unfinished: Option<String>,
}

/// It has left the warehouse.
#[derive(Debug, Default)]
pub(super) struct Parcel {
    pub(super) units: i64,
    /// Whether any report of it was accepted, also a carrier's.
    pub(super) is_known: bool,
    /// Whether the warehouse's report was accepted, and need not be repeated.
    pub(super) is_reported: bool,
    /// Of the warehouse's latest report.
    pub(super) refusal: Option<String>,
}

#[derive(Debug)]
pub(super) struct Return {
    pub(super) kind: Kind,
    pub(super) units: i64,
    pub(super) fee_minor: i64,
    /// The number of times that it got a new key, after it had ended as REFUSED.
    pub(super) retries: u32,
    /// Once a call was accepted.
    pub(super) id: Option<String>,
    /// Whether staff must still call, or call again.
    pub(super) is_due: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// The units never left.
    Dropped,
    Sellable,
    Unsellable,
}

impl Return {
    pub(super) fn new(kind: Kind, units: i64) -> Self {
        Self {
            kind,
            units,
            fee_minor: 0,
            retries: 0,
            id: None,
            is_due: true,
        }
    }

    pub(super) fn is_refused(&self, order: &pb::Order) -> bool {
        let mut shown = order.returns.iter();
        shown.any(|it| Some(&it.return_id) == self.id.as_ref() && it.state() == State::Refused)
    }
}

impl World {
    pub(super) fn units_of_parcels(&self, is_counted: fn(&Parcel) -> bool) -> i64 {
        let parcels = self.parcels.iter().filter(|it| is_counted(it));
        parcels.map(|it| it.units).sum()
    }

    pub(super) fn units_of_returns(&self, is_counted: impl Fn(&Return) -> bool) -> i64 {
        let returns = self.returns.iter().filter(|it| is_counted(it));
        returns.map(|it| it.units).sum()
    }

    pub(super) fn shipped(&self) -> i64 {
        self.units_of_parcels(|_| true)
    }

    /// Goods that have arrived at the shop are back, whatever Tercet has answered.
    pub(super) fn came_back(&self) -> i64 {
        self.units_of_returns(|it| it.kind != Kind::Dropped)
    }

    /// The sellable units in the warehouse, also those that are sold and not yet shipped.
    pub(super) fn on_shelf(&self) -> i64 {
        STOCK - self.shipped() + self.units_of_returns(|it| it.kind == Kind::Sellable)
    }

    /// The units that the customer of a confirmed order still waits for. A drop that was refused changes nothing.
    pub(super) fn open(&self, order: &pb::Order) -> i64 {
        let dropped = self.units_of_returns(|it| it.kind == Kind::Dropped && !it.is_refused(order));
        (self.quantity - self.shipped() - dropped).max(0)
    }

    /// A return's refund has a key like an operator's, so only its id tells them apart.
    pub(super) fn has_return(&self, refund_id: Option<&str>) -> bool {
        self.returns.iter().any(|it| it.id.as_deref() == refund_id)
    }

    /// What the shop keeps of the goods that have come back.
    pub(super) fn fees_minor(&self) -> i64 {
        self.returns.iter().map(|it| it.fee_minor).sum()
    }

    /// The bank transfers that a restored payment no longer shows.
    pub(super) fn unrecorded_minor(&self, repaid_minor: i64) -> i64 {
        (self.transferred_minor - repaid_minor).max(0)
    }
}
