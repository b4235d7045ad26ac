//! What `tercet doctor` and the rules over a finished order have found, as JSON and for people.

mod check;
mod report;
pub mod rule;

pub use check::{Check, Level, Purpose};
pub use report::Report;
