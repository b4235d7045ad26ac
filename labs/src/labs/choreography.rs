//! The same three steps, by events alone and by an orchestrator. Both work.

use anyhow::Result;
use mini::step::Outcome;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        broker::{self, Broker, commit_event, publish_all},
        shop::{self, Fault, Orchestrator},
    },
    lab::{Case, Found, Lab},
};

pub(super) const LAB: Lab = Lab {
    name: "choreography",
    summary: "compares events alone with an orchestrator: where is the order?",
    story: "In a choreography, each service reacts to the event of the one before it, and no service has the whole \
            plan. With an orchestrator, one service has the plan, and sends commands. The difference shows when an \
            order does not finish.",
    schema: &[
        shop::SCHEMA,
        broker::SCHEMA,
        "common/01_outbox.sql",
        "order/07_sagas.sql",
    ],
    headings: ["choreography", "orchestration"],
    cases: &[
        Case {
            what: "All services run. Where is the order?",
            sides: [
                |db| Box::pin(by_events(db, Fault::None)),
                |db| Box::pin(by_commands(db, Fault::None)),
            ],
        },
        Case {
            what: "The payment service is down. Where is the order?",
            sides: [
                |db| Box::pin(by_events(db, Fault::Loses("charge"))),
                |db| Box::pin(by_commands(db, Fault::Loses("charge"))),
            ],
        },
        Case {
            what: "The card is declined. How does the stock come back?",
            sides: [
                |db| Box::pin(undo_by_events(db)),
                |db| Box::pin(undo_by_commands(db)),
            ],
        },
    ],
    in_tercet: "Tercet orchestrates: the saga's row says what is outstanding, and has the timer and the deadline. \
                A choreography has fewer parts, and suits steps that need no undo and no deadline. Tercet's order \
                history works so: it only listens.",
    files: &[
        "services/order/src/saga/place.rs",
        "services/order/src/app/back_office/history/project.rs",
        "mini/src/order/saga.rs",
    ],
};

/// Each service has only its own lines: the event that it waits for, its step, and the event that it publishes.
const SERVICES: [(&str, &str, &str); 4] = [
    ("OrderPlaced", "reserve", "StockReserved"),
    ("StockReserved", "charge", "CardCharged"),
    ("CardCharged", "ship", "OrderShipped"),
    ("CardDeclined", "release", "StockReleased"),
];

async fn react(db: &Db, order: Uuid, event: &str, fault: Fault) -> Result<()> {
    for (awaited, step, published) in SERVICES {
        if event == awaited && fault != Fault::Loses(step) {
            // Here, only the charge can be refused.
            let name = match shop::send(db, order, step, fault).await? {
                Outcome::Succeeded => published,
                Outcome::Refused(_) => "CardDeclined",
            };
            commit_event(db, step, 1, name).await?;
        }
    }
    Ok(())
}

/// Publishes the first event, and delivers each event until no new one follows.
async fn place_order(db: &Db, fault: Fault) -> Result<()> {
    let (order, broker) = (Uuid::now_v7(), Broker::new(db, broker::Fault::None));
    commit_event(db, "order", 1, "OrderPlaced").await?;
    for offset in 0.. {
        publish_all(db, &broker).await?;
        let Some((_, event)) = broker.records().await?.into_iter().nth(offset) else {
            break;
        };
        react(db, order, &event, fault).await?;
    }
    Ok(())
}

// Choreography: to find the order, ask every service. None of them can say whether a step is overdue.
async fn by_events(db: &Db, fault: Fault) -> Result<Found> {
    place_order(db, fault).await?;

    let done = shop::done(db).await?;
    let answers = shop::STEPS.map(|step| {
        format!(
            "{step}: {}",
            if done.contains(step) {
                "done"
            } else {
                "no record"
            }
        )
    });
    let text = format!("three services answer. {}", answers.join("; "));
    Ok(Found::new(has_run_until(&done, fault), text))
}

// Orchestration: one row has the answer.
async fn by_commands(db: &Db, fault: Fault) -> Result<Found> {
    Orchestrator::start(db, fault).place_order().await?;

    let done = shop::done(db).await?;
    let text = format!("one row answers: {}", db.list(STATUS).await?);
    Ok(Found::new(has_run_until(&done, fault), text))
}

// Choreography: inventory must listen for the failure of each later step.
async fn undo_by_events(db: &Db) -> Result<Found> {
    place_order(db, Fault::DeclinesCard).await?;

    let events = db.list("SELECT name FROM topic ORDER BY position").await?;
    stock_after(db, &format!("the events {events}")).await
}

// Orchestration: inventory gets a command, and does not depend on payment's events.
async fn undo_by_commands(db: &Db) -> Result<Found> {
    let orchestrator = Orchestrator::start(db, Fault::DeclinesCard);
    let commands = orchestrator.place_order().await?.join(", ");

    let status = db.list(STATUS).await?;
    stock_after(
        db,
        &format!("the commands {commands}; the row says {status}"),
    )
    .await
}

const STATUS: &str = "
    SELECT CASE WHEN due_at IS NOT NULL THEN 'RUNNING at ' || state || ', with a timer for the retry'
                ELSE state END
      FROM sagas";

fn has_run_until(done: &str, fault: Fault) -> bool {
    let steps = shop::STEPS.into_iter();
    let expected = steps.take_while(|&step| fault != Fault::Loses(step));
    done.split(", ").eq(expected)
}

async fn stock_after(db: &Db, messages: &str) -> Result<Found> {
    let on_hand = db.number("SELECT on_hand FROM stock").await?;
    let is_undone = shop::done(db).await? == "reserve, release";
    let text = format!("{on_hand} of 10 on hand, after {messages}");
    Ok(Found::new(is_undone && on_hand == 10, text))
}
