//! Which orders can be archived, which rows belong to them, and the tombstones that stay. See docs/operate/retention.md.

use std::time::Duration;

use sqlx::{PgConnection, Row as _, postgres::PgRow, types::Json};
use tercet_model::{Key, archive::Rows, row};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::domain::{AfterSale, OrderState, card_minor};

/// A `UUIDv7` begins with 48 bits of milliseconds, and the ids of an order's parts are chosen together with its own.
pub(crate) const TEN_SECONDS: u128 = 10_000 << 80;

/// By saga id. A table comes before those that it refers to.
pub const SAGA_ROWS: [Rows; 3] = [
    ("saga_log", "saga_id = ANY($1)"),
    ("saga_interventions", "saga_id = ANY($1)"),
    ("sagas", "id = ANY($1)"),
];

/// By order id.
pub const ORDER_ROWS: Rows = ("orders", "id = ANY($1)");

row! {
    /// A finished order. It is archived if the rules of all participants allow it.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Candidate {
        pub order_id: Uuid,
        pub saga_ids: Vec<Uuid>,
        payment_id: Uuid,
        reservation_id: Uuid,
        state: String,
        is_free: bool = read_is_free,
    }
}

/// An order that is already archived has no total.
fn read_is_free(row: &PgRow, _field: &str) -> sqlx::Result<bool> {
    let total_minor: Option<i64> = row.try_get("total_minor")?;
    Ok(total_minor.map(card_minor) == Some(0))
}

impl Candidate {
    /// Whether its part with this key must have taken effect. An order whose card pays nothing has no payment.
    pub fn relies_on(&self, key: Key) -> bool {
        self.is_confirmed() && !(self.is_free && key == Key::Payment)
    }

    pub fn id(&self, key: Key) -> Uuid {
        key.pick(self.order_id, self.payment_id, self.reservation_id)
    }

    /// Otherwise it is cancelled.
    pub fn is_confirmed(&self) -> bool {
        self.state == OrderState::Confirmed.as_str()
    }
}

row! {
    /// The row that stays of an archived order.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Tombstone {
        pub order_id: Uuid,
        /// The name of its last [`OrderState`].
        pub state: String,
        /// The archive's file that has its rows.
        pub file: String,
    }
}

/// The time and the id of the next orders after `after` that were placed at least `age` ago.
pub async fn old_orders(
    connection: &mut PgConnection,
    after: (OffsetDateTime, Uuid),
    age: Duration,
    size: i64,
) -> sqlx::Result<Vec<(OffsetDateTime, Uuid)>> {
    sqlx::query_as(
        "SELECT created_at, id FROM orders
          WHERE (created_at, id) > ($1, $2) AND created_at <= now() - make_interval(secs => $3)
          ORDER BY created_at, id LIMIT $4",
    )
    .bind(after.0)
    .bind(after.1)
    .bind(age.as_secs_f64())
    .bind(size)
    .fetch_all(connection)
    .await
}

/// Locks the orders, and returns those that have been finished for `age`, have no unpublished event and no failed
/// exchange, and are not being packed.
pub async fn lock_finished(
    connection: &mut PgConnection,
    ids: &[Uuid],
    age: Duration,
) -> sqlx::Result<Vec<Candidate>> {
    // The sagas first, like `CancelOrder`.
    for lock in [
        "SELECT FROM sagas WHERE subject_id = ANY($1) ORDER BY id FOR UPDATE",
        "SELECT FROM orders WHERE id = ANY($1) ORDER BY id FOR UPDATE",
    ] {
        sqlx::query(lock)
            .bind(ids)
            .execute(&mut *connection)
            .await?;
    }
    let finished = sqlx::query_as(
        "SELECT id AS order_id, payment_id, reservation_id, state, total_minor,
                ARRAY(SELECT id FROM sagas WHERE subject_id = orders.id) AS saga_ids
           FROM orders
          WHERE id = ANY($1) AND state IN ('CONFIRMED', 'CANCELLED')
            AND updated_at <= now() - make_interval(secs => $2)
            AND NOT to_jsonb(orders) @> '{\"has_open_units\": true, \"after_sale\": {\"is_claimed\": true}}'
            AND NOT EXISTS (SELECT FROM sagas
                             WHERE subject_id = orders.id AND status IN ('RUNNING', 'COMPENSATING'))",
    );
    let finished = finished.bind(ids).bind(age.as_secs_f64());
    let mut finished: Vec<Candidate> = finished.fetch_all(&mut *connection).await?;
    let pending = crate::MODEL.with_pending_events(connection, ids).await?;
    finished.retain(|order| !pending.contains(&order.order_id));
    // An older schema lacks the column.
    let replaced = sqlx::query_as::<_, (Uuid, Json<AfterSale>)>(
        "SELECT id, to_jsonb(orders)->'after_sale' FROM orders
          WHERE id = ANY($1) AND state = 'CONFIRMED' AND to_jsonb(orders)->'after_sale' ? 'replacements'",
    );
    for (id, sale) in replaced.bind(ids).fetch_all(connection).await? {
        if sale.failed_exchange().is_some() {
            finished.retain(|order| order.order_id != id);
        }
    }
    Ok(finished)
}

/// Inserts the tombstones of orders that are about to be moved to `file`.
pub async fn insert_tombstones(
    connection: &mut PgConnection,
    ids: &[Uuid],
    file: &str,
) -> sqlx::Result<()> {
    let insert = sqlx::query(
        "INSERT INTO archived_orders (order_id, payment_id, reservation_id, state, file, saga_ids)
         SELECT id, payment_id, reservation_id, state, $2, ARRAY(SELECT id FROM sagas WHERE subject_id = orders.id)
           FROM orders WHERE id = ANY($1)",
    );
    insert.bind(ids).bind(file).execute(connection).await?;
    Ok(())
}

/// Records that the participants' rows of these orders are archived too.
pub async fn mark_complete(connection: &mut PgConnection, ids: &[Uuid]) -> sqlx::Result<()> {
    let mark =
        sqlx::query("UPDATE archived_orders SET is_complete = true WHERE order_id = ANY($1)");
    mark.bind(ids).execute(connection).await?;
    Ok(())
}

/// The next archived orders after `after` that are not flagged complete.
pub async fn incomplete(
    connection: &mut PgConnection,
    after: Uuid,
    size: i64,
) -> sqlx::Result<Vec<Candidate>> {
    let page = sqlx::query_as(
        "SELECT order_id, payment_id, reservation_id, state, saga_ids, NULL::bigint AS total_minor
           FROM archived_orders WHERE NOT is_complete AND order_id > $1 ORDER BY order_id LIMIT $2",
    );
    page.bind(after).bind(size).fetch_all(connection).await
}

/// The archived order that has this id, or whose payment, reservation or first saga has it.
pub async fn find(connection: &mut PgConnection, id: Uuid) -> sqlx::Result<Option<Tombstone>> {
    let found = sqlx::query_as(
        "SELECT order_id, state, file FROM archived_orders
          WHERE payment_id = $1
             OR order_id BETWEEN $2 AND $3 AND ($1 IN (order_id, reservation_id) OR $1 = ANY (saga_ids))",
    )
    .bind(id)
    .bind(Uuid::from_u128(id.as_u128().saturating_sub(TEN_SECONDS)))
    .bind(Uuid::from_u128(id.as_u128().saturating_add(TEN_SECONDS)));
    found.fetch_optional(connection).await
}

/// The ids of all archived orders, and of their payments and reservations.
pub async fn all_ids(connection: &mut PgConnection) -> sqlx::Result<Vec<Uuid>> {
    let ids = "SELECT unnest(ARRAY[order_id, payment_id, reservation_id]) FROM archived_orders";
    sqlx::query_scalar(ids).fetch_all(connection).await
}
