//! Every rule of the engine, without a broker, a database or a clock.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "test code: a failed expectation is a panic"
)]

mod budgets;
mod cancel;
mod deadline;
mod decisions;
mod definition;
mod endings;
mod epochs;
mod learning;
mod loan;
mod long_waits;
mod lost_fields;
mod operator;
mod random_runs;
mod random_waits;
mod refused_after_pivot;
mod restored;
mod rule_sets;
mod shape;
mod simulation;
mod sleep;
mod stated_budgets;
mod sweep;
mod trip;
mod waits;
