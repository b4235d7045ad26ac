//! The model of one history: what the clients were told, which goods have moved, and what was paid by hand.

use tercet_contracts::order::v1::{Order, order_return::State};
use uuid::Uuid;

use super::history::{Basket, Decision, Operation as Op, Phase};

/// The units on the shelf before the order.
pub(super) const STOCK: i64 = 10;

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct World {
    pub(super) basket: Basket,
    /// Each is one unit for the first line.
    pub(super) deliveries: Vec<Uuid>,
    pub(super) replacements: Vec<Replacement>,
    /// Whether the card processor may refuse its refunds.
    pub(super) may_be_refused: bool,
    pub(super) parcels: Vec<Parcel>,
    pub(super) returns: Vec<Return>,
    /// The accepted refunds that no goods explain, by operators and outside Tercet.
    pub(super) goodwill_minor: i64,
    /// The part of that which Tercet could not limit to what was left: it was made outside, or a transfer was lost.
    pub(super) unlimited_minor: i64,
    /// The id and the amount of an operator's latest goodwill.
    pub(super) latest_refund: Option<(Uuid, i64)>,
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
    /// Whether that run has named a failed exchange. That alone is no open case.
    pub(super) is_exchange_named: bool,
    /// Whether any run that stopped waiting for a case has named it.
    pub(super) was_exchange_named_beside_a_wait: bool,
    /// Whether any plan of `tercet recover` has had the order.
    pub(super) was_named: bool,
    /// What any run has said of a case that it could neither end nor put to a person.
    pub(super) unfinished: Option<String>,
}

/// It has left the warehouse.
#[derive(Debug, Default)]
pub(super) struct Parcel {
    pub(super) line: usize,
    pub(super) units: i64,
    /// Whether any report of it was accepted, also a carrier's.
    pub(super) is_known: bool,
    /// Whether the warehouse's report was accepted, and need not be repeated.
    pub(super) is_reported: bool,
    /// Of the warehouse's latest report.
    pub(super) refusal: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Replacement {
    /// As it was placed.
    pub(super) order: Order,
    pub(super) is_shipped: bool,
    /// The key of its return, once its goods are back.
    pub(super) returned: Option<Uuid>,
    /// Whether `--except` names it.
    pub(super) is_excepted: bool,
}

impl Replacement {
    pub(super) fn units(&self) -> i64 {
        self.order.lines[0].quantity
    }
}

#[derive(Debug)]
pub(super) struct Return {
    pub(super) key: Uuid,
    pub(super) line: usize,
    pub(super) refunds_shipping: bool,
    pub(super) kind: Kind,
    pub(super) units: i64,
    /// What staff keep of each unit's share.
    pub(super) fee_minor: i64,
    /// The number of the replacement that they keep it for.
    pub(super) pays_for: Option<usize>,
    /// Whether their call says so.
    pub(super) is_linked: bool,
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
    pub(super) fn new(kind: Kind, line: usize, units: i64) -> Self {
        Self {
            key: Uuid::now_v7(),
            line,
            refunds_shipping: false,
            kind,
            units,
            fee_minor: 0,
            pays_for: None,
            is_linked: false,
            retries: 0,
            id: None,
            is_due: true,
        }
    }

    pub(super) fn operation(&self) -> Op {
        let Self {
            line,
            units,
            fee_minor,
            refunds_shipping,
            ..
        } = *self;
        match self.kind {
            Kind::Dropped => Op::DropUnits {
                line,
                units,
                fee_minor,
            },
            kind => Op::Return {
                line,
                units,
                fee_minor,
                refunds_shipping,
                is_unsellable: kind == Kind::Unsellable,
            },
        }
    }

    pub(super) fn is_refused(&self, order: &Order) -> bool {
        let mut shown = order.returns.iter();
        shown.any(|it| Some(&it.return_id) == self.id.as_ref() && it.state() == State::Refused)
    }
}

impl World {
    pub(super) fn units_of_parcels(&self, line: usize, is_counted: fn(&Parcel) -> bool) -> i64 {
        let parcels = self
            .parcels
            .iter()
            .filter(|it| it.line == line && is_counted(it));
        parcels.map(|it| it.units).sum()
    }

    pub(super) fn units_of_returns(
        &self,
        line: usize,
        is_counted: impl Fn(&Return) -> bool,
    ) -> i64 {
        let returns = self
            .returns
            .iter()
            .filter(|it| it.line == line && is_counted(it));
        returns.map(|it| it.units).sum()
    }

    pub(super) fn shipped(&self, line: usize) -> i64 {
        self.units_of_parcels(line, |_| true)
    }

    pub(super) fn has_shipped(&self) -> bool {
        !self.parcels.is_empty() || self.replacements.iter().any(|it| it.is_shipped)
    }

    /// Goods that have arrived at the shop are back, whatever Tercet has answered.
    pub(super) fn came_back(&self, line: usize) -> i64 {
        self.units_of_returns(line, |it| it.kind != Kind::Dropped)
    }

    /// The sellable units in the warehouse, also those that are sold and not yet shipped.
    pub(super) fn on_shelf(&self, line: usize) -> i64 {
        let delivered: i64 = [self.deliveries.len().try_into().unwrap(), 0][line];
        STOCK + delivered - self.shipped(line)
            + self.units_of_returns(line, |it| it.kind == Kind::Sellable)
    }

    /// The units that the customer of a confirmed order still waits for. A drop that was refused changes nothing.
    pub(super) fn open(&self, order: &Order) -> [i64; 2] {
        [0, 1].map(|line| {
            let dropped =
                self.units_of_returns(line, |it| it.kind == Kind::Dropped && !it.is_refused(order));
            (self.basket.quantities[line] - self.shipped(line) - dropped).max(0)
        })
    }

    /// A return's refund has a key like an operator's, so only its id tells them apart.
    pub(super) fn has_return(&self, refund_id: Option<&str>) -> bool {
        self.returns.iter().any(|it| it.id.as_deref() == refund_id)
    }

    /// What the shop keeps of a confirmed order beside its goods: the fees of returns, and the shipping costs.
    pub(super) fn fees_minor(&self, order: &Order) -> i64 {
        let returns = || self.returns.iter().filter(|it| !it.is_refused(order));
        let shipping =
            i64::from(!returns().any(|it| it.refunds_shipping)) * self.basket.shipping_minor;
        shipping + returns().map(|it| it.units * it.fee_minor).sum::<i64>()
    }

    /// The bank transfers that a restored payment no longer shows.
    pub(super) fn unrecorded_minor(&self, repaid_minor: i64) -> i64 {
        (self.transferred_minor - repaid_minor).max(0)
    }
}
