//! `tercet outbox` and `tercet inbox` with `--database-url`, without the shop.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use sqlx::AssertSqlSafe;
use tercet_outbox::SCHEMA;
use tercet_testbed::{
    eventually, kafka,
    postgres::{self, TestDatabase},
};
use tokio::process::Command;
use uuid::Uuid;

use crate::{
    console::onboarding::{NAMES, Services},
    fixture::{self, SDK_SCHEMA, SOON, program},
};

fn tercet(line: &str) -> Command {
    let mut command = Command::new(program("tercet"));
    command.args(line.split(' ')).arg("--json");
    command.env("USER", "ann").kill_on_drop(true);
    command
}

fn on(url: &str, line: &str) -> Command {
    let mut command = tercet(line);
    command.args(["--database-url", url]);
    command
}

/// Checks the exit code, and that stderr has `words` and no password. Returns stdout.
async fn ends(command: &mut Command, exit: i32, words: &str) -> Value {
    let output = command.output().await.unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(exit), "{command:?}: {stderr}");
    assert!(
        stderr.contains(words) && !stderr.contains("hunter2"),
        "{stderr}"
    );
    serde_json::from_slice(&output.stdout).unwrap_or_default()
}

async fn execute(database: &TestDatabase, schema: &str, sql: &str) {
    let sql = format!(
        "BEGIN; CREATE SCHEMA IF NOT EXISTS \"{schema}\"; SET LOCAL search_path = \"{schema}\"; {sql}; COMMIT"
    );
    sqlx::raw_sql(AssertSqlSafe(sql))
        .execute(database.pool())
        .await
        .unwrap();
}

#[test]
fn quarantined_events_are_decided_in_any_schema() {
    fixture::run(async {
        for (schema, option) in [
            ("public", None),
            (SDK_SCHEMA, None),
            ("My Shop", Some("--schema=My Shop")),
        ] {
            let database = TestDatabase::from_sql("own", &[]).await;
            let (first, second) = (Uuid::now_v7(), Uuid::now_v7());
            let events = format!(
                "{SCHEMA}
                 SELECT outbox_append(id::uuid, 'account', id, 1, 't', 'Opened', '{{}}', NULL)
                   FROM unnest(ARRAY['{first}', '{second}']) AS id;
                 UPDATE outbox_pending SET quarantined_at = now(), last_error = 'too large'"
            );
            execute(&database, schema, &events).await;
            let run = async |line: &str, exit: i32, words: &str| {
                ends(on(database.url(), line).args(option), exit, words).await
            };
            let listed = run("outbox list", 0, "backlog: 2 unpublished").await;
            assert_eq!(listed[1]["event_id"], json!(second));
            assert_eq!(listed[1]["last_error"], "too large");
            for (verb, id, decision) in [
                ("requeue", first, "REQUEUED"),
                ("discard", second, "DISCARDED"),
            ] {
                let line = format!("outbox {verb} {id} --reason fixed");
                assert_eq!(run(&line, 0, "").await["decision"], decision);
                run(&line, 3, "no quarantined event").await;
            }
            assert_eq!(run("outbox list", 0, "").await, json!([]));
        }
    });
}

#[test]
fn wrong_database_schema_role_or_url_is_explained() {
    fixture::run(async {
        postgres::create_roles(&postgres::server_url())
            .await
            .unwrap();
        let database = TestDatabase::from_sql("own", &[SCHEMA]).await;
        let (url, stranger) = (database.url(), database.url_as("order_service"));
        execute(&database, SDK_SCHEMA, SCHEMA).await;
        let address = postgres::address_of(url);
        let wrong_login = format!("postgres://nobody:hunter2@{address}/none");
        let malformed = format!("postgres://nobody:a/hunter2@{address}/none");
        for (url, line, exit, words) in [
            (url, "inbox list", 3, "has no inbox"),
            (url, "outbox list", 2, "schemas: public, tercet_sdk"),
            (url, "outbox list --schema typo", 2, "--schema NAME"),
            (url, "outbox list --schema tercet_sdk", 0, "backlog: none"),
            (url, "outbox republish --service order", 2, "--service"),
            (stranger.as_str(), "outbox list --schema public", 4, "GRANT"),
            (
                stranger.as_str(),
                "outbox list --schema tercet_sdk",
                4,
                "GRANT",
            ),
            (wrong_login.as_str(), "inbox list", 5, "cannot connect"),
            (malformed.as_str(), "outbox list", 2, "%2F"),
        ] {
            ends(&mut on(url, line), exit, words).await;
        }

        let history = "CREATE TABLE _sqlx_migrations AS
            SELECT 20260101::bigint AS version, true AS success, 'x'::bytea AS checksum";
        execute(&database, "public", history).await;
        let mut as_shop = tercet("outbox republish --dry-run --service order");
        as_shop
            .env("ORDER_DATABASE_URL", url)
            .env("DATABASE_URL", url);
        for words in ["migrations of another program", "add --database-url"] {
            ends(&mut as_shop, 1, words).await;
        }
    });
}

#[test]
fn sdk_service_redrives_and_republishes_on_command() {
    fixture::run(async {
        let (prefix, mut databases) = (kafka::unique("own"), BTreeMap::new());
        for name in NAMES {
            databases.insert(name, TestDatabase::from_sql(name, &[]).await);
        }
        let start = async || Services::on(&prefix, |name| databases[name].url().to_owned()).await;
        start().await.stop().await;
        let staff = &databases["staff"];
        let run = async |line: &str, exit: i32, words: &str| {
            ends(&mut on(staff.url(), line), exit, words).await
        };
        let (event, topic) = (Uuid::now_v7(), format!("{prefix}.crm.events.v1"));
        // The second is a reply without a saga's id.
        let rows = format!(
            "INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, payload, headers, error)
             VALUES ('{prefix}.staff', 't', 0, 0, 'body', '{{}}', 'bad'),
                    ('{prefix}.staff', 't', 0, 1, 'body', jsonb_build_object('ce_commandid', 'c'), 'bad');
             SELECT outbox_append('{event}', 'account', 'a', 1, '{topic}', 'Opened', '{{}}', NULL);
             DELETE FROM outbox_pending"
        );
        execute(staff, SDK_SCHEMA, &rows).await;
        let listed = run("inbox list --limit 1", 0, "there are more").await;
        assert_eq!(listed[0]["dead_letter_id"], 2);
        run("inbox redrive 3 --reason fixed", 3, "does not exist").await;
        run("inbox redrive 1 --reason fixed --wait 1", 5, "stays stored").await;

        let (redriven, _, services) = tokio::join!(
            run("inbox redrive 1 --reason fixed --wait 600", 0, ""),
            run("inbox redrive 2 --reason fixed --wait 600", 4, "ce_sagaid"),
            Box::pin(async {
                eventually("the requests are stored", SOON, async || {
                    let log = sqlx::query("SELECT FROM tercet_sdk.dead_letter_log");
                    (log.fetch_all(staff.pool()).await.unwrap().len() == 3).then_some(())
                })
                .await;
                start().await
            })
        );
        assert!(redriven[0]["redrive_time"].is_string(), "{redriven}");
        assert_eq!(run("inbox list", 0, "").await, listed);
        let shown = run("inbox show 2", 0, "").await;
        assert_eq!(shown["payload"], "body");
        assert_eq!(shown["log"][2]["entry"], "POISON");

        let summaries = run("outbox republish --yes --wait 600", 0, "").await;
        assert_eq!(summaries[0]["republished"], 1);
        assert!(!kafka::read_all(&topic).await.is_empty());

        let mut by_api = tercet("inbox list");
        by_api.env("TERCET_ORDER_URL", services.staff.url());
        ends(&mut by_api, 1, "add --database-url").await;
        services.stop().await;
    });
}
