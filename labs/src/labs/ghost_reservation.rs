//! A client that reserves something may never come back.

use anyhow::Result;
use mini::{inventory::stock, polling::Pass, step::Outcome};
use uuid::Uuid;

use crate::{
    kit::{Db, crash_if, crashes, other_product},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "ghost-reservation",
    summary: "TTL: stock stays reserved for a checkout that no longer exists",
    story: "A checkout reserves a teapot while the customer pays, and then commits or releases it. If the \
            checkout dies in between, it does neither. The shop is sold out, and has sold nothing.",
    schema: &[
        "inventory/13_stock.sql",
        "INSERT INTO stock VALUES ('teapot', 3)",
        other_product::INSERT,
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "There are three teapots. Three checkouts crash after reserving one. An hour later, a customer orders.",
        sides: [
            // Naive: only the checkout can end its reservation.
            |db| Box::pin(run(db, async { Ok(()) })),
            |db| Box::pin(run(db, sweeper(db))),
        ],
    }],
    in_tercet: "In Tercet, a PENDING reservation has a TTL, and a sweeper releases it afterwards. A commit that \
                comes later takes the stock again if it is still there. Otherwise the saga refunds the payment.",
    files: &[
        "services/inventory/src/app/expire_reservations.rs",
        "services/inventory/src/app/commit_reservation.rs",
        "mini/src/inventory/stock.rs",
    ],
};

// Protected: the service that owns the stock can end a reservation too, once it has expired.
async fn sweeper(db: &Db) -> Result<()> {
    while stock::sweep(db).await? == Pass::Worked {}
    Ok(())
}

async fn checkout(db: &Db, is_crashing: bool) -> Result<()> {
    let (id, mut tx) = (Uuid::now_v7(), db.begin().await?);
    let outcome = stock::reserve(&mut tx, id, "teapot", 1).await?;
    tx.commit().await?;
    if outcome == Outcome::Succeeded {
        crash_if(is_crashing)?;
        let mut tx = db.begin().await?;
        stock::commit(&mut tx, id).await?;
        tx.commit().await?;
    }
    Ok(())
}

async fn run(db: &Db, in_the_background: impl Future<Output = Result<()>>) -> Result<Found> {
    for _ in 0..3 {
        crashes(checkout(db, true)).await?;
    }
    // An hour passes.
    db.run("UPDATE reservations SET expires_at = expires_at - interval '1 hour'")
        .await?;
    in_the_background.await?;
    checkout(db, false).await?;

    let sold = db
        .number("SELECT count(*) FROM reservations WHERE state = 'COMMITTED'")
        .await?;
    let reserved = db
        .number("SELECT count(*) FROM reservations WHERE state = 'PENDING'")
        .await?;
    let available = db
        .number("SELECT available FROM stock WHERE product = 'teapot'")
        .await?;
    let text = format!("{sold} sold, {reserved} reserved, {available} available");
    let is_correct =
        (sold, reserved, available) == (1, 0, 2) && other_product::is_unchanged(db).await?;
    Ok(Found::new(is_correct, text))
}
