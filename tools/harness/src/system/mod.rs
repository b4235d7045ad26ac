//! A whole system for the duration of one command: private servers unless running ones are given, the stack on
//! them, and an orderly shutdown. `System::supervised` restarts every part that exits.

mod audit;
mod restarts;
mod run;
mod servers;
mod supervisor;

pub(crate) use audit::{all_published, audit};
pub(crate) use run::{Plan, System, run};
pub(crate) use servers::{BrokerKind, ServerOptions};
pub(crate) use servers::{Relay, Servers, show_start};
