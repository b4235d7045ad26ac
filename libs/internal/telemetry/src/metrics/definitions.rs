//! The metrics of the services and of service-kit. Libraries define theirs in their own `metrics.rs`.
//!
//! Prometheus shows each name with underscores instead of dots, and with its unit appended.

use super::{Counter, Gauge, Histogram};

/// `rpc_server_call_duration_seconds{rpc_method, rpc_status_code}`
pub static RPC_SERVER_CALL_DURATION: Histogram = Histogram::new(
    "rpc.server.call.duration",
    "Duration of calls, measured by the server",
);

/// `rpc_client_call_duration_seconds{rpc_method, rpc_status_code}`
pub static RPC_CLIENT_CALL_DURATION: Histogram = Histogram::new(
    "rpc.client.call.duration",
    "Duration of calls to other services, measured by the client",
);

/// `tercet_rpc_shed_total`
pub static RPC_SHED: Counter = Counter::new(
    "tercet.rpc.shed",
    "Calls rejected because too many were in progress",
);

/// `tercet_payment_outcome_unknown_oldest_seconds`
pub static PAYMENT_OUTCOME_UNKNOWN_OLDEST: Gauge = Gauge::new(
    "tercet.payment.outcome_unknown.oldest",
    "s",
    "Age of the oldest charge whose outcome is not known",
);

/// `tercet_payment_refunds_failed`
pub static PAYMENT_REFUNDS_FAILED: Gauge = Gauge::new(
    "tercet.payment.refunds.failed",
    "",
    "Payments whose customer waits for the money of a refund that failed",
);

/// `tercet_payment_refund_pending_oldest_seconds`
pub static PAYMENT_REFUND_PENDING_OLDEST: Gauge = Gauge::new(
    "tercet.payment.refund_pending.oldest",
    "s",
    "For how long the oldest refund has been pending at the card processor",
);

/// `tercet_payment_disputes_open`
pub static PAYMENT_DISPUTES_OPEN: Gauge =
    Gauge::new("tercet.payment.disputes.open", "", "Disputes that are open");

/// `tercet_payment_holds`, by `stage`
pub static PAYMENT_HOLDS: Gauge = Gauge::new(
    "tercet.payment.holds",
    "",
    "Holds that wait for their customer or their capture",
);

/// `tercet_order_unclaimed_oldest_seconds`
pub static ORDER_UNCLAIMED_OLDEST: Gauge = Gauge::new(
    "tercet.order.unclaimed.oldest",
    "s",
    "Age of the oldest confirmed order that the warehouse has not claimed; 0 until its first claim",
);

/// `tercet_order_unshipped_oldest_seconds`
pub static ORDER_UNSHIPPED_OLDEST: Gauge = Gauge::new(
    "tercet.order.unshipped.oldest",
    "s",
    "Age of the oldest claimed order with units that are still to be shipped",
);

/// `tercet_webhook_attempts_total{endpoint, result}`
pub static WEBHOOK_ATTEMPTS: Counter = Counter::new(
    "tercet.webhook.attempts",
    "Requests to the shop's webhook endpoints",
);

/// `tercet_webhook_undelivered_oldest_seconds{endpoint}`
pub static WEBHOOK_UNDELIVERED_OLDEST: Gauge = Gauge::new(
    "tercet.webhook.undelivered.oldest",
    "s",
    "Age of the oldest event that the endpoint has not acknowledged",
);

/// `tercet_inventory_awaits_recovery`
pub static INVENTORY_AWAITS_RECOVERY: Gauge = Gauge::new(
    "tercet.inventory.awaits_recovery",
    "",
    "1 while some or all SKUs are not reserved, because a restore is not recovered",
);

/// `tercet_payment_processor_events_lag_seconds`
pub static PAYMENT_PROCESSOR_EVENTS_LAG: Gauge = Gauge::new(
    "tercet.payment.processor_events.lag",
    "s",
    "For how long polling the card processor, or the check of one of its events, has not succeeded",
);

/// `tercet_payment_webhooks_total{result}`
pub static PAYMENT_WEBHOOKS: Counter =
    Counter::new("tercet.payment.webhooks", "Webhooks of the card processor");

/// `tercet_breaker{peer, state}`
pub static BREAKER: Gauge = Gauge::new(
    "tercet.breaker",
    "",
    "Circuit breaker of a peer: 1 for its current state (closed, open or half_open)",
);

/// `tercet_build_info{service_name, version}`
pub static BUILD_INFO: Gauge = Gauge::new("tercet.build_info", "", "Always 1");

/// `tercet_order_history_events_total{result}`
pub static ORDER_HISTORY_EVENTS: Counter = Counter::new(
    "tercet.order_history.events",
    "Records read for the order history: applied, late, duplicate or invalid",
);

/// `tercet_order_history_gaps`
pub static ORDER_HISTORY_GAPS: Gauge = Gauge::new(
    "tercet.order_history.gaps",
    "",
    "Events of the last day whose previous version did not arrive within a minute",
);
