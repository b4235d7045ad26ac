//! `tercet recover`: finds what a restored or failed-over database has lost, and ends each case.
//!
//! It reads the topics, the card processor and the databases into the `facts` of each order, and makes a `plan` of the
//! next steps. `record` logs them in the order database, and does those that change only that database. `execute`
//! does the others: it calls the services, and writes what a payment has lost directly to the payment database.
//! The run reads again until no step is left. Its only state is in the services' databases.
//! Every step has one effect however often it runs, so a run can be interrupted and repeated.
//!
//! `tercet detach` is for a copy that runs beside its original.

mod command;
mod detach;
mod execute;
mod facts;
mod guards;
mod mark;
mod plan;
mod processor;
mod record;
mod report;
mod run;
mod services;
mod sessions;
mod step;
mod topics;
mod unmark;

pub use command::Recover;
pub use detach::Detach;
