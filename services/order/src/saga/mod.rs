//! The sagas of an order: their definitions, their engine, and the participants that they command.
//!
//! [`place`], [`cancel`] and [`returns`] list the steps, and [`commands`] says what each step sends. These do no IO.

pub(crate) mod cancel;
pub(crate) mod commands;
mod consumer;
mod data;
mod engine;
pub(crate) mod local_steps;
mod participants;
pub(crate) mod place;
pub(crate) mod reply;
pub(crate) mod reply_check;
pub(crate) mod table;
#[cfg(test)]
pub(crate) mod tests;

// An order's path ends here. The other subjects have folders.
pub(crate) mod after_sale {
    pub(crate) mod balance;
    pub(crate) mod returns;
}
pub(crate) mod disputes {
    pub(crate) mod payment_reports;
}

pub(crate) use consumer::Outcomes;
pub(crate) use data::{Lifetimes, Placing, Returning};
pub(crate) use disputes::payment_reports::PaymentReports;
pub(crate) use engine::{engine_builder, in_current_trace, link_to_placing};
pub(crate) use participants::Services;
