//! The timeline of one order, from what each service stored: the saga's log, the outboxes, and the
//! payment service's calls to the card processor.
//!
//! If the databases are on several servers, the order of their moments is only as exact as the servers' clocks.

use anyhow::Context as _;
use sqlx::Connection as _;
use tercet_client::{
    screen::Tone,
    service::{PerService, Service},
    timeline::{Form, Timeline, TimelineBuilder},
};
use tercet_model::outbox;
use tercet_order_model::rows::LogEntry;
use tercet_payment_model::CallFailure;
use uuid::Uuid;

use crate::{
    audit::Sources,
    records::{self, GatewayCall, Order},
};

/// A charge whose first call was answered.
pub const CHARGED_AT_ONCE: &str = "confirm: succeeded";

/// Everything that is stored about `order_id`.
pub async fn of_order(sources: &Sources, order_id: Uuid) -> anyhow::Result<Timeline> {
    let timeline = read(sources, order_id).await;
    timeline.context("cannot read the history")
}

async fn read(sources: &Sources, order_id: Uuid) -> sqlx::Result<Timeline> {
    let urls = sources.databases();
    let connected = PerService::join(|service| crate::connect::database(urls[service])).await;
    let mut databases = connected.transpose()?;
    let mut timeline = TimelineBuilder::new(Form::Sentences);
    for service in Service::ALL {
        for it in outbox::events_of_order(&mut databases[service], order_id).await? {
            timeline.add_event(it.created_at, service, &it.event_type, &it.payload);
        }
    }
    for it in records::of::<LogEntry>(&mut databases.order, order_id).await? {
        timeline.add_saga_entry(it.at, &it.entry, (&it.step, it.is_undo), &it.detail);
    }
    for order in records::of::<Order>(&mut databases.order, order_id).await? {
        for it in records::of::<GatewayCall>(&mut databases.payment, order.payment_id).await? {
            timeline.add_gateway_call(
                it.finished.at,
                &it.operation,
                it.attempt,
                &it.result,
                tone(&it),
            );
        }
    }
    for (_, database) in databases {
        database.close().await?;
    }
    Ok(timeline.build())
}

/// A call that must be repeated is a warning.
fn tone(call: &GatewayCall) -> Tone {
    use CallFailure::{Busy, Failed, NoAnswer, Pending, Refused, TimedOut, Unknown};
    match call.failure() {
        Some(NoAnswer | TimedOut | Unknown | Busy) => Tone::Warn,
        Some(Refused | Pending | Failed) | None => Tone::Plain,
    }
}

#[cfg(test)]
mod tests {
    use time::OffsetDateTime;

    use super::*;

    #[test]
    fn only_the_first_call_can_charge_without_a_retry() {
        let confirmed = |attempt| {
            let mut timeline = TimelineBuilder::new(Form::Sentences);
            timeline.add_gateway_call(
                OffsetDateTime::UNIX_EPOCH,
                "CONFIRM",
                attempt,
                "SUCCEEDED",
                Tone::Plain,
            );
            timeline.build().moments()[0].what.clone()
        };
        assert_eq!(confirmed(1), CHARGED_AT_ONCE);
        assert_ne!(confirmed(2), CHARGED_AT_ONCE);
    }
}
