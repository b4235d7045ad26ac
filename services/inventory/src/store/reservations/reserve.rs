//! The conditional update that prevents overselling.

use std::{collections::BTreeMap, time::Duration};

use sqlx::PgConnection;
use tercet_statements::Statement;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{column, map_conflict, row};
use crate::{
    domain::{Basket, EventKind, MissingLine, OrderId, ReservationId, Sku},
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

/// A locked stock row, and the units that all baskets want from it.
struct Locked {
    sku: String,
    shard: i32,
    quantity: i64,
    available: i64,
}

/// Reserves all baskets and inserts their reservations, or changes nothing.
pub async fn reserve(
    conn: &mut PgConnection,
    wanted: &[Wanted<'_>],
) -> Result<ReserveResult, StoreError> {
    let totals = totals(wanted);
    let locked = lock(conn, &totals).await?;

    let mut statement = Statement::new();
    statement
        .with(TAKE)
        .bind(column(&locked, |it| it.sku.as_str()))
        .bind(column(&locked, |it| it.shard))
        .bind(column(&locked, |it| it.quantity));
    record(&mut statement, wanted, totals.len());
    let taken = statement.select::<Vec<String>>("ARRAY(SELECT sku FROM taken)");
    let ids = statement.select::<Vec<Uuid>>("ARRAY(SELECT id FROM reservation ORDER BY id)");
    let expiries = statement.select::<Vec<Option<OffsetDateTime>>>(
        "ARRAY(SELECT expires_at FROM reservation ORDER BY id)",
    );
    let written = statement.execute(conn).await;
    let written = written.map_err(|error| map_conflict(wanted.first().map(|it| it.id), error))?;

    let taken = written.get(taken)?;
    if taken.len() < totals.len() {
        give_back(conn, &locked, &taken).await?;
        let available = locked
            .iter()
            .map(|it| Ok((row::sku(&it.sku)?, it.available)));
        let available = available.collect::<Result<_, StoreError>>()?;
        return Ok(ReserveResult::TooFew { available });
    }
    let expiries = written.get(ids)?.into_iter().zip(written.get(expiries)?);
    outcomes(wanted, &expiries.collect()).map(ReserveResult::Written)
}

/// The units of each SKU, for all baskets that are not refused.
fn totals<'a>(wanted: &[Wanted<'a>]) -> BTreeMap<&'a str, i64> {
    let mut totals = BTreeMap::new();
    for it in wanted.iter().filter(|it| it.missing_lines.is_empty()) {
        for (sku, quantity) in it.basket.skus().into_iter().zip(it.basket.quantities()) {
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
    let rows = sqlx::query_as(
        "WITH wanted AS MATERIALIZED (
             SELECT sku, quantity, (SELECT shard FROM stock WHERE stock.sku = total.sku
                     ORDER BY least(on_hand - reserved, quantity) DESC, random() LIMIT 1) AS shard
               FROM unnest($1::text[], $2::bigint[]) AS total (sku, quantity))
         SELECT s.sku, s.shard::int, w.quantity, s.on_hand - s.reserved
           FROM wanted w JOIN stock s ON s.sku = w.sku AND s.shard = w.shard
          ORDER BY s.shard, s.sku FOR UPDATE OF s",
    )
    .bind(totals.keys().copied().collect::<Vec<_>>())
    .bind(totals.values().copied().collect::<Vec<_>>())
    .fetch_all(conn)
    .await?;
    let locked = |(sku, shard, quantity, available)| Locked {
        sku,
        shard,
        quantity,
        available,
    };
    Ok(rows.into_iter().map(locked).collect())
}

fn record(statement: &mut Statement, wanted: &[Wanted<'_>], skus: usize) {
    let of_each_line = |it: &Wanted<'_>| {
        let line = (it.id.uuid(), !it.missing_lines.is_empty());
        vec![line; it.basket.skus().len()]
    };
    let (line_ids, refused): (Vec<Uuid>, Vec<bool>) = wanted.iter().flat_map(of_each_line).unzip();
    statement
        .with(RECORD)
        .bind(i64::try_from(skus).unwrap_or(i64::MAX))
        .bind(column(wanted, |it| it.id.uuid()))
        .bind(column(wanted, |it| it.order_id.uuid()))
        .bind(column(wanted, |it| it.saga_id))
        .bind(column(wanted, |it| it.ttl.as_secs_f64()))
        .bind(column(wanted, |it| row::missing_column(&it.missing_lines)))
        .bind(line_ids)
        .bind(refused)
        .bind(column(wanted, |it| it.basket.skus()).concat())
        .bind(column(wanted, |it| it.basket.quantities()).concat());
}

/// All or none: undoes [`TAKE`] for the SKUs that had enough. The rows are still locked, so nobody has seen it.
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
    .bind(column(locked, |it| it.sku.as_str()))
    .bind(column(locked, |it| it.shard))
    .bind(column(locked, |it| it.quantity))
    .bind(taken)
    .execute(conn)
    .await?;
    Ok(())
}

/// A reservation without an expiry is refused.
fn outcomes(
    wanted: &[Wanted<'_>],
    expiries: &BTreeMap<Uuid, Option<OffsetDateTime>>,
) -> Result<Vec<EventKind>, StoreError> {
    let outcome = |it: &Wanted<'_>| match expiries.get(&it.id.uuid()) {
        Some(Some(expires_at)) => Ok(EventKind::Reserved {
            lines: it.basket.lines().collect(),
            expires_at: *expires_at,
        }),
        Some(None) => Ok(EventKind::ReservationRefused {
            missing_lines: it.missing_lines.clone(),
        }),
        None => Err(StoreError::Inconsistent {
            id: it.id,
            reason: "it was not inserted",
        }),
    };
    wanted.iter().map(outcome).collect()
}
