//! Messages that cannot be processed, and how an operator lists and redrives them.

mod query;
mod redrive;
mod store;

pub use query::{DeadLetter, Entry, find, list, log};
pub use redrive::{OperatorAction, Redriven, redrive};
pub(crate) use store::{count, store};

#[allow(deprecated, reason = "the former name keeps working")]
#[doc(hidden)]
pub use crate::compat::Wish;
