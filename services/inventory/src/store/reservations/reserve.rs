//! The conditional update that prevents overselling.
//!
//! If two transactions each read "one unit left" and then reserve it, that unit is sold twice. So the check and the
//! write are one `UPDATE`, whose condition PostgreSQL evaluates while the row is locked. [`reserve`] has three steps:
//!
//! 1. [`lock`] locks the stock rows in a fixed order, so that baskets with the same SKUs wait and do not deadlock.
//! 2. One statement takes the units of each SKU that has enough ([`TAKE`]). Only if that was every SKU does it insert
//!    the reservations and the journal rows ([`RECORD`]).
//! 3. If a SKU had too little, [`give_back`] undoes the others, and the caller decides who gets the last units.
//!
//! All of it runs in the caller's transaction, so a crash between two steps leaves nothing behind.

use std::{collections::BTreeMap, time::Duration};

use sqlx::{PgConnection, Row as _, postgres::PgRow};
use tercet_model::is_server_checked;
use tercet_statements::Statement;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{column, map_conflict, row};
use crate::{
    domain::{Basket, MissingLine, OrderId, ReservationId, Sku, event::EventKind},
    store::error::StoreError,
};

/// Takes the units of each SKU that has enough. Available are `on_hand - reserved`.
const TAKE: &str = "taken AS (
    UPDATE stock SET reserved = reserved + wanted.quantity
      FROM unnest($1::text[], $2::int[], $3::bigint[]) AS wanted (sku, shard, quantity)
     WHERE stock.sku = wanted.sku AND stock.shard = wanted.shard
       AND on_hand - reserved >= wanted.quantity
    RETURNING wanted.*)";

/// Inserts the reservations, their lines and the journal, if [`TAKE`] has taken all SKUs.
const RECORD: &str = "all_taken AS MATERIALIZED (
    SELECT FROM taken HAVING count(*) = $1
), reservation AS (
    INSERT INTO reservations (id, order_id, saga_id, state, version, expires_at, missing_lines)
    SELECT id, order_id, saga_id, CASE WHEN missing IS NULL THEN 'PENDING' ELSE 'REFUSED' END,
           1, CASE WHEN missing IS NULL THEN now() + make_interval(secs => ttl) END, missing
      FROM all_taken, unnest($2::uuid[], $3::uuid[], $4::uuid[], $5::float8[], $6::jsonb[])
           AS basket (id, order_id, saga_id, ttl, missing)
    RETURNING id, expires_at
), line AS MATERIALIZED (
    SELECT * FROM all_taken, unnest($7::uuid[], $8::bool[], $9::text[], $10::bigint[])
             AS line (reservation_id, is_refused, sku, quantity)
), lines AS (
    INSERT INTO reservation_lines (reservation_id, sku, quantity, shard)
    SELECT reservation_id, sku, line.quantity, coalesce(shard, 0) FROM line LEFT JOIN taken USING (sku)
), journal AS (
    INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, reservation_id)
    SELECT sku, 'RESERVED', 0, quantity, reservation_id FROM line WHERE NOT is_refused)";

/// A basket, and for whom it is reserved.
#[derive(Debug)]
pub(crate) struct Wanted<'a> {
    pub id: ReservationId,
    pub order_id: OrderId,
    pub saga_id: Uuid,
    pub basket: &'a Basket,
    pub ttl: Duration,
    /// A basket with missing lines is refused.
    pub missing_lines: Vec<MissingLine>,
    /// Whether `tercet recover` asks for it, which alone may reserve under the mark of a restored database.
    pub is_recovery: bool,
}

/// The result of [`reserve`].
#[derive(Debug)]
pub(crate) enum ReserveResult {
    /// The reservations are written, and each basket has this outcome.
    Written(Vec<EventKind>),
    /// Nothing is written. The stock rows are locked, and have these available units.
    TooFew { available: BTreeMap<Sku, i64> },
}

/// A locked stock row, and the units that all baskets want from it.
struct Locked {
    sku: String,
    shard: i32,
    quantity: i64,
    available: i64,
    /// The database may lack sales, because it is on a new server or has the mark.
    may_be_outdated: bool,
}

/// Reserves all baskets and inserts their reservations, or changes nothing.
pub(crate) async fn reserve(
    conn: &mut PgConnection,
    wanted: &[Wanted<'_>],
) -> Result<ReserveResult, StoreError> {
    let totals = totals(wanted);
    let locked = lock(conn, &totals).await?;
    let is_recovery = wanted.iter().all(|order| order.is_recovery);
    if !is_recovery && locked.iter().any(|stock| stock.may_be_outdated) {
        return Err(StoreError::MayBeOutdated);
    }

    let mut statement = Statement::new();
    statement
        .with(TAKE)
        .bind(column(&locked, |stock| stock.sku.as_str()))
        .bind(column(&locked, |stock| stock.shard))
        .bind(column(&locked, |stock| stock.quantity));
    record(&mut statement, wanted, totals.len());
    let taken = statement.select::<Vec<String>>("ARRAY(SELECT sku FROM taken)");
    let ids = statement.select::<Vec<Uuid>>("ARRAY(SELECT id FROM reservation ORDER BY id)");
    let expiries = statement.select::<Vec<Option<OffsetDateTime>>>(
        "ARRAY(SELECT expires_at FROM reservation ORDER BY id)",
    );
    let written = statement.execute(conn).await;
    let written =
        written.map_err(|error| map_conflict(wanted.first().map(|order| order.id), error))?;

    let taken = written.get(taken)?;
    if taken.len() < totals.len() {
        give_back(conn, &locked, &taken).await?;
        let available = locked
            .iter()
            .map(|stock| Ok((row::sku(&stock.sku)?, stock.available)));
        let available = available.collect::<Result<_, StoreError>>()?;
        return Ok(ReserveResult::TooFew { available });
    }
    let expiries = written.get(ids)?.into_iter().zip(written.get(expiries)?);
    outcomes(wanted, &expiries.collect()).map(ReserveResult::Written)
}

/// Adds up the units of each SKU, for all baskets that are not refused.
fn totals<'a>(wanted: &[Wanted<'a>]) -> BTreeMap<&'a str, i64> {
    let mut totals = BTreeMap::new();
    for order in wanted.iter().filter(|order| order.missing_lines.is_empty()) {
        for (sku, quantity) in order
            .basket
            .skus()
            .into_iter()
            .zip(order.basket.quantities())
        {
            *totals.entry(sku).or_default() += quantity;
        }
    }
    totals
}

/// Locks the stock rows in one order, so that two baskets cannot deadlock: an UPDATE has no ORDER BY.
///
/// A SKU has one row, with `shard` 0. Only a hot SKU has several [`shards`](crate::store::shards). For it, this picks a
/// random one that seems to have enough stock, or else the fullest.
async fn lock(conn: &mut PgConnection, totals: &BTreeMap<&str, i64>) -> sqlx::Result<Vec<Locked>> {
    sqlx::query(concat!(
        "WITH wanted AS MATERIALIZED (
             SELECT sku, quantity, (SELECT shard FROM stock WHERE stock.sku = total.sku
                     ORDER BY least(on_hand - reserved, quantity) DESC, random() LIMIT 1) AS shard
               FROM unnest($1::text[], $2::bigint[]) AS total (sku, quantity))
         SELECT s.sku, s.shard::int, w.quantity, s.on_hand - s.reserved AS available,
                (SELECT marked_at FROM installation) IS NOT NULL OR NOT ",
        is_server_checked!(),
        " AS may_be_outdated
           FROM wanted w JOIN stock s ON s.sku = w.sku AND s.shard = w.shard
          ORDER BY s.shard, s.sku FOR UPDATE OF s",
    ))
    .bind(totals.keys().copied().collect::<Vec<_>>())
    .bind(totals.values().copied().collect::<Vec<_>>())
    .try_map(|row: PgRow| {
        Ok(Locked {
            sku: row.try_get("sku")?,
            shard: row.try_get("shard")?,
            quantity: row.try_get("quantity")?,
            available: row.try_get("available")?,
            may_be_outdated: row.try_get("may_be_outdated")?,
        })
    })
    .fetch_all(conn)
    .await
}

fn record(statement: &mut Statement, wanted: &[Wanted<'_>], skus: usize) {
    let of_each_line = |order: &Wanted<'_>| {
        let line = (order.id.uuid(), !order.missing_lines.is_empty());
        vec![line; order.basket.skus().len()]
    };
    let (line_ids, refused): (Vec<Uuid>, Vec<bool>) = wanted.iter().flat_map(of_each_line).unzip();
    statement
        .with(RECORD)
        .bind(i64::try_from(skus).unwrap_or(i64::MAX))
        .bind(column(wanted, |order| order.id.uuid()))
        .bind(column(wanted, |order| order.order_id.uuid()))
        .bind(column(wanted, |order| order.saga_id))
        .bind(column(wanted, |order| order.ttl.as_secs_f64()))
        .bind(column(wanted, |order| {
            row::missing_column(&order.missing_lines)
        }))
        .bind(line_ids)
        .bind(refused)
        .bind(column(wanted, |order| order.basket.skus()).concat())
        .bind(column(wanted, |order| order.basket.quantities()).concat());
}

/// Undoes [`TAKE`] for the SKUs that had enough. The rows are still locked, so nobody has seen it.
async fn give_back(
    conn: &mut PgConnection,
    locked: &[Locked],
    taken: &[String],
) -> sqlx::Result<()> {
    if taken.is_empty() {
        return Ok(());
    }
    sqlx::query(
        "UPDATE stock SET reserved = reserved - wanted.quantity
           FROM unnest($1::text[], $2::int[], $3::bigint[]) AS wanted (sku, shard, quantity)
          WHERE stock.sku = wanted.sku AND stock.shard = wanted.shard AND wanted.sku = ANY($4)",
    )
    .bind(column(locked, |stock| stock.sku.as_str()))
    .bind(column(locked, |stock| stock.shard))
    .bind(column(locked, |stock| stock.quantity))
    .bind(taken)
    .execute(conn)
    .await?;
    Ok(())
}

/// Returns the outcome of each basket. A reservation without an expiry is refused.
fn outcomes(
    wanted: &[Wanted<'_>],
    expiries: &BTreeMap<Uuid, Option<OffsetDateTime>>,
) -> Result<Vec<EventKind>, StoreError> {
    let outcome = |order: &Wanted<'_>| match expiries.get(&order.id.uuid()) {
        Some(Some(expires_at)) => Ok(EventKind::Reserved {
            lines: order.basket.lines().collect(),
            expires_at: *expires_at,
        }),
        Some(None) => Ok(EventKind::ReservationRefused {
            missing_lines: order.missing_lines.clone(),
        }),
        None => Err(StoreError::Inconsistent {
            id: order.id,
            reason: "it was not inserted",
        }),
    };
    wanted.iter().map(outcome).collect()
}
