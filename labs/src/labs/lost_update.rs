//! A compensation is no rollback: others have seen the step, and built on it.

use anyhow::{Result, ensure};
use mini::{inventory::stock, step::Outcome};
use uuid::Uuid;

use crate::{
    kit::{Db, other_product},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "lost-update",
    summary: "delta: a compensation restores an old value, and erases another order",
    story: "A saga's steps commit one by one, so other orders run between a step and its undo. An undo that \
            restores the value from before the step also undoes whatever they did.",
    schema: &[
        "inventory/13_stock.sql",
        "INSERT INTO stock VALUES ('mug', 10)",
        other_product::INSERT,
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "There are 10 mugs. Order A takes 3, order B takes 5, and then A is compensated.",
        sides: [
            |db| Box::pin(run(db, restore_the_value)),
            |db| Box::pin(run(db, add_the_delta)),
        ],
    }],
    in_tercet: "Tercet's undo gives back what its own reservation took. Every change of the stock is a delta in \
                a journal, and the audit checks that they add up.",
    files: &[
        "services/inventory/src/app/release_reservation.rs",
        "services/inventory/src/store/back_office/stock.rs",
        "mini/src/inventory/stock.rs",
    ],
};

const MUGS: &str = "SELECT available FROM stock WHERE product = 'mug'";

/// What the saga remembers of its step.
struct Step {
    order: Uuid,
    mugs_before: i64,
}

async fn take(db: &Db, quantity: i64) -> Result<Step> {
    let (order, mugs_before) = (Uuid::now_v7(), db.number(MUGS).await?);
    let mut tx = db.begin().await?;
    let is_taken = stock::reserve(&mut tx, order, "mug", quantity).await? == Outcome::Succeeded;
    tx.commit().await?;
    ensure!(is_taken, "cannot take {quantity} of {mugs_before} mugs");
    Ok(Step { order, mugs_before })
}

// Naive: "it was 10 before".
async fn restore_the_value(db: &Db, step: &Step) -> Result<()> {
    let undo = sqlx::query(
        "WITH freed AS (UPDATE reservations SET state = 'RELEASED' WHERE id = $1)
         UPDATE stock SET available = $2 WHERE product = 'mug'",
    );
    undo.bind(step.order)
        .bind(step.mugs_before)
        .execute(db.pool())
        .await?;
    Ok(())
}

// Protected: "3 more than now". A delta must be applied once, so it comes from the row that the undo releases.
async fn add_the_delta(db: &Db, step: &Step) -> Result<()> {
    let mut tx = db.begin().await?;
    stock::release(&mut tx, step.order).await?;
    Ok(tx.commit().await?)
}

async fn run(db: &Db, undo: impl AsyncFn(&Db, &Step) -> Result<()>) -> Result<Found> {
    let step = take(db, 3).await?;
    take(db, 5).await?;
    undo(db, &step).await?;

    let sold = db
        .number("SELECT sum(quantity)::bigint FROM reservations WHERE state <> 'RELEASED'")
        .await?;
    let on_hand = db.number(MUGS).await?;
    let text = format!("{sold} sold + {on_hand} on hand = {} of 10", sold + on_hand);
    let is_correct = (sold, on_hand) == (5, 5) && other_product::is_unchanged(db).await?;
    Ok(Found::new(is_correct, text))
}
