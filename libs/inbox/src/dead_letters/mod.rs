//! This module lists, redrives and discards dead letters, which are the messages that a consumer could not process.

mod query;
mod redrive;
mod requests;
mod store;

pub use query::{DeadLetter, Entry, find, list, list_summaries, log};
pub use redrive::{AGE_MAX, OperatorAction, Redriven, discard, redrive};
pub use requests::{RedriveRequest, request_redrive};
pub(crate) use requests::{redrive_requested, requested};
pub(crate) use store::{count, store};
