//! Which units a return takes, and for how much.

use tercet_money::card;
use uuid::Uuid;

use super::{ENTRIES_MAX, Party, Refusal, check_within, shares::Shares};
use crate::domain::{Link, Order, Return, Units};

#[derive(Clone, Debug, Default)]
pub(crate) struct ReturnRequest {
    /// `None`: only validate.
    pub(crate) key: Option<String>,
    pub(crate) lines: Units,
    pub(crate) is_unsellable: bool,
    pub(crate) refunds_shipping: bool,
    /// Otherwise shipped units are taken first.
    pub(crate) only_unshipped: bool,
    /// `None`: the share.
    pub(crate) amount_minor: Option<i64>,
    /// What the rest of the share pays for.
    pub(crate) replacement_id: Option<Uuid>,
}

impl ReturnRequest {
    pub(crate) fn is_repeat_of(&self, known: &Return) -> bool {
        // The link may have been changed since, or an earlier release may have dropped it.
        let first_link = known.link.as_ref().filter(|link| link.number == 1);
        let both = self.replacement_id.zip(first_link);
        (&self.lines, self.is_unsellable, self.refunds_shipping)
            == (&known.lines, known.is_unsellable, known.refunds_shipping)
            && (!self.only_unshipped || known.dropped == known.lines)
            && self.amount_minor.unwrap_or(known.share_minor()) == known.amount_minor
            && both.is_none_or(|(id, link)| link.paid_minor.contains_key(&id))
    }
}

impl Order {
    /// The return that has the request's key.
    pub(crate) fn known_return(&self, request: &ReturnRequest) -> Option<&Return> {
        self.after_sale
            .returns
            .iter()
            .find(|known| Some(&known.key) == request.key.as_ref())
    }

    pub(crate) fn plan_return(
        &self,
        request: &ReturnRequest,
        party: Party,
    ) -> Result<Return, Refusal> {
        if party != Party::Shop && self.after_sale.is_claimed {
            return Err(Refusal::Claimed);
        }
        self.check_exchange(party)?;
        self.check_refund(party)?;
        // Only the shop knows the terms of a discount. It may depend on the dropped line, as a free gift does.
        if party != Party::Shop && self.has_discount() {
            return Err(Refusal::Discounted);
        }
        if self.after_sale.returns.len() >= ENTRIES_MAX {
            return Err(Refusal::Limit("returns"));
        }
        let mut planned = Return::default();
        planned.only_unshipped = request.only_unshipped || party != Party::Shop;
        planned.dropped = self.dropped(&request.lines, planned.only_unshipped)?;
        let share_minor = self.share_minor(request);
        if request.lines.is_empty() && share_minor == 0 {
            return Err(Refusal::NoShippingCosts);
        }
        planned.amount_minor = request.amount_minor.unwrap_or(share_minor);
        self.check_amount(planned.amount_minor, share_minor)?;
        planned.deducted_minor = share_minor - planned.amount_minor;
        if let Some(id) = request.replacement_id {
            let whole = [(id, None)].into();
            planned.link = Some(self.first_link(&planned, &whole, "replacement_order_id")?);
        }
        planned.key = request.key.clone().unwrap_or_default();
        planned.id = Return::id_of(self.id.uuid(), &planned.key);
        planned.lines.clone_from(&request.lines);
        planned.is_unsellable = request.is_unsellable;
        planned.refunds_shipping = request.refunds_shipping;
        // Whoever states an amount has decided.
        if request.amount_minor.is_none() && self.leaves_replacement_unpaid(&planned) {
            return Err(Refusal::Replaced);
        }
        Ok(planned)
    }

    fn leaves_replacement_unpaid(&self, planned: &Return) -> bool {
        let mut after = self.after_sale.clone();
        after.returns.push(planned.clone());
        // Without a link, a deduction below the price of any new unit may be a fee, so the caller must decide.
        let replacements = after.replacements.values();
        let cheapest = replacements
            .map(|new| new.price_minor / new.units.max(1))
            .min();
        for taken in &mut after.returns {
            if taken.amount_minor > 0 && Some(taken.deducted_minor) < cheapest {
                taken.link.get_or_insert_with(Link::default);
            }
        }
        after.is_replaced() && !planned.lines.is_empty() && after.refunds_all(&self.units())
    }

    fn has_discount(&self) -> bool {
        let mut adjustments = self.adjustments.iter();
        adjustments.any(|adjustment| adjustment.amount_minor < 0)
    }

    /// Checks that `lines` are left, and returns those of them that were never shipped.
    fn dropped(&self, lines: &Units, only_unshipped: bool) -> Result<Units, Refusal> {
        let open = self.open();
        let mut kept = self.units();
        let mut dropped = lines.clone();
        if only_unshipped {
            return check_within(lines, &open).map(|()| dropped);
        }
        for (sku, quantity) in &mut kept {
            *quantity -= self.after_sale.returned(sku);
        }
        check_within(lines, &kept)?;
        dropped.retain(|sku, quantity| {
            let with_customer = kept.get(sku).unwrap_or(&0) - open.get(sku).unwrap_or(&0);
            *quantity -= with_customer;
            *quantity > 0
        });
        Ok(dropped)
    }

    /// With three decimals, a card takes only amounts that end in 0.
    fn check_amount(&self, amount_minor: i64, share_minor: i64) -> Result<(), Refusal> {
        let step_minor = card::step_minor(self.currency);
        let is_lower = (0..share_minor).contains(&amount_minor) && amount_minor % step_minor == 0;
        if is_lower || amount_minor == share_minor {
            return Ok(());
        }
        let currency = self.currency;
        let [share, step] =
            [share_minor, step_minor].map(|minor| tercet_money::Money { minor, currency });
        Err(Refusal::Amount { share, step })
    }

    fn share_minor(&self, request: &ReturnRequest) -> i64 {
        let shares = Shares::new(self);
        let goods = request.lines.iter().map(|(sku, quantity)| {
            let before = self.after_sale.returned(sku);
            shares.of_first(sku, before + quantity) - shares.of_first(sku, before)
        });
        let has_shipping = request.refunds_shipping
            && !self
                .after_sale
                .accepted_returns()
                .any(|earlier| earlier.refunds_shipping);
        goods.sum::<i64>()
            + if has_shipping {
                shares.shipping_minor
            } else {
                0
            }
    }
}
