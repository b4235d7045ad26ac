//! The card processor: the port that the use cases call, and its HTTP adapter.

mod client;
mod errors;
mod http;
mod notes;
mod pace;
mod permissions;
mod port;
mod redact;
mod wire;

// An order's path ends here. The other subjects have folders.
mod disputes;

pub(crate) use client::InvalidGateway;
pub(crate) use disputes::events::{InvalidWebhook, read_webhook};
pub(crate) use http::HttpProcessor;
pub(crate) use notes::with_notes;
pub(crate) use port::{CardKind, Failure, FailureCause, Gateway, IntentRequest};
pub(crate) use port::{
    CreatedRefund, HoldCall, HoldState, Intent, IntentId, IntentState, Intervals, NewRefund,
};
