//! The order database, described for the tools.

use tercet_model::{
    Key, Model,
    archive::{Log, LogKind},
};

pub const MODEL: Model = Model {
    aggregate_type: "order",
    key: Key::Order,
    find_id: FIND_ID,
    tables: &[
        "orders",
        "sagas",
        "saga_log",
        "inbox_messages",
        "dead_letters",
        "idempotency_keys",
        "products",
        "bulk_jobs",
        "archived_orders",
    ],
    locked_rows: "
        SELECT 'orders', id::text, orders.xmax FROM orders WHERE id = $1
         UNION ALL SELECT 'sagas', id::text, sagas.xmax FROM sagas WHERE id = $2",
    trials: crate::trials::TRIALS,
    archive_rules: None,
    logs: LOGS,
};

/// The parts without an index come last.
///
/// - The ids of a payment and a reservation are chosen with their order. A `UUIDv7` begins with its time, so only the
///   orders within 10 s of it are read. A search for a payment is left to payment-service.
/// - The id of an event that is [derived from its fact](crate::domain::EventId::of_fact) begins like its order's.
/// - Of the orders with one reference, the newest comes first. The end of an id counts only if one order has it.
/// - Trace ids are searched in the latest 100,000 sagas.
/// - An idempotency key is found for any tenant, also without the prefix of the keys that `tercet order` makes. If
///   several tenants have it, the oldest counts.
const FIND_ID: &str = "
    SELECT 'ORDER', id::text, 'order', id, NULL::uuid, id FROM orders WHERE id = $2
     UNION ALL SELECT 'ORDER', subject_id::text, 'saga', subject_id, id, subject_id FROM sagas WHERE id = $2
     UNION ALL SELECT 'ORDER', order_id::text, NULL, NULL, NULL, NULL FROM archived_orders
                WHERE order_id = $2 OR payment_id = $2
     UNION ALL SELECT 'SKU', sku, NULL, NULL, NULL, NULL FROM products WHERE sku = $1
     UNION ALL (SELECT 'ORDER', order_id::text, 'order', order_id, NULL, order_id FROM order_references
                 WHERE reference = $1 ORDER BY order_references.order_id DESC LIMIT 20)
     UNION ALL SELECT 'ORDER', id::text, 'event', id, NULL, id FROM orders
                WHERE id BETWEEN (left($2::text, 13) || '-0000-0000-000000000000')::uuid
                             AND (left($2::text, 13) || '-ffff-ffff-ffffffffffff')::uuid
                  AND $2 IN (SELECT event_id FROM outbox_events
                              WHERE aggregate_type = 'order' AND aggregate_id = orders.id::text)
     UNION ALL SELECT 'BULK_JOB', id::text, NULL, NULL, NULL, NULL FROM bulk_jobs WHERE id = $2
     UNION ALL SELECT 'DEAD_LETTER', id::text, NULL, NULL, NULL, NULL FROM dead_letters
                WHERE $1 IN (id::text, message_id)
     UNION ALL SELECT 'ORDER', id::text, 'order', id, NULL, id
                 FROM (SELECT id, count(*) OVER () FROM orders WHERE details->>'reference' IS NULL
                          AND right(id::text, 8) = substring(lower($1), '^[^[:alnum:]]{0,3}([0-9a-f]{8})$')) AS named
                WHERE count = 1
     UNION ALL SELECT CASE WHEN reservation_id = $2 THEN 'ORDER' END, id::text,
                      CASE WHEN reservation_id = $2 THEN 'reservation' ELSE 'payment' END, id, NULL, id
                 FROM orders,
                      (SELECT ('x' || left(replace($2::text, '-', ''), 12))::bit(48)::bigint / 1000.0) AS chosen (seconds)
                WHERE created_at BETWEEN to_timestamp(seconds - 10) AND to_timestamp(seconds + 10)
                  AND $2 IN (payment_id, reservation_id)
     UNION ALL SELECT 'ORDER', subject_id::text, 'saga', subject_id, id, subject_id
                 FROM (SELECT id, subject_id, traceparent FROM sagas ORDER BY started_at DESC LIMIT 100000) AS latest
                WHERE $1 ~ '^[0-9a-f]{32}$' AND split_part(traceparent, '-', 2) = $1
     UNION ALL SELECT 'ORDER', id::text, 'idempotency key', id, NULL, id
                 FROM (SELECT (convert_from(response, 'UTF8')::json #>> '{order,id}')::uuid AS id
                         FROM idempotency_keys
                        WHERE key IN ($1, 'tercet-cli-' || $1) AND response IS NOT NULL
                        ORDER BY created_at LIMIT 1) AS oldest";

const LOGS: &[Log] = &[
    Log {
        kind: LogKind::DeadLetters,
        table: "dead_letters",
        // An event that the webhooks have not got stays, with its alert, until it is redriven.
        time: "CASE WHEN redriven_at IS NOT NULL THEN redriven_at
                    WHEN topic NOT LIKE '%.order.events.v1' OR message_id IS NULL THEN parked_at END",
        children: &[("dead_letter_log", "dead_letter_id = ANY($1)")],
    },
    Log {
        kind: LogKind::OperatorActions,
        table: "order_history_rebuilds",
        time: "at",
        children: &[],
    },
    Log {
        kind: LogKind::OperatorActions,
        table: "audit_entries",
        time: "at",
        children: &[],
    },
];
