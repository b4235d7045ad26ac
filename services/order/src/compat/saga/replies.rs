//! Outcome events: ProtoJSON → the released reply of a saga.

use std::time::Duration;

use serde::de::DeserializeOwned;
use tercet_contracts::current::events::v1 as pb;
use tercet_order_model::saga::{cancel_order, place_order::Reply, place_with_hold, return_lines};
use tercet_saga_postgres::{BoxError, OutcomeEvent, ReadError};
use time::OffsetDateTime;

use crate::compat::order::{MissingLine, Sku};
use crate::layers::saga::{reply_check, table::is};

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
    reply_check::is_known(event_type)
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
    reply_check::granted_ttl(outcome)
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

fn decode<E: DeserializeOwned>(payload: &[u8]) -> Result<E, BoxError> {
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

/// Renamed to [`granted_hold`].
#[deprecated(since = "0.1.1", note = "renamed to `granted_hold`")]
pub fn hold_granted(outcome: &OutcomeEvent) -> Option<Duration> {
    granted_hold(outcome)
}
