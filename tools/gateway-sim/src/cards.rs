//! The test cards: the `payment_method` decides how a payment's confirm and refunds behave.

/// A test card of the simulator.
#[derive(Debug, PartialEq, Eq)]
pub struct Card {
    /// The `payment_method` that a client sends.
    pub token: &'static str,
    /// The result of confirming an intent with it.
    pub on_confirm: OnConfirm,
    /// The result of refunding a charge of it.
    pub on_refund: OnRefund,
    /// Whether a cancelled intent stays cancelled. If not, money may be captured after the cancel.
    pub keeps_cancel: bool,
    /// So many of a payment's first creates leave an intent, and store a 500 under their keys.
    pub failing_creates: usize,
}

/// The result of a confirm.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnConfirm {
    /// Captures.
    Approve,
    /// Responds with 402 and this `decline_code`.
    Decline {
        /// Stripe's finer reason for `card_declined`.
        decline_code: &'static str,
    },
    /// The first confirm captures and stores its response, but times out.
    CaptureThenTimeOut,
    /// Captures, but every confirm times out until the payment is released.
    CaptureWithoutResponse,
    /// The first confirm does nothing and times out; the next one captures.
    TimeOutFirst,
    /// The first confirm times out, and captures after a delay.
    CaptureLate,
    /// Waits until the payment is released or the intent is cancelled.
    WaitForRelease,
    /// Responds with a 500, which is stored under the key.
    Fail {
        /// Whether the money was captured before the failure.
        captures: bool,
    },
    /// The first confirm captures nothing and stores a 500; one with another key captures.
    FailFirst,
    /// Captures after a delay, and then responds.
    Slow,
    /// Needs 3-D Secure.
    RequireAction,
    /// Captures, and the cardholder disputes the charge immediately.
    CaptureThenDispute,
}

/// The result of a refund.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnRefund {
    /// Refunds.
    Succeed,
    /// The first refund succeeds and stores its response, but times out.
    RefundThenTimeOut,
    /// The first refund is `failed`; one with another key succeeds.
    FailFirst,
    /// Every refund is `failed`.
    Fail,
    /// Responds with 400 until the payment is released.
    Refuse,
    /// `pending` for some time, then `succeeded`.
    Pend,
    /// The first refund is `pending` for some time, then `failed`; one with another key succeeds.
    PendThenFailFirst,
    /// `succeeded` for some time, then `failed`.
    SucceedThenFail,
    /// The first refund responds with a 500, which is stored under the key.
    StoreErrorFirst {
        /// Whether the money was refunded before the failure.
        refunds: bool,
    },
}

// `OnConfirm` and `OnRefund` cannot be extended, so the handlers know these cards by their tokens.
/// Every confirm gets a 400, and the intent stays open.
pub(crate) const CONFIRM_REFUSED: &str = "pm_sim_confirm_refused";
/// The first confirm gets a 429 `lock_timeout`.
pub(crate) const CONFIRM_LOCKED_ONCE: &str = "pm_sim_confirm_locked_once";
/// Every refund is `pending` until `POST /sim/settle_refunds`.
pub(crate) const REFUND_HELD: &str = "pm_sim_refund_held";

/// Needs 3-D Secure, and is declined after it.
pub(crate) const DECLINED_AFTER_CHALLENGE: &str = "pm_card_threeDSecureRequiredChargeDeclined";
/// Its hold has expired when it is captured.
pub(crate) const HOLD_EXPIRES: &str = "pm_sim_hold_expires";
/// Every capture gets a 400, and the hold stays.
pub(crate) const CAPTURE_REFUSED: &str = "pm_sim_capture_refused";
/// The first capture succeeds and stores its response, but times out.
pub(crate) const CAPTURE_TIMES_OUT: &str = "pm_sim_capture_acts_then_times_out";
/// The first capture does nothing and stores a 500.
pub(crate) const CAPTURE_FAILS_ONCE: &str = "pm_sim_capture_500_stored_once";

/// Separates the token of a saved card from the name of its customer.
const SAVED_FOR: &str = "_of_";

/// All cards.
pub const CARDS: &[Card] = &[
    confirming("pm_card_visa", OnConfirm::Approve),
    confirming(
        "pm_card_chargeDeclined",
        OnConfirm::Decline {
            decline_code: "generic_decline",
        },
    ),
    confirming(
        "pm_card_chargeDeclinedInsufficientFunds",
        OnConfirm::Decline {
            decline_code: "insufficient_funds",
        },
    ),
    confirming("pm_card_authenticationRequired", OnConfirm::RequireAction),
    confirming("pm_card_createDispute", OnConfirm::CaptureThenDispute),
    refunding("pm_card_refundFail", OnRefund::SucceedThenFail),
    confirming(
        "pm_sim_confirm_acts_then_times_out",
        OnConfirm::CaptureThenTimeOut,
    ),
    confirming(
        "pm_sim_confirm_acts_untold",
        OnConfirm::CaptureWithoutResponse,
    ),
    confirming("pm_sim_confirm_times_out", OnConfirm::TimeOutFirst),
    confirming("pm_sim_confirm_acts_late", OnConfirm::CaptureLate),
    confirming("pm_sim_confirm_held", OnConfirm::WaitForRelease),
    Card {
        keeps_cancel: false,
        ..confirming("pm_sim_cancel_forgotten", OnConfirm::WaitForRelease)
    },
    confirming("pm_sim_500_stored", OnConfirm::Fail { captures: false }),
    confirming("pm_sim_500_stored_acts", OnConfirm::Fail { captures: true }),
    confirming("pm_sim_500_stored_once", OnConfirm::FailFirst),
    Card {
        failing_creates: 1,
        ..confirming("pm_sim_create_500_stored_once", OnConfirm::Approve)
    },
    Card {
        failing_creates: usize::MAX,
        ..confirming("pm_sim_create_500_stored", OnConfirm::Approve)
    },
    confirming("pm_sim_slow", OnConfirm::Slow),
    Card {
        on_refund: OnRefund::RefundThenTimeOut,
        ..confirming("pm_sim_acts_untold", OnConfirm::CaptureWithoutResponse)
    },
    refunding(
        "pm_sim_refund_acts_then_times_out",
        OnRefund::RefundThenTimeOut,
    ),
    refunding("pm_sim_refund_fails_once", OnRefund::FailFirst),
    refunding("pm_sim_refund_fails", OnRefund::Fail),
    refunding("pm_sim_refund_refused", OnRefund::Refuse),
    refunding("pm_sim_refund_pending", OnRefund::Pend),
    refunding("pm_sim_refund_fails_late", OnRefund::PendThenFailFirst),
    refunding(
        "pm_sim_refund_500_stored_once",
        OnRefund::StoreErrorFirst { refunds: false },
    ),
    refunding(
        "pm_sim_refund_500_stored_acts",
        OnRefund::StoreErrorFirst { refunds: true },
    ),
    refunding(REFUND_HELD, OnRefund::Pend),
    confirming(CONFIRM_REFUSED, OnConfirm::Approve),
    confirming(CONFIRM_LOCKED_ONCE, OnConfirm::Approve),
    confirming("pm_card_threeDSecure2Required", OnConfirm::RequireAction),
    confirming(DECLINED_AFTER_CHALLENGE, OnConfirm::RequireAction),
    confirming(HOLD_EXPIRES, OnConfirm::Approve),
    confirming(CAPTURE_REFUSED, OnConfirm::Approve),
    confirming(CAPTURE_TIMES_OUT, OnConfirm::Approve),
    confirming(CAPTURE_FAILS_ONCE, OnConfirm::Approve),
    refunding("pm_card_pendingRefund", OnRefund::Pend),
];

const fn confirming(token: &'static str, on_confirm: OnConfirm) -> Card {
    Card {
        token,
        on_confirm,
        on_refund: OnRefund::Succeed,
        keeps_cancel: true,
        failing_creates: 0,
    }
}

const fn refunding(token: &'static str, on_refund: OnRefund) -> Card {
    Card {
        on_refund,
        ..confirming(token, OnConfirm::Approve)
    }
}

/// The customer for whom a card is saved: `cus_ada` for `pm_card_visa_of_ada`.
pub(crate) fn owner(token: &str) -> Option<String> {
    let (_, name) = token.split_once(SAVED_FOR)?;
    Some(format!("cus_{name}"))
}

/// The card with this `payment_method`. A saved card, such as `pm_card_visa_of_ada`, behaves like the card
/// that its token starts with.
pub fn find(token: &str) -> Option<&'static Card> {
    let token = token.split_once(SAVED_FOR).map_or(token, |(card, _)| card);
    // Stripe has both names for the cards that are declined.
    let token = token.replace("pm_card_visa_charge", "pm_card_charge");
    CARDS.iter().find(|card| card.token == token)
}
