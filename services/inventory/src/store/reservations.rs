//! Reservations and their lines. Every write is guarded by (id, state), and changes reservations, stock
//! and journal in one statement, for one command or for many.

mod after_sale;
mod change;
mod reserve;
mod row;

use std::collections::HashMap;

use sqlx::{PgConnection, Row as _};
use tercet_model::is_server_checked;
use uuid::Uuid;

pub(crate) use self::change::{Change, change};
use self::row::{missing, reservation};
pub(crate) use self::{
    after_sale::restock,
    reserve::{ReserveResult, Wanted, reserve},
};
use super::error::StoreError;
use crate::domain::{MissingLine, OrderId, Reservation, ReservationId};

/// Violated if another saga uses the same reservation id: a repeated command stops at its guard.
const PRIMARY_KEY: &str = "reservations_pkey";

/// Cannot happen while the caller holds the row lock.
const LOCKED_STATE_CHANGED: &str = "a reservation's state changed while its row was locked";

/// The start of every query that reads reservations.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT r.id, r.order_id, r.saga_id, r.state, r.expires_at, r.created_at, r.updated_at,
                    r.version,
                    ARRAY(SELECT l.sku FROM reservation_lines l
                           WHERE l.reservation_id = r.id ORDER BY l.sku) AS skus,
                    ARRAY(SELECT l.quantity + l.returned FROM reservation_lines l
                           WHERE l.reservation_id = r.id ORDER BY l.sku) AS quantities
               FROM reservations r ",
            $rest
        )
    };
}

/// Who may change a reservation. The guards do not store its id.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Owner {
    /// The saga that made it. A reservation of another saga is refused.
    Saga(Uuid),
    /// The order, for the saga that cancels it after it was confirmed.
    Order(OrderId),
}

/// Locks reservations, in the order of their ids, until the caller's transaction ends. Lock order: guards,
/// reservations, stock. Returns them in the order of `wanted`. One that is wanted twice is returned once.
///
/// The rows are returned as they are after the wait for the locks; their lines never change.
pub(crate) async fn lock(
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
pub(crate) async fn find(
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
/// lines. The version increases in both cases, because both have an event. The caller has gathered the stock in
/// shard 0.
///
/// Both columns are computed from `locked`, which has the rows as they are after the wait for their locks. From the
/// table, PostgreSQL would first build the new row from the version before the wait, which may violate the CHECK.
pub(crate) async fn commit_expired(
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
    let sold: i64 = row.try_get("sold")?;
    let wanted: i64 = row.try_get("wanted")?;
    match (row.try_get("committed")?, sold) {
        (true, sold) if sold == wanted => Ok(Vec::new()),
        (false, 0) => missing(row.try_get("missing_lines")?),
        _ => Err(inconsistent("some lines were sold and others were not")),
    }
}

/// Inserts RELEASED reservations without lines: their undos arrived before their commands.
pub(crate) async fn insert_tombstones(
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

/// None expires in a database that may be outdated.
pub(crate) async fn is_any_expired(pool: &sqlx::PgPool) -> Result<bool, StoreError> {
    let sql = concat!(
        "SELECT coalesce(min(expires_at) <= now(), false) AND ",
        is_server_checked!(),
        " AND (SELECT marked_at FROM installation) IS NULL FROM reservations WHERE state = 'PENDING'"
    );
    Ok(sqlx::query_scalar(sql).fetch_one(pool).await?)
}

/// Selects the reservation that a sweeper with this interval should have expired first. Under a mark none expires.
pub(crate) fn oldest_expired(interval: std::time::Duration) -> String {
    format!(
        "SELECT id::text FROM reservations
          WHERE expires_at <= now() - interval '{} s' AND state = 'PENDING'
            AND (SELECT marked_at FROM installation) IS NULL ORDER BY expires_at LIMIT 1",
        interval.as_secs()
    )
}

/// Locks expired reservations, the oldest first. Skips those that another transaction has locked.
pub(crate) async fn claim_expired(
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
