//! The operators' [`commands`] of `tercet`: their arguments, and what they print.
//!
//! The work is done by [`tercet_client`] (calls to the services), [`tercet_inspect`] (why, audit, doctor),
//! [`tercet_reconcile`] and [`tercet_participant_check`]. The archive and the files of products are in this crate,
//! and `tercet outbox` works on the services' databases through `tercet_outbox`.

mod archive;
mod catalogue;
pub mod commands;
mod outbox_views;

pub use commands::webhook::Webhook;
pub use tercet_participant_check::Participant;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct ReadmeExamples;
