//! The statements that one order takes, and those of a backlog. Each is a round trip.

use futures::future::join_all;
use tercet_testbed::{eventually, postgres::StatementLog};

use crate::fixture::{Fixture, Saga, WITHIN};

const CARD: &str = "pm_card_visa";

/// Logs the statements of the instances that are created afterwards.
async fn log_statements(fixture: &mut Fixture) -> StatementLog {
    let log = StatementLog::of(&fixture.service_pool).await;
    fixture.service_pool = log.pool().clone();
    log
}

#[tokio::test]
async fn charge_and_its_result_take_eight_statements() {
    let mut fixture = Fixture::new().await;
    let log = log_statements(&mut fixture).await;
    let app = fixture.run(fixture.instance("a"));
    let statements = log.fewest(20, async || {
        Saga::new().send_charge(&app, CARD).await;
        eventually("the result is committed", WITHIN, async || {
            (log.count("COMMIT") >= 2).then_some(())
        })
        .await;
    });
    // The guard; the payment.
    let charge = ["BEGIN", "INSERT", "INSERT", "COMMIT"];
    // The locks; the payment with its calls and its outcome.
    let result = ["BEGIN", "SELECT", "SELECT", "COMMIT"];
    assert_eq!(statements.await, [charge, result].concat());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: make test-all"]
async fn backlog_of_a_dead_process_takes_fewer_statements_than_payments() {
    const PAYMENTS: usize = 2_000;
    let mut fixture = Fixture::new().await;
    let dead = fixture.instance("dead");
    join_all((0..PAYMENTS).map(|_| Saga::new().send_charge(&dead.app, CARD))).await;
    let pool = fixture.database.pool().clone();
    let expire = sqlx::query("UPDATE payments SET lease_until = '-infinity'");
    expire.execute(&pool).await.unwrap();

    let log = log_statements(&mut fixture).await;
    fixture.run(fixture.instance("a"));
    // The time limit is for each tenth: it notices a worker that stands still, and no slow machine.
    for tenths in 1..=10 {
        eventually("more payments are charged", WITHIN, async || {
            let charged = sqlx::query("SELECT FROM payments WHERE status = 'CHARGED'");
            let charged = charged.fetch_all(&pool).await.unwrap().len();
            (charged * 10 >= PAYMENTS * tenths).then_some(())
        })
        .await;
    }
    let statements = log.take().len();
    assert!(statements < PAYMENTS, "{statements} statements");
}
