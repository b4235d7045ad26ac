//! The same order, stored as a row with an outbox, and as nothing but its events. Both work.

use anyhow::{Context as _, Result};

use crate::{
    kit::{Db, Pause, broker::enqueue, race},
    lab::{Case, Found, Lab},
};

pub(super) const LAB: Lab = Lab {
    name: "event-sourcing",
    summary: "compares a row and an outbox with events as the only state",
    story: "Usually a service updates a row, and writes an event about it into the outbox. With event sourcing it \
            writes only the event, and rebuilds the order from its events for each decision. There is one write, \
            so it needs no outbox: a relay can publish from the events themselves.",
    schema: &[
        "CREATE TABLE orders (state text NOT NULL, version bigint NOT NULL); INSERT INTO orders VALUES ('new', 0);
         CREATE TABLE events (order_id text, version bigint, name text NOT NULL, PRIMARY KEY (order_id, version))",
        "common/01_outbox.sql",
    ],
    headings: ["row and outbox", "event sourcing"],
    cases: &[Case {
        what: "An order is placed and paid. Then two requests want to ship it, and both read before either writes.",
        sides: [|db| Box::pin(with_a_row(db)), |db| Box::pin(with_events(db))],
    }],
    in_tercet: "Tercet keeps rows: their constraints and indexes work as usual, and old events can be deleted. With \
                event sourcing, every list needs a projection, and every old event must stay readable. Tercet's \
                order history is such a projection.",
    files: &[
        "services/order/src/store/orders/mod.rs",
        "services/order/src/app/back_office/history/project.rs",
        "mini/src/outbox.rs",
    ],
};

/// The rules, for both sides: the state after an event, or `None` if the event may not happen now.
fn apply(state: &str, event: &str) -> Option<&'static str> {
    match (state, event) {
        ("new", "OrderPlaced") => Some("placed"),
        ("placed", "OrderPaid") => Some("paid"),
        ("paid", "OrderShipped") => Some("shipped"),
        _ => None,
    }
}

// A row: the second request waits for the row's lock, and then finds the order shipped.
async fn update_row(db: &Db, event: &str, pause: Option<&Pause>) -> Result<()> {
    let mut tx = db.begin().await?;
    let row = sqlx::query_as("SELECT state, version FROM orders FOR UPDATE");
    let (state, version): (String, i64) = row.fetch_one(&mut *tx).await?;
    meet(pause).await;
    if let Some(state) = apply(&state, event) {
        let update = sqlx::query("UPDATE orders SET state = $1, version = $2");
        update
            .bind(state)
            .bind(version + 1)
            .execute(&mut *tx)
            .await?;
        enqueue(&mut tx, "order-1", version + 1, event).await?;
    }
    Ok(tx.commit().await?)
}

// Events: nothing is locked. Both append version 3, the primary key admits one, and the other decides again.
async fn append_event(db: &Db, event: &str, pause: Option<&Pause>) -> Result<()> {
    loop {
        let (state, version) = rebuild(db).await?;
        meet(pause).await;
        if apply(state, event).is_none() {
            return Ok(());
        }
        let append =
            sqlx::query("INSERT INTO events VALUES ('order-1', $1, $2) ON CONFLICT DO NOTHING");
        if append
            .bind(version + 1)
            .bind(event)
            .execute(db.pool())
            .await?
            .rows_affected()
            == 1
        {
            return Ok(());
        }
    }
}

/// The order's state and version.
async fn rebuild(db: &Db) -> Result<(&'static str, i64)> {
    let events =
        sqlx::query_scalar("SELECT name FROM events WHERE order_id = 'order-1' ORDER BY version");
    let events: Vec<String> = events.fetch_all(db.pool()).await?;
    let state = events
        .iter()
        .try_fold("new", |state, event| apply(state, event));
    Ok((
        state.context("the events break the rules")?,
        events.len().try_into()?,
    ))
}

async fn meet(pause: Option<&Pause>) {
    if let Some(pause) = pause {
        pause.until_all_are_here().await;
    }
}

async fn place_pay_and_ship(
    db: &Db,
    change: impl AsyncFn(&Db, &str, Option<&Pause>) -> Result<()>,
) -> Result<()> {
    change(db, "OrderPlaced", None).await?;
    change(db, "OrderPaid", None).await?;
    race(db, 2, async |_, pause| {
        change(db, "OrderShipped", Some(pause)).await
    })
    .await?;
    Ok(())
}

async fn with_a_row(db: &Db) -> Result<Found> {
    place_pay_and_ship(db, update_row).await?;

    let state = db.list("SELECT state FROM orders").await?;
    let events = db.number("SELECT count(*) FROM outbox").await?;
    let text = format!("{state}, says its row; {events} events in the outbox");
    Ok(Found::new(state == "shipped" && events == 3, text))
}

async fn with_events(db: &Db) -> Result<Found> {
    place_pay_and_ship(db, append_event).await?;

    let (state, events) = rebuild(db).await?;
    let outbox = db.number("SELECT count(*) FROM outbox").await?;
    let text = format!("{state}, say its {events} events; {outbox} in the outbox");
    Ok(Found::new(state == "shipped" && events == 3, text))
}
