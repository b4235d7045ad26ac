//! `tercet recover`: finds what a restored or failed-over database has lost, and ends each case.
//!
//! It keeps no state of its own. It reads the topics, the card processor and the databases into the `facts` of each
//! order, makes a `plan` of the next steps, has the services `execute` them, and reads again until no step is left.
//! Every step has one effect however often it runs, so a run can be interrupted and repeated.

mod command;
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
mod step;
mod topics;

pub use command::Recover;
