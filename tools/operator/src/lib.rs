//! The operators' [`commands`] of `tercet`: their arguments, and what they print.
//!
//! The work is done by [`tercet_client`] (calls to the services), [`tercet_inspect`] (why, audit, doctor) and
//! [`tercet_reconcile`]. Only the archive, the files of products and the check of a participant are in this crate.

mod archive;
mod catalogue;
pub mod commands;
mod compat;
mod outbox_views;
mod participant_check;

pub use commands::webhook::Webhook;
pub use compat::*;
pub use participant_check::Participant;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
