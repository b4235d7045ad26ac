//! Events as a caller passes them, and as they are stored.

use std::collections::BTreeMap;

use serde_json::Value;
use uuid::Uuid;

/// An event to store.
#[derive(Debug, Clone, PartialEq)]
pub struct NewEvent {
    /// The event's id: `ce_id` on the topic, by which consumers deduplicate.
    pub event_id: Uuid,
    /// The kind of aggregate, for example `order`.
    pub aggregate_type: String,
    /// The aggregate's id, and the record's key. Consumers get the events of one key in order.
    pub aggregate_id: String,
    /// The event's version: 1 for the aggregate's first event, and one more for each that follows. Increment it under
    /// the aggregate's row lock. A version that exists is rejected with [`Error::VersionTaken`].
    ///
    /// [`Error::VersionTaken`]: crate::Error::VersionTaken
    pub aggregate_version: i64,
    /// The topic that the event is published to.
    pub topic: String,
    /// The event's type, for example the full name of a Protobuf message. It is `ce_type` on the topic.
    pub event_type: String,
    /// The event's body, which must be a JSON object. `occurredAt` is added from the database's clock.
    pub payload: Value,
    /// The event's own headers, for example `traceparent` or `ce_correlationid`. The relay adds the CloudEvents headers
    /// for the other fields.
    pub headers: BTreeMap<String, String>,
}

/// A stored event.
#[derive(Debug, Clone, PartialEq)]
pub struct Appended {
    /// The event's row number in `outbox_events`. Ids are assigned before the commit, so events are not published in
    /// their order.
    pub id: i64,
    /// The event as it was stored. Its payload has `occurredAt`, and equals what consumers get.
    pub event: NewEvent,
}
