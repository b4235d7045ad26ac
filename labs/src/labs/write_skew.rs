//! Two transactions that change different rows can break a rule about both.

use std::time::Duration;

use anyhow::Result;
use sqlx::Error;

use crate::{
    kit::{Db, Pause, race},
    lab::{Case, Found, Lab, NAIVE_AND_PROTECTED},
};

pub(super) const LAB: Lab = Lab {
    name: "write-skew",
    summary: "SERIALIZABLE: two transactions each keep a rule, and break it together",
    story: "A customer may owe at most 100 EUR. A transaction sums the open orders, and inserts another if it fits. \
            Two of them insert different rows, so no lock and no unique index brings them together. Even \
            REPEATABLE READ lets both commit.",
    schema: &["CREATE TABLE orders (euros int NOT NULL)"],
    headings: NAIVE_AND_PROTECTED,
    cases: &[Case {
        what: "Two orders of 60 EUR both read the sum before either inserts.",
        sides: [
            |db| Box::pin(run(db, repeatable_read)),
            |db| Box::pin(run(db, serializable)),
        ],
    }],
    in_tercet: "Tercet needs no SERIALIZABLE, because each of its rules has one row to lock. For example, the sum of \
                a payment's refunds is checked under the lock of that payment. Use SERIALIZABLE for a rule \
                without such a row.",
    files: &["services/payment/src/app/back_office/refund_part.rs"],
};

// Naive: each transaction has a consistent snapshot, which lacks the other's order.
async fn repeatable_read(db: &Db, pause: &Pause) -> Result<()> {
    Ok(place_order(db, "BEGIN ISOLATION LEVEL REPEATABLE READ", pause).await?)
}

// Protected: PostgreSQL sees that each has read what the other changes, and aborts one. Its retry finds no room.
async fn serializable(db: &Db, pause: &Pause) -> Result<()> {
    let begin = "BEGIN ISOLATION LEVEL SERIALIZABLE";
    Ok(retry(async || place_order(db, begin, pause).await).await?)
}

/// Runs `work`, a whole transaction with its reads, up to eight times.
async fn retry<T>(work: impl AsyncFn() -> sqlx::Result<T>) -> sqlx::Result<T> {
    for pause_ms in [10, 20, 40, 80, 160, 320, 640] {
        match work().await {
            // 40001 is PostgreSQL's `serialization_failure`.
            Err(Error::Database(db)) if db.code().as_deref() == Some("40001") => {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
            result => return result,
        }
    }
    work().await
}

async fn place_order(db: &Db, begin: &'static str, pause: &Pause) -> sqlx::Result<()> {
    let mut tx = db.begin_with(begin).await?;
    let owed = sqlx::query_scalar("SELECT coalesce(sum(euros), 0) FROM orders");
    let owed: i64 = owed.fetch_one(&mut *tx).await?;
    pause.until_all_are_here().await;
    if owed + 60 <= 100 {
        sqlx::query("INSERT INTO orders VALUES (60)")
            .execute(&mut *tx)
            .await?;
    }
    tx.commit().await
}

async fn run(db: &Db, order: impl AsyncFn(&Db, &Pause) -> Result<()>) -> Result<Found> {
    race(db, 2, async |_, pause| order(db, pause).await).await?;

    let owed = db.number("SELECT sum(euros) FROM orders").await?;
    Ok(Found::new(
        owed <= 100,
        format!("{owed} EUR owed, of at most 100"),
    ))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::kit::Server;

    async fn count_attempts(db: &Db) -> Result<Found> {
        let conflict = "DO 'BEGIN RAISE serialization_failure; END'";
        let mut results = Vec::new();
        for sql in ["SELECT 1", "SELECT 1 / 0", conflict] {
            let attempts = Cell::new(0);
            let result = retry(async || {
                attempts.set(attempts.get() + 1);
                sqlx::raw_sql(sql).execute(db.pool()).await
            });
            results.push((result.await.is_ok(), attempts.get()));
        }
        let is_correct = results == [(true, 1), (false, 1), (false, 8)];
        Ok(Found::new(is_correct, format!("{results:?}")))
    }

    #[tokio::test]
    async fn only_serialization_failures_are_retried_up_to_the_limit() {
        let server = Server::start().await.unwrap();
        let found = server.run(&[], |db| Box::pin(count_attempts(db))).await;
        let found = found.unwrap();
        assert!(found.is_correct, "{}", found.text);
    }
}
