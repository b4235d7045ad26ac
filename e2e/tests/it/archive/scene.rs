//! Old orders, the command, and all rows of the databases.

use std::{collections::BTreeSet, path::PathBuf, process::Output};

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, PgPool};
use tercet_contracts::order::v1::Order;
use tercet_inspect::models::model;
use tercet_order_model::Service;
use tokio::process::Command;

use crate::fixture::{FINISHES_WITHIN, Fixture, program};

pub(super) const SKU: &str = "E2E-ARCHIVE";

/// They change without any order, have a retention of their own, or are deleted without a line in the file.
const NOT_COMPARED: [&str; 8] = [
    "archived_",
    "idempotency_keys",
    "inbox_",
    "installation",
    "order_history",
    "outbox_partitions",
    "outbox_relays",
    "processor_event",
];

pub(super) async fn finished(fixture: &Fixture, card: &'static str, quantity: i64) -> Order {
    let order = fixture.api.place(card, &[(SKU, quantity)]).await;
    fixture.api.ended(&order.order_id).await
}

pub(super) async fn execute(pool: &PgPool, sql: &str) {
    let executed = sqlx::raw_sql(AssertSqlSafe(sql)).execute(pool).await;
    executed.unwrap_or_else(|error| panic!("{sql}: {error}"));
}

/// The table with a service's part of an order. The others refer to it, so it is archived last.
pub(super) fn main_table(service: Service) -> &'static str {
    let rules = model(service).archive_rules;
    rules.map_or("orders", |it| it.tables.last().unwrap().0)
}

/// Makes everything that exists now 500 days old.
pub(crate) async fn grow_old(fixture: &Fixture) {
    fixture.all_ended(FINISHES_WITHIN).await;
    fixture.published().await;
    for (service, pool) in fixture.pools.iter() {
        let table = main_table(service);
        let older = "created_at = created_at - interval '500 days', updated_at = now() - interval '500 days'";
        execute(pool, &format!("UPDATE {table} SET {older}")).await;
    }
}

pub(super) fn folder(fixture: &Fixture) -> PathBuf {
    fixture.stack.directory().join("old orders")
}

pub(super) async fn tercet(fixture: &Fixture, arguments: &[&str]) -> Output {
    let mut command = Command::new(program("tercet"));
    command.args(arguments).envs(fixture.stack.endpoints());
    command.envs(fixture.service_urls());
    command.kill_on_drop(true).output().await.unwrap()
}

/// The summary of `tercet archive`, or its error.
pub(crate) async fn archive(fixture: &Fixture, option: &str) -> Result<Value, String> {
    let folder = folder(fixture);
    let arguments = [
        "archive",
        "--json",
        option,
        "--to",
        folder.to_str().unwrap(),
    ];
    let output = tercet(fixture, &arguments).await;
    if output.status.success() {
        Ok(serde_json::from_slice(&output.stdout).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

pub(crate) async fn tables(pool: &PgPool) -> Vec<String> {
    let tables = "SELECT tablename::text FROM pg_tables WHERE schemaname = 'public'";
    sqlx::query_scalar(tables).fetch_all(pool).await.unwrap()
}

/// In the form of the archive's lines.
pub(super) async fn stored_rows(fixture: &Fixture) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for (database, pool) in fixture.pools.iter() {
        for table in tables(pool).await {
            if NOT_COMPARED.iter().any(|it| table.starts_with(it)) {
                continue;
            }
            let select = AssertSqlSafe(format!("SELECT to_jsonb(it) FROM {table} it"));
            let rows: Vec<Value> = sqlx::query_scalar(select).fetch_all(pool).await.unwrap();
            let line = |row| json!({ "database": database, "table": table, "row": row });
            lines.extend(rows.into_iter().map(|row| line(row).to_string()));
        }
    }
    lines
}

pub(super) fn archived_rows(fixture: &Fixture) -> BTreeSet<String> {
    let files = std::fs::read_dir(folder(fixture)).unwrap();
    let texts = files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap());
    let text: String = texts.collect();
    let rows = text.lines().map(|line| line.parse::<Value>().unwrap());
    rows.map(|row| row.to_string()).collect()
}
