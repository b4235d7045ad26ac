//! The demo: thirteen orders, one for each way in which an order can finish, placed in the real system.
//!
//! `scenarios` has a file for each order: what happens to it, and how it must finish. `scenario_run` has the
//! actions of a scenario, `facts` reads what is stored about its order, and `report` prints the result. The
//! scenarios run concurrently: each checks its own order only, and no two need the same stock. Only the one
//! that kills a service runs after the others.

mod clients;
#[cfg(feature = "console")]
mod console;
mod facts;
#[cfg(feature = "console")]
mod playground;
mod ports;
pub(crate) mod report;
mod retry;
mod run;
mod scenario_run;
mod scenarios;
mod suggestions;
mod traces;

pub use run::run;
pub(crate) use run::{Options, run_with};
pub(crate) use scenarios::names as scenario_names;
pub use tercet_inspect::ending::Check;

use tercet_inspect::ending;
