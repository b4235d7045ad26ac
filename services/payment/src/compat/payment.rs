//! The released payment and its decisions.

use time::OffsetDateTime;

use super::event::PaymentEvent;
use crate::domain::{
    ChargeOutcome, InvalidTransition, Money, OrderId, Origin, PaymentId, Reason, Refund,
    RefundRejected, RepaymentRejected, Status, after_sale::entitlement::DISPUTE_WON_LATE,
    payment as live,
};

/// Declares `Payment` with these fields, and copies each of them to and from the live payment.
macro_rules! payment_with_fields {
    ($($field:ident: $type:ty,)*) => {
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub struct Payment {
            pub undo: Option<Origin>,
            $(pub $field: $type,)*
        }

        impl Payment {
            pub(super) fn from_live(payment: live::Payment) -> Self {
                Self {
                    undo: payment.undo.map(Origin::from_live),
                    $($field: payment.$field,)*
                }
            }

            /// A field that only the live payment has gets its default here.
            pub(super) fn to_live(&self) -> live::Payment {
                let payment = self.clone();
                // In the released rules, only an undone payment has this reason.
                let failure = self.refund_failure.as_ref().map(Reason::as_str);
                let is_undone = failure == Some(DISPUTE_WON_LATE);
                live::Payment {
                    returned_minor: if is_undone { self.captured_minor } else { 0 },
                    returning_minor: 0,
                    goodwill_minor: 0,
                    delayed_refund_minor: 0,
                    pending_outside_minor: 0,
                    undo: payment.undo.map(Origin::to_live),
                    $($field: payment.$field,)*
                }
            }
        }
    };
}

payment_with_fields! {
    id: PaymentId,
    order_id: OrderId,
    status: Status,
    amount: Money,
    captured_minor: i64,
    refunded_minor: i64,
    owed_minor: i64,
    refund_failure: Option<Reason>,
    repaid_minor: i64,
    disputed_minor: i64,
    charged_back_minor: i64,
    decline_reason: Option<Reason>,
    gateway_intent_id: Option<String>,
    is_reopened: bool,
    reported_reason: Option<Reason>,
    version: i64,
    created_at: OffsetDateTime,
    updated_at: OffsetDateTime,
}

/// The payment after a decision, and the events to publish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    pub payment: Payment,
    pub events: Vec<PaymentEvent>,
}

/// The effect of an undo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Undo {
    Wait(Payment),
    Refund(Payment),
    Done(Decision),
    InProgress,
}

impl Payment {
    #[must_use]
    pub fn finish_charge(&self, outcome: ChargeOutcome) -> Option<Decision> {
        self.to_live()
            .finish_charge(outcome)
            .map(Decision::from_live)
    }

    pub fn must_be_undone(&self) -> bool {
        self.to_live().must_be_undone()
    }

    pub fn remainder_origin(&self) -> Origin {
        Origin::from_live(self.to_live().remainder_origin())
    }

    pub fn reopen(&self) -> Result<Self, InvalidTransition> {
        self.to_live().reopen().map(Self::from_live)
    }

    /// Repeats the live rule, because a `const fn` cannot clone the payment to convert it.
    pub const fn refundable_minor(&self) -> i64 {
        self.captured_minor.saturating_sub(self.refunded_minor)
    }

    pub fn remaining_minor(&self) -> i64 {
        self.to_live().net_paid_minor()
    }

    pub fn start_refund(&self, amount: Money) -> Result<Self, RefundRejected> {
        self.to_live().start_refund(amount).map(Self::from_live)
    }

    #[must_use]
    pub fn request_undo(&self, origin: Origin) -> Undo {
        match self.to_live().request_undo(origin.to_live()) {
            live::Undo::Wait(payment) => Undo::Wait(Self::from_live(payment)),
            live::Undo::Refund(payment) => Undo::Refund(Self::from_live(payment)),
            live::Undo::Done(decision) => Undo::Done(Decision::from_live(decision)),
            live::Undo::InProgress => Undo::InProgress,
        }
    }

    #[must_use]
    pub fn finish_refund(&self, refund: &Refund) -> Option<Decision> {
        self.to_live()
            .finish_refund(&refund.to_live())
            .map(Decision::from_live)
    }

    #[must_use]
    pub fn drop_refund(&self) -> Option<Decision> {
        self.to_live().drop_refund().map(Decision::from_live)
    }

    #[must_use]
    pub fn delay(&self, reason: Reason) -> Option<Decision> {
        self.to_live().delay(reason).map(Decision::from_live)
    }

    #[must_use]
    pub fn refuse_refund(&self, refund: &Refund, reason: Reason) -> Option<Decision> {
        self.to_live()
            .refuse_refund(&refund.to_live(), reason)
            .map(Decision::from_live)
    }

    pub fn repay(&self, amount: Money) -> Result<Decision, RepaymentRejected> {
        self.to_live().repay(amount).map(Decision::from_live)
    }
}

impl Decision {
    pub(super) fn from_live(decision: live::PaymentDecision) -> Self {
        let events = decision.events.into_iter();
        Self {
            payment: Payment::from_live(decision.payment),
            events: events.filter_map(PaymentEvent::from_live).collect(),
        }
    }
}
