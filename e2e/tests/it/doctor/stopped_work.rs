//! Setups in which work stops although every server answers.

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{
    eventually,
    local::{LocalKafka, free_port},
    postgres::tables_without_replica_identity,
};
use tokio::net::TcpSocket;
use uuid::Uuid;

use super::{
    database_faults::{readyz_becomes, run},
    running::becomes,
};
use crate::fixture::{self, Basket, Fixture, SOON, receiver::Receiver};

const ORDER: Part = Part::Order(0);
const TEA: &str = "TEA-GREEN-100G";
const NO_VARIABLES: &[(&str, &str)] = &[];

/// The order database also has the tables of the libraries that the SDK does not use.
#[test]
fn every_table_can_be_updated_in_a_publication() {
    fixture::run(async {
        let fixture = Fixture::start("publication", |it| it).await;
        for service in Service::ALL {
            let tables = tables_without_replica_identity(&fixture.pools[service]).await;
            assert_eq!(tables, [""; 0], "{service}");
        }
        for sql in [
            "CREATE PUBLICATION everything FOR ALL TABLES",
            "UPDATE processor_event_cursor SET created_at = created_at",
        ] {
            run(&fixture, Service::Payment, sql).await;
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn full_disk_is_named_although_the_trial_rows_fit() {
    fixture::run(async {
        let fixture = Fixture::start("full-disk", |it| it).await;
        let basket = Basket::new("pm_card_visa", &[(TEA, 1)]);
        let fill = format!(
            "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql
                 AS $$ BEGIN RAISE disk_full USING MESSAGE = 'No space left on device'; END $$;
             CREATE TRIGGER fail BEFORE INSERT ON orders FOR EACH ROW WHEN (NEW.customer_id = '{}')
                 EXECUTE FUNCTION fail()",
            basket.customer_id
        );
        run(&fixture, Service::Order, &fill).await;
        eventually("the ready service names the disk", SOON, async || {
            let key = Uuid::now_v7().to_string();
            fixture
                .api
                .try_place_under(&key, &basket)
                .await
                .unwrap_err();
            let is_named = stopped_work(&fixture).await?.contains("No space left");
            (is_named && fixture.admin(ORDER, "/readyz").await.0 == 200).then_some(())
        })
        .await;
        run(&fixture, Service::Order, "DROP FUNCTION fail CASCADE").await;
        // Only a write shows that there is room again.
        let order = fixture.api.place("pm_card_visa", &[(TEA, 1)]).await;
        fixture.api.ended(&order.order_id).await;
        becomes_healthy(&fixture).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn unreachable_advertised_address_is_named() {
    fixture::run(async {
        let fixture = Fixture::start("advertised", |it| it).await;
        // It does not listen, and keeps others from the port.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let closed = socket.local_addr().unwrap();
        let brokers = format!("127.0.0.1:{}", free_port());
        let add_listener = |properties: String| {
            properties
                .replace("\nlisteners=", &format!("\nlisteners=WRONG://{brokers},"))
                .replace(".listeners=", &format!(".listeners=WRONG://{closed},"))
                .replace("protocol.map=", "protocol.map=WRONG:PLAINTEXT,")
        };
        let _kafka = LocalKafka::start_with(add_listener, &[]).await.unwrap();

        let variables = [("KAFKA_BROKERS", brokers.as_str())];
        let found = format!("advertises {closed}");
        becomes(&fixture, &variables, |it| {
            it.has(
                "PROBLEM",
                "Kafka",
                &[found.as_str(), "advertised.listeners"],
            ) && it.has("OK", "ports", &[])
        })
        .await;
        let (exit, output) = fixture.tercet("topic create", &variables).await;
        assert!(exit != 0 && output.contains(&found), "{output}");
        assert!(!output.contains("within 600 s"), "{output}");
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn database_in_win1252_is_named_and_takes_a_new_price() {
    fixture::run(async {
        let mut fixture = Fixture::start("win1252", |it| it).await;
        fixture.stack.terminate(ORDER).await.unwrap();
        let databases = fixture.stack.databases();
        let name = &databases.order.name;
        let mut admin = PgConnection::connect(&databases.payment.admin_url)
            .await
            .unwrap();
        for sql in [
            format!(r#"DROP DATABASE "{name}" WITH (FORCE)"#),
            format!(
                r#"CREATE DATABASE "{name}" OWNER order_owner ENCODING 'WIN1252' LOCALE 'C' TEMPLATE template0"#
            ),
        ] {
            sqlx::raw_sql(AssertSqlSafe(sql))
                .execute(&mut admin)
                .await
                .unwrap();
        }
        fixture.stack.restart_unready(ORDER).await.unwrap();
        readyz_becomes(&fixture, Service::Order, 200, "encoding WIN1252").await;

        let change = format!("product update {TEA} --price 99.50 --reason dearer");
        let (exit, output) = fixture.tercet(&change, NO_VARIABLES).await;
        assert_eq!(exit, 0, "{output}");
        let logged = sqlx::query_scalar("SELECT detail FROM audit_entries WHERE reason = 'dearer'");
        let logged: String = logged.fetch_one(&fixture.pools.order).await.unwrap();
        assert!(logged.ends_with("-> 99.50 EUR"), "{logged}");
        fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn missed_webhook_is_named_until_it_is_republished() {
    /// The consumer retries, and commits no offset.
    const STALL: &str = "CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql
            AS $$ BEGIN RAISE serialization_failure; END $$;
        CREATE TRIGGER stall BEFORE INSERT ON webhook_deliveries EXECUTE FUNCTION stall()";
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let mut fixture = Fixture::start("missed-webhook", |it| shop.add_to(it)).await;
        eventually("the check has begun", SOON, async || {
            let row = sqlx::query("SELECT FROM webhook_check");
            row.fetch_optional(&fixture.pools.order).await.unwrap()
        })
        .await;
        run(&fixture, Service::Order, STALL).await;
        let order = fixture.api.place("pm_card_visa", &[(TEA, 1)]).await;
        fixture.api.ended(&order.order_id).await;
        fixture.published().await;
        fixture.stack.kill9(ORDER).await.unwrap();
        fixture
            .empty_topic(&Service::Order.topic(&fixture.stack.options().name))
            .await;
        run(&fixture, Service::Order, "DROP FUNCTION stall CASCADE").await;
        let age = "UPDATE outbox_events SET created_at = created_at - interval '100 days';
                   UPDATE webhook_endpoints SET since = since - interval '100 days';
                   UPDATE webhook_check SET since = since - interval '100 days'";
        run(&fixture, Service::Order, age).await;
        let purge = tercet_outbox::purge(&fixture.pools.order, std::time::Duration::ZERO);
        assert_eq!(purge.await.unwrap(), 0);
        fixture.stack.restart(ORDER).await.unwrap();

        let remedy = eventually("the remedy is named", 3 * SOON, async || {
            let reason = stopped_work(&fixture).await?;
            let (_, remedy) = reason.split_once("lost it: tercet ")?;
            remedy.split(';').next().map(|it| format!("{it} --yes"))
        });
        let (exit, output) = fixture.tercet(&remedy.await, NO_VARIABLES).await;
        assert_eq!(exit, 0, "{output}");
        assert_eq!(shop.has_all(&fixture, "").await, 2);
        becomes_healthy(&fixture).await;
        fixture.close().await;
    });
}

/// The reason of the check `work`, if that fails.
pub(super) async fn stopped_work(fixture: &Fixture) -> Option<String> {
    let (_, body) = fixture.admin(ORDER, "/readyz?all").await;
    let report: serde_json::Value = serde_json::from_str(&body).ok()?;
    let work = report["checks"]
        .as_array()?
        .iter()
        .find(|it| it["name"] == "work")?;
    work["reason"].as_str().map(str::to_owned)
}

pub(super) async fn becomes_healthy(fixture: &Fixture) {
    eventually("every check passes", 3 * SOON, async || {
        (fixture.admin(ORDER, "/readyz?all").await.0 == 200).then_some(())
    })
    .await;
}
