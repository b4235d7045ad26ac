//! Two parties must decide on one row.

use anyhow::Result;

use crate::{
    kit::{Db, Pause, race},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "cancel-or-claim",
    summary: "claim: a cancelled order is shipped",
    story: "The customer may cancel an order that is not packed, and the warehouse packs an order that is not \
            cancelled. Each checks the order first. If both check at the same moment, the customer gets the money \
            and the goods.",
    schema: &[
        "CREATE TABLE orders (taken_by text); INSERT INTO orders VALUES (NULL);
               CREATE TABLE effects (what text NOT NULL)",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "The customer cancels while the warehouse begins to pack.",
        sides: [|db| Box::pin(run(db, READ)), |db| Box::pin(run(db, LOCK))],
    }],
    in_tercet: "The warehouse claims an order before it packs. A claim and a cancel lock the order's row, so the second \
                one sees the first, and is refused. After a claim, goods and money come back only by a return.",
    files: &[
        "services/order/src/app/after_sale/ship_order.rs",
        "services/order/src/app/cancel_order.rs",
    ],
};

// Naive: both see a free order.
const READ: &str = "SELECT taken_by IS NULL FROM orders";
// Protected: the second waits, and then reads what the first has written.
const LOCK: &str = "SELECT taken_by IS NULL FROM orders FOR UPDATE";

async fn take(db: &Db, pause: &Pause, check: &'static str, effect: &str) -> Result<()> {
    let mut tx = db.begin().await?;
    let is_free: bool = sqlx::query_scalar(check).fetch_one(&mut *tx).await?;
    pause.until_all_are_here().await;
    if is_free {
        for write in [
            "UPDATE orders SET taken_by = $1",
            "INSERT INTO effects VALUES ($1)",
        ] {
            sqlx::query(write).bind(effect).execute(&mut *tx).await?;
        }
    }
    Ok(tx.commit().await?)
}

async fn run(db: &Db, check: &'static str) -> Result<Found> {
    let effect = |party| if party == 0 { "refund" } else { "parcel" };
    race(db, 2, async |party, pause| {
        take(db, pause, check, effect(party)).await
    })
    .await?;

    let effects = db.number("SELECT count(*) FROM effects").await?;
    Ok(Found::new(
        effects == 1,
        format!("of refund and parcel, {effects} went out"),
    ))
}
