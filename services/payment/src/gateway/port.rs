//! The calls to a card processor, and the meanings of its answers.
//!
//! An answer is definite or [`Failure::Unknown`]. Definite are the state of an intent or a refund, and a
//! refusal that says that nothing was done. A timeout, a 5xx, a key in use or a "not found" does not show
//! what was done, so nothing is concluded from it.

use std::{ops::Range, time::Duration};

use secrecy::SecretString;
use time::OffsetDateTime;

use crate::domain::{
    Money, PaymentId, PaymentMethod, ProcessorEvent, Reason, RefundId, RefundList, RefundState,
    disputes::dispute::Dispute,
};

/// The processor's ID of a charge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct IntentId(pub String);

/// An intent to create. Nothing is captured before it is confirmed.
#[derive(Debug, Clone)]
pub(crate) struct IntentRequest<'a> {
    pub payment_id: PaymentId,
    pub amount: Money,
    pub payment_method: PaymentMethod,
    /// Zero, unless the keys before it have a stored 500.
    pub key_number: u32,
    /// A confirm only holds the amount.
    pub is_hold: bool,
    /// The shop's number of the order.
    pub reference: Option<&'a str>,
}

/// Where the card of a charge comes from.
#[derive(Debug, Clone, Copy)]
pub(crate) enum CardKind<'a> {
    /// It was entered for this payment.
    OneTime,
    /// The same, but the intent does not have it yet.
    Token(&'a PaymentMethod),
    /// It is saved for a customer, who is not present.
    Saved,
}

/// A charge at the processor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Intent {
    pub id: IntentId,
    pub state: IntentState,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum IntentState {
    Succeeded,
    Declined(Reason),
    /// Nothing can be captured any more.
    Canceled,
    /// The cardholder must authenticate (3-D Secure). Waiting does not change it.
    RequiresAction,
    /// Nothing was captured yet. A confirm that is in progress may still capture.
    Open,
}

impl IntentState {
    pub(crate) const fn is_final(&self) -> bool {
        !matches!(self, Self::Open | Self::RequiresAction)
    }
}

/// A call about the intent of a hold. Keys after the first end in `:r{n}`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum HoldCall<'a> {
    /// Idempotency key `hold:{payment_id}`.
    Confirm {
        key_number: u32,
        return_url: Option<&'a str>,
    },
    /// Idempotency key `capture:{payment_id}`.
    Capture {
        key_number: u32,
    },
    Retrieve,
    /// `Confirm` for a card that is a confirmation token, which the intent does not have yet.
    ConfirmToken {
        key_number: u32,
        return_url: Option<&'a str>,
        token: &'a PaymentMethod,
    },
}

/// The present state of a hold's intent.
#[derive(Debug, Clone)]
pub(crate) enum HoldState {
    /// Not confirmed, or a call is in progress.
    Open,
    /// Only the customer may see either value.
    Challenged {
        client_secret: SecretString,
        redirect_url: Option<SecretString>,
    },
    Held,
    Captured,
    /// Until it is cancelled, a browser that has its secret can confirm it again.
    Declined(Reason),
    Canceled,
}

/// A refund to create.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NewRefund {
    pub payment_id: PaymentId,
    pub intent: IntentId,
    pub refund_id: RefundId,
    pub amount_minor: i64,
    pub idempotency_key: String,
}

/// The processor's answer to a [`NewRefund`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CreatedRefund {
    /// The processor's ID.
    pub id: String,
    pub state: RefundState,
}

/// Why a call has no result. `detail` is for operators only: the processor's message may name other customers.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    /// The call did nothing, and neither will a repetition under the same key.
    #[error("the processor refused: {detail}")]
    Refused { reason: Reason, detail: String },
    /// The call may have had its effect.
    #[error("{detail}")]
    Unknown { cause: FailureCause, detail: String },
}

/// Why the effect of a call is not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailureCause {
    /// No connection: the call was not sent.
    NotSent,
    /// No answer in time, or the connection broke.
    TimedOut,
    /// The answer does not show the effect.
    Inconclusive,
    /// The processor replayed a 500: it is the answer to every call under this key.
    StoredError,
    /// The idempotency key was first used with other fields. This call did nothing, but the first may have had an
    /// effect.
    KeyReused,
    /// Rate limit or open circuit breaker: the call did nothing.
    Busy { retry_after: Duration },
}

impl Failure {
    /// The call is not running at the processor any more: querying the object shows its effect.
    pub(crate) fn is_finished(&self) -> bool {
        match self {
            Self::Refused { .. } => true,
            Self::Unknown { cause, .. } => {
                matches!(
                    cause,
                    FailureCause::Inconclusive
                        | FailureCause::StoredError
                        | FailureCause::KeyReused
                )
            }
        }
    }

    pub(crate) fn is_stored_error(&self) -> bool {
        matches!(self, Self::Unknown { cause, .. } if *cause == FailureCause::StoredError)
    }

    pub(crate) fn is_key_reused(&self) -> bool {
        matches!(self, Self::Unknown { cause, .. } if *cause == FailureCause::KeyReused)
    }

    /// For how long the processor must not be called.
    pub(crate) fn retry_after(&self) -> Duration {
        match self {
            Self::Unknown {
                cause: FailureCause::Busy { retry_after },
                ..
            } => *retry_after,
            _ => Duration::ZERO,
        }
    }
}

/// The mean time between two calls that the processor's rate limits allow now; `None` without a limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Intervals {
    pub charges: Option<Duration>,
    pub refunds: Option<Duration>,
}

/// The card processor. Every call may be repeated; the adapter's timeout limits its duration.
pub(crate) trait Gateway: Send + Sync + 'static {
    /// Calls that come faster wait before they are sent. The timeout starts after that.
    fn intervals(&self) -> Intervals;

    /// Idempotency key `create:{payment_id}`, later ones end in `:r{n}`: a repetition returns the same intent.
    fn create_intent(
        &self,
        intent: &IntentRequest<'_>,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send;

    /// Captures the money. Idempotency key `charge:{payment_id}`, later ones end in `:r{n}`.
    fn confirm_intent(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        key_number: u32,
        card: CardKind<'_>,
    ) -> impl Future<Output = Result<Intent, Failure>> + Send;

    /// Confirms, captures or reads the intent of a hold.
    fn call_hold(
        &self,
        intent: &IntentId,
        payment_id: PaymentId,
        call: HoldCall<'_>,
    ) -> impl Future<Output = Result<HoldState, Failure>> + Send;

    /// After the answer [`IntentState::Canceled`], a late confirm captures nothing.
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
    ) -> impl Future<Output = Result<RefundList, Failure>> + Send;

    /// The disputes of a charge, without inquiries, and the money that each has moved.
    fn list_disputes(
        &self,
        intent: &IntentId,
    ) -> impl Future<Output = Result<Vec<Dispute>, Failure>> + Send;

    /// The events of all refunds and disputes from `since` on. The processor keeps them for 30 days.
    fn list_events(
        &self,
        since: OffsetDateTime,
    ) -> impl Future<Output = Result<Vec<ProcessorEvent>, Failure>> + Send;

    /// The events that may have ended a challenge, from `since` on.
    fn list_challenge_events(
        &self,
        since: OffsetDateTime,
    ) -> impl Future<Output = Result<Vec<ProcessorEvent>, Failure>> + Send;
}
