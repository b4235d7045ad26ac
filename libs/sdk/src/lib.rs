#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod abandoned;
mod action;
pub mod admin;
mod command;
mod config;
mod database;
mod deployment;
mod error;
mod fault_point;
mod installation;
mod local;
mod orchestrator;
mod participant;
pub mod protocol;
mod report;
mod retention;
mod running;
mod schema;
mod service;
mod start;
mod startup;
#[cfg(feature = "testing")]
pub mod testing;
mod topic;
mod transport;
mod waits;

pub use action::{Action, Outcome, Planned, Undo};
pub use command::{Command, Reply, Results, Sql};
pub use config::Config;
pub use deployment::{Deployment, Gap};
pub use error::{Error, ErrorKind, OtherData, Result};
pub use fault_point::{InjectedFault, fault_point};
pub use local::Local;
pub use participant::{Call, Decided, Decision, Handler, Outside, OutsideCall};
pub use report::Report;
pub use running::Running;
pub use service::Service;
pub use start::Started;

pub use serde_json::{self, Value, json};
pub use sqlx;
pub use tercet_saga::{Failure, Saga, Status, Step, Timing};
pub use tercet_saga_postgres::admin::{LogLine, SagaView, Selection};
pub use tercet_statements::solo::Isolation;
pub use tokio;
pub use uuid::Uuid;
