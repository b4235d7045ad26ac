//! A role without privileges sees whether a failover can lose commits.

use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_testbed::{
    eventually,
    local::{LocalPostgres, PostgresOptions, free_port, postgres_bin},
};
use tokio::process::Command;

use super::command::doctor;
use crate::fixture::{self, SOON};

#[test]
#[ignore = "slow: make test-all"]
fn asynchronous_standby_is_a_warning() {
    fixture::run(async {
        let server = LocalPostgres::start(PostgresOptions::default())
            .await
            .unwrap();
        let mut admin = PgConnection::connect(server.url()).await.unwrap();
        let mut run = async |sql: &str| {
            let statement = sqlx::raw_sql(AssertSqlSafe(sql));
            statement.execute(&mut admin).await.unwrap();
        };
        run("CREATE ROLE reader LOGIN PASSWORD 'reader'").await;
        let variables = variables(
            &tercet_testbed::postgres::url_of(server.url(), "postgres", Some("reader")).unwrap(),
        );
        let variables: Vec<_> = variables
            .iter()
            .map(|(name, value)| (&**name, &**value))
            .collect();
        let ask = async || doctor(&["--for", "running"], &variables).await;
        let becomes = async |level, words: &str| {
            eventually(words, SOON, async || {
                ask()
                    .await
                    .has(level, "order replication", &[words])
                    .then_some(())
            })
            .await;
        };
        ask().await.assert_silent_about("order replication");

        // It receives the log as a standby does.
        let folder = tempfile::tempdir().unwrap();
        let mut standby = Command::new(postgres_bin().unwrap().join("pg_receivewal"));
        let url = format!("{}?application_name=standby", server.url());
        standby
            .args(["--synchronous", "--dbname", &url, "--directory"])
            .arg(folder.path());
        let _standby = standby.kill_on_drop(true).spawn().unwrap();
        becomes("WARNING", "synchronous_standby_names is empty").await;

        run("ALTER ROLE reader SET synchronous_commit = local").await;
        run("ALTER SYSTEM SET synchronous_standby_names = 'standby'").await;
        run("SELECT pg_reload_conf()").await;
        becomes("WARNING", "synchronous_commit is local").await;
        run("SET synchronous_commit = local").await;
        run("ALTER ROLE reader RESET synchronous_commit").await;
        becomes("OK", "synchronous to standby").await;
    });
}

/// Everything but the order database is at a closed port.
fn variables(order_database: &str) -> Vec<(String, String)> {
    let closed = format!("127.0.0.1:{}", free_port());
    let mut variables = vec![
        ("KAFKA_BROKERS".to_owned(), closed.clone()),
        ("PAYMENT_GATEWAY_URL".to_owned(), format!("http://{closed}")),
    ];
    for service in tercet_order_model::Service::ALL {
        let url = match service {
            tercet_order_model::Service::Order => order_database.to_owned(),
            _ => format!("postgres://{closed}"),
        };
        variables
            .extend(["DATABASE_URL", "MIGRATE_URL"].map(|it| (service.variable(it), url.clone())));
        variables
            .extend(["GRPC_ADDR", "ADMIN_ADDR"].map(|it| (service.variable(it), closed.clone())));
    }
    variables
}
