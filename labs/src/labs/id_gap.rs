//! Row numbers are taken in one order, and committed in another.

use anyhow::Result;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        broker::{self, Broker, Fault, enqueue, publish_all},
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "id-gap",
    summary: "pending rows: a reader remembers the last id, and skips a slow commit",
    story: "A relay remembers the last row number that it published, and reads the rows after it. But a \
            transaction takes its number when it inserts, and becomes visible when it commits. So number 2 \
            can appear before number 1.",
    schema: &[broker::SCHEMA, "common/01_outbox.sql"],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "Event 1 commits after event 2. The relay reads between the two commits, and again after them.",
        sides: [
            |db| Box::pin(after_the_last_id(db)),
            |db| Box::pin(pending_rows(db)),
        ],
    }],
    in_tercet: "Tercet keeps a pending row for each event, and deletes it after the broker's acknowledgement. \
                Whenever a transaction commits, its row is there to be found.",
    files: &[
        "libs/outbox/schema.sql",
        "libs/outbox/src/pending.rs",
        "mini/src/relay.rs",
    ],
};

// Naive: after the first read, `last_id` is 2. No later read looks at 1.
async fn after_the_last_id(db: &Db) -> Result<Found> {
    let (broker, mut last_id) = (Broker::new(db, Fault::None), 0_i64);
    run(db, async || {
        let new = sqlx::query_as(
            "SELECT position, event_id, name FROM outbox WHERE position > $1 ORDER BY position",
        );
        let new: Vec<(i64, Uuid, String)> = new.bind(last_id).fetch_all(db.pool()).await?;
        for (id, event_id, name) in new {
            broker.send(event_id, &name).await?;
            last_id = id;
        }
        Ok(())
    })
    .await
}

// Protected: the relay asks what is not published, not what is new.
async fn pending_rows(db: &Db) -> Result<Found> {
    let broker = Broker::new(db, Fault::None);
    run(db, async || publish_all(db, &broker).await).await
}

async fn run(db: &Db, mut read_and_publish: impl AsyncFnMut() -> Result<()>) -> Result<Found> {
    let (mut slow, mut fast) = (db.begin().await?, db.begin().await?);
    enqueue(&mut slow, "order-1", 1, "OrderPlaced").await?;
    enqueue(&mut fast, "order-2", 1, "OrderPlaced").await?;
    fast.commit().await?;
    read_and_publish().await?;
    slow.commit().await?;
    read_and_publish().await?;

    let published = db.number("SELECT count(*) FROM topic").await?;
    let text = format!("{published} of 2 events published");
    Ok(Found::new(published == 2, text))
}
