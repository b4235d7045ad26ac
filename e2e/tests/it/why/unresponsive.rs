//! Components that do not respond cost time, but not the answer.

use sqlx::{Connection as _, PgConnection};
use tokio::net::TcpListener;

use super::command::Answer;
use crate::fixture::{self, Basket, Fixture};

const SKU: &str = "E2E-WHY-SILENT";
const KEY: &str = "why-slow-1";
/// The output of `why` if there is neither a payment nor a reservation.
const NOTHING: [&str; 2] = ["nothing was captured", "nothing is reserved"];

#[test]
#[ignore = "slow: make test-all"]
fn unresponsive_components_are_reported() {
    fixture::run(async {
        let fixture = Fixture::start("why-unresponsive", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        fixture.api.ended(&order.order_id).await;
        fixture.published().await;

        // Accepts connections and never responds.
        let hole = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let hole = hole.local_addr().unwrap();
        let database = format!("postgres://nobody@{hole}/nothing");
        let others = [
            ("INVENTORY_DATABASE_URL", database.clone()),
            ("KAFKA_BROKERS", hole.to_string()),
            ("PAYMENT_ADMIN_ADDR", hole.to_string()),
        ];
        let words = [
            "inventory database does not answer: no answer within",
            "Kafka does not answer",
            "payment-service does not answer",
        ];
        let is_right = |answer: &Answer| answer.cause() == "CONFIRMED" && answer.says(&words);
        fixture.why_until(&order.order_id, &others, is_right).await;

        // The order database is reported whether it hangs or is gone. The payment's own row still
        // names the order.
        let gone = "postgres://nobody@127.0.0.1:1/nothing".to_owned();
        for database in [database, gone] {
            let variable = [("ORDER_DATABASE_URL", database)];
            let is_told = |answer: &Answer| {
                (answer.exit, answer.cause()) == (0, "DATABASE_DOWN")
                    && answer.order_id() == order.order_id
                    && answer.says(&["CHARGED"])
            };
            fixture
                .why_until(&order.payment_id, &variable, is_told)
                .await;
            let is_missed = |answer: &Answer| (answer.exit, answer.cause()) == (5, "DATABASE_DOWN");
            fixture
                .why_until(&order.order_id, &variable, is_missed)
                .await;
        }
        fixture.close().await;
    });
}

/// Only the order database contains the key, and its search is slow, then too slow.
#[test]
#[ignore = "slow: make test-all"]
fn slow_database_is_not_reported_as_nothing_found() {
    fixture::run(async {
        let fixture = Fixture::start("why-slow", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
        let (order, _) = fixture.api.place_under(KEY, &basket).await.unwrap();
        fixture.api.ended(&order.order_id).await;
        fixture.published().await;

        let slow = "
            CREATE SCHEMA slow;
            GRANT USAGE ON SCHEMA slow TO PUBLIC;
            CREATE VIEW slow.idempotency_keys AS
                SELECT keys.* FROM public.idempotency_keys AS keys,
                       pg_sleep_until(statement_timestamp() + interval '0.37 s');
            GRANT SELECT ON slow.idempotency_keys TO PUBLIC";
        sqlx::raw_sql(slow)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
        let url = &fixture.stack.databases().order.service_url;
        let url = format!("{url}&options=-csearch_path%3Dslow,public");
        let variables = [("ORDER_DATABASE_URL", url)];
        let is_all = |answer: &Answer| {
            answer.assert_never_says(&NOTHING);
            answer.says(&["CHARGED", "COMMITTED"])
        };
        fixture.why_until(KEY, &variables, is_all).await;

        let too_slow = "CREATE OR REPLACE VIEW slow.idempotency_keys AS
                            SELECT keys.* FROM public.idempotency_keys AS keys, pg_sleep(5)";
        let replaced = sqlx::raw_sql(too_slow).execute(&fixture.pools.order);
        replaced.await.unwrap();
        let is_missed = |answer: &Answer| {
            answer.assert_never_says(&["UNKNOWN_ID", "00000000-0000"]);
            (answer.exit, answer.cause()) == (5, "UNEXPLAINED")
                && answer.says(&["exists is not known", "statement timeout"])
        };
        fixture.why_until(KEY, &variables, is_missed).await;

        let url = &fixture.stack.databases().payment.admin_url;
        let mut migration = PgConnection::connect(url).await.unwrap();
        let lock = "BEGIN; LOCK TABLE payments";
        sqlx::raw_sql(lock).execute(&mut migration).await.unwrap();
        let is_honest = |answer: &Answer| {
            answer.assert_never_says(&NOTHING);
            answer.says(&["payment: not read: the whole table payments is locked"])
        };
        fixture.why_until(&order.order_id, &[], is_honest).await;
        migration.close().await.unwrap();
        fixture.close().await;
    });
}
