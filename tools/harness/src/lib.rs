//! Runs the whole system on one machine, as real processes: for the demo, for measurements, and for the
//! end-to-end tests. [`stack`] starts it, and [`system`] adds private servers and a supervisor.

#![warn(missing_docs)]

pub mod broker;
mod challenge;
pub mod commands;
pub mod demo;
pub mod history;
pub mod load;
pub mod programs;
pub mod stack;
pub mod system;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
