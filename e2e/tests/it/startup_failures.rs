//! Services that cannot work: an error that cannot go away while waiting ends the process
//! immediately, everything else is reported and awaited.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use serde_json::Value;
use tercet_harness::stack::{Broker, Part};
use tercet_order_model::{Service, saga::kind};
use tercet_testbed::{eventually, local::LocalKafka, network_proxy::NetworkProxy, postgres};
use tokio::process::Command;

use crate::fixture::{self, Fixture, SOON, participants_then_order, print_line};

const SKU: &str = "E2E-START";
/// Kafka's clients reconnect every second, and a consumer group has to form.
const RECOVERS_WITHIN: Duration = Duration::from_secs(90);
/// Log lines of a service whose dependencies are all down: enough to report each, without flooding.
const LINES_MAX: usize = 40;
const AWAY: Duration = Duration::from_secs(10);

#[test]
#[ignore = "slow: make test-all"]
fn unavailable_dependencies_are_reported_and_awaited() {
    fixture::run(async {
        // A private one: other tests use the shared one.
        let mut kafka = LocalKafka::start().await.unwrap();
        let url = postgres::server_url();
        let proxy = NetworkProxy::to(postgres::address_of(&url)).await;
        let mut fixture = Fixture::start("absent", |mut options| {
            options.broker = Broker::Kafka(kafka.brokers().to_owned());
            options.postgres_url = postgres::url_at(&url, proxy.address());
            options
        })
        .await;
        fixture.api.offer(SKU, 100).await;

        // At startup.
        for part in [participants_then_order(), vec![Part::Gateway]].concat() {
            fixture.stack.kill9(part).await.unwrap();
        }
        proxy.cut();
        kafka.kill();
        let (before, began) = (lines(&fixture), Instant::now());
        for part in participants_then_order() {
            fixture.stack.restart_unready(part).await.unwrap();
        }
        for part in participants_then_order() {
            lacks(&fixture, part, "database").await;
        }
        tokio::time::sleep(AWAY).await; // a flood would come now
        for (part, lines) in lines(&fixture) {
            let logged = lines - before[&part];
            print_line(&format!("{part}: {logged} lines without its database"));
            let lines_max = lines_max(began, AWAY);
            assert!((1..lines_max).contains(&logged), "{part}: {logged} lines");
        }
        proxy.restore();
        for part in participants_then_order() {
            lacks(&fixture, part, "outbox").await;
        }
        lacks(&fixture, Part::Order(0), "inbox").await;
        kafka.resume().await.unwrap();
        has_all(&fixture, Part::Inventory).await;
        has_all(&fixture, Part::Order(0)).await;
        lacks(&fixture, Part::Payment, "gateway").await;
        fixture.stack.restart(Part::Gateway).await.unwrap();
        works(&mut fixture).await;

        // While running.
        let (before, began) = (lines(&fixture), Instant::now());
        proxy.cut();
        for part in participants_then_order() {
            lacks(&fixture, part, "database").await;
        }
        tokio::time::sleep(AWAY).await;
        proxy.restore();
        works(&mut fixture).await;
        kafka.kill();
        for part in participants_then_order() {
            lacks(&fixture, part, "outbox").await;
        }
        tokio::time::sleep(AWAY).await;
        kafka.resume().await.unwrap();
        works(&mut fixture).await;
        for (part, lines) in lines(&fixture) {
            let count = lines - before[&part];
            print_line(&format!("{part}: {count} lines in two outages"));
            let logged = logged(&fixture, part, before[&part]);
            let lines_max = 2 * lines_max(began, 4 * AWAY);
            assert!(count < lines_max, "{part}: {logged:#?}");
        }
        fixture.stack.kill9(Part::Gateway).await.unwrap();
        lacks(&fixture, Part::Payment, "gateway").await;
        fixture.stack.restart(Part::Gateway).await.unwrap();
        works(&mut fixture).await;
        fixture.close().await;
    });
}

/// No service was restarted, and an order completes.
async fn works(fixture: &mut Fixture) {
    for part in participants_then_order() {
        has_all(fixture, part).await;
        assert!(fixture.stack.is_running(part), "{part}");
    }
    let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
    fixture.api.ended(&order.order_id).await;
}

/// On a busy machine an outage lasts longer than usual.
fn lines_max(began: Instant, usually: Duration) -> usize {
    let times = (began.elapsed().as_secs() / usually.as_secs()).max(1);
    LINES_MAX * usize::try_from(times).unwrap()
}

/// The number of lines in each service's log.
fn lines(fixture: &Fixture) -> BTreeMap<Part, usize> {
    let count = |part: Part| {
        let log = std::fs::read_to_string(fixture.stack.log(part)).unwrap();
        (part, log.lines().count())
    };
    participants_then_order().into_iter().map(count).collect()
}

/// The messages after the first `before` lines, and how often each occurs.
fn logged(fixture: &Fixture, part: Part, before: usize) -> BTreeMap<String, usize> {
    let log = std::fs::read_to_string(fixture.stack.log(part)).unwrap();
    let mut logged = BTreeMap::new();
    for line in log.lines().skip(before) {
        let line: Value = serde_json::from_str(line).unwrap_or_default();
        let message = line["message"].as_str().unwrap_or_default();
        *logged
            .entry(message.chars().take(60).collect())
            .or_default() += 1;
    }
    logged
}

async fn lacks(fixture: &Fixture, part: Part, name: &str) {
    eventually(&format!("{part} lacks {name}"), SOON, async || {
        let (alive, missing) = asked(fixture, part).await?;
        (alive && missing.contains_key(name)).then_some(())
    })
    .await;
}

async fn has_all(fixture: &Fixture, part: Part) {
    eventually(&format!("{part} has all"), RECOVERS_WITHIN, async || {
        let (alive, missing) = asked(fixture, part).await?;
        (alive && missing.is_empty()).then_some(())
    })
    .await;
}

/// The responses of `/healthz` and `/readyz`.
async fn asked(fixture: &Fixture, part: Part) -> Option<(bool, BTreeMap<String, String>)> {
    let address = fixture.stack.admin_address(part);
    let alive = reqwest::get(format!("http://{address}/healthz"))
        .await
        .ok()?;
    let ready = reqwest::get(format!("http://{address}/readyz"))
        .await
        .ok()?;
    let is_ready = ready.status().is_success();
    let report: Value = ready.json().await.ok()?;
    let checks = report["checks"].as_array()?.iter();
    let missing: BTreeMap<_, _> = checks
        .filter(|check| check["ready"] == false)
        .map(|check| (check["name"].to_string(), check["reason"].to_string()))
        .map(|(name, reason)| (name.replace('"', ""), reason))
        .collect();
    // Kafka and the card processor are reported, but requests are taken without them.
    let takes_requests = !missing.contains_key("database") && !missing.contains_key("grpc");
    assert_eq!(is_ready, takes_requests, "{report}");
    Some((alive.status().is_success(), missing))
}

#[test]
fn all_invalid_settings_are_reported_together() {
    fixture::run(async {
        for service in Service::ALL {
            let wrong = [
                (service.variable("GRPC_ADDR"), "here"),
                (service.variable("DATABASE_URL"), "mysql://root:sesame@db/x"),
                (service.variable("MIGRATE"), "sometimes"),
                ("KAFKA_BROKERS".to_owned(), "kafka"),
                ("TOPIC_PREFIX".to_owned(), "my shop"),
                ("AUTH_JWKS_FILE".to_owned(), "/missing"),
                ("SHUTDOWN_GRACE_SECONDS".to_owned(), "0"),
            ];
            let (exit, printed) = start(service.facts().program, &wrong).await;
            assert_eq!(exit, 64, "{printed}");
            for (name, _) in &wrong {
                assert!(printed.contains(name), "{name}: {printed}");
            }
            assert!(printed.contains(": 7 settings are wrong"), "{printed}");
            assert!(!printed.contains("sesame"), "{printed}");
        }
    });
}

#[test]
fn permanent_errors_end_the_process_immediately() {
    fixture::run(async {
        let fixture = Fixture::start("refused", |options| options).await;
        let database = &fixture.stack.databases().inventory;
        let variables = |url: &str, migrate_url: &str| {
            [
                ("INVENTORY_GRPC_ADDR", "127.0.0.1:0"),
                ("INVENTORY_ADMIN_ADDR", "127.0.0.1:0"),
                ("INVENTORY_DATABASE_URL", url),
                ("INVENTORY_MIGRATE_URL", migrate_url),
            ]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
        };
        let newer = "INSERT INTO _sqlx_migrations
            (version, description, success, checksum, execution_time)
            VALUES (9999, 'from the future', true, '\\x00', 0)";
        sqlx::query(newer)
            .execute(&fixture.pools.inventory)
            .await
            .unwrap();
        for (url, migrate_url, words) in [
            (
                &database.service_url,
                database.owner_url.replace("inventory_owner", "nobody"),
                "password authentication failed for user \"nobody\"",
            ),
            (
                &database.service_url,
                database.owner_url.replace(&database.name, "nothing"),
                "database \"nothing\" does not exist",
            ),
            (
                &database.service_url,
                database.owner_url.clone(),
                "migration 9999, which this program does not have; run a newer version",
            ),
        ] {
            let (exit, printed) = start("inventory-service", &variables(url, &migrate_url)).await;
            assert_eq!(exit, 1, "{printed}");
            assert!(
                printed.contains(&words.replace('"', "\\\"")),
                "{words}: {printed}"
            );
        }
        let repair = "DELETE FROM _sqlx_migrations WHERE version = 9999";
        sqlx::query(repair)
            .execute(&fixture.pools.inventory)
            .await
            .unwrap();
        fixture.close().await;
    });
}

/// Steps that changed under the same version: sagas would continue with steps they did not start
/// with.
#[test]
fn changed_steps_under_the_same_version_are_refused() {
    fixture::run(async {
        let fixture = Fixture::start("other-steps", |options| options).await;
        let database = &fixture.stack.databases().order;
        let variables = [
            ("ORDER_GRPC_ADDR", "127.0.0.1:0"),
            ("ORDER_ADMIN_ADDR", "127.0.0.1:0"),
            ("ORDER_DATABASE_URL", &database.service_url),
            ("ORDER_MIGRATE_URL", &database.owner_url),
            ("KAFKA_BROKERS", fixture.stack.brokers()),
            ("TOPIC_PREFIX", fixture.stack.topic_prefix()),
        ];
        let version = kind::PLACE_VERSION;
        let other = "UPDATE saga_definitions SET hash = 'of other steps' WHERE kind = 'place-order' AND version = $1";
        let changed = sqlx::query(other).bind(i64::from(version));
        let changed = changed.execute(&fixture.pools.order).await;
        assert_eq!(changed.unwrap().rows_affected(), 1);
        let (exit, printed) = start("order-service", &variables).await;
        assert_eq!(exit, 1, "{printed}");
        let why = format!(
            "place-order version {version} has other steps than when it was first run: raise the version"
        );
        assert!(printed.contains(&why), "{printed}");
        fixture.close().await;
    });
}

/// Runs a service that exits at startup. Returns its exit code and its output.
async fn start(program: &str, variables: &[(impl AsRef<str>, impl AsRef<str>)]) -> (i32, String) {
    let variables = variables
        .iter()
        .map(|(name, value)| (name.as_ref(), value.as_ref()));
    let mut command = Command::new(fixture::program(program));
    command.envs(variables).kill_on_drop(true);
    let output = tokio::time::timeout(SOON, command.output()).await;
    let output = output.expect("it hangs").unwrap();
    let printed = [output.stdout, output.stderr].concat();
    (
        output.status.code().unwrap(),
        String::from_utf8(printed).unwrap(),
    )
}
