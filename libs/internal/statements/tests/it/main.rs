//! Statements and batch pools on PostgreSQL.
#![allow(clippy::unwrap_used, reason = "tests")]

mod pool;
mod statement;
