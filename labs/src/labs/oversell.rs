//! A value that was read is already old.

use anyhow::Result;

use crate::{
    kit::{Db, Pause, race},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "oversell",
    summary: "conditional decrement: read, check, write sells more than there is",
    story: "There are 100 mugs. A service reads the stock, checks it, and writes the new value. Each buyer \
            who reads before the others write sees enough. A transaction around the three does not change \
            that: at READ COMMITTED, a SELECT locks nothing.",
    schema: &[
        "CREATE TABLE stock (on_hand bigint NOT NULL); INSERT INTO stock VALUES (100);
               CREATE TABLE sales (id bigserial)",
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
    files: &["services/inventory/src/store/reservations/reserve.rs"],
};

// Naive: all read 100, and all write 99.
async fn read_check_write(db: &Db, pause: &Pause) -> Result<()> {
    let on_hand = db.number("SELECT on_hand FROM stock").await?;
    pause.until_all_are_here().await;
    if on_hand >= 1 {
        let mut tx = db.begin().await?;
        sqlx::query("UPDATE stock SET on_hand = $1")
            .bind(on_hand - 1)
            .execute(&mut *tx)
            .await?;
        sqlx::query("INSERT INTO sales DEFAULT VALUES")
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
    let take = sqlx::query("UPDATE stock SET on_hand = on_hand - 1 WHERE on_hand >= 1");
    if take.execute(&mut *tx).await?.rows_affected() == 1 {
        sqlx::query("INSERT INTO sales DEFAULT VALUES")
            .execute(&mut *tx)
            .await?;
    }
    Ok(tx.commit().await?)
}

async fn run(db: &Db, buy: impl AsyncFn(&Db, &Pause) -> Result<()>) -> Result<Found> {
    race(db, 130, async |_, pause| buy(db, pause).await).await?;

    let sold = db.number("SELECT count(*) FROM sales").await?;
    let left = db.number("SELECT on_hand FROM stock").await?;
    let text = format!("{sold} sold of 100; the stock says {left} left");
    Ok(Found::new((sold, left) == (100, 0), text))
}
