//! The released names of `gateway`.

mod adapter;
mod failure;
mod http;
mod port;

pub use self::{
    failure::{Failure, UnknownCause, UnknownCause as Silence},
    http::HttpGateway,
    port::{Gateway, IntentOptions, NewIntent},
};
use crate::gateway::{CreatedRefund, with_notes};

/// Renamed to [`CreatedRefund`].
#[deprecated(since = "0.1.1", note = "renamed to `CreatedRefund`")]
pub type Refunded = CreatedRefund;

/// Awaits a call of the gateway. Also returns the processor's ID of its last request, if that was answered.
pub async fn with_request_id<T>(call: impl Future<Output = T>) -> (T, Option<String>) {
    let (answer, notes) = with_notes(call).await;
    (answer, notes.request_id)
}
