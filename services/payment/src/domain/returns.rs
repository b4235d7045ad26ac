//! The refund of a return is made like an operator's. But a saga waits for it, and it pays no debt of a failed refund.

use crate::domain::{
    REFUND_PENDING, Reason, Refund,
    event::EventKind,
    payment::{Payment, PaymentDecision},
};

impl Payment {
    /// What a return with this share gets.
    pub(crate) fn returnable_minor(&self, share_minor: i64) -> i64 {
        share_minor
            .min(self.remaining_minor() - self.owed_minor)
            .max(0)
    }

    /// Reports that a return waits behind another refund, which is pending.
    pub(crate) fn report_waiting_return(&self) -> PaymentDecision {
        let reason = Reason::from_code(REFUND_PENDING);
        self.clone()
            .with_events([EventKind::RefundDelayed { reason }])
    }

    /// Ends a return that had got `minor` before. Zero: it gets nothing.
    pub(crate) fn finish_return_without_refund(&self, minor: i64) -> PaymentDecision {
        let currency = self.amount.currency();
        let amount = tercet_money::Money { minor, currency };
        self.clone()
            .with_events([EventKind::RefundedBefore { amount }])
    }

    /// Like the next two, its first event is the reply to the return.
    pub(super) fn finish_return(&self, refund: &Refund) -> Option<PaymentDecision> {
        let amount = refund.amount;
        let changed = true;
        let mut after = self.clone();
        after.refunded_minor += amount.minor();
        let resolved = after.reduce_owed(0);
        after.close_return([Some(EventKind::Refunded { amount, changed }), resolved])
    }

    pub(super) fn refuse_return(&self, reason: Reason) -> Option<PaymentDecision> {
        self.clone().close_return([
            Some(EventKind::RefundRefused {
                reason,
                is_final: true,
            }),
            None,
        ])
    }

    /// Reports each reason once.
    pub(super) fn delay_return(&self, reason: Reason) -> PaymentDecision {
        let mut after = self.clone();
        let is_new = after.reported_reason.replace(reason.clone()).as_ref() != Some(&reason);
        after.with_events(is_new.then_some(EventKind::RefundDelayed { reason }))
    }

    fn close_return(mut self, events: [Option<EventKind>; 2]) -> Option<PaymentDecision> {
        self.reported_reason = None;
        let replied = self.with_events(events.into_iter().flatten());
        let mut closed = replied.payment.drop_refund()?;
        closed.events.splice(..0, replied.events);
        Some(closed)
    }
}
