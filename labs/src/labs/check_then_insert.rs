//! A SELECT cannot see what another transaction is about to commit. A unique index can.

use anyhow::Result;
use mini::inbox;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::{
    kit::{Db, Pause, race},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "check-then-insert",
    summary: "insert first: two consumers both find that an event is new",
    story: "A consumer marks each event that it has processed, and checks for the mark first. During a \
            rebalance, two consumers can have the same event at the same time. Neither has committed yet, \
            so both find no mark.",
    schema: &[
        "CREATE TABLE points (total bigint NOT NULL); INSERT INTO points VALUES (0);
         CREATE TABLE processed (event_id uuid PRIMARY KEY)",
        "common/02_inbox.sql",
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "Two consumers get one event, which is worth 10 points. Both check before either commits.",
        sides: [
            |db| Box::pin(run(db, check_then_insert)),
            |db| Box::pin(run(db, insert_first)),
        ],
    }],
    in_tercet: "Tercet inserts first, and the insert is the check. The second insert waits at the unique \
                index until the first transaction has ended.",
    files: &[
        "libs/inbox/src/dedupe.rs",
        "libs/idempotency/src/claim.rs",
        "mini/src/inbox.rs",
    ],
};

// Naive: the check locks nothing. The primary key could still help, but the insert ignores its conflict.
async fn check_then_insert(db: &Db, event_id: Uuid, pause: &Pause) -> Result<()> {
    let mut tx = db.begin().await?;
    let is_marked = sqlx::query_scalar("SELECT EXISTS (SELECT FROM processed WHERE event_id = $1)");
    let is_marked: bool = is_marked.bind(event_id).fetch_one(&mut *tx).await?;
    pause.until_all_are_here().await;
    if !is_marked {
        add_points(&mut tx).await?;
        let mark = sqlx::query("INSERT INTO processed VALUES ($1) ON CONFLICT DO NOTHING");
        mark.bind(event_id).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
}

// Protected: the second consumer is blocked at its insert. If the first rolled back, the second would be first.
async fn insert_first(db: &Db, event_id: Uuid, pause: &Pause) -> Result<()> {
    inbox::once(db, "points", event_id, async |tx| {
        pause.until_all_are_here().await;
        add_points(tx).await
    })
    .await
}

async fn add_points(tx: &mut PgConnection) -> Result<()> {
    sqlx::query("UPDATE points SET total = total + 10")
        .execute(tx)
        .await?;
    Ok(())
}

async fn run(db: &Db, consume: impl AsyncFn(&Db, Uuid, &Pause) -> Result<()>) -> Result<Found> {
    let event_id = Uuid::now_v7();
    race(db, 2, async |_, pause| consume(db, event_id, pause).await).await?;

    let points = db.number("SELECT total FROM points").await?;
    Ok(Found::new(points == 10, format!("{points} points")))
}
