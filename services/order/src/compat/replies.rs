//! Outcome events: ProtoJSON → the [`Reply`] of a saga.

use std::time::Duration;

use prost::Name;
use serde::de::DeserializeOwned;
use tercet_contracts::current::events::v1 as pb;
use tercet_saga_postgres::{BoxError, OutcomeEvent, ReadError};
use time::OffsetDateTime;

use super::{cancel_order, place_order::Reply, place_with_hold, return_lines};
use crate::domain::{MissingLine, Sku};

pub use crate::compat::replies::*;

/// Whether an event has the type that a reader reads.
type IsEvent = fn(&str) -> bool;
type Reader<R> = fn(&[u8]) -> Result<R, BoxError>;

/// Implemented by the reply of each kind of saga.
pub trait Readable: Sized {
    /// Reads events of this type; `None` if no command has such an outcome.
    fn reader(event_type: &str) -> Option<Reader<Self>>;
}

/// Whether a command can have an outcome of this type.
pub fn is_known(event_type: &str) -> bool {
    Reply::reader(event_type).is_some()
        || cancel_order::Reply::reader(event_type).is_some()
        || hold_reader(event_type).is_some()
        || return_reader(event_type).is_some()
}

/// Whether the event replaces one that an operator discarded from a participant's outbox. Then the outcome
/// will not come by Kafka.
pub fn is_discarded(event_type: Option<&str>) -> bool {
    event_type.is_some_and(is::<pb::EventDiscarded>)
}

pub fn read<R: Readable>(outcome: &OutcomeEvent) -> Result<R, ReadError> {
    read_with(R::reader(&outcome.event_type), outcome)
}

pub(super) fn read_checkout(outcome: &OutcomeEvent) -> Result<place_with_hold::Reply, ReadError> {
    match hold_reader(&outcome.event_type) {
        None => read(outcome).map(place_with_hold::Reply::Common),
        reader => read_with(reader, outcome),
    }
}

pub(super) fn read_return(outcome: &OutcomeEvent) -> Result<return_lines::Reply, ReadError> {
    match return_reader(&outcome.event_type) {
        None => read(outcome).map(return_lines::Reply::Common),
        reader => read_with(reader, outcome),
    }
}

fn read_with<R>(reader: Option<Reader<R>>, outcome: &OutcomeEvent) -> Result<R, ReadError> {
    let failed = |source| ReadError {
        what: format!("invalid {}", outcome.event_type),
        source,
    };
    let reader = reader.ok_or_else(|| failed(None))?;
    reader(&outcome.payload).map_err(|error| failed(Some(error)))
}

/// For how long stock was reserved, if it was. Both times come from the participant's clock.
pub fn granted_hold(outcome: &OutcomeEvent) -> Option<Duration> {
    if !is::<pb::StockReserved>(&outcome.event_type) {
        return None;
    }
    let event: pb::StockReserved = decode(&outcome.payload).ok()?;
    let from = OffsetDateTime::try_from(event.occurred_at?).ok()?;
    let until = OffsetDateTime::try_from(event.expire_time?).ok()?;
    Duration::try_from(until - from).ok()
}

/// Whether this is the full name of the event `E`. Compares without building the name.
pub(super) fn is<E: Name>(event_type: &str) -> bool {
    let name = event_type.strip_prefix(E::PACKAGE);
    name.and_then(|name| name.strip_prefix('.')) == Some(E::NAME)
}

/// Reads an event into a reply, as one entry of a table of readers.
macro_rules! reader {
    ($event:ident $fields:tt => $reply:expr) => {
        (is::<pb::$event>, |payload| {
            let pb::$event $fields = decode(payload)?;
            Ok($reply)
        })
    };
}

impl Readable for Reply {
    fn reader(event_type: &str) -> Option<Reader<Self>> {
        let readers: [(IsEvent, Reader<Self>); 11] = [
            reader!(StockReserved { expire_time, .. } => Self::StockReserved {
                expires_at: expire_time.map(OffsetDateTime::try_from).transpose()?,
            }),
            reader!(ReservationRefused { reason, missing_lines, .. } => Self::ReservationRefused {
                reason,
                missing_lines: parse_lines(missing_lines)?,
            }),
            reader!(ReservationCommitted { after_expiry, .. } => {
                Self::ReservationCommitted { after_expiry }
            }),
            reader!(CommitRefused { reason, missing_lines, .. } => Self::CommitRefused {
                reason,
                missing_lines: parse_lines(missing_lines)?,
            }),
            reader!(ReservationReleased { changed, .. } => Self::ReservationReleased { changed }),
            reader!(PaymentCharged { .. } => Self::PaymentCharged),
            reader!(PaymentDeclined { reason, .. } => Self::PaymentDeclined { reason }),
            reader!(PaymentVoided { changed, .. } => Self::PaymentVoided { changed }),
            reader!(PaymentRefunded { changed, .. } => Self::PaymentRefunded { changed }),
            reader!(RefundDelayed { reason, .. } => Self::RefundDelayed { reason }),
            reader!(RefundRefused { reason, .. } => Self::RefundRefused { reason }),
        ];
        find(readers, event_type)
    }
}

impl Readable for cancel_order::Reply {
    fn reader(event_type: &str) -> Option<Reader<Self>> {
        let readers: [(IsEvent, Reader<Self>); 5] = [
            reader!(PaymentRefunded { .. } => Self::PaymentRefunded),
            reader!(PaymentVoided { .. } => Self::PaymentRefunded),
            reader!(RefundDelayed { reason, .. } => Self::RefundDelayed { reason }),
            reader!(RefundRefused { reason, .. } => Self::RefundRefused { reason }),
            reader!(StockReturned { .. } => Self::StockReturned),
        ];
        find(readers, event_type)
    }
}

fn hold_reader(event_type: &str) -> Option<Reader<place_with_hold::Reply>> {
    use place_with_hold::Reply;
    let readers: [(IsEvent, Reader<Reply>); 3] = [
        reader!(PaymentChallenged { .. } => Reply::PaymentChallenged),
        reader!(PaymentHeld { .. } => Reply::PaymentHeld),
        reader!(StockReturned { .. } => Reply::StockReturned),
    ];
    find(readers, event_type)
}

fn return_reader(event_type: &str) -> Option<Reader<return_lines::Reply>> {
    use return_lines::Reply;
    let readers: [(IsEvent, Reader<Reply>); 2] = [
        reader!(PaymentRefunded { amount_minor, .. } => Reply::Refunded(amount_minor)),
        reader!(LinesRestocked { .. } => Reply::Restocked),
    ];
    find(readers, event_type)
}

fn find<R, const N: usize>(
    readers: [(IsEvent, Reader<R>); N],
    event_type: &str,
) -> Option<Reader<R>> {
    let mut readers = readers.into_iter();
    readers.find_map(|(is, reader)| is(event_type).then_some(reader))
}

pub(super) fn decode<E: DeserializeOwned>(payload: &[u8]) -> Result<E, BoxError> {
    Ok(serde_json::from_slice(payload)?)
}

fn parse_lines(lines: Vec<pb::MissingLine>) -> Result<Vec<MissingLine>, BoxError> {
    let line = |line: pb::MissingLine| {
        Ok(MissingLine {
            sku: Sku::parse(&line.sku)?,
            requested: line.requested,
            available: line.available,
        })
    };
    lines.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use uuid::Uuid;

    use super::*;

    fn outcome(name: &str, payload: &[u8]) -> OutcomeEvent {
        OutcomeEvent {
            event_id: Uuid::from_u128(1),
            event_type: format!("tercet.events.v1.{name}"),
            saga_id: Uuid::from_u128(2),
            command_id: String::new(),
            payload: payload.to_vec(),
            headers: BTreeMap::new(),
        }
    }

    /// The events that no saga waits for, besides the order service's own.
    const NOT_OUTCOMES: &[&str] = &[
        "DisputeClosed",
        "DisputeOpened",
        "EventDiscarded",
        "FailedRefundResolved",
        "RefundFailed",
        "ReservationExpired",
    ];

    #[test]
    fn every_golden_sample_of_an_outcome_is_read() {
        let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../proto/samples");
        let mut known = 0;
        for entry in std::fs::read_dir(samples).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
            let outcome = outcome(&name, &std::fs::read(&path).unwrap());
            assert_eq!(
                is_known(&outcome.event_type),
                !name.starts_with("Order") && !NOT_OUTCOMES.contains(&name.as_str()),
                "in {}, {name} needs either a reader or an entry in NOT_OUTCOMES",
                file!()
            );
            known += usize::from(is_read::<Reply>(&outcome));
            known += usize::from(is_read::<cancel_order::Reply>(&outcome));
        }
        assert_eq!(known, 11 + 5);
    }

    fn is_read<R: Readable>(outcome: &OutcomeEvent) -> bool {
        let is_known = R::reader(&outcome.event_type).is_some();
        if is_known {
            let name = &outcome.event_type;
            read::<R>(outcome).unwrap_or_else(|error| panic!("{name}: {error:?}"));
        }
        is_known
    }

    #[test]
    fn refused_reservation_has_the_missing_lines() {
        let payload =
            br#"{"reason":"OUT_OF_STOCK","missingLines":[{"sku":"CUP","requested":"3"}]}"#;
        let reply: Reply = read(&outcome("ReservationRefused", payload)).unwrap();
        let expected = MissingLine {
            sku: Sku::parse("CUP").unwrap(),
            requested: 3,
            available: 0,
        };
        assert_eq!(
            reply,
            Reply::ReservationRefused {
                reason: "OUT_OF_STOCK".to_owned(),
                missing_lines: vec![expected],
            }
        );
    }

    #[test]
    fn reservation_has_the_granted_hold() {
        let payload =
            br#"{"occurredAt":"2026-11-30T10:00:00Z","expireTime":"2026-11-30T10:15:00Z"}"#;
        let granted = granted_hold(&outcome("StockReserved", payload));
        assert_eq!(granted, Some(Duration::from_mins(15)));
        assert_eq!(granted_hold(&outcome("PaymentCharged", payload)), None);
    }

    #[test]
    fn other_events_are_not_outcomes() {
        assert!(!is_known("tercet.events.v1.ReservationExpired"));
        assert!(!is_known("tercet.events.v1.EventDiscarded"));
        assert!(read::<Reply>(&outcome("PaymentCharged", b"not json")).is_err());
    }
}
