//! The inventory database, described for the tools.

use tercet_model::{
    Key, Model,
    archive::{Log, LogKind, Rules},
};

pub const MODEL: Model = Model {
    aggregate_type: "reservation",
    key: Key::Reservation,
    find_id: "
        SELECT 'ORDER', order_id::text, 'reservation', order_id, NULL::uuid, id FROM reservations WHERE id = $2
         UNION ALL SELECT 'SKU', sku, NULL, NULL, NULL, NULL FROM stock_journal WHERE adjustment_id = $2
         UNION ALL SELECT 'SKU', sku, NULL, NULL, NULL, NULL FROM stock WHERE sku = $1",
    tables: &["reservations", "reservation_lines", "stock", "stock_journal"],
    locked_rows: "
        SELECT 'reservations', id::text, reservations.xmax FROM reservations WHERE id = $1
         UNION ALL SELECT 'stock', sku::text, stock.xmax FROM stock WHERE sku = ANY ($3)",
    trials: crate::trials::TRIALS,
    archive_rules: Some(ARCHIVE_RULES),
    logs: &[Log {
        kind: LogKind::OperatorActions,
        table: "audit_entries",
        time: "at",
        children: &[],
    }],
};

const ARCHIVE_RULES: Rules = Rules {
    lock: "SELECT FROM reservations WHERE id = ANY($1) ORDER BY id FOR UPDATE",
    keep: "
        SELECT id FROM unnest($1::uuid[], $2::boolean[]) AS wanted (id, is_confirmed)
          LEFT JOIN reservations USING (id)
         WHERE updated_at > now() - make_interval(secs => $3) OR state = 'PENDING'
            OR NOT is_confirmed AND state = 'COMMITTED'
            OR is_confirmed AND coalesce(state <> 'COMMITTED', NOT $4)",
    sums: &[SUM_JOURNAL],
    tables: &[
        ("stock_journal", "reservation_id = ANY($1)"),
        ("reservation_lines", "reservation_id = ANY($1)"),
        ("reservations", "id = ANY($1)"),
    ],
};

const SUM_JOURNAL: &str = "
    INSERT INTO archived_journal AS sums
    SELECT sku, sum(on_hand_delta), sum(reserved_delta)
      FROM stock_journal WHERE reservation_id = ANY($1) GROUP BY sku
        ON CONFLICT (sku) DO UPDATE
       SET on_hand_delta = sums.on_hand_delta + excluded.on_hand_delta,
           reserved_delta = sums.reserved_delta + excluded.reserved_delta";
