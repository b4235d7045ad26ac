//! A newer release has migrated the databases, and this one runs again.

use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::{AssertSqlSafe, SqlSafeStr as _};
use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_service_kit::database::{Error, MigrateMode, migrate};

use crate::{
    fixture::{self, Fixture, participants_then_order},
    layers::root,
};

const NO_VARIABLES: &[(&str, &str)] = &[];
const NEXT: i64 = 9_001;
/// The last migration of the newest release that would drop or misread data: 0.1.12 for orders, otherwise 0.1.10.
const TOO_OLD: [(Service, i64); 3] = [
    (Service::Order, 33),
    (Service::Payment, 27),
    (Service::Inventory, 15),
];

/// Migrates as a release with further migrations. Each states its oldest program; `None` is this one.
async fn upgrade(fixture: &Fixture, further: &[Option<i64>]) {
    for service in Service::ALL {
        let own = Migrator::new(root().join(format!("migrations/{service}"))).await;
        let mut all: Vec<Migration> = own.unwrap().iter().cloned().collect();
        let last = all.last().unwrap().version;
        for (version, oldest) in (NEXT..).zip(further) {
            let sql = format!(
                "-- Oldest program: schema {}\nALTER TABLE outbox_events ADD COLUMN added_{version} int",
                oldest.unwrap_or(last)
            );
            let (sql, kind) = (AssertSqlSafe(sql).into_sql_str(), MigrationType::Simple);
            all.push(Migration::new(version, "later".into(), kind, sql, false));
        }
        let (url, newer) = (
            &fixture.stack.databases()[service].owner_url,
            Migrator::with_migrations(all),
        );
        while let Err(error) = migrate(url, &newer, MigrateMode::Only).await {
            assert!(error.is_transient(), "{error:?}");
        }
    }
}

/// Checks the schema as a release whose migrations end with `last`.
async fn start_release(fixture: &Fixture, service: Service, last: i64) -> Result<(), Error> {
    let all = Migrator::new(root().join(format!("migrations/{service}"))).await;
    let all = all.unwrap();
    let known = all.iter().filter(|it| it.version <= last).cloned();
    let release = Migrator::with_migrations(known.collect());
    let url = &fixture.stack.databases()[service].owner_url;
    loop {
        match migrate(url, &release, MigrateMode::Only).await {
            Err(error) if error.is_transient() => {}
            result => return result,
        }
    }
}

async fn confirmed_order(fixture: &Fixture) -> String {
    let order = fixture.api.place("pm_card_visa", &[("MUG-STONE", 1)]).await;
    let order = fixture.api.ended(&order.order_id).await;
    assert_eq!(order.state(), State::Confirmed);
    order.order_id
}

#[test]
fn release_that_would_drop_newer_data_refuses_to_start() {
    fixture::run(async {
        let fixture = Fixture::start("rollback-refused", |options| options).await;
        for (service, last) in TOO_OLD {
            let refused = start_release(&fixture, service, last).await;
            let is_refused = matches!(refused, Err(Error::SchemaNewer { .. }));
            assert!(is_refused, "{service}: {refused:?}");
        }

        // The way back that docs/operate/deploy.md gives, and the return from it.
        let page = std::fs::read_to_string(root().join("docs/operate/deploy.md")).unwrap();
        let statements = page
            .lines()
            .filter(|it| it.starts_with("UPDATE schema_compatibility"));
        let mut starts = Vec::new();
        for statement in statements {
            let update = sqlx::raw_sql(AssertSqlSafe(statement.to_owned()));
            update.execute(&fixture.pools.order).await.unwrap();
            starts.push(start_release(&fixture, Service::Order, 33).await.is_ok());
        }
        assert_eq!(starts, [true, false]);
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn services_and_tools_agree_on_which_newer_schema_supports_them() {
    fixture::run(async {
        let mut fixture = Fixture::start("rollback", |options| options).await;
        tokio::join!(upgrade(&fixture, &[None]), confirmed_order(&fixture));
        let off = fixture
            .stack
            .set_variable(Part::Payment, "PAYMENT_MIGRATE", Some("off"));
        off.unwrap();
        for part in participants_then_order() {
            fixture.stack.terminate(part).await.unwrap();
            fixture.stack.restart(part).await.unwrap();
        }
        let why = format!("why {}", confirmed_order(&fixture).await);
        fixture.published().await;
        let report = fixture.stack.directory().join("report");
        let header = "balance_transaction_id,created_utc,currency,gross,reporting_category";
        std::fs::write(&report, header).unwrap();
        let period = "--from 2000-01-01 --until 2000-01-02";
        let reconcile = format!("reconcile --report {} {period}", report.display());
        let tools = [
            "doctor --for running",
            "audit --skip-topics",
            "archive --dry-run",
            "outbox list",
            "outbox republish --dry-run",
            "recover --since 2000-01-01T00:00:00Z --dry-run",
            &why,
            &reconcile,
        ];
        for line in tools {
            let (exit, output) = fixture.tercet(line, NO_VARIABLES).await;
            assert_eq!(exit, 0, "{line}: {output}");
        }

        upgrade(&fixture, &[None, Some(NEXT)]).await;
        let words = format!("needs migration {NEXT}, which this");
        for line in tools {
            let (exit, output) = fixture.tercet(line, NO_VARIABLES).await;
            assert!(exit != 0 && output.contains(&words), "{line}: {output}");
        }
        for part in participants_then_order() {
            fixture.stack.terminate(part).await.unwrap();
            fixture.stack.restart(part).await.unwrap_err();
            let log = std::fs::read_to_string(fixture.stack.log(part)).unwrap();
            assert!(log.contains(&words), "{part}: {log}");
        }
        fixture.remove().await;
    });
}
