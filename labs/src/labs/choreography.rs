//! The same three steps, by events alone and by an orchestrator. Both work.

use anyhow::Result;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        broker::{self, Broker, Fault, enqueue, publish_all},
        shop::{self, Orchestrator},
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
        tercet_outbox::SCHEMA,
        tercet_saga_postgres::SCHEMA,
        tercet_inbox::INBOX_SCHEMA,
    ],
    headings: ["choreography", "orchestration"],
    cases: &[
        Case {
            what: "All services run. Where is the order?",
            sides: [
                |db| Box::pin(by_events(db, None)),
                |db| Box::pin(by_commands(db, None)),
            ],
        },
        Case {
            what: "The payment service is down. Where is the order?",
            sides: [
                |db| Box::pin(by_events(db, Some("charge"))),
                |db| Box::pin(by_commands(db, Some("charge"))),
            ],
        },
    ],
    in_tercet: "Tercet orchestrates: the saga's row says what is outstanding, and has the timer and the deadline. \
                A choreography has fewer parts, and suits steps that need no undo and no deadline. Tercet's order \
                history works so: it only listens.",
    files: &[
        "services/order/src/saga/place.rs",
        "services/order/src/operations/history/app/project.rs",
    ],
};

/// Each service has only its own line: the event that it waits for, its step, and the event that it publishes.
const SERVICES: [(&str, &str, &str); 3] = [
    ("OrderPlaced", "reserve", "StockReserved"),
    ("StockReserved", "charge", "CardCharged"),
    ("CardCharged", "ship", "OrderShipped"),
];

// Choreography: to find the order, ask every service. None of them can say whether a step is overdue.
async fn by_events(db: &Db, down: Option<&str>) -> Result<Found> {
    let (order, broker) = (Uuid::now_v7(), Broker::new(db, Fault::None));
    let mut relay = broker.relay("relay")?;
    enqueue(&mut *db.acquire().await?, "order", 1, "OrderPlaced").await?;
    for offset in 0.. {
        publish_all(db, &mut relay).await?;
        let Some((_, event)) = broker.records().await?.into_iter().nth(offset) else {
            break;
        };
        for (awaited, step, published) in SERVICES {
            if event == awaited && Some(step) != down {
                shop::call(db, order, step).await?;
                enqueue(&mut *db.acquire().await?, step, 1, published).await?;
            }
        }
    }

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
    Ok(Found::new(has_run_until(&done, down), text))
}

// Orchestration: one row has the answer.
async fn by_commands(db: &Db, down: Option<&'static str>) -> Result<Found> {
    Orchestrator::start(db, down)?.place_order().await?;

    let row = db.list(
        "SELECT status || CASE WHEN next_action_at IS NULL THEN '' ELSE ' at ' || step || ', with a timer for the retry' END
           FROM sagas",
    );
    let text = format!("one row answers: {}", row.await?);
    Ok(Found::new(
        has_run_until(&shop::done(db).await?, down),
        text,
    ))
}

fn has_run_until(done: &str, down: Option<&str>) -> bool {
    let expected = shop::STEPS
        .into_iter()
        .take_while(|step| Some(*step) != down);
    done.split(", ").eq(expected)
}
