//! What the service and the tools both know of Stripe's API.

/// The API's version. It is sent with every call, so that a change of the account's default version changes no answer.
pub const API_VERSION: &str = "2026-08-26.dahlia";

/// The events that change a refund or a dispute. A charge needs none: its confirm returns the outcome.
pub const EVENT_TYPES: [&str; 9] = [
    "refund.created",
    "refund.updated",
    "refund.failed",
    "charge.refund.updated",
    "charge.dispute.created",
    "charge.dispute.updated",
    "charge.dispute.closed",
    "charge.dispute.funds_withdrawn",
    "charge.dispute.funds_reinstated",
];

/// The events that end a challenge.
pub const CHALLENGE_EVENT_TYPES: &[&str] = &[
    "payment_intent.amount_capturable_updated",
    "payment_intent.payment_failed",
    "payment_intent.canceled",
];

/// Whether a balance transaction with this description is Stripe's correction of a lost dispute for the exchange rate
/// of the cardholder's bank. The cardholder has the whole disputed amount all the same.
pub fn is_dispute_adjustment(description: &str) -> bool {
    description.starts_with("Adjustment of lost dispute")
}

/// The same where the sizes are known. Rates do not move by a tenth, so a larger one counts as a part that was won.
pub fn is_exchange_adjustment(description: Option<&str>, minor: i64, withdrawn_minor: u64) -> bool {
    description.is_some_and(is_dispute_adjustment) && minor.unsigned_abs() <= withdrawn_minor / 10
}

/// Checks that `key` may be sent to `url`. A live key is for Stripe, which has only https. Over http it would travel
/// in clear text, and most likely to the simulator, which confirms orders that nobody has paid.
pub fn check_key_for(url: &str, key: &str) -> Result<(), &'static str> {
    let scheme = url.split_once(':').map(|(scheme, _)| scheme);
    let is_https = scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case("https"));
    // Secret keys begin with `sk_live_`, and restricted ones with `rk_live_`.
    if key.contains("_live_") && !is_https {
        return Err(
            "is a live key, but PAYMENT_GATEWAY_URL is no https:// URL; set that to https://api.stripe.com, or use a \
             test key with the simulator",
        );
    }
    Ok(())
}
