//! `tercet lab`: each lab runs naive code and protected code under the same fault, on a real PostgreSQL.
//! The exceptions are `choreography` and `event-sourcing`, which each compare two designs that both work.
//!
//! `labs` has one file for each lab. `kit` has what they share: forced races and crashes, a broker, a card processor,
//! and a small saga. The protected sides run the crate `mini`. docs/learn/README.md leads through the labs.

#![warn(missing_docs)]

mod command;
mod kit;
mod lab;
mod labs;
mod report;

pub use command::Arguments;
