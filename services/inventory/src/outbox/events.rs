//! Converts domain events to messages of `tercet.events.v1`, as ProtoJSON.
//!
//! No message sets `occurred_at`: the outbox does that, from the database's clock.

use tercet_contracts::events::v1 as pb;
use tercet_inventory_model::MODEL;
use tercet_participant::protocol::to_json;
use tercet_participant::{Error, Event};

use crate::domain::{
    Line, MissingLine,
    event::{EventKind, ReservationEvent},
};

const AGGREGATE: &str = MODEL.aggregate_type;

/// Why a commit is refused: the reservation has expired and its stock is gone. The text is part of the protocol.
const RESERVATION_EXPIRED: &str = "HOLD_EXPIRED";
/// Why a commit is refused: the reservation was released or refused before.
const NOT_RESERVED: &str = "NOT_HELD";

pub(crate) fn event(event: &ReservationEvent) -> Result<Event, Error> {
    let (event_type, payload) = body(event)?;
    let id = event.reservation_id;
    Ok(Event::new(
        AGGREGATE,
        id,
        event.version,
        event_type,
        payload,
    ))
}

fn body(event: &ReservationEvent) -> Result<(String, serde_json::Value), serde_json::Error> {
    let reservation_id = event.reservation_id.to_string();
    let order_id = event.order_id.to_string();
    match &event.kind {
        EventKind::Reserved { lines, expires_at } => to_json(&pb::StockReserved {
            reservation_id,
            order_id,
            lines: lines.iter().map(line).collect(),
            expire_time: Some((*expires_at).into()),
            ..Default::default()
        }),
        EventKind::ReservationRefused { missing_lines } => to_json(&pb::ReservationRefused {
            reservation_id,
            order_id,
            reason: "OUT_OF_STOCK".to_owned(),
            missing_lines: missing_lines.iter().map(missing_line).collect(),
            ..Default::default()
        }),
        EventKind::Committed { after_expiry } => to_json(&pb::ReservationCommitted {
            reservation_id,
            order_id,
            after_expiry: *after_expiry,
            ..Default::default()
        }),
        EventKind::CommitRefused { missing_lines } => {
            commit_refused(event, RESERVATION_EXPIRED, missing_lines)
        }
        EventKind::NotReserved => commit_refused(event, NOT_RESERVED, &[]),
        EventKind::Released { changed } => to_json(&pb::ReservationReleased {
            reservation_id,
            order_id,
            changed: *changed,
            ..Default::default()
        }),
        EventKind::Expired => to_json(&pb::ReservationExpired {
            reservation_id,
            order_id,
            ..Default::default()
        }),
        EventKind::Returned { changed } => to_json(&pb::StockReturned {
            reservation_id,
            order_id,
            changed: *changed,
            ..Default::default()
        }),
        EventKind::LinesRestocked { lines, is_sellable } => to_json(&pb::LinesRestocked {
            reservation_id,
            order_id,
            lines: lines.iter().map(line).collect(),
            unsellable: !*is_sellable,
            ..Default::default()
        }),
    }
}

fn commit_refused(
    event: &ReservationEvent,
    reason: &str,
    missing_lines: &[MissingLine],
) -> Result<(String, serde_json::Value), serde_json::Error> {
    to_json(&pb::CommitRefused {
        reservation_id: event.reservation_id.to_string(),
        order_id: event.order_id.to_string(),
        reason: reason.to_owned(),
        missing_lines: missing_lines.iter().map(missing_line).collect(),
        ..Default::default()
    })
}

fn line(line: &Line) -> pb::StockLine {
    pb::StockLine {
        sku: line.sku.to_string(),
        quantity: line.quantity.get(),
    }
}

fn missing_line(line: &MissingLine) -> pb::MissingLine {
    pb::MissingLine {
        sku: line.sku.to_string(),
        requested: line.requested,
        available: line.available,
    }
}
