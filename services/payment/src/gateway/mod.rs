//! The card processor: the port that the use cases call, and its HTTP adapter.

mod client;
mod disputes;
mod errors;
mod events;
mod http;
mod notes;
mod pace;
mod permissions;
mod port;
mod redact;
mod wire;

pub use client::{API_VERSION, InvalidGateway};
pub use events::{InvalidWebhook, read_webhook};
pub use http::HttpGateway;
pub(crate) use notes::with_notes;
pub use notes::with_request_id;
pub use port::{
    CreatedRefund, Failure, Gateway, HoldCall, HoldState, Intent, IntentId, IntentOptions,
    IntentState, Intervals, NewIntent, NewRefund, UnknownCause,
};

#[doc(hidden)]
pub use crate::compat::gateway::*;
