//! Passes the outcomes on a participant's topic to the saga engine.
//!
//! Kafka delivers at least once, and the topic also has events that are not meant for a saga. For each record:
//!
//! 1. Skip it unless it replies to a command.
//! 2. Give it to the engine, which saves an inbox row and the saga's transition in one transaction.
//! 3. Return, so that the offset can be committed. After a crash before that, the record arrives again, and the inbox
//!    row makes it a duplicate.
//!
//! An error is *transient* if a retry can help, as when the database is unavailable. It is *poison* if the record can
//! never be applied. Such a record is moved to the dead letters, so that it does not block its partition.

use std::panic::resume_unwind;

use tercet_inbox::{BoxError, Envelope, HandleError, Handled};
use tercet_protocol::command::{INFO, OUTCOME_HEADER};
use tercet_telemetry::{
    propagation,
    spans::{self, KeyValue},
};
use tracing::{Instrument as _, Span};
use uuid::Uuid;

use crate::{Delivery, Engine, Error, OutcomeEvent};

/// An event of this type replaces one that an operator has discarded from an outbox. Then the outcome will not come by
/// Kafka.
const DISCARDED: &str = "tercet.events.v1.EventDiscarded";

/// The orchestrator implements this trait to say which replies on its participants' topics it expects.
pub trait Replies: Sync {
    /// Returns whether a saga can read events of this type. Unknown progress is skipped; an unknown outcome is a dead
    /// letter.
    fn is_known(&self, event_type: &str) -> bool;

    /// Returns whether a reply with this record key is valid although its saga does not exist. If not, it is a dead
    /// letter.
    fn needs_no_saga(&self, key: Option<&str>) -> impl Future<Output = sqlx::Result<bool>> + Send;
}

/// A record that has one of these errors can never be processed.
#[derive(Debug, thiserror::Error)]
enum Poison {
    #[error("{0} is missing or not a UUID")]
    NoId(&'static str),
    #[error("an outcome of a saga that does not exist: {0}")]
    UnknownSaga(Uuid),
}

/// Applies a record to its saga. One without `ce_commandid` is no reply, and is skipped.
pub async fn consume(
    engine: &Engine,
    replies: &impl Replies,
    envelope: Envelope,
) -> Result<Handled, HandleError> {
    let Some(command_id) = envelope.command_id() else {
        return Ok(Handled::Skipped);
    };
    let saga_id = envelope.saga_id();
    let saga_id = saga_id.ok_or_else(|| poison(Poison::NoId("ce_sagaid")))?;
    let event_type = envelope.ce_type().unwrap_or_default();
    if event_type == DISCARDED {
        let resent = engine.ask_now(saga_id, command_id).await;
        return resent.map(|()| Handled::Done).map_err(transient);
    }
    let outcome_header = envelope.headers.get(OUTCOME_HEADER);
    let is_progress = outcome_header.is_some_and(|value| value == INFO);
    if is_progress && !replies.is_known(event_type) {
        return Ok(Handled::Skipped);
    }
    let event_id = envelope.ce_id();
    let event_id = event_id.ok_or_else(|| poison(Poison::NoId("ce_id")))?;
    let span = span(&envelope, event_id, saga_id);
    let outcome = OutcomeEvent {
        event_id,
        event_type: event_type.to_owned(),
        saga_id,
        command_id: command_id.to_owned(),
        payload: envelope.payload,
        headers: envelope.headers,
    };
    let key = envelope.key.as_deref();
    apply(engine, replies, outcome, key).instrument(span).await
}

async fn apply(
    engine: &Engine,
    replies: &impl Replies,
    outcome: OutcomeEvent,
    key: Option<&str>,
) -> Result<Handled, HandleError> {
    let saga_id = outcome.saga_id;
    match engine.outcome(outcome).await {
        // The last three wrote no inbox row: the saga gets the outcome again when it resends its
        // command. The offset is committed, so that one bad row does not block the partition.
        Ok(
            Delivery::Applied
            | Delivery::Duplicate
            | Delivery::Late
            | Delivery::Early
            | Delivery::Unrunnable
            | Delivery::OtherSteps,
        ) => Ok(Handled::Done),
        Ok(Delivery::UnknownSaga) => match replies.needs_no_saga(key).await {
            Ok(true) => Ok(Handled::Skipped),
            Ok(false) => Err(poison(Poison::UnknownSaga(saga_id))),
            Err(error) => Err(transient(error)),
        },
        Err(error @ Error::Unreadable { .. }) => Err(poison(error)),
        // The inbox counts panics, and moves a message that causes too many to the dead letters.
        Err(Error::Aborted(ended)) if ended.is_panic() => resume_unwind(ended.into_panic()),
        Err(error) => Err(transient(error)),
    }
}

fn span(envelope: &Envelope, event_id: Uuid, saga_id: Uuid) -> Span {
    let span = tracing::info_span!(
        "process",
        otel.kind = "consumer",
        tercet.message.id = %event_id,
        tercet.saga.id = %saga_id,
        tercet.command.id = envelope.command_id(),
    );
    if envelope.is_redriven {
        // The original trace ended long ago: link it, and stay in the trace of the redrive.
        propagation::add_link(&span, &envelope.headers);
    } else {
        propagation::set_parent(&span, &envelope.headers);
    }
    spans::describe(&span, |span| {
        span.update_name(format!("process {}", envelope.topic));
        span.set_attributes(attributes(envelope, event_id, saga_id));
    });
    span
}

/// Returns the span's attributes, which are named by OpenTelemetry's conventions for messaging.
fn attributes(envelope: &Envelope, event_id: Uuid, saga_id: Uuid) -> [KeyValue; 10] {
    let text = |name: &'static str, value: &str| KeyValue::new(name, value.to_owned());
    [
        text("messaging.system", "kafka"),
        text("messaging.operation.name", "process"),
        text("messaging.operation.type", "process"),
        text("messaging.destination.name", &envelope.topic),
        text(
            "messaging.destination.partition.id",
            &envelope.partition.to_string(),
        ),
        text(
            "messaging.kafka.message.key",
            envelope.key.as_deref().unwrap_or_default(),
        ),
        KeyValue::new("messaging.kafka.offset", envelope.offset),
        text("messaging.message.id", &event_id.to_string()),
        text("messaging.message.conversation_id", &saga_id.to_string()),
        text(
            "cloudevents.event_type",
            envelope.ce_type().unwrap_or_default(),
        ),
    ]
}

fn poison(error: impl Into<BoxError>) -> HandleError {
    HandleError::Poison(error.into())
}

fn transient(error: impl Into<BoxError>) -> HandleError {
    HandleError::Transient(error.into())
}
