//! What the labs share. The broker and the card processor are tables, which are written outside the service's
//! transactions. So a lab can force their faults, and read every result with SQL.

pub(crate) mod broker;
mod database;
mod faults;
pub(crate) mod other_product;
pub(crate) mod processor;
pub(crate) mod shop;

pub(crate) use database::{Db, Server};
pub(crate) use faults::{Pause, crash_if, crash_now, crashes, race};
