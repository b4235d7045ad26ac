//! One statement of several parts.

use sqlx::{Connection as _, Row as _};
use tercet_statements::Statement;
use tercet_testbed::postgres::{StatementLog, TestDatabase};

const SCHEMA: &str = "CREATE TABLE notes (
    id serial, text text UNIQUE DEFERRABLE INITIALLY DEFERRED)";

fn insert(statement: &mut Statement, name: &str, text: &str) {
    let part = format!("{name} AS (INSERT INTO notes (text) VALUES ($1 || $2) RETURNING *)");
    statement.with(&part).bind(text).bind("!");
}

#[tokio::test]
async fn parts_run_in_the_order_of_their_results_and_the_others_last() {
    let database = TestDatabase::from_sql("statements", &[SCHEMA]).await;
    let log = StatementLog::of(database.pool()).await;
    let mut conn = log.pool().acquire().await.unwrap();
    let mut statement = Statement::new();
    for name in ["a", "b", "c"] {
        insert(&mut statement, name, name);
    }
    let c = statement.select::<i32>("(SELECT id FROM c)");
    let b = statement.select::<String>("(SELECT text FROM b)");
    let results = statement.execute(&mut conn).await.unwrap();
    assert_eq!(results.get(c).unwrap(), 1);
    assert_eq!(results.get(b).unwrap(), "b!");
    Statement::new().execute(&mut conn).await.unwrap();
    assert_eq!(log.take(), ["SELECT"]);

    let notes = sqlx::query_scalar("SELECT text FROM notes ORDER BY id");
    let notes: Vec<String> = notes.fetch_all(&mut *conn).await.unwrap();
    assert_eq!(notes, ["c!", "b!", "a!"]);
}

#[tokio::test]
async fn same_parts_with_other_values_are_prepared_once() {
    let database = TestDatabase::from_sql("statements", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let before = conn.cached_statements_size();
    for text in ["one", "two"] {
        let mut statement = Statement::new();
        insert(&mut statement, "note", text);
        let rows = statement.rows_of(&mut conn, "note").await.unwrap();
        let texts: Vec<String> = rows.iter().map(|row| row.get("text")).collect();
        assert_eq!(texts, [format!("{text}!")]);
    }
    assert_eq!(conn.cached_statements_size(), before + 1);
}

#[tokio::test]
async fn requirement_that_is_not_met_is_an_error() {
    let database = TestDatabase::from_sql("statements", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let mut statement = Statement::new();
    insert(&mut statement, "note", "one");
    statement.require("EXISTS (SELECT FROM note)", "no note");
    statement.require("(SELECT count(*) FROM note) = 2", "not two notes");
    let error = statement.execute(&mut conn).await.unwrap_err();
    assert!(error.to_string().ends_with("not two notes"), "{error}");
}

#[tokio::test]
async fn failed_commit_outside_a_transaction_is_an_error() {
    let database = TestDatabase::from_sql("statements", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await.unwrap();
    let mut statement = Statement::new();
    insert(&mut statement, "a", "same");
    insert(&mut statement, "b", "same");
    let error = statement.execute(&mut conn).await.unwrap_err();
    assert!(error.as_database_error().unwrap().is_unique_violation());
}
