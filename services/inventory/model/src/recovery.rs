//! What `tercet recover` reads of reservations and stock. See docs/operate/recovery.md.

use std::collections::BTreeMap;

use sqlx::PgConnection;
use tercet_model::{detach::Rules, row};
use uuid::Uuid;

use crate::State;

/// A `ReserveStock` with this gRPC metadata is executed while a restored database refuses all others.
pub const RECOVERY_METADATA: &str = "tercet-recovery";

row! {
    /// A reservation, and the saga that made it.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct Reservation {
        pub id: Uuid,
        pub order_id: Uuid,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        pub version: i64,
        pub saga_id: Option<Uuid>,
        /// The returns in its journal.
        pub return_ids: Vec<Uuid>,
    }
}

impl Reservation {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<State> {
        State::parse(&self.state).ok()
    }
}

/// The reservations of these orders, or all.
pub async fn reservations(
    connection: &mut PgConnection,
    order_ids: Option<&[Uuid]>,
) -> sqlx::Result<Vec<Reservation>> {
    let reservations = sqlx::query_as(
        "SELECT id, order_id, state, version, saga_id,
                ARRAY(SELECT split_part(movement, ' ', 2)::uuid FROM stock_journal
                       WHERE reservation_id = reservations.id AND starts_with(movement, 'RETURN ')) AS return_ids
         FROM reservations
         WHERE $1::uuid[] IS NULL OR order_id IN (SELECT unnest($1))",
    );
    reservations.bind(order_ids).fetch_all(connection).await
}

/// By SKU: what is on hand and not reserved.
pub async fn available(connection: &mut PgConnection) -> sqlx::Result<BTreeMap<String, i64>> {
    let rows =
        sqlx::query_as("SELECT sku, sum(on_hand - reserved)::bigint FROM stock GROUP BY sku");
    Ok(rows.fetch_all(connection).await?.into_iter().collect())
}

/// The SKUs of which nothing is reserved, because orders still lack their lost stock.
pub async fn paused_skus(connection: &mut PgConnection) -> sqlx::Result<Vec<String>> {
    let skus = sqlx::query_scalar("SELECT sku FROM paused_skus ORDER BY sku COLLATE \"C\"");
    skus.fetch_all(connection).await
}

/// Replaces [`paused_skus`].
pub async fn pause_skus(connection: &mut PgConnection, skus: &[String]) -> sqlx::Result<()> {
    let replace = sqlx::query(
        "WITH resumed AS (DELETE FROM paused_skus WHERE sku <> ALL ($1))
         INSERT INTO paused_skus SELECT unnest($1) ON CONFLICT DO NOTHING",
    );
    replace.bind(skus).execute(connection).await.map(drop)
}

/// The journal begins again with one adjustment for each SKU, so that it still adds up to the stock.
pub const DETACH: Rules = Rules::new(
    "reservations",
    &["stock"],
    "UPDATE stock SET reserved = 0 WHERE reserved > 0;
     INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, adjustment_id, reason)
     SELECT sku, 'ADJUSTED', sum(on_hand), 0, gen_random_uuid(), 'tercet detach'
       FROM stock GROUP BY sku HAVING sum(on_hand) > 0",
);

/// For [`pause_if_restored`](tercet_model::installation::Installation::pause_if_restored). It changes no row, because
/// the mark itself stops reservations and their expiry.
pub const PAUSE: &str = "SELECT 1";
