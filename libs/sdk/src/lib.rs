#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod abandoned;
mod action;
mod arguments;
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
mod report;
mod restore;
mod retention;
mod running;
mod saga;
mod schema;
mod service;
mod start;
mod startup;
mod stop;
#[cfg(feature = "testing")]
pub mod testing;
mod topic;
mod transport;
pub mod untyped;
mod wait;
mod waits;

pub use action::{Action, Outcome, Planned};
pub use command::Results;
pub use config::Config;
pub use deployment::{Deployment, Gap};
pub use error::{Error, ErrorKind, OtherData, Result};
pub use fault_point::{InjectedFault, fault_point};
pub use local::Local;
pub use participant::{Call, Decided, Handler, Outside, OutsideCall};
pub use report::Report;
pub use running::Running;
pub use service::Service;
pub use start::Started;
pub use wait::Wait;

pub use serde_json::{self, Value, json};
pub use sqlx;
pub use tercet_saga::{Failure, Otherwise, Saga, Status, Step, StepRef, Timing};
pub use tercet_saga_postgres::admin::{LogLine, SagaView, Selection};
pub use tercet_statements::solo::Isolation;
pub use tokio;
pub use uuid::Uuid;

#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/sdk-steps.md")]
struct StepsGuide;
