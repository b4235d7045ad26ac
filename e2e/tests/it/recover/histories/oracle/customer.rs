//! The oracle's own account of what a customer has paid, holds and got back.
//!
//! The goods are from the [`World`], and the money is from the card processor and the payment's debt. Of the order it
//! reads only which returns have ended, and no amount: a rule that computes with those repeats the service's mistakes.

use super::{
    super::world::{Return, World},
    Seen,
    exchange::kept,
    says::completed,
};

/// In minor units.
#[derive(Debug, Default)]
pub(super) struct Customer {
    paid: i64,
    /// Also what is owed, disputed or on its way.
    got_back: i64,
    /// The order's own goods and its shipping, at their shares.
    pub(super) holds: i64,
    /// Replacements, at what returns have paid for them.
    pub(super) holds_in_exchange: i64,
    /// What they have given goods for, and do not have.
    lacks: i64,
    fees: i64,
    /// The part of the last two whose purpose staff have not stated.
    pub(super) unstated: i64,
    /// Whether they have left it out for any return.
    pub(super) has_unlinked_return: bool,
    pub(super) has_failed_replacement: bool,
    pub(super) has_paid_for_lost_replacement: bool,
    /// Those that came back for money, and not for an exchange.
    pub(super) refunded_units: i64,
}

impl Customer {
    pub(super) fn of(world: &World, seen: &Seen) -> Self {
        let (account, basket) = (&seen.account, world.basket);
        let pending = account.refunds.iter().filter(|it| it.status == "pending");
        let leaving = seen.payment.owed_minor + pending.map(|it| it.amount).sum::<i64>();
        let by_bank = account.disputed() + account.charged_back();
        let all = 0..seen.replacements.len();
        let is_held = |at: usize| kept(&world.replacements[at], &seen.replacements[at]) > 0;
        // A restore can lose one without a trace.
        let has_failed = |at: usize| {
            let shown = &seen.replacements[at];
            !is_held(at) && (shown.order.is_some() || !shown.events.is_empty())
        };
        let mut customer = Self {
            paid: account.captured(),
            got_back: account.refunded() + seen.payment.repaid_minor + by_bank + leaving,
            holds: basket.total_minor(),
            has_failed_replacement: all.clone().any(has_failed),
            ..Self::default()
        };
        let has_nothing_new = customer.has_failed_replacement && !all.clone().any(is_held);
        let is_named =
            |at| ended_returns(world, seen).any(|it| it.is_linked && it.pays_for == Some(at));
        let has_unnamed_goods = all.clone().any(|at| is_held(at) && !is_named(at));
        let mut shipping = basket.shipping_minor;
        for taken in ended_returns(world, seen) {
            let mut share = taken.units * basket.unit_minor();
            if taken.refunds_shipping {
                share += std::mem::take(&mut shipping);
            }
            let minor = taken.units * taken.fee_minor;
            customer.holds -= share;
            customer.has_unlinked_return |= minor > 0 && !taken.is_linked;
            if taken.pays_for.is_none() && minor < share {
                customer.refunded_units += taken.units;
            }
            match taken.pays_for {
                Some(at) if is_held(at) => {
                    customer.holds_in_exchange += minor;
                    continue;
                }
                Some(at) if has_failed(at) => {
                    customer.lacks += minor;
                    customer.has_paid_for_lost_replacement |= seen.replacements[at].order.is_none();
                }
                _ if minor == share && has_nothing_new => customer.lacks += minor,
                _ => customer.fees += minor,
            }
            // Staff have not said whether those other goods are in place of these.
            customer.has_unlinked_return |= taken.is_linked && has_unnamed_goods;
            customer.unstated += minor * i64::from(!taken.is_linked || has_unnamed_goods);
        }
        customer
    }

    /// What the shop keeps.
    pub(super) fn net_paid(&self) -> i64 {
        (self.paid - self.got_back).max(0)
    }

    /// What they have paid for a failed exchange, and not got back.
    pub(super) fn short(&self) -> i64 {
        (self.net_paid() - self.holds - self.holds_in_exchange - self.fees).clamp(0, self.lacks)
    }
}

fn ended_returns<'a>(world: &'a World, seen: &'a Seen) -> impl Iterator<Item = &'a Return> {
    let shown = seen.order.iter().flat_map(completed);
    shown.filter_map(|shown| {
        world
            .returns
            .iter()
            .find(|it| it.id.as_ref() == Some(&shown.return_id))
    })
}
