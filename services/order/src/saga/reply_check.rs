//! Reads an outcome as the reply to its command.
//!
//! A readable event may still be wrong: about another order, or no answer to its command. It must not move a saga, so
//! it counts as unreadable, and goes to the dead letters.

use std::time::Duration;

use serde::Deserialize;
use tercet_contracts::events::v1 as pb;
use tercet_saga::Direction;
use tercet_saga_postgres::{OutcomeEvent, ReadError};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    commands::TABLE,
    data::Purchase,
    reply::Reply,
    table::{Reader, Row, is},
};

/// Whether a command can have an outcome of this type.
pub(crate) fn is_known(event_type: &str) -> bool {
    TABLE.iter().any(|row| reader(row, event_type).is_some())
}

pub(crate) fn read(outcome: &OutcomeEvent) -> Result<Reply, ReadError> {
    let event_type = &outcome.event_type;
    let invalid = |source| ReadError {
        what: format!("invalid {event_type}"),
        source,
    };
    let reader = match sent_by(&outcome.command_id) {
        Some((row, step)) => reader(row, event_type)
            .ok_or_else(|| wrong(outcome, &format!("is no reply to {step}")))?,
        // The engine logs an outcome of a command that its saga does not have, and ignores it.
        None => TABLE
            .iter()
            .find_map(|row| reader(row, event_type))
            .ok_or_else(|| invalid(None))?,
    };
    (reader.read)(&outcome.payload).map_err(|error| invalid(Some(error)))
}

/// The row of a command, and the end of its id: `{step}:{direction}`.
fn sent_by(command_id: &str) -> Option<(&'static Row, &str)> {
    let (_, end) = command_id.split_once(':')?;
    let step = match end.split_once(':')? {
        (step, "forward") => (step, Direction::Forward),
        (step, "backward") => (step, Direction::Backward),
        _ => return None,
    };
    let row = TABLE.iter().find(|row| row.steps.contains(&step))?;
    Some((row, end))
}

fn reader(row: &Row, event_type: &str) -> Option<&'static Reader> {
    row.replies
        .iter()
        .find(|reader| (reader.is_for)(event_type))
}

/// Proto3 leaves an empty field out, so only those that are set can be compared.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Ids {
    #[serde(rename = "orderId", alias = "order_id")]
    order: Option<String>,
    #[serde(rename = "paymentId", alias = "payment_id")]
    payment: Option<String>,
    #[serde(rename = "reservationId", alias = "reservation_id")]
    reservation: Option<String>,
}

/// Checks that the outcome is about this order.
pub(crate) fn check_ids(outcome: &OutcomeEvent, order: Purchase) -> Result<(), ReadError> {
    let ids: Ids = serde_json::from_slice(&outcome.payload)
        .map_err(|error| wrong(outcome, &format!("is invalid: {error}")))?;
    for (what, named, own) in [
        ("order", ids.order, order.order_id.uuid()),
        ("payment", ids.payment, order.payment_id.uuid()),
        ("reservation", ids.reservation, order.reservation_id.uuid()),
    ] {
        if named.is_some_and(|id| !id.is_empty() && Uuid::try_parse(&id) != Ok(own)) {
            return Err(wrong(
                outcome,
                &format!("is about another {what} than {own}"),
            ));
        }
    }
    Ok(())
}

fn wrong(outcome: &OutcomeEvent, why: &str) -> ReadError {
    let name = outcome.event_type.rsplit('.').next().unwrap_or_default();
    ReadError {
        what: format!("{name} {why}"),
        source: None,
    }
}

/// For how long stock was reserved, if it was. Both times come from the participant's clock.
pub(crate) fn granted_ttl(outcome: &OutcomeEvent) -> Option<Duration> {
    if !is::<pb::StockReserved>(&outcome.event_type) {
        return None;
    }
    let event: pb::StockReserved = serde_json::from_slice(&outcome.payload).ok()?;
    let from = OffsetDateTime::try_from(event.occurred_at?).ok()?;
    let until = OffsetDateTime::try_from(event.expire_time?).ok()?;
    Duration::try_from(until - from).ok()
}
