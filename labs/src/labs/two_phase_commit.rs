//! A prepared transaction may neither commit nor roll back without its coordinator.

use anyhow::Result;

use crate::{
    kit::{
        Db, crash_now, crashes,
        shop::{self, Fault, Orchestrator},
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "two-phase-commit",
    summary: "saga: the coordinator dies, and prepared transactions keep their locks",
    story: "Two-phase commit makes the writes of several databases atomic. First each one prepares, and then the \
            coordinator tells all to commit. In between, each keeps its locks, even over a restart. So while \
            the coordinator is down, nobody else can buy that product.",
    schema: &[shop::SCHEMA, "order/07_sagas.sql"],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "The coordinator crashes after stock and payment have done their part. Another customer wants the product.",
        sides: [
            |db| Box::pin(two_phase_commit(db)),
            |db| Box::pin(with_saga(db)),
        ],
    }],
    in_tercet: "Tercet uses a saga: each step commits at once, and holds no lock afterwards. The price is that \
                others see an unfinished order, and that each step before the pivot needs an undo. A card \
                processor could not take part in a two-phase commit anyway.",
    files: &[
        "services/order/src/saga/place.rs",
        "libs/saga/README.md",
        "mini/src/order/saga.rs",
    ],
};

// Naive: the two transactions stand for two databases.
async fn two_phase_commit(db: &Db) -> Result<Found> {
    let coordinator = async {
        db.run("BEGIN; UPDATE stock SET on_hand = on_hand - 1; PREPARE TRANSACTION 'stock'")
            .await?;
        db.run(
            "BEGIN; INSERT INTO done (order_id, command)
                VALUES (gen_random_uuid(), 'charge');
                PREPARE TRANSACTION 'payment'",
        )
        .await?;
        crash_now()?;
        db.run("COMMIT PREPARED 'stock'").await?;
        db.run("COMMIT PREPARED 'payment'").await
    };
    crashes(coordinator).await?;
    let found = next_customer(db).await?;
    // What an administrator would have to decide.
    db.run("ROLLBACK PREPARED 'stock'").await?;
    db.run("ROLLBACK PREPARED 'payment'").await?;
    Ok(found)
}

// Protected: this order waits for the restart, and no other does.
async fn with_saga(db: &Db) -> Result<Found> {
    let crashing = Orchestrator::start(db, Fault::Loses("ship"));
    crashing.place_order().await?;
    drop(crashing);
    next_customer(db).await
}

async fn next_customer(db: &Db) -> Result<Found> {
    /// PostgreSQL's `lock_not_available`. Without NOWAIT, the customer would wait for the coordinator.
    const LOCKED: &str = "55P03";
    let buy =
        sqlx::query("UPDATE stock SET on_hand = (SELECT on_hand FROM stock FOR UPDATE NOWAIT) - 1");
    let is_blocked = match buy.execute(db.pool()).await {
        Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some(LOCKED) => true,
        bought => bought.map(|_| false)?,
    };

    let prepared = db
        .number("SELECT count(*) FROM pg_prepared_xacts WHERE database = current_database()")
        .await?;
    let customer = if is_blocked { "is blocked" } else { "buys" };
    let text = format!("the customer {customer}; {prepared} prepared transactions hold locks");
    Ok(Found::new(!is_blocked, text))
}
