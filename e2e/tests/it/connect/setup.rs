//! `migrations/setup.sql`, run by psql as a role that is no superuser.

use std::process::Output;

use sqlx::{Connection as _, Executor as _, PgConnection};
use tercet_order_model::Service;
use tercet_testbed::{
    local::{LocalPostgres, PostgresOptions, postgres_bin},
    postgres::{address_of, create_roles},
};
use tokio::process::Command;

use crate::{
    fixture::{self, program},
    layers::root,
};

const PASSWORDS: [&str; 2] = ["it's \\ $$ :one", "two"];
const ROLE_SETTINGS: &str = "SELECT concat(rolname, rolconfig) FROM pg_roles
    WHERE rolname ~ '_(owner|service)$' AND rolname !~ '^pg_' ORDER BY 1";

async fn setup(address: &str, service: &str, [owner, restricted]: [&str; 2]) -> Output {
    let mut psql = Command::new(postgres_bin().unwrap().join("psql"));
    psql.args(["-X", &format!("postgres://admin@{address}/postgres")])
        .args(["--set", &format!("service={service}")])
        .args(["--set", &format!("owner_password={owner}")])
        .env("SERVICE_PASSWORD", restricted)
        .env("PGPASSWORD", "admin")
        .stdin(std::fs::File::open(root().join("migrations/setup.sql")).unwrap());
    psql.output().await.unwrap()
}

async fn role_settings(connection: &mut PgConnection) -> Vec<String> {
    let settings = sqlx::query_scalar(ROLE_SETTINGS);
    settings.fetch_all(connection).await.unwrap()
}

#[test]
#[ignore = "slow: make test-all"]
fn setup_needs_no_superuser_and_can_be_repeated() {
    fixture::run(async {
        let server = LocalPostgres::start(PostgresOptions::default()).await;
        let server = server.unwrap();
        let address = address_of(server.url());
        let mut superuser = PgConnection::connect(server.url()).await.unwrap();
        for sql in [
            "CREATE ROLE admin LOGIN PASSWORD 'admin' CREATEROLE CREATEDB",
            "CREATE DATABASE payment OWNER admin",
        ] {
            superuser.execute(sql).await.unwrap();
        }

        for (service, passwords, words) in [
            ("orders", PASSWORDS, "unknown service"),
            ("order", ["order_owner", "two"], "name of a role"),
            ("order", ["one", "order_service"], "name of a role"),
            ("order", ["one", ""], "empty"),
        ] {
            let output = setup(&address, service, passwords).await;
            let has_words = String::from_utf8_lossy(&output.stderr).contains(words);
            assert!(!output.status.success() && has_words, "{output:?}");
        }
        assert_eq!(role_settings(&mut superuser).await, [""; 0]);

        for service in Service::ALL {
            for passwords in [["old", "older"], PASSWORDS] {
                let output = setup(&address, &service.to_string(), passwords).await;
                let is_clean = output.status.success() && output.stderr.is_empty();
                assert!(is_clean, "{output:?}");
            }
            assert_roles_work(&address, service).await;
        }

        let by_setup = role_settings(&mut superuser).await;
        for service in Service::ALL {
            let reset = format!("ALTER ROLE {service}_service RESET ALL");
            superuser.execute(sqlx::AssertSqlSafe(reset)).await.unwrap();
        }
        create_roles(server.url()).await.unwrap();
        let by_roles = role_settings(&mut superuser).await;
        assert_eq!(by_setup, by_roles, "setup.sql and roles.sql differ");
    });
}

/// Amazon RDS has no superuser, and a role that stands for `REPLICATION`.
#[test]
#[ignore = "slow: make test-all"]
fn documented_pipe_creates_the_connectors_role_or_fails() {
    fixture::run(async {
        let server = LocalPostgres::start(PostgresOptions::default())
            .await
            .unwrap();
        let address = address_of(server.url());
        let mut superuser = PgConnection::connect(server.url()).await.unwrap();
        superuser
            .execute("CREATE ROLE admin LOGIN PASSWORD 'admin' CREATEROLE CREATEDB")
            .await
            .unwrap();
        assert!(setup(&address, "order", PASSWORDS).await.status.success());
        let page = std::fs::read_to_string(root().join("docs/operate/cdc.md")).unwrap();
        let line = page.lines().find(|it| it.contains("--only sql |")).unwrap();
        let psql = postgres_bin().unwrap().join("psql");
        let line = line
            .replace("HOST", &address)
            .replace("psql", r#""$PSQL""#)
            .replacen("tercet", r#""$TERCET""#, 1);
        let pipe = async || {
            Command::new("sh")
                .args(["-c", &line])
                .env("PSQL", &psql)
                .env("PGPASSWORD", "admin")
                .env("TERCET", program("tercet"))
                .output()
                .await
                .unwrap()
        };

        let refused = pipe().await;
        let is_named = String::from_utf8_lossy(&refused.stderr).contains("the right to replicate");
        assert!(!refused.status.success() && is_named, "{refused:?}");
        let as_on_rds =
            "CREATE ROLE rds_replication; GRANT rds_replication TO admin WITH ADMIN OPTION";
        superuser.execute(as_on_rds).await.unwrap();
        for _ in 0..2 {
            let output = pipe().await;
            assert!(output.status.success(), "{output:?}");
        }
        let is_member = sqlx::query_scalar::<_, bool>(
            "SELECT pg_has_role('order_debezium', 'rds_replication', 'MEMBER')",
        );
        assert!(is_member.fetch_one(&mut superuser).await.unwrap());
    });
}

/// The owner can migrate. The service's role can connect to its own database only, and cannot create a table.
async fn assert_roles_work(address: &str, service: Service) {
    let url = |role: &str, password: &str| {
        let mut url =
            reqwest::Url::parse(&format!("postgres://{role}@{address}/{service}")).unwrap();
        url.set_password(Some(password)).unwrap();
        url.to_string()
    };
    let mut migrate = Command::new(program(&format!("{service}-service")));
    let owner = url(&format!("{service}_owner"), PASSWORDS[0]);
    migrate.args(["--migrate", "only", "--migrate-url", &owner]);
    let output = migrate.output().await.unwrap();
    assert!(output.status.success(), "{output:?}");

    let role = format!("{service}_service");
    PgConnection::connect(&url(&role, &role)).await.unwrap_err();
    let mut connection = PgConnection::connect(&url(&role, PASSWORDS[1]))
        .await
        .unwrap();
    connection
        .execute("SELECT FROM outbox_events")
        .await
        .unwrap();
    connection.execute("CREATE TABLE a ()").await.unwrap_err();
    let is_public = "SELECT has_database_privilege('public', current_database(), 'CONNECT')";
    let is_public = sqlx::query_scalar::<_, bool>(is_public);
    assert!(!is_public.fetch_one(&mut connection).await.unwrap());
}
