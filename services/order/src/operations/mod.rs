//! The functions for operators, and webhooks. No order needs them, and the modules that place orders never use them.
//!
//! Each folder has the layers of the service, with the same names and the same rule.

pub(crate) mod bulk_jobs;
pub(crate) mod catalogue;
pub(crate) mod dead_letters;
pub(crate) mod history;
pub(crate) mod reports;
pub(crate) mod sagas;
pub(crate) mod webhooks;
