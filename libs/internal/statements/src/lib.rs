//! Fewer statements for a PostgreSQL transaction, with [sqlx](https://docs.rs/sqlx), which has no pipelining.
//!
//! | type | saves |
//! |---|---|
//! | [`Statement`] | A round trip for each write. Several libraries add their writes to one statement, and each keeps its own SQL. |
//! | [`BatchPool`] | The `SET LOCAL`s with which a transaction for sets of rows gets generic plans that use indexes. |
//!
//! # One statement
//!
//! Each part is one or more CTEs, with placeholders from `$1`. The caller sends them together, and each library reads
//! its results.
//!
//! ```rust,no_run
//! use tercet_statements::Statement;
//!
//! async fn place_order(conn: &mut sqlx::PgConnection) -> sqlx::Result<()> {
//!     let mut statement = Statement::new();
//!     statement.with("placed AS (INSERT INTO orders (sku) VALUES ($1) RETURNING id)").bind("tea");
//!     let id = statement.select::<i64>("(SELECT id FROM placed)");
//!
//!     statement.with("taken AS (UPDATE stock SET units = units - $2 WHERE sku = $1 RETURNING sku)").bind("tea").bind(2);
//!     statement.require("EXISTS (SELECT FROM taken)", "the SKU has no stock row");
//!
//!     let id = statement.execute(conn).await?.get(id)?;
//!     Ok(())
//! }
//! ```
//!
//! The parts share one snapshot, so a read that must see what another transaction committed during a lock wait needs a
//! later statement. The text depends only on the parts, so each combination is prepared once for a connection.
//! `tercet_outbox::enqueue_in` and `tercet_command_guard::keep_outcomes_in` are such parts.
//!
//! # Connections for batches
//!
//! A statement over `unnest($1)` is planned again for each call, which takes as long as its work. A generic plan avoids
//! that. But if it is made while a table is small, it scans that table, also after it has grown. So [`begin_for`]
//! forces generic plans and turns sequential scans off, with four `SET LOCAL`s.
//!
//! A [`BatchPool`] opens a few connections that have these settings from their start. Lists and searches use the pool
//! beside it, and are planned as usual.
//!
//! A `BatchPool` falls back to `SET LOCAL` if all its connections are in use, if the pool has fewer than 8, or if a
//! pooler drops or refuses the startup parameter `options`. [`SidePool`] opens such connections with any settings.
//!
//! At the server's connection limit, sqlx lets a caller wait for a new connection although others have become idle.
//! [`acquire`] takes an idle one after 300 ms, and so do `begin_for` and both pools.
//!
//! # Transactions for an application's code
//!
//! Code that was not written for a batch needs a transaction of its own, with the database's settings. The module
//! [`solo`] runs such transactions beside the libraries' statements, retries them after a conflict, and divides a pool
//! among them.
//!
//! # Queries that are planned for their values
//!
//! [`fetch_unprepared`] runs a query whose best plan depends on its parameters, such as a list with optional filters.
//! It is safe behind a connection pooler, for two more round trips.

#![warn(missing_docs)]

mod acquire;
mod pool;
mod side_pool;
pub mod solo;
mod statement;
mod transient;
mod unprepared;

pub use acquire::acquire;
pub use pool::{BatchPool, begin_for};
pub use side_pool::{SidePool, is_option_refused};
pub use statement::{Column, Part, Results, Statement};
pub use transient::is_transient;
pub use unprepared::fetch_unprepared;
