//! The rules after the sale: who gets a confirmed order, what leaves, and what comes back for how much.
//!
//! Each unit is open, shipped or dropped, and a shipped one may be returned. The caller has locked the order.

mod link;
mod money;
mod returns;
mod shares;
mod shipping;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub(crate) use link::LinkRequest;
pub(crate) use returns::ReturnRequest;
pub(crate) use shipping::Report;

use crate::domain::{Order, OrderState, Units};

/// Of parcels, of returns, and of replacements. An order with so many of 50 lines still fits into one message.
const ENTRIES_MAX: usize = 100;

/// Who asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Party {
    /// Staff, the shop's backend or the warehouse.
    Shop,
    /// With the order's age, and for how long they may cancel.
    Customer { age: Duration, hours_max: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("the order is {}, not CONFIRMED", .0.as_str())]
    NotConfirmed(OrderState),
    #[error("the order is claimed or has a parcel; the shop can take its goods back as a return")]
    Claimed,
    #[error(
        "the order is claimed by {}; do not pack it, unless that claim is released first",
        if .0.is_empty() { "a packer who gave no name" } else { .0.as_str() }
    )]
    OtherPacker(String),
    #[error(
        "a customer can cancel only within {0} h of placing the order; the shop can take the goods back as a return"
    )]
    TooLate(u32),
    #[error(
        "a customer cannot drop lines of an order with a discount; cancel the order, or ask the shop"
    )]
    Discounted,
    #[error(
        "the order pays for a replacement; the shop can cancel or take back that one first, or state the amount of a return"
    )]
    Replaced,
    #[error(
        "a customer cannot cancel or drop a replacement, because that refunds nothing; ask the shop"
    )]
    IsReplacement,
    #[error(
        "an operator has closed a return of the order, so a cancel would restock its units again; take the rest back as a return"
    )]
    ClosedReturn,
    #[error("a return of the order is in progress; retry")]
    Returning,
    #[error("the order has {left} of {sku} left for this, not {wanted}")]
    TooMany { sku: String, wanted: i64, left: i64 },
    #[error("the order has {ordered}, not {sku}; the case of a SKU counts")]
    OtherCase { sku: String, ordered: String },
    #[error("all units of the order are shipped or dropped")]
    NothingOpen,
    #[error(
        "no units are left for this parcel; report a further one as extra, and one that has no number without one"
    )]
    UnknownParcel,
    #[error("the order has no shipping costs left to refund")]
    NoShippingCosts,
    #[error("the order has {ENTRIES_MAX} {0}, which is the limit")]
    Limit(&'static str),
    #[error("this tracking number was reported with other lines, or as replacing another parcel")]
    OtherLines,
    #[error("the amount must be the share, {share}, or a multiple of {step} below it")]
    Amount {
        share: tercet_money::Money,
        step: tercet_money::Money,
    },
    #[error("{field} must {rule}")]
    Link {
        field: &'static str,
        rule: &'static str,
    },
    #[error(
        "money of the order is withdrawn, by a dispute or a refund; claim it with accept_withdrawn to ship it anyway"
    )]
    Withdrawn(i64),
    #[error(
        "the order database was restored, and the order may lack changes until tercet recover has ended its case"
    )]
    Restored { can_override: bool },
}

impl Order {
    pub(crate) fn check_cancel(&self, party: Party) -> Result<(), Refusal> {
        if self.after_sale.is_with_warehouse() {
            return Err(Refusal::Claimed);
        }
        if self.after_sale.is_replaced() {
            return Err(Refusal::Replaced);
        }
        self.check_refund(party)
    }

    /// Only the shop knows which goods a replacement stands for, and what is due without it.
    pub(crate) fn check_exchange(&self, party: Party) -> Result<(), Refusal> {
        match party {
            Party::Customer { .. } if self.replaces_order_id.is_some() => {
                Err(Refusal::IsReplacement)
            }
            Party::Customer { .. } if self.after_sale.is_replaced() => Err(Refusal::Replaced),
            _ => Ok(()),
        }
    }

    fn check_refund(&self, party: Party) -> Result<(), Refusal> {
        match party {
            Party::Customer {
                age,
                hours_max: hours,
            } if age >= Duration::from_hours(hours.into()) => Err(Refusal::TooLate(hours)),
            _ if self.after_sale.is_returning() => Err(Refusal::Returning),
            _ => self.check_confirmed(),
        }
    }

    pub(crate) fn add_replacement(&mut self, new: &Self) -> Result<(), Refusal> {
        if self.after_sale.replacements.len() >= ENTRIES_MAX {
            return Err(Refusal::Limit("replacements"));
        }
        self.check_confirmed()?;
        let known = &mut self.after_sale.replacements;
        known.insert(new.id.uuid(), new.as_replacement());
        Ok(())
    }

    fn check_confirmed(&self) -> Result<(), Refusal> {
        match self.state {
            OrderState::Confirmed => Ok(()),
            other => Err(Refusal::NotConfirmed(other)),
        }
    }

    fn open(&self) -> Units {
        self.after_sale.open(&self.units())
    }
}

fn check_within(wanted: &Units, left: &Units) -> Result<(), Refusal> {
    for (sku, &wanted) in wanted {
        let similar = left.keys().find(|known| known.eq_ignore_ascii_case(sku));
        if let Some(ordered) = similar.filter(|_| !left.contains_key(sku)) {
            let (sku, ordered) = (sku.clone(), ordered.clone());
            return Err(Refusal::OtherCase { sku, ordered });
        }
        let left = left.get(sku).copied().unwrap_or_default();
        if wanted > left {
            return Err(Refusal::TooMany {
                sku: sku.clone(),
                wanted,
                left,
            });
        }
    }
    Ok(())
}
