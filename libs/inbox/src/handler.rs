//! The interface to a service's message handler.

use std::{error::Error, future::Future};

use crate::Envelope;

/// A boxed error of any type.
pub type BoxError = Box<dyn Error + Send + Sync + 'static>;

/// Processes the messages that a [`Consumer`](crate::Consumer) reads.
pub trait Handler: Send + Sync + 'static {
    /// Processes `envelope`, and returns after its effect is committed. May be called again for the same
    /// message at any time, also by two processes concurrently: call [`record`](crate::record) in the transaction
    /// of the effect.
    ///
    /// Runs in a task of its own, which is never cancelled while the process runs. When its partition is
    /// revoked or the consumer shuts down, the consumer waits for it for at most
    /// [`revoke_timeout`](crate::ConsumerOptions::revoke_timeout). After that it runs on, beside the
    /// partition's next owner. So set a timeout for everything that it waits for.
    fn handle(
        &self,
        envelope: Envelope,
    ) -> impl Future<Output = Result<Handled, HandleError>> + Send;

    /// Returns the message's ordering key. Messages of one partition with the same ordering key are processed in order,
    /// others concurrently. The default is the record's key, so that an aggregate's events keep their order. A record
    /// without one gets [`Envelope::ordering_key`].
    fn ordering_key(envelope: &Envelope) -> &str {
        envelope
            .key
            .as_deref()
            .unwrap_or_else(|| envelope.ordering_key())
    }
}

/// The result of a message that needs no further attempt. Its offset is committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Handled {
    /// The message was processed, now or earlier.
    Done,
    /// The message is not meant for this consumer.
    Skipped,
}

/// Why a message was not processed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HandleError {
    /// A later attempt may succeed. The partition is blocked and the message retried until it does: use this
    /// for everything that is not certainly [`Poison`](Self::Poison).
    #[error("processing the message failed")]
    Transient(#[source] BoxError),
    /// No attempt can succeed: the message cannot be decoded, violates a constraint, or names something that
    /// cannot exist. It is moved to the dead letters, and its partition continues.
    #[error("the message can never be processed")]
    Poison(#[source] BoxError),
}
