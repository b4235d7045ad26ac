//! Measures the system under load.
//!
//! `customers` place orders, each customer one at a time, and `traffic` places them at independent `arrivals`.
//! Latency ends when the client has the result; `finished_orders` reads it from the topic where no client waits.
//! `usage` and `database` read what the system used. `report` has the result of customers, and `summary` that of traffic. `sql_baseline` and `peer`
//! measure other ways to do the same work. `bench` runs scenarios, and compares their results with the targets.

mod arrivals;
pub(crate) mod bench;
mod calls;
mod comparisons;
mod cpu_time;
mod customers;
mod database;
mod finished_orders;
mod peer;
mod percentiles;
mod report;
mod round;
mod run;
mod setup;
mod sql_baseline;
mod summary;
mod traffic;
mod usage;

pub(crate) use comparisons::Comparisons;
pub(crate) use database::Writes;
pub(crate) use percentiles::Percentiles;
pub use report::{Cost, Report};
pub use round::Round;
pub use run::run;
pub(crate) use run::{run_rate, run_with};
pub(crate) use setup::Setup;
pub(crate) use sql_baseline::SqlBaseline;
