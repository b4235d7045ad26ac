//! A client that reserves something may never come back.

use anyhow::Result;

use crate::{
    kit::{Db, crash_if, crashes},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "ghost-reservation",
    summary: "TTL: stock stays reserved for a checkout that no longer exists",
    story: "A checkout reserves a teapot while the customer pays, and then commits or releases it. If the \
            checkout dies in between, it does neither. The shop is sold out, and has sold nothing.",
    schema: &["CREATE TABLE stock (available bigint NOT NULL); INSERT INTO stock VALUES (3);
               CREATE TABLE reservations (id bigserial, state text NOT NULL, expires_at timestamptz)"],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "There are three teapots. Three checkouts crash after reserving one. An hour later, a customer orders.",
        sides: [|db| Box::pin(run(db, WITHOUT_END)), |db| Box::pin(run(db, WITH_TTL))],
    }],
    in_tercet: "In Tercet, a PENDING reservation has a TTL, and a sweeper releases it afterwards. A commit that \
                comes later takes the stock again if it is still there. Otherwise the saga refunds the payment.",
    files: &[
        "services/inventory/src/app/expire_reservations.rs",
        "services/inventory/src/app/commit_reservation.rs",
    ],
};

// Naive: only the checkout can end its reservation.
const WITHOUT_END: Option<i32> = None;
// Protected: the service that owns the stock can end it too, after this many minutes.
const WITH_TTL: Option<i32> = Some(15);

/// The state changes and the stock returns in one statement. So two sweepers cannot return it twice.
const SWEEP: &str = "
    WITH expired AS (
        UPDATE reservations SET state = 'EXPIRED' WHERE state = 'PENDING' AND expires_at < now() RETURNING id)
    UPDATE stock SET available = available + (SELECT count(*) FROM expired)";

async fn checkout(db: &Db, ttl: Option<i32>, is_crashing: bool) -> Result<()> {
    let reserve = sqlx::query_scalar(
        "WITH taken AS (UPDATE stock SET available = available - 1 WHERE available >= 1 RETURNING 1)
         INSERT INTO reservations (state, expires_at)
         SELECT 'PENDING', now() + make_interval(mins => $1) FROM taken RETURNING id",
    );
    let Some::<i64>(id) = reserve.bind(ttl).fetch_optional(db.pool()).await? else {
        return Ok(()); // sold out
    };
    crash_if(is_crashing)?;
    let commit = sqlx::query(
        "UPDATE reservations SET state = 'COMMITTED' WHERE id = $1 AND state = 'PENDING'",
    );
    commit.bind(id).execute(db.pool()).await?;
    Ok(())
}

async fn run(db: &Db, ttl: Option<i32>) -> Result<Found> {
    for _ in 0..3 {
        crashes(checkout(db, ttl, true)).await?;
    }
    // An hour passes.
    db.run("UPDATE reservations SET expires_at = expires_at - interval '1 hour'")
        .await?;
    db.run(SWEEP).await?;
    checkout(db, ttl, false).await?;

    let sold = db
        .number("SELECT count(*) FROM reservations WHERE state = 'COMMITTED'")
        .await?;
    let reserved = db
        .number("SELECT count(*) FROM reservations WHERE state = 'PENDING'")
        .await?;
    let available = db.number("SELECT available FROM stock").await?;
    let text = format!("{sold} sold, {reserved} reserved, {available} available");
    Ok(Found::new((sold, reserved, available) == (1, 0, 2), text))
}
