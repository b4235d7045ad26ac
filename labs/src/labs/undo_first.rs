//! An undo must also stop a command that has not arrived yet.

use anyhow::{Result, bail};
use mini::{
    guard,
    step::{Outcome, Step},
};
use sqlx::PgConnection;
use uuid::Uuid;

use crate::{
    kit::Db,
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "undo-first",
    summary: "guard: an undo overtakes its command",
    story: "A saga sends a charge, and gets no answer in time. It cancels the order, and sends a refund in case \
            the charge took effect. The refund finds nothing to refund. Then the charge arrives: it was only slow.",
    schema: &[
        "CREATE TABLE payments (saga_id uuid PRIMARY KEY, euros int NOT NULL)",
        "common/03_guards.sql",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "The refund arrives before the charge of 50 EUR.",
        sides: [
            |db| Box::pin(run(db, without_guard)),
            |db| Box::pin(run(db, with_guard)),
        ],
    }],
    in_tercet: "In Tercet, each command first inserts a guard row. An undo also inserts the row of its command, \
                marked as undone, so the late command is rejected.",
    files: &[
        "libs/command-guard/src/backward.rs",
        "libs/command-guard/src/forward.rs",
        "mini/src/guard.rs",
    ],
};

async fn charge(tx: &mut PgConnection, saga: Uuid) -> Result<()> {
    let charge = sqlx::query("INSERT INTO payments VALUES ($1, 50) ON CONFLICT DO NOTHING");
    charge.bind(saga).execute(tx).await?;
    Ok(())
}

async fn refund(tx: &mut PgConnection, saga: Uuid) -> Result<()> {
    let refund = sqlx::query("UPDATE payments SET euros = 0 WHERE saga_id = $1");
    refund.bind(saga).execute(tx).await?;
    Ok(())
}

// Naive: both are idempotent, and that is not enough.
async fn without_guard(db: &Db, saga: Uuid) -> Result<()> {
    let mut connection = db.acquire().await?;
    refund(&mut connection, saga).await?;
    charge(&mut connection, saga).await
}

// Protected: there is nothing to refund, but the guard keeps a record, and rejects the late charge.
async fn with_guard(db: &Db, saga: Uuid) -> Result<()> {
    let mut tx = db.begin().await?;
    guard::undo(&mut tx, saga, Step::Charge, async |tx| {
        refund(tx, saga).await
    })
    .await?;
    tx.commit().await?;

    let mut tx = db.begin().await?;
    let late = guard::run(&mut tx, saga, Step::Charge, async |tx| {
        charge(tx, saga).await.map(|()| Outcome::Succeeded)
    });
    match late.await {
        Err(error) if error.is::<sqlx::Error>() => Err(error),
        Err(_rejection) => Ok(()),
        Ok(_) => bail!("the guard did not reject the late charge"),
    }
}

async fn run(db: &Db, refund_then_charge: impl AsyncFn(&Db, Uuid) -> Result<()>) -> Result<Found> {
    refund_then_charge(db, Uuid::now_v7()).await?;

    let euros = db
        .number("SELECT coalesce(sum(euros), 0) FROM payments")
        .await?;
    Ok(Found::new(
        euros == 0,
        format!("{euros} EUR paid for a cancelled order"),
    ))
}
