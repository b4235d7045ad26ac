//! A call has three results: it succeeded, it failed, or nobody knows.

use anyhow::Result;
use uuid::Uuid;

use crate::{
    kit::{
        Db,
        processor::{self, Answer, charge},
    },
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "timeout",
    summary: "unknown outcome: a timeout counts as a failure, and the retry charges again",
    story: "A charge of 50 EUR times out. The request may have been lost, or only its answer. A service that \
            calls this a failure starts a new payment. Idempotency keys do not help, because a new payment \
            has a new key.",
    schema: &[
        "CREATE TABLE payments (position bigserial, id uuid PRIMARY KEY, status text NOT NULL)",
        processor::SCHEMA,
    ],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "The card processor charges the card, and its first answer is lost.",
        sides: [
            |db| Box::pin(run(db, timeout_is_failure(db))),
            |db| Box::pin(run(db, timeout_is_unknown(db))),
        ],
    }],
    in_tercet: "Tercet saves the payment before the call, and marks it OUTCOME_UNKNOWN after a timeout. It repeats \
                the call under the same key until the card processor answers.",
    files: &[
        "services/payment/src/app/advance_payment.rs",
        "services/payment/src/app/attempt",
        "mini/src/payment/charge.rs",
    ],
};

// Naive: the first payment says FAILED, and the customer has paid it.
async fn timeout_is_failure(db: &Db) -> Result<()> {
    loop {
        let payment = Uuid::now_v7();
        save(db, payment, "CHARGING").await?;
        match charge(db, &format!("charge:{payment}"), 50).await? {
            Answer::Succeeded => return save(db, payment, "CHARGED").await,
            Answer::TimedOut => save(db, payment, "FAILED").await?,
        }
    }
}

// Protected: one payment, so one key. The repeated call charges if the first did not, and otherwise reports it.
async fn timeout_is_unknown(db: &Db) -> Result<()> {
    let payment = Uuid::now_v7();
    save(db, payment, "CHARGING").await?;
    loop {
        match charge(db, &format!("charge:{payment}"), 50).await? {
            Answer::Succeeded => return save(db, payment, "CHARGED").await,
            Answer::TimedOut => save(db, payment, "OUTCOME_UNKNOWN").await?,
        }
    }
}

async fn save(db: &Db, payment: Uuid, status: &str) -> Result<()> {
    let save = sqlx::query(
        "INSERT INTO payments (id, status) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET status = $2",
    );
    save.bind(payment).bind(status).execute(db.pool()).await?;
    Ok(())
}

async fn run(db: &Db, pay: impl Future<Output = Result<()>>) -> Result<Found> {
    pay.await?;

    let euros = db.number("SELECT sum(euros) FROM processor").await?;
    let payments = db
        .list("SELECT status FROM payments ORDER BY position")
        .await?;
    Ok(Found::new(
        euros == 50,
        format!("{euros} EUR charged; payments: {payments}"),
    ))
}
