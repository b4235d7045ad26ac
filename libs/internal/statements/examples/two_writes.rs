//! Two independent functions write with one statement.
//! `cargo run --example two_writes`
#![allow(clippy::print_stdout, reason = "an example prints")]

use tercet_statements::{Column, Statement};
use tercet_testbed::postgres::TestDatabase;

const SCHEMA: &str =
    "CREATE TABLE orders (id serial, sku text); CREATE TABLE log (id serial, line text)";

fn insert_order(statement: &mut Statement, sku: &str) -> Column<i32> {
    let insert = "placed AS (INSERT INTO orders (sku) VALUES ($1) RETURNING id)";
    statement.with(insert).bind(sku);
    statement.select("(SELECT id FROM placed)")
}

fn log(statement: &mut Statement, line: &str) -> Column<i32> {
    let insert = "logged AS (INSERT INTO log (line) VALUES ($1) RETURNING id)";
    statement.with(insert).bind(line);
    statement.select("(SELECT id FROM logged)")
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let database = TestDatabase::from_sql("statements", &[SCHEMA]).await;
    let mut conn = database.pool().acquire().await?;

    let mut statement = Statement::new();
    let order = insert_order(&mut statement, "tea");
    let line = log(&mut statement, "tea was ordered");
    let results = statement.execute(&mut conn).await?;

    let (order, line) = (results.get(order)?, results.get(line)?);
    println!("one statement: order {order}, and line {line} of the log");
    Ok(())
}
