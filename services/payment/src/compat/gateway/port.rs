//! The released port. Each addition to it is a method with a default, so that older implementations compile.

use std::ops::Range;

use time::OffsetDateTime;

use super::failure::Failure;
use crate::{
    compat::dispute::{Dispute, DisputeDetails},
    domain::{ListedRefund, Money, PaymentId, PaymentMethod, ProcessorEvent, Reason, RefundList},
    gateway::{CreatedRefund, HoldCall, HoldState, Intent, IntentId, Intervals, NewRefund},
};

/// A charge to create. Nothing is captured before it is confirmed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewIntent {
    pub payment_id: PaymentId,
    pub amount: Money,
    pub payment_method: PaymentMethod,
    /// Zero, unless the keys before it have a stored 500.
    pub key_number: u32,
}

/// What an intent has beside its [`NewIntent`].
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct IntentOptions<'a> {
    /// A confirm only holds the amount.
    pub is_hold: bool,
    /// The shop's number of the order.
    pub reference: Option<&'a str>,
}

/// The card processor. Every call may be repeated; the adapter's timeout limits its duration.
pub trait Gateway: Send + Sync + 'static {
    /// Calls that come faster wait before they are sent. The timeout starts after that.
    fn intervals(&self) -> Intervals {
        Intervals::default()
    }

    /// Idempotency key `create:{payment_id}`, later ones end in `:r{n}`: a repetition returns the same intent.
    fn create_intent(
        &self,
        intent: &NewIntent,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send;

    /// [`create_intent`](Self::create_intent) with options. By default a hold is refused, and the rest ignored.
    fn create_intent_with(
        &self,
        intent: &NewIntent,
        options: IntentOptions<'_>,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send {
        async move {
            if options.is_hold {
                return Err(holds_not_supported());
            }
            self.create_intent(intent).await
        }
    }

    /// Needed only by a gateway that creates holds, like the next.
    fn call_hold(
        &self,
        _intent: &IntentId,
        _payment_id: PaymentId,
        _call: HoldCall<'_>,
    ) -> impl Future<Output = Result<HoldState, Failure>> + Send {
        async { Err(holds_not_supported()) }
    }

    /// The events that may have ended a challenge, from `since` on.
    fn list_challenge_events(
        &self,
        _since: OffsetDateTime,
    ) -> impl Future<Output = Result<Vec<ProcessorEvent>, Failure>> + Send {
        async { Ok(Vec::new()) }
    }

    /// Captures the money. Idempotency key `charge:{payment_id}`, later ones end in `:r{n}`.
    fn confirm_intent(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send;

    /// [`confirm_intent`](Self::confirm_intent) for a saved card, whose holder is not present.
    fn confirm_saved_card(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send {
        self.confirm_intent(intent, payment_id, key_number)
    }

    /// [`confirm_intent`](Self::confirm_intent) for a card that is a confirmation token.
    fn confirm_token(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
        _token: &PaymentMethod,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send {
        self.confirm_intent(intent, payment_id, key_number)
    }

    /// After the answer [`Canceled`](crate::gateway::IntentState::Canceled), a late confirm captures nothing.
    fn cancel_intent(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send;

    fn retrieve_intent(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send;

    /// The intents of a payment among all that were `created` in a period. Unlike the processor's search, its
    /// list is never behind.
    fn find_intents(
        &self,
        payment_id: PaymentId,
        created: Range<OffsetDateTime>,
    ) -> impl Future<Output = Result<Vec<Intent>, Failure>> + Send;

    /// The payment that an intent belongs to; `None` if Tercet did not create it.
    fn find_payment(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Option<PaymentId>, Failure>> + Send;

    /// A repetition returns the first answer, even if the refund has changed its state since. Only
    /// [`list_refunds`](Self::list_refunds) shows the current state.
    fn create_refund(
        &self,
        refund: &NewRefund,
    ) -> impl Future<Output = Result<CreatedRefund, Failure>> + Send;

    /// All refunds of a charge, including those that Tercet did not request.
    fn list_refunds(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Vec<ListedRefund>, Failure>> + Send;

    /// The disputes of a charge, without inquiries.
    fn list_disputes(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Vec<Dispute>, Failure>> + Send;

    /// [`list_refunds`](Self::list_refunds), with the reasons of those that are pending.
    fn list_refund_details(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<RefundList, Failure>> + Send {
        async move {
            Ok(RefundList {
                refunds: self.list_refunds(intent).await?,
                ..RefundList::default()
            })
        }
    }

    /// [`list_disputes`](Self::list_disputes), with the money that each has moved. By default, that is its whole
    /// amount.
    fn list_dispute_details(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Vec<DisputeDetails>, Failure>> + Send {
        async move {
            let disputes = self.list_disputes(intent).await?;
            Ok(disputes.into_iter().map(DisputeDetails::from).collect())
        }
    }

    /// The events of all refunds and disputes from `since` on. The processor keeps them for 30 days.
    fn list_events(
        &self,
        since: OffsetDateTime,
    ) -> impl Future<Output = Result<Vec<ProcessorEvent>, Failure>> + Send;
}

fn holds_not_supported() -> Failure {
    Failure::Refused {
        reason: Reason::from_code("HOLD_NOT_SUPPORTED"),
        detail: "not sent: this gateway has no holds".to_owned(),
    }
}
