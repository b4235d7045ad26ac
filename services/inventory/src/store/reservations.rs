//! Reservations and their lines. Every write is guarded by (id, state), and changes reservations, stock
//! and journal in one statement, for one command or for many.

mod change;
mod row;

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use sqlx::{PgConnection, Row as _};
use uuid::Uuid;

pub use self::change::{Change, change};
use self::row::{missing, reservation};
use super::error::StoreError;
use crate::domain::{Basket, EventKind, MissingLine, OrderId, Reservation, ReservationId, Sku};

/// Violated if another saga uses the same reservation id: a repeated command stops at its guard.
const PRIMARY_KEY: &str = "reservations_pkey";

/// Cannot happen while the caller holds the row lock.
const LOCKED_STATE_CHANGED: &str = "a reservation's state changed while its row was locked";

/// A basket, and for whom it is reserved.
#[derive(Debug)]
pub struct Wanted<'a> {
    pub id: ReservationId,
    pub order_id: OrderId,
    pub saga_id: Uuid,
    pub basket: &'a Basket,
    pub ttl: Duration,
    /// If there are any, the basket is refused.
    pub missing_lines: Vec<MissingLine>,
}

/// The result of [`reserve`].
#[derive(Debug)]
pub enum ReserveResult {
    /// The outcome of each basket.
    Written(Vec<EventKind>),
    /// Nothing is written. The stock rows are locked, and have these available units.
    TooFew { available: BTreeMap<Sku, i64> },
}

/// Reserves whole baskets, and inserts their reservations. For one line, this is a conditional decrement of the
/// available stock:
///
/// ```sql
/// UPDATE stock SET reserved = reserved + $quantity WHERE sku = $sku AND on_hand - reserved >= $quantity
/// ```
///
/// The statement does that for all lines or for none. `locked` locks the stock rows in SKU order, and reads them as
/// they are *after* the wait for the locks. `fits` is the condition, for all baskets together. `taken` is the update.
///
/// The update computes both columns from `locked`, never from the table. PostgreSQL first builds the
/// new row from the version *before* the wait. If a concurrent transaction has just released stock, that
/// row would violate the table's CHECK (or fail a condition on it). The values in `locked` are the latest,
/// because their rows are locked.
///
/// A SKU has one row, with `shard` 0. Only a hot SKU has several [`shards`](super::shards). For it, `wanted` picks a
/// random one that seems to have enough stock, or else the fullest.
pub async fn reserve(
    conn: &mut PgConnection,
    wanted: &[Wanted<'_>],
) -> Result<ReserveResult, StoreError> {
    let of_each_line = |it: &Wanted<'_>| {
        let line = (it.id.uuid(), !it.missing_lines.is_empty());
        vec![line; it.basket.skus().len()]
    };
    let (line_ids, refused): (Vec<Uuid>, Vec<bool>) = wanted.iter().flat_map(of_each_line).unzip();
    let rows = sqlx::query(
        "WITH line AS MATERIALIZED (
             SELECT * FROM unnest($6::uuid[], $7::text[], $8::bigint[], $9::bool[])
                      AS line (reservation_id, sku, quantity, is_refused)
         ), wanted AS MATERIALIZED (
             SELECT sku, quantity, coalesce(
                    (SELECT shard FROM stock WHERE stock.sku = total.sku
                      ORDER BY least(on_hand - reserved, quantity) DESC, random() LIMIT 1), 0) AS shard
               FROM (SELECT sku, sum(quantity)::bigint AS quantity
                       FROM line WHERE NOT is_refused GROUP BY sku) AS total
         ), locked AS MATERIALIZED (
             SELECT s.sku, s.shard, s.on_hand, s.reserved, s.on_hand - s.reserved AS available,
                    w.quantity
               FROM wanted w JOIN stock s ON s.sku = w.sku AND s.shard = w.shard
              ORDER BY s.shard, s.sku FOR UPDATE OF s
         ), fits AS MATERIALIZED (
             SELECT count(*) FILTER (WHERE available >= quantity) = (SELECT count(*) FROM wanted)
                    AS all_baskets FROM locked
         ), taken AS (
             UPDATE stock s SET on_hand = l.on_hand, reserved = l.reserved + l.quantity
               FROM locked l, fits
              WHERE s.sku = l.sku AND s.shard = l.shard AND all_baskets
             RETURNING s.sku
         ), reservation AS (
             INSERT INTO reservations
                    (id, order_id, saga_id, state, version, expires_at, missing_lines)
             SELECT id, order_id, saga_id, CASE WHEN missing IS NULL THEN 'PENDING' ELSE 'REFUSED' END,
                    1, CASE WHEN missing IS NULL THEN now() + make_interval(secs => ttl) END, missing
               FROM fits, unnest($1::uuid[], $2::uuid[], $3::uuid[], $4::float8[], $5::jsonb[])
                          AS basket (id, order_id, saga_id, ttl, missing)
              WHERE all_baskets
             RETURNING id, expires_at
         ), lines AS (
             INSERT INTO reservation_lines (reservation_id, sku, quantity, shard)
             SELECT reservation_id, line.sku, line.quantity, coalesce(shard, 0)
               FROM fits, line LEFT JOIN wanted ON wanted.sku = line.sku WHERE all_baskets
         ), journal AS (
             INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
             SELECT sku, 'RESERVED', 0, quantity, reservation_id
               FROM fits, line WHERE all_baskets AND NOT is_refused
         )
         SELECT id, expires_at, NULL AS sku, NULL::bigint AS available,
                (SELECT count(*) FROM taken) = (SELECT count(*) FROM wanted) AS all_taken
           FROM reservation
          UNION ALL
         SELECT NULL, NULL, sku, available, true FROM locked, fits WHERE NOT all_baskets",
    )
    .bind(column(wanted, |it| it.id.uuid()))
    .bind(column(wanted, |it| it.order_id.uuid()))
    .bind(column(wanted, |it| it.saga_id))
    .bind(column(wanted, |it| it.ttl.as_secs_f64()))
    .bind(column(wanted, row::missing_column))
    .bind(line_ids)
    .bind(column(wanted, |it| it.basket.skus()).concat())
    .bind(column(wanted, |it| it.basket.quantities()).concat())
    .bind(refused)
    .fetch_all(conn)
    .await
    .map_err(|error| map_conflict(wanted.first().map(|it| it.id), error))?;
    row::reserve_result(&rows, wanted)
}

/// The start of every query that reads reservations.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT r.id, r.order_id, r.saga_id, r.state, r.expires_at, r.created_at, r.updated_at,
                    r.version,
                    ARRAY(SELECT l.sku FROM reservation_lines l
                           WHERE l.reservation_id = r.id ORDER BY l.sku) AS skus,
                    ARRAY(SELECT l.quantity FROM reservation_lines l
                           WHERE l.reservation_id = r.id ORDER BY l.sku) AS quantities
               FROM reservations r ",
            $rest
        )
    };
}

/// Who may change a reservation. The guards do not store its id.
#[derive(Debug, Clone, Copy)]
pub enum Owner {
    /// The saga that made it. A reservation of another saga is refused.
    Saga(Uuid),
    /// The order, for the saga that cancels it after it was confirmed.
    Order(OrderId),
}

/// Locks reservations, in the order of their ids, until the caller's transaction ends. Lock order: guards,
/// reservations, stock. Returns them in the order of `wanted`. One that is wanted twice is returned once.
///
/// The rows are returned as they are after the wait for the locks; their lines never change.
pub async fn lock(
    conn: &mut PgConnection,
    wanted: &[(ReservationId, Owner)],
) -> Result<Vec<Option<Reservation>>, StoreError> {
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    let rows = sqlx::query(select!("WHERE r.id = ANY($1) ORDER BY r.id FOR UPDATE"))
        .bind(column(wanted, |(id, _)| id.uuid()))
        .fetch_all(conn)
        .await?;
    let mut found = HashMap::with_capacity(rows.len());
    for row in &rows {
        let saga_id: Option<Uuid> = row.try_get("saga_id")?;
        let reservation = reservation(row)?;
        found.insert(reservation.id.uuid(), (saga_id, reservation));
    }
    let of_owner = |(id, owner): &(ReservationId, Owner)| {
        let Some((saga_id, reservation)) = found.remove(&id.uuid()) else {
            return Ok(None);
        };
        match owner {
            Owner::Saga(saga) if saga_id.is_some_and(|other| other != *saga) => {
                Err(StoreError::ReservationExists { id: *id })
            }
            Owner::Order(order_id) if reservation.order_id != *order_id => Ok(None),
            _ => Ok(Some(reservation)),
        }
    };
    wanted.iter().map(of_owner).collect()
}

/// Loads a reservation with its lines.
pub async fn find(
    conn: &mut PgConnection,
    id: ReservationId,
) -> Result<Option<Reservation>, StoreError> {
    let row = sqlx::query(select!("WHERE r.id = $1"))
        .bind(id.uuid())
        .fetch_optional(conn)
        .await?;
    row.as_ref().map(reservation).transpose()
}

/// Takes the stock of an EXPIRED reservation if all of it is still available. If not, returns the missing
/// lines. The version increases in both cases, because both have an event. Computed from `locked`, as in
/// [`reserve`]. The caller has gathered the stock in shard 0.
pub async fn commit_expired(
    conn: &mut PgConnection,
    id: ReservationId,
) -> Result<Vec<MissingLine>, StoreError> {
    let row = sqlx::query(
        "WITH wanted AS MATERIALIZED (
             SELECT sku, quantity FROM reservation_lines WHERE reservation_id = $1
         ), locked AS MATERIALIZED (
             SELECT s.sku, s.on_hand, s.reserved, s.on_hand - s.reserved AS available FROM stock s
              WHERE s.sku IN (SELECT sku FROM wanted) AND s.shard = 0 ORDER BY s.sku FOR UPDATE
         ), missing AS MATERIALIZED (
             SELECT w.sku, w.quantity AS requested, coalesce(locked.available, 0) AS available
               FROM wanted w LEFT JOIN locked ON locked.sku = w.sku
              WHERE coalesce(locked.available, 0) < w.quantity
         ), fits AS MATERIALIZED (
             SELECT count(*) = 0 AS all_lines FROM missing
         ), sold AS (
             UPDATE stock s SET on_hand = l.on_hand - w.quantity, reserved = l.reserved
               FROM locked l, wanted w, fits
              WHERE s.sku = l.sku AND s.shard = 0 AND w.sku = l.sku AND fits.all_lines
             RETURNING s.sku, w.quantity
         ), journal AS (
             INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
             SELECT sku, 'SOLD_AFTER_EXPIRY', -quantity, 0, $1 FROM sold
         )
         UPDATE reservations r
            SET state = CASE WHEN all_lines THEN 'COMMITTED' ELSE 'EXPIRED' END,
                version = version + 1, updated_at = now()
           FROM fits WHERE r.id = $1 AND r.state = 'EXPIRED'
         RETURNING r.state = 'COMMITTED' AS committed, (SELECT count(*) FROM sold) AS sold,
                   (SELECT count(*) FROM wanted) AS wanted,
                   (SELECT jsonb_agg(to_jsonb(missing) ORDER BY missing.sku) FROM missing)
                       AS missing_lines",
    )
    .bind(id.uuid())
    .fetch_optional(conn)
    .await?;
    let inconsistent = |reason| StoreError::Inconsistent { id, reason };
    let row = row.ok_or_else(|| inconsistent(LOCKED_STATE_CHANGED))?;
    let (sold, wanted): (i64, i64) = (row.try_get("sold")?, row.try_get("wanted")?);
    match (row.try_get("committed")?, sold) {
        (true, sold) if sold == wanted => Ok(Vec::new()),
        (false, 0) => missing(row.try_get("missing_lines")?),
        _ => Err(inconsistent("some lines were sold and others were not")),
    }
}

/// Inserts RELEASED reservations without lines: their undos arrived before their commands.
pub async fn insert_tombstones(
    conn: &mut PgConnection,
    undone: &[(ReservationId, OrderId, Uuid)],
) -> Result<(), StoreError> {
    let Some((id, ..)) = undone.first() else {
        return Ok(());
    };
    sqlx::query(
        "INSERT INTO reservations (id, order_id, saga_id, state, version)
         SELECT id, order_id, saga_id, 'RELEASED', 1
           FROM unnest($1::uuid[], $2::uuid[], $3::uuid[]) AS undone (id, order_id, saga_id)",
    )
    .bind(column(undone, |(id, ..)| id.uuid()))
    .bind(column(undone, |(_, order_id, _)| order_id.uuid()))
    .bind(column(undone, |(.., saga_id)| *saga_id))
    .execute(conn)
    .await
    .map_err(|error| map_conflict(Some(*id), error))?;
    Ok(())
}

/// Locks expired reservations, the oldest first. Skips those that another transaction has locked.
pub async fn claim_expired(
    conn: &mut PgConnection,
    limit: i64,
) -> Result<Vec<Reservation>, StoreError> {
    let rows = sqlx::query(select!(
        "WHERE state = 'PENDING' AND expires_at <= now()
         ORDER BY expires_at LIMIT $1 FOR UPDATE SKIP LOCKED"
    ))
    .bind(limit)
    .fetch_all(conn)
    .await?;
    rows.iter().map(reservation).collect()
}

fn column<'a, T, C>(rows: &'a [T], value: impl Fn(&'a T) -> C) -> Vec<C> {
    rows.iter().map(value).collect()
}

/// `id` is exact if only one reservation is inserted. After the error of several, each is inserted alone.
fn map_conflict(id: Option<ReservationId>, error: sqlx::Error) -> StoreError {
    match (&error, id) {
        (sqlx::Error::Database(error), Some(id)) if error.constraint() == Some(PRIMARY_KEY) => {
            StoreError::ReservationExists { id }
        }
        _ => error.into(),
    }
}
