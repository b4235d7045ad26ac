//! A database that answers, and on which its service cannot work.

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::eventually;

use super::{
    command::{Answer, doctor},
    running::{ABOUT_IT, becomes},
};
use crate::fixture::{self, Fixture, SOON};

const SKU: &str = "E2E-DATABASE-CHECK";

#[test]
#[ignore = "slow: make test-all"]
fn schema_that_the_role_cannot_see_is_named() {
    fixture::run(async {
        let mut fixture = Fixture::start("own-schema", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        for (cause, what, repair) in [
            (
                "REVOKE USAGE ON SCHEMA public FROM PUBLIC",
                "lacks USAGE on schema public",
                "GRANT USAGE ON SCHEMA public TO PUBLIC",
            ),
            (
                "ALTER SCHEMA public RENAME TO shop",
                "schema shop, which is not in the search_path",
                "ALTER SCHEMA shop RENAME TO public",
            ),
        ] {
            for (service, part) in [
                (Service::Order, Part::Order(0)),
                (Service::Payment, Part::Payment),
                (Service::Inventory, Part::Inventory),
            ] {
                fixture
                    .stack
                    .set_variable(part, &service.variable("MIGRATE"), Some("off"))
                    .unwrap();
                fixture.stack.kill9(part).await.unwrap();
                run(&fixture, service, cause).await;
                fixture.stack.restart_unready(part).await.unwrap();
                readyz_becomes(&fixture, service, 503, what).await;
                run(&fixture, service, repair).await;
                readyz_becomes(&fixture, service, 200, "").await;
            }
        }
        order_is_confirmed(&fixture).await;
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn service_is_unready_until_its_database_is_repaired() {
    fixture::run(async {
        let mut fixture = Fixture::start("database-check", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        order_is_confirmed(&fixture).await;

        let trigger = "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'on purpose'; END $$;
            CREATE TRIGGER fail AFTER INSERT ON ledger_entries FOR EACH ROW EXECUTE FUNCTION fail()";
        let faults = [
            (
                Service::Order,
                "ALTER SEQUENCE outbox_events_id_seq RESTART",
                ["sequence outbox_events_id_seq is behind", "SELECT setval("],
                "SELECT setval('outbox_events_id_seq', (SELECT max(id) FROM outbox_events))",
            ),
            (
                Service::Payment,
                trigger,
                ["on purpose", "trigger"],
                "DROP FUNCTION fail CASCADE",
            ),
            (
                Service::Inventory,
                "REVOKE INSERT ON stock_journal FROM inventory_service",
                ["lacks INSERT on stock_journal", "GRANT INSERT"],
                "GRANT INSERT ON stock_journal TO inventory_service",
            ),
        ];
        for (service, cause, ..) in faults {
            run(&fixture, service, cause).await;
        }
        for (service, _, [what, _], _) in faults {
            readyz_becomes(&fixture, service, 503, what).await;
        }
        fixture.stack.kill9(Part::Order(0)).await.unwrap();
        let is_named = |answer: &Answer| {
            (faults.iter()).all(|(service, _, words, _)| {
                answer.has("PROBLEM", &format!("{service} writes"), words)
            })
        };
        becomes(&fixture, &[], is_named).await;
        fixture.stack.restart_unready(Part::Order(0)).await.unwrap();
        readyz_becomes(&fixture, Service::Order, 503, "is behind").await;

        for (service, .., repair) in faults {
            run(&fixture, service, repair).await;
            readyz_becomes(&fixture, service, 200, "").await;
        }
        order_is_confirmed(&fixture).await;
        becomes(&fixture, &[], Answer::is_clean).await;

        // Orders do not need this table.
        run(
            &fixture,
            Service::Order,
            "REVOKE INSERT ON audit_entries FROM order_service",
        )
        .await;
        readyz_becomes(
            &fixture,
            Service::Order,
            200,
            "lacks INSERT on audit_entries",
        )
        .await;
        fixture.close().await;
    });
}

/// The check reads the migrations' text. This compares what it finds there with what they create.
#[test]
#[ignore = "slow: make test-all"]
fn every_column_and_sequence_of_the_migrations_is_checked() {
    const UNREADABLE: &str = "SELECT sequencename::text FROM pg_sequences
        WHERE NOT has_sequence_privilege($1::name, schemaname || '.' || sequencename, 'SELECT')";
    const RENAMES: &str =
        "SELECT format('ALTER TABLE %I RENAME %I TO %I', tablename, attname, attname || '_')
        FROM pg_tables JOIN pg_attribute ON attrelid = to_regclass(tablename) AND attnum > 0
        WHERE schemaname = 'public' AND tablename NOT IN ('_sqlx_migrations', 'schema_compatibility')";
    fixture::run(async {
        let mut fixture = Fixture::start("every-column", |options| options).await;
        // Each service is one problem, because it is down.
        let mut problems = Service::ALL.len();
        for service in Service::ALL {
            fixture.stack.kill9(Part::of(service)).await.unwrap();
            let pool = &fixture.pools[service];
            let unreadable =
                sqlx::query_scalar::<_, String>(UNREADABLE).bind(format!("{service}_service"));
            assert_eq!(
                unreadable.fetch_all(pool).await.unwrap(),
                [""; 0],
                "{service}"
            );
            let renames: Vec<String> = sqlx::query_scalar(RENAMES).fetch_all(pool).await.unwrap();
            problems += renames.len();
            run(&fixture, service, &renames.join(";")).await;
        }
        let variables = fixture.stack.endpoints();
        let variables: Vec<_> = variables
            .iter()
            .map(|(name, value)| (&**name, &**value))
            .collect();
        doctor(&ABOUT_IT, &variables)
            .await
            .assert_problems(problems);
        fixture.remove().await;
    });
}

/// A lock stands for every error that passes, such as a slow first connection.
#[test]
#[ignore = "slow: make test-all"]
fn startup_waits_for_seeding_registering_and_migrating() {
    fixture::run(async {
        let mut fixture = Fixture::start("startup-waits", |options| options).await;
        let (order, inventory) = (Service::Order, Service::Inventory);
        for (service, table) in [
            (order, "products"),
            (order, "saga_definitions"),
            (inventory, "stock_journal"),
        ] {
            fixture.stack.kill9(Part::of(service)).await.unwrap();
            let url = &fixture.stack.databases()[service].admin_url;
            let mut session = PgConnection::connect(url).await.unwrap();
            let lock = sqlx::raw_sql(AssertSqlSafe(format!("BEGIN; LOCK {table}")));
            lock.execute(&mut session).await.unwrap();
            fixture
                .stack
                .restart_unready(Part::of(service))
                .await
                .unwrap();
            readyz_becomes(&fixture, service, 503, "starting: ").await;
            session.close().await.unwrap();
            readyz_becomes(&fixture, service, 200, "").await;
        }

        fixture.stack.kill9(Part::Payment).await.unwrap();
        let database = fixture.stack.databases().payment.clone();
        let mut session = PgConnection::connect(&database.admin_url).await.unwrap();
        let mut set_read_only = async |is: bool| {
            let name = &database.name;
            let sql = format!("ALTER DATABASE \"{name}\" SET default_transaction_read_only = {is}");
            sqlx::raw_sql(AssertSqlSafe(sql))
                .execute(&mut session)
                .await
                .unwrap();
        };
        set_read_only(true).await;
        fixture.stack.restart_unready(Part::Payment).await.unwrap();
        readyz_becomes(&fixture, Service::Payment, 503, "read-only").await;
        set_read_only(false).await;
        readyz_becomes(&fixture, Service::Payment, 200, "").await;
        fixture.close().await;
    });
}

async fn order_is_confirmed(fixture: &Fixture) {
    let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
    assert_eq!(
        fixture.api.ended(&order.order_id).await.state(),
        State::Confirmed
    );
    fixture.published().await;
}

pub(super) async fn run(fixture: &Fixture, service: Service, sql: &str) {
    let statements = sqlx::raw_sql(AssertSqlSafe(sql.to_owned()));
    statements.execute(&fixture.pools[service]).await.unwrap();
}

pub(super) async fn readyz_becomes(fixture: &Fixture, service: Service, status: u16, words: &str) {
    let url = format!(
        "http://{}/readyz",
        fixture.stack.admin_address(Part::of(service))
    );
    eventually(&format!("{service}: {status} {words}"), SOON, async || {
        let answer = reqwest::get(&url).await.ok()?;
        (answer.status() == status && answer.text().await.ok()?.contains(words)).then_some(())
    })
    .await;
}
