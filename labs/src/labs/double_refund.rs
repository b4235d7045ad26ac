//! A status in your database cannot protect a call to another system.

use anyhow::Result;

use crate::{
    kit::{Db, Pause, crash_if, crashes, processor, race},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "double-refund",
    summary: "derived key: a status check alone lets a refund through twice",
    story: "A customer is owed 20 EUR of a larger payment. The service checks that the payment is not refunded \
            yet, calls the card processor, and saves the new status. Until the save, the status is wrong.",
    schema: &[
        "CREATE TABLE payments (id text PRIMARY KEY, status text NOT NULL);
         INSERT INTO payments VALUES ('payment-1', 'CHARGED')",
        processor::SCHEMA,
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[
        Case {
            what: "The service crashes before the save, and gets the command again.",
            sides: [
                |db| Box::pin(crash(db, NO_KEY)),
                |db| Box::pin(crash(db, DERIVED_KEY)),
            ],
        },
        Case {
            what: "Two instances get the command, and both check before either saves.",
            sides: [
                |db| Box::pin(both(db, NO_KEY)),
                |db| Box::pin(both(db, DERIVED_KEY)),
            ],
        },
    ],
    in_tercet: "Tercet checks the status, and also passes the payment's id as the idempotency key. It needs both: \
                the key covers the time before the save, and the status covers the time after the card processor \
                has expired the key.",
    files: &[
        "services/payment/src/app/refund_payment.rs",
        "services/payment/src/app/attempt",
        "mini/src/payment/refund.rs",
    ],
};

// Naive: the card processor sees two unrelated refunds. A random key for each call would be the same.
const NO_KEY: Option<&str> = None;
// Protected: every instance derives the same key, also after a crash. The prefix keeps it apart from the charge's.
const DERIVED_KEY: Option<&str> = Some("refund:payment-1");

async fn refund(
    db: &Db,
    key: Option<&str>,
    before_the_mark: impl AsyncFn() -> Result<()>,
) -> Result<()> {
    if db.list("SELECT status FROM payments").await? == "REFUNDED" {
        return Ok(());
    }
    processor::refund(db, key, 20).await?;
    before_the_mark().await?;
    db.run("UPDATE payments SET status = 'REFUNDED'").await
}

async fn crash(db: &Db, key: Option<&str>) -> Result<Found> {
    crashes(refund(db, key, async || crash_if(true))).await?;
    refund(db, key, async || crash_if(false)).await?;
    refunded(db).await
}

async fn both(db: &Db, key: Option<&str>) -> Result<Found> {
    let instance = async |_, pause: &Pause| {
        let wait = async || {
            pause.until_all_are_here().await;
            Ok(())
        };
        refund(db, key, wait).await
    };
    race(db, 2, instance).await?;
    refunded(db).await
}

async fn refunded(db: &Db) -> Result<Found> {
    let euros = db.number("SELECT sum(euros) FROM processor").await?;
    Ok(Found::new(euros == 20, format!("{euros} EUR refunded")))
}
