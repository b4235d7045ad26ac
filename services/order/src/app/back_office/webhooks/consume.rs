//! A consumer of the order topic, to copy: the inbox row and the effect share a transaction, so an event that Kafka
//! delivers twice is queued once.

use serde_json::{Value, json};
use tercet_crash_point::durable;
use tercet_inbox::{BoxError, Envelope, HandleError, Handled, Handler, Seen};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::Webhooks;
use crate::{
    gateway::back_office::webhooks::is_order_event,
    store::back_office::webhooks::{self as store, CONSUMER, Event},
};

impl Handler for Webhooks {
    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        self.note_lag(&envelope);
        let kind = envelope.ce_type().unwrap_or_default();
        // Any other event is recorded in the inbox even if no endpoint wants it, so that it never counts as missed.
        if !is_order_event(kind) {
            return Ok(Handled::Skipped);
        }
        let wanting = self
            .endpoints
            .iter()
            .filter(|(endpoint, _)| endpoint.wants(kind));
        let (names, signals): (Vec<_>, Vec<_>) = wanting
            .map(|(endpoint, signal)| (endpoint.name.as_str(), signal))
            .unzip();
        let event = read(&envelope)
            .ok_or_else(|| HandleError::Poison("not a valid event of an order".into()))?;
        self.queue(&event, &names)
            .await
            .map_err(HandleError::Transient)?;
        for signal in signals {
            signal.notify_one();
        }
        Ok(Handled::Done)
    }

    /// The order's id. Its saga's would not do: a cancel has another one, and could overtake the confirmation.
    fn ordering_key(envelope: &Envelope) -> &str {
        envelope.key.as_deref().unwrap_or_default()
    }
}

impl Webhooks {
    async fn queue(&self, event: &Event<'_>, own: &[&str]) -> Result<(), BoxError> {
        let mut tx = self.pool.begin().await?;
        if tercet_inbox::record(&mut tx, CONSUMER, event.id).await? == Seen::First {
            store::insert(&mut tx, event, own).await?;
        }
        Ok(durable("webhook.queue", tx.commit()).await?)
    }
}

fn read(envelope: &Envelope) -> Option<Event<'_>> {
    let kind = envelope.ce_type()?;
    let time = envelope.header("ce_time")?;
    let data: Value = serde_json::from_slice(&envelope.payload).ok()?;
    let version = envelope.aggregate_version()?;
    let body = json!({ "type": kind, "timestamp": time, "version": version, "data": data });
    Some(Event {
        id: envelope.ce_id()?,
        order_id: envelope.aggregate_id()?.parse().ok()?,
        kind,
        occurred_at: OffsetDateTime::parse(time, &Rfc3339).ok()?,
        body: body.to_string(),
    })
}
