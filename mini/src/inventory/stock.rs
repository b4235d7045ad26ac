//! The stock. A reservation is PENDING until it is committed, released or expired.

use anyhow::Result;
use sqlx::{PgPool, PgTransaction, query, query_scalar};
use tracing::info;
use uuid::Uuid;

use crate::step::{Outcome, Reason};
use crate::{crash::crash_point, polling::Pass};

/// Takes the quantity from the stock if enough is left, and holds it for the TTL.
pub async fn reserve(
    tx: &mut PgTransaction<'_>,
    id: Uuid,
    product: &str,
    quantity: i64,
) -> Result<Outcome> {
    // The check is a part of the write, so no other buyer can come between them.
    let sql = "UPDATE stock SET available = available - $2
                WHERE product = $1 AND available >= $2";
    let taken = query(sql).bind(product).bind(quantity).execute(&mut **tx).await?;
    if taken.rows_affected() == 0 {
        let known = query("SELECT FROM stock WHERE product = $1").bind(product);
        return Ok(match known.fetch_optional(&mut **tx).await? {
            Some(_) => Outcome::Refused(Reason::SoldOut),
            None => Outcome::Refused(Reason::UnknownProduct),
        });
    }

    let sql = "INSERT INTO reservations (id, product, quantity, expires_at)
               SELECT $1, $2, $3, now() + ttl FROM stock WHERE product = $2";
    query(sql).bind(id).bind(product).bind(quantity).execute(&mut **tx).await?;
    Ok(Outcome::Succeeded)
}

/// Sells the reserved stock, unless the sweeper has given it back.
pub async fn commit(tx: &mut PgTransaction<'_>, id: Uuid) -> Result<Outcome> {
    let sql = "UPDATE reservations SET state = 'COMMITTED'
                WHERE id = $1 AND state = 'PENDING'";
    match query(sql).bind(id).execute(&mut **tx).await?.rows_affected() {
        0 => Ok(Outcome::Refused(Reason::ReservationExpired)),
        _ => Ok(Outcome::Succeeded),
    }
}

/// Adds the quantity back. Restoring the old count would erase other orders.
pub async fn release(tx: &mut PgTransaction<'_>, id: Uuid) -> Result<()> {
    let sql = "WITH freed AS (
                   UPDATE reservations SET state = 'RELEASED'
                    WHERE state = 'PENDING' AND id = $1 RETURNING product, quantity)
               UPDATE stock SET available = available + freed.quantity
                 FROM freed WHERE stock.product = freed.product";
    query(sql).bind(id).execute(&mut **tx).await?;
    Ok(())
}

/// Releases one reservation whose time is over.
pub async fn sweep(db: &PgPool) -> Result<Pass> {
    let sql = "SELECT id FROM reservations
                WHERE state = 'PENDING' AND expires_at < now()
                ORDER BY expires_at LIMIT 1";
    let Some(id) = query_scalar(sql).fetch_optional(db).await? else {
        return Ok(Pass::Idle);
    };
    crash_point("sweep.found");

    let mut tx = db.begin().await?;
    release(&mut tx, id).await?;
    tx.commit().await?;
    info!(%id, "reservation expired");
    Ok(Pass::Worked)
}
