//! A value that was read is already old.

use anyhow::Result;
use mini::inventory::stock;
use uuid::Uuid;

use crate::{
    kit::{Db, Pause, other_product, race},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "oversell",
    summary: "conditional decrement: read, check, write sells more than there is",
    story: "There are 100 mugs. A service reads the stock, checks it, and writes the new value. Each buyer \
            who reads before the others write sees enough. A transaction around the three does not change \
            that: at READ COMMITTED, a SELECT locks nothing.",
    schema: &[
        "inventory/13_stock.sql",
        "INSERT INTO stock VALUES ('mug', 100)",
        other_product::INSERT,
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "130 buyers want one mug each. All see the stock before any of them writes.",
        sides: [
            |db| Box::pin(run(db, read_check_write)),
            |db| Box::pin(run(db, conditional_decrement)),
        ],
    }],
    in_tercet: "Tercet puts the check into the UPDATE. PostgreSQL locks the row, and evaluates the condition again \
                on its newest version. No changed row means sold out.",
    files: &[
        "services/inventory/src/store/reservations/reserve.rs",
        "mini/src/inventory/stock.rs",
    ],
};

const MUGS: &str = "SELECT available FROM stock WHERE product = 'mug'";

// Naive: all read 100, and all write 99.
async fn read_check_write(db: &Db, pause: &Pause) -> Result<()> {
    let available = db.number(MUGS).await?;
    pause.until_all_are_here().await;
    if available >= 1 {
        let mut tx = db.begin().await?;
        sqlx::query("UPDATE stock SET available = $1 WHERE product = 'mug'")
            .bind(available - 1)
            .execute(&mut *tx)
            .await?;
        sqlx::query(
            "INSERT INTO reservations VALUES (gen_random_uuid(), 'mug', 1, 'PENDING', 'infinity')",
        )
        .execute(&mut *tx)
        .await?;
        tx.commit().await?;
    }
    Ok(())
}

// Protected: what the buyer has seen decides nothing.
async fn conditional_decrement(db: &Db, pause: &Pause) -> Result<()> {
    pause.until_all_are_here().await;
    let mut tx = db.begin().await?;
    stock::reserve(&mut tx, Uuid::now_v7(), "mug", 1).await?;
    Ok(tx.commit().await?)
}

async fn run(db: &Db, buy: impl AsyncFn(&Db, &Pause) -> Result<()>) -> Result<Found> {
    race(db, 130, async |_, pause| buy(db, pause).await).await?;

    let sold = db.number("SELECT count(*) FROM reservations").await?;
    let left = db.number(MUGS).await?;
    let text = format!("{sold} sold of 100; the stock says {left} left");
    let is_correct = (sold, left) == (100, 0) && other_product::is_unchanged(db).await?;
    Ok(Found::new(is_correct, text))
}
