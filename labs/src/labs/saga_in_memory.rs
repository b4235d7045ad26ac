//! The next step of a function is stored in the process, and dies with it.

use anyhow::Result;
use uuid::Uuid;

use crate::{
    kit::{
        Db, crash_if, crashes,
        shop::{self, Fault, Orchestrator},
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "saga-in-memory",
    summary: "saved saga: a crash between two steps leaves an order half done",
    story: "An order takes three calls: reserve, charge, ship. One function makes them, and undoes them after an \
            error. But a crash is no error that it can handle. After the restart, nothing says that an order \
            was in progress.",
    schema: &[shop::SCHEMA, "order/07_sagas.sql"],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "The process crashes after the charge, and restarts.",
        sides: [|db| Box::pin(in_memory(db)), |db| Box::pin(saved(db))],
    }],
    in_tercet: "Tercet saves the saga's next command in a row before it sends it. The row has a timer, which any \
                instance fires. So a command may be sent twice, and each service does it once.",
    files: &[
        "services/order/src/saga/place.rs",
        "libs/saga-postgres/src/transitions/advance.rs",
        "labs/src/kit/shop.rs",
        "mini/src/order/saga.rs",
    ],
};

// Naive: the customer has paid, and gets nothing.
async fn in_memory(db: &Db) -> Result<Found> {
    let place_order = async {
        let order = Uuid::now_v7();
        for step in shop::STEPS {
            crash_if(step == "ship")?;
            shop::call(db, order, step).await?;
        }
        Ok(())
    };
    crashes(place_order).await?;
    // The restarted process has nothing to read.
    result(db).await
}

// Protected: the row says "ship is outstanding", although that command never left the process.
async fn saved(db: &Db) -> Result<Found> {
    let crashing = Orchestrator::start(db, Fault::Loses("ship"));
    crashing.place_order().await?;
    drop(crashing);

    // The timer in the saga's row expires.
    db.run("UPDATE sagas SET due_at = now() WHERE due_at IS NOT NULL")
        .await?;
    let restarted = Orchestrator::start(db, Fault::None);
    restarted.send_due_commands().await?;
    result(db).await
}

async fn result(db: &Db) -> Result<Found> {
    let done = shop::done(db).await?;
    Ok(Found::new(
        done == shop::STEPS.join(", "),
        format!("done: {done}"),
    ))
}
