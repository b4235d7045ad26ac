//! What `tercet doctor` and the rules over a finished order have found, as JSON and for people.

mod check;
mod customers;
mod report;
pub mod rule;
mod webhooks;

pub use check::{Check, Level, Purpose};
pub use customers::customer_rights;
pub use report::Report;
pub use webhooks::webhook_problem;
