//! The writes of one order, with made-up rows. See [`Model::all_trials`](tercet_model::Model::all_trials).

pub(crate) const TRIALS: &[(&str, &str)] = &[
    (
        "payments",
        "INSERT INTO payments (payment_id, order_id, status, amount_minor, currency, version, next_attempt_at)
         VALUES ($1, $1, 'CHARGING', 1000, 'EUR', 0, now())",
    ),
    (
        "gateway_attempts",
        "INSERT INTO gateway_attempts (payment_id, operation, result, attempt) VALUES ($1, 'CONFIRM', 'SUCCEEDED', 1)",
    ),
    (
        "payments",
        "UPDATE payments SET status = 'CHARGED', captured_minor = 1000, version = 1, next_attempt_at = NULL
          WHERE payment_id = $1",
    ),
    (
        "ledger_entries",
        "SELECT FROM ledger_entries WHERE payment_id = $1",
    ),
    (
        "refunds",
        "INSERT INTO refunds (refund_id, payment_id, amount_minor, origin, status) VALUES ($1, $1, 1000, 'UNDO', 'OPEN')",
    ),
    (
        "refunds",
        "UPDATE refunds SET status = 'SUCCEEDED' WHERE refund_id = $1",
    ),
];
