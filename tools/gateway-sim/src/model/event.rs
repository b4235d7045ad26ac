//! An event: an intent, a refund or a dispute as it was after one change.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

/// The version of Stripe's API that the simulator imitates.
pub(crate) const API_VERSION: &str = "2026-08-26.dahlia";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) created: i64,
    object: Value,
    /// Null if no request has caused it.
    #[serde(default)]
    request: Value,
}

impl Event {
    /// `at_ms` may be in the future: IDs sort by it, and readers stop at [`Event::first_id_after`].
    pub(crate) fn new(kind: &str, object: Value, at_ms: i64) -> Self {
        Self {
            id: format!("evt_{at_ms:013}{}", Uuid::now_v7().simple()),
            kind: kind.to_owned(),
            created: at_ms / 1_000,
            object,
            request: Value::Null,
        }
    }

    /// It was caused by a request, with or without an idempotency key.
    pub(crate) fn of_request(mut self, key: Option<&str>) -> Self {
        let id = format!("req_{}", Uuid::now_v7().simple());
        self.request = json!({"id": id, "idempotency_key": key});
        self
    }

    /// Sorts after the ID of every event that has happened by `now_ms`.
    pub(crate) fn first_id_after(now_ms: i64) -> String {
        format!("evt_{:013}", now_ms.saturating_add(1))
    }

    /// The object in Stripe's format.
    pub(crate) fn render(&self) -> Value {
        json!({
            "id": self.id,
            "object": "event",
            "api_version": API_VERSION,
            "created": self.created,
            "data": {"object": self.object},
            "livemode": false,
            "request": self.request,
            "type": self.kind,
        })
    }
}
