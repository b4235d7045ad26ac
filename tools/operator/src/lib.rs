//! The operators' [`commands`] of `tercet`: their arguments, and what they print.
//!
//! The work is done by [`tercet_client`] (calls to the services), [`tercet_inspect`] (why, audit, doctor),
//! [`tercet_reconcile`] and [`tercet_participant_check`]. The archive and the files of products are in this crate,
//! and `tercet outbox` works on the services' databases through `tercet_outbox`.
//!
//! What `tercet topic create` does:
//!
//! ```rust,no_run
//! use tercet_inspect::topics;
//!
//! async fn create_topics() -> anyhow::Result<Vec<String>> {
//!     topics::create_missing("127.0.0.1:19092", "tercet", topics::DEFAULT_PARTITIONS).await?;
//!     Ok(topics::names("tercet").into())
//! }
//! ```

mod archive;
mod catalogue;
pub mod commands;
mod outbox_views;

pub use commands::webhook::Webhook;
pub use tercet_participant_check::Participant;
