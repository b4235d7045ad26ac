//! A readable reply may still be wrong: about another order, or no answer to its command. It must not move a saga.

use serde::Deserialize;
use tercet_saga_postgres::{OutcomeEvent, ReadError};
use uuid::Uuid;

use crate::layers::domain::{OrderId, PaymentId, ReservationId};

const REFUNDS: &[&str] = &[
    "PaymentRefunded",
    "PaymentVoided",
    "RefundDelayed",
    "RefundRefused",
];

/// The end of a command's id, and its replies, as in docs/protocol.md.
const REPLIES: &[(&str, &[&str])] = &[
    (
        ":reserve-stock:forward",
        &["StockReserved", "ReservationRefused"],
    ),
    (":reserve-stock:backward", &["ReservationReleased"]),
    (
        ":commit-stock:forward",
        &["ReservationCommitted", "CommitRefused"],
    ),
    (":return-stock:forward", &["StockReturned"]),
    (
        ":charge-payment:forward",
        &["PaymentCharged", "PaymentDeclined"],
    ),
    (":charge-payment:backward", REFUNDS),
    (":refund-payment:forward", REFUNDS),
    (
        ":refund-return:forward",
        &["PaymentRefunded", "RefundDelayed", "RefundRefused"],
    ),
    (":restock-lines:forward", &["LinesRestocked"]),
    (
        ":hold-payment:forward",
        &["PaymentChallenged", "PaymentHeld", "PaymentDeclined"],
    ),
    (":hold-payment:backward", REFUNDS),
    (
        ":sell-stock:forward",
        &["ReservationCommitted", "CommitRefused"],
    ),
    (":sell-stock:backward", &["StockReturned"]),
    (
        ":capture-payment:forward",
        &["PaymentCharged", "PaymentDeclined"],
    ),
];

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

pub(super) fn check(
    outcome: &OutcomeEvent,
    (order, payment, reservation): (OrderId, PaymentId, ReservationId),
) -> Result<(), ReadError> {
    let name = outcome.event_type.rsplit('.').next().unwrap_or_default();
    let wrong = |why: String| ReadError {
        what: format!("{name} {why}"),
        source: None,
    };
    let command = REPLIES
        .iter()
        .find(|(command, _)| outcome.command_id.ends_with(command));
    if let Some((command, replies)) = command
        && !replies.contains(&name)
    {
        return Err(wrong(format!(
            "is no reply to {}",
            command.trim_start_matches(':')
        )));
    }
    let ids: Ids = serde_json::from_slice(&outcome.payload)
        .map_err(|error| wrong(format!("is invalid: {error}")))?;
    for (what, named, own) in [
        ("order", ids.order, order.uuid()),
        ("payment", ids.payment, payment.uuid()),
        ("reservation", ids.reservation, reservation.uuid()),
    ] {
        if named.is_some_and(|it| !it.is_empty() && Uuid::try_parse(&it) != Ok(own)) {
            return Err(wrong(format!("is about another {what} than {own}")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tercet_order_model::{
        Service,
        saga::{Direction, StepInfo},
    };

    use super::*;

    #[test]
    fn no_command_of_any_saga_takes_a_reply_to_none() {
        let id = Uuid::from_u128(1);
        let remote = StepInfo::all().iter();
        for step in remote.filter(|it| it.service != Service::Order) {
            let undo = step.has_undo().then_some(Direction::Backward);
            for direction in [Direction::Forward].into_iter().chain(undo) {
                let outcome = OutcomeEvent {
                    event_id: id,
                    event_type: "tercet.events.v1.ReservationExpired".to_owned(),
                    saga_id: id,
                    command_id: tercet_saga::command_id(id, step.name, direction),
                    payload: b"{}".to_vec(),
                    headers: BTreeMap::new(),
                };
                let checked = check(&outcome, (id.into(), id.into(), id.into()));
                assert!(checked.is_err(), "REPLIES lacks {}", outcome.command_id);
            }
        }
    }
}
