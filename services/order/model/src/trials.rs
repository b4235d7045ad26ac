//! The writes of one order, with made-up rows. See [`Model::all_trials`](tercet_model::Model::all_trials).

pub(crate) const TRIALS: &[(&str, &str)] = &[
    (
        "products",
        "SELECT FROM products WHERE sku = 'TRIAL'",
    ),
    (
        "idempotency_keys",
        "INSERT INTO idempotency_keys (tenant, method, key, request_hash, expires_at)
         VALUES ('', 'Trial', $1::text, '', now())",
    ),
    (
        "idempotency_keys",
        "UPDATE idempotency_keys SET response = '' WHERE tenant = '' AND method = 'Trial' AND key = $1::text",
    ),
    (
        "orders",
        "INSERT INTO orders (id, customer_id, currency, total_minor, payment_method, lines, saga_id, payment_id,
                             reservation_id)
         VALUES ($1, 'trial', 'EUR', 1000, 'pm_trial', '[]', $1, $1, $1)",
    ),
    (
        "sagas",
        "INSERT INTO sagas (id, kind, subject_id, definition_version, definition_hash, status, step, direction,
                            command_id, wait, attempt, asks, epoch, version, data, started_at, step_since, updated_at)
         VALUES ($1, 'trial', $1, 1, '', 'RUNNING', 'trial', 'FORWARD', 'trial', 'NO_ACK', 0, 0, 1, 1, '{}',
                 now(), now(), now())",
    ),
    (
        "saga_log",
        "INSERT INTO saga_log (saga_id, entry, step, direction, detail) VALUES ($1, 'STARTED', 'trial', 'FORWARD', '')",
    ),
    (
        "inbox_messages",
        "INSERT INTO inbox_messages (consumer, message_id) VALUES ('trial', $1)",
    ),
    (
        "sagas",
        "UPDATE sagas SET status = 'COMPLETED', version = 2 WHERE id = $1",
    ),
    (
        "orders",
        "UPDATE orders SET state = 'CONFIRMED', version = 2 WHERE id = $1",
    ),
];
