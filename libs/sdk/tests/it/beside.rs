//! A service in the database of an application.

use sqlx::{
    AssertSqlSafe, SqlStr,
    migrate::{Migration, MigrationType, Migrator},
};
use tercet_sdk::{Action, Call, Config, Outcome, Result, Service, Step, Uuid};
use tercet_testbed::postgres::{TestDatabase, create_roles, server_url};

use crate::office::statement;
use crate::office::{office, saga, until_status};

const COLLIDING: &str = "CREATE TABLE sagas (id uuid, data jsonb);
    CREATE TABLE outbox_events (note text);
    CREATE TABLE schema_compatibility (note text);
    CREATE INDEX inbox_messages_received_at ON sagas (id)";
const OWNER: &str = "order_owner";
const RESTRICTED: &str = "order_service";

saga!(Note, version 1, Step::pivot("note", |it: &String| office("note", it)));
saga!(Collide, version 2,
    Step::pivot("collide", |it: &String| office("collide", it)),
    Step::retriable_local("save", |_| statement("INSERT INTO sagas VALUES ($1)")),
);

async fn note(call: Call<'_>, _: String) -> Result<Outcome> {
    let insert = sqlx::query("INSERT INTO notes DEFAULT VALUES");
    insert.execute(&mut *call.db).await?;
    Ok(Outcome::Done(()))
}

async fn collide(call: Call<'_>, _: String) -> Result<Outcome> {
    let insert = sqlx::query("INSERT INTO outbox_events (note) VALUES ('')");
    insert.execute(&mut *call.db).await?;
    Ok(Outcome::Done(()))
}

fn participant(config: Config) -> Service {
    Service::new(config)
        .migration("CREATE TABLE notes (id serial)")
        .handle(Action::new("office", "note"), note)
        .handle(Action::new("office", "collide"), collide)
}

fn orchestrator(config: Config) -> Service {
    Service::new(config).migration("CREATE TABLE desks (id uuid)")
}

fn both(config: Config) -> Service {
    let service = orchestrator(config).local_participant("office", participant);
    service.saga::<Note>().saga::<Collide>()
}

async fn complete<S: tercet_sdk::Saga<Data = String>>(service: Service) {
    let desk = Box::pin(service.start()).await.unwrap();
    let saga_id = desk.start::<S>(Uuid::now_v7(), String::new()).await;
    until_status(&desk, saga_id.unwrap(), "COMPLETED").await;
    desk.stop().await.unwrap();
}

async fn start_and_stop(service: Service) {
    let running = Box::pin(service.start()).await.unwrap();
    running.stop().await.unwrap();
}

async fn migrate_application(database: &TestDatabase) {
    let sql = SqlStr::from_static(COLLIDING);
    let first = Migration::new(1, "tables".into(), MigrationType::Simple, sql, false);
    let migrator = Migrator::with_migrations(vec![first]);
    migrator.run(database.pool()).await.unwrap();
}

async fn count(database: &TestDatabase, rows: &str) -> i64 {
    let query = sqlx::query_scalar(AssertSqlSafe(format!("SELECT count(*) FROM {rows}")));
    query.fetch_one(database.pool()).await.unwrap()
}

async fn run(database: &TestDatabase, sql: &'static str) {
    sqlx::raw_sql(sql).execute(database.pool()).await.unwrap();
}

/// Its owner may create tables, but no schema.
async fn restricted_database() -> TestDatabase {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("empty", &[]).await;
    let sql = "GRANT CREATE ON SCHEMA public TO order_owner;
        CREATE TABLE salaries (id uuid); ALTER TABLE salaries OWNER TO order_owner";
    run(&database, sql).await;
    database
}

fn two_roles(name: &'static str, database: &TestDatabase) -> Config {
    let mut config = Config::new(name, &database.url_with_long_timeouts(RESTRICTED), "");
    config.migrate_url = Some(database.url_as(OWNER).into());
    config
}

#[tokio::test]
async fn colliding_names_work_in_either_order_of_migrators() {
    for is_application_first in [true, false] {
        let database = TestDatabase::from_sql("empty", &[]).await;
        let replica = || both(Config::new("desk", database.url(), ""));
        if is_application_first {
            migrate_application(&database).await;
        }
        tokio::join!(start_and_stop(replica()), start_and_stop(replica()));
        migrate_application(&database).await;
        complete::<Collide>(replica()).await;
        for rows in [
            "public.sagas",
            "public.outbox_events",
            "public._sqlx_migrations",
            "tercet_sdk.sagas",
            "pg_class WHERE relname = 'inbox_messages_received_at'",
        ] {
            assert_eq!(count(&database, rows).await, 1, "{rows}");
        }
        let tables = "pg_tables WHERE schemaname = 'public'";
        assert_eq!(count(&database, tables).await, 6);
    }
}

#[tokio::test]
async fn two_roles_and_a_split_work_in_both_layouts() {
    for sagas in ["tercet_sdk.sagas", "public.sagas"] {
        let database = restricted_database().await;
        if sagas != "public.sagas" {
            run(
                &database,
                "CREATE SCHEMA tercet_sdk AUTHORIZATION order_owner",
            )
            .await;
        }
        complete::<Note>(both(two_roles("desk", &database))).await;
        assert_eq!(count(&database, sagas).await, 1);
        let granted = "pg_class WHERE relname = 'salaries' AND relacl IS NOT NULL";
        assert_eq!(count(&database, granted).await, 0);

        let index = "-- no-transaction\nCREATE INDEX CONCURRENTLY ON notes (id)";
        start_and_stop(participant(two_roles("office", &database)).migration(index)).await;
        start_and_stop(orchestrator(two_roles("desk", &database))).await;
        assert_eq!(count(&database, "public.notes").await, 1);
        let older = participant(two_roles("office", &database)).start().await;
        let error = older.unwrap_err().to_string();
        assert!(error.contains("needs migration 1002"), "{error}");
    }
}

#[tokio::test]
async fn missing_privilege_beside_an_application_names_the_grant() {
    let database = restricted_database().await;
    migrate_application(&database).await;
    let refused = both(two_roles("desk", &database)).start().await;
    let error = refused.unwrap_err().to_string();
    assert!(error.contains("GRANT CREATE ON DATABASE"), "{error}");
}

#[tokio::test]
async fn services_with_different_search_paths_share_no_table() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    run(&database, "CREATE SCHEMA a; CREATE SCHEMA b").await;
    let url = database.url();
    let separator = if url.contains('?') { '&' } else { '?' };
    for schema in ["a", "b"] {
        let url = format!("{url}{separator}options[search_path]={schema}");
        complete::<Note>(both(Config::new("desk", &url, ""))).await;
        let rows = format!("{schema}.notes, tercet_sdk_{schema}.sagas");
        assert_eq!(count(&database, &rows).await, 1);
    }
}

#[tokio::test]
async fn start_grants_nothing_that_was_revoked() {
    let database = restricted_database().await;
    run(
        &database,
        "CREATE SCHEMA tercet_sdk AUTHORIZATION order_owner",
    )
    .await;
    let service = || {
        both(two_roles("desk", &database))
            .migration("CREATE TABLE journal (); CREATE TABLE secrets (); REVOKE ALL ON secrets FROM order_service")
            .migration("REVOKE UPDATE, DELETE ON TABLE public.journal FROM order_service")
    };
    start_and_stop(service()).await;
    run(&database, "REVOKE ALL ON desks FROM order_service; REVOKE DELETE ON tercet_sdk.saga_log FROM order_service").await;
    complete::<Note>(service().migration("CREATE TABLE later ()")).await;
    for (table, privileges) in [
        ("desks", 0),
        ("secrets", 0),
        ("journal", 2),
        ("saga_log", 3),
        ("later", 4),
    ] {
        let granted = format!(
            "pg_class, aclexplode(relacl) WHERE relname = '{table}' AND grantee = 'order_service'::regrole"
        );
        assert_eq!(count(&database, &granted).await, privileges, "{table}");
    }
}

#[tokio::test]
async fn changed_search_path_never_begins_anew_beside_the_sagas() {
    const SUPABASE: &str = r#""\$user", public, extensions"#;
    let (database, subject) = (TestDatabase::from_sql("empty", &[]).await, Uuid::now_v7());
    let is_new_with = async |path: &str| -> Result<bool> {
        let options = database.pool().connect_options();
        let alter = format!(
            "ALTER DATABASE {} SET search_path = {path}",
            options.get_database().unwrap()
        );
        sqlx::raw_sql(AssertSqlSafe(alter))
            .execute(database.pool())
            .await?;
        let desk = both(Config::new("desk", database.url(), ""))
            .start()
            .await?;
        let started = desk.start_once::<Note>(subject, String::new()).await?;
        desk.stop().await?;
        Ok(started.is_new)
    };
    assert!(is_new_with(SUPABASE).await.unwrap());
    run(&database, "CREATE SCHEMA shop").await;
    let error = is_new_with("shop, public").await.unwrap_err().to_string();
    assert!(
        error.contains(r#"end the path with "tercet_sdk""#),
        "{error}"
    );
    assert!(!is_new_with("shop, public, tercet_sdk").await.unwrap());

    // Its name in version 0.1.10.
    run(
        &database,
        r#"ALTER SCHEMA tercet_sdk RENAME TO "tercet_sdk_\$user""#,
    )
    .await;
    for path in [SUPABASE, "public, tercet_sdk"] {
        assert!(!is_new_with(path).await.unwrap(), "{path}");
    }
}
