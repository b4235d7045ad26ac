//! What an order says of its money. A replacement has none of its own: its original pays for it.

use crate::domain::{Order, OrderState, Refunds, Replacement, order::units_of};

impl Order {
    pub(crate) fn refunds(&self) -> Refunds {
        self.after_sale.shown_refunds(
            (self.state == OrderState::Cancelled).then_some(self.card_minor()),
            self.cancel_saga_id.is_some(),
            self.refund_failure.is_some(),
        )
    }

    pub(crate) fn withdrawn_minor(&self) -> i64 {
        // A cancellation has settled the whole payment.
        if self.state == OrderState::Cancelled {
            return 0;
        }
        let Some(original) = &self.original else {
            return self.after_sale.unaccounted_minor();
        };
        // The whole price, because nothing pays for the replacement then, however the original was paid.
        match &original.after_sale {
            _ if original.state != OrderState::Confirmed => original.total_minor,
            Some(sale) if sale.refunds_all(&units_of(&original.lines)) => original.total_minor,
            Some(sale) => sale.unaccounted_minor(),
            None => 0,
        }
    }

    pub(crate) fn as_replacement(&self) -> Replacement {
        let prices = self
            .lines
            .iter()
            .map(|line| line.quantity * line.unit_price_minor);
        let sale = (self.state != OrderState::Cancelled).then_some(&self.after_sale);
        Replacement::new(&self.units(), prices.sum(), sale)
    }
}
