//! The rows of the inventory database, as the tools read them.

use std::collections::BTreeMap;

use futures::stream::BoxStream;
use sqlx::PgConnection;
use tercet_model::{Stored, When, row};
use uuid::Uuid;

use crate::State;

row! {
    /// A reservation; read by its id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Reservation {
        pub id: Uuid,
        pub order_id: Uuid,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        /// Quantity by SKU.
        pub lines: BTreeMap<String, i64> = tercet_model::json,
        /// Nothing if it never reserved anything.
        pub expires: Option<When>,
        /// The version of its latest event.
        pub version: i64,
        pub changed: When,
    }
}

impl Stored for Reservation {
    // `to_jsonb`, because a schema that is not migrated yet lacks the column.
    const SELECT: &'static str = "
        SELECT id, order_id, state, version, ARRAY[updated_at, now()] AS changed,
               coalesce((SELECT jsonb_object_agg(sku, quantity + coalesce((to_jsonb(line)->'returned')::bigint, 0))
                           FROM reservation_lines line
                          WHERE reservation_id = reservations.id), '{}') AS lines,
               CASE WHEN expires_at IS NOT NULL THEN ARRAY[expires_at, now()] END AS expires
          FROM reservations WHERE $1::uuid IS NULL OR id = $1";
}

impl Reservation {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<State> {
        State::parse(&self.state).ok()
    }
}

row! {
    /// The sum of a reservation's movements of one SKU; read by the reservation's id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct StockMovement {
        pub sku: String,
        pub on_hand: i64,
        pub reserved: i64,
    }
}

impl Stored for StockMovement {
    const SELECT: &'static str = "
        SELECT sku, sum(on_hand_delta)::bigint AS on_hand, sum(reserved_delta)::bigint AS reserved
          FROM stock_journal WHERE $1::uuid IS NULL OR reservation_id = $1 GROUP BY sku ORDER BY sku";
}

row! {
    /// What one return has added to the stock of one SKU; read by the reservation's id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Restocked {
        pub reservation_id: Uuid,
        pub return_id: Uuid,
        pub sku: String,
        pub on_hand: i64,
    }
}

impl Stored for Restocked {
    const SELECT: &'static str = "
        SELECT reservation_id, split_part(movement, ' ', 2)::uuid AS return_id, sku, on_hand_delta AS on_hand
          FROM stock_journal WHERE starts_with(movement, 'RETURN ') AND ($1::uuid IS NULL OR reservation_id = $1)";
}

row! {
    /// The stock of one SKU, beside the sums of its journal. Has no id: always read whole.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct Stock {
        pub sku: String,
        pub on_hand: i64,
        pub reserved: i64,
        pub journal_on_hand: i64,
        pub journal_reserved: i64,
    }
}

impl Stored for Stock {
    // A full join: a movement of a SKU that has no stock row, or the reverse, must show up.
    const SELECT: &'static str = "
        SELECT coalesce(s.sku, j.sku) AS sku,
               coalesce(s.on_hand, 0) AS on_hand, coalesce(s.reserved, 0) AS reserved,
               coalesce(j.on_hand, 0) AS journal_on_hand, coalesce(j.reserved, 0) AS journal_reserved
          FROM (SELECT sku, sum(on_hand)::bigint AS on_hand, sum(reserved)::bigint AS reserved
                  FROM stock GROUP BY sku) s
          FULL JOIN (SELECT sku, sum(on_hand_delta)::bigint AS on_hand,
                            sum(reserved_delta)::bigint AS reserved
                       FROM (SELECT sku, on_hand_delta, reserved_delta FROM stock_journal
                              UNION ALL
                             SELECT sku, on_hand_delta, reserved_delta FROM archived_journal) all_rows
                      GROUP BY sku) j ON j.sku = s.sku
         WHERE $1::uuid IS NULL";
}

row! {
    /// One row of a SKU's stock; a hot SKU has several. Has no id: always read whole.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Shard {
        pub sku: String,
        pub number: i16,
        pub on_hand: i64,
        pub reserved: i64,
        /// The sum of the PENDING reservations in it.
        pub pending: i64,
    }
}

impl Stored for Shard {
    const SELECT: &'static str = "
        SELECT coalesce(s.sku, h.sku) AS sku, coalesce(s.shard, h.shard) AS number,
               coalesce(s.on_hand, 0) AS on_hand, coalesce(s.reserved, 0) AS reserved,
               coalesce(h.pending, 0) AS pending
          FROM stock s
          FULL JOIN (SELECT l.sku, l.shard, sum(l.quantity)::bigint AS pending
                       FROM reservation_lines l JOIN reservations r ON r.id = l.reservation_id
                      WHERE r.state = 'PENDING' GROUP BY l.sku, l.shard) h
            ON h.sku = s.sku AND h.shard = s.shard
         WHERE $1::uuid IS NULL";
}

/// Every SKU in byte order, and whether none of it is on hand.
pub fn skus(connection: &mut PgConnection) -> BoxStream<'_, sqlx::Result<(String, bool)>> {
    sqlx::query_as("SELECT sku, sum(on_hand) = 0 FROM stock GROUP BY sku ORDER BY sku")
        .fetch(connection)
}
