//! What the audit reads of orders, beside their [rows](crate::rows).

use sqlx::PgConnection;
use tercet_model::audit::Aggregates;
use uuid::Uuid;

use crate::archive::TEN_SECONDS;

pub const AGGREGATES: Aggregates = Aggregates::new(
    "SELECT id, updated_at FROM orders UNION ALL SELECT subject_id, updated_at FROM sagas",
    "SELECT subject_id FROM sagas WHERE status IN ('RUNNING', 'COMPENSATING')",
);

/// The id and the version of each of these orders.
pub async fn versions(
    connection: &mut PgConnection,
    ids: &[Uuid],
) -> sqlx::Result<Vec<(Uuid, i64)>> {
    let versions = sqlx::query_as("SELECT id, version FROM orders WHERE id = ANY ($1)");
    versions.bind(ids).fetch_all(connection).await
}

/// The ids of archived orders, their payments and their reservations, for the orders that have one of `ids`, or whose
/// payment has. A reservation has no index, so `reservations` are searched among the orders of their time.
pub async fn archived(
    connection: &mut PgConnection,
    ids: &[Uuid],
    reservations: &[Uuid],
) -> sqlx::Result<Vec<Uuid>> {
    let times = || reservations.iter().map(Uuid::as_u128);
    let archived = sqlx::query_scalar(
        "SELECT unnest(ARRAY[order_id, payment_id, reservation_id]) FROM archived_orders
          WHERE order_id = ANY ($1) OR payment_id = ANY ($1)
         UNION ALL SELECT reservation_id FROM archived_orders
          WHERE order_id BETWEEN $3 AND $4 AND reservation_id IN (SELECT unnest($2::uuid[]))",
    )
    .bind(ids)
    .bind(reservations)
    .bind(
        times()
            .min()
            .map(|earliest| Uuid::from_u128(earliest.saturating_sub(TEN_SECONDS))),
    )
    .bind(
        times()
            .max()
            .map(|latest| Uuid::from_u128(latest.saturating_add(TEN_SECONDS))),
    );
    archived.fetch_all(connection).await
}
