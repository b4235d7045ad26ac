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
