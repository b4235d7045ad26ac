//! A read from a participant that the caller can do without.

use std::time::Duration;

use tercet_service_kit::client::Peer;
use tokio::time::timeout;
use tonic::{Response, Status, transport::Channel};
use tracing::Span;

/// Longer than any wait, so that a slow answer does not count for the circuit breaker, which the sagas share.
pub(in crate::app) const DEADLINE: Duration = Duration::from_secs(5);

/// `None` if the call fails, or takes longer than `wait_max`.
pub(in crate::app) async fn read_within<T, F: Future<Output = Result<Response<T>, Status>>>(
    wait_max: Duration,
    peer: &Peer,
    span: Span,
    method: &'static str,
    call: impl Fn(Channel) -> F,
) -> Option<T> {
    let read = timeout(wait_max, peer.call_idempotent(span, method, DEADLINE, call));
    Some(read.await.ok()?.ok()?.into_inner())
}
