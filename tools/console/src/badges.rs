//! The colour and shape of a state's badge. States of the same name look the same.

use tercet_contracts::{
    bulk::v1::{bulk_item::Result as Item, bulk_job::State as Job},
    inventory::v1::reservation::State as Reservation,
    order::v1::{order::State as Order, shipment::State as Parcel},
    payment::v1::{dispute::State as Dispute, payment::State as Payment, refund::State as Refund},
    saga::v1::saga::Status as Saga,
};

/// The CSS class of a state of the API, or of a word that only pages use.
pub(crate) fn tone(state: &str) -> &'static str {
    let is_among = |names: &[&str]| {
        let mut states = names.iter().filter_map(|name| name.split_once('_'));
        states.any(|(_prefix, name)| name == state)
    };
    let good = [
        Order::Confirmed.as_str_name(),
        Saga::Completed.as_str_name(),
        Payment::Charged.as_str_name(),
        Refund::Succeeded.as_str_name(),
        Dispute::Won.as_str_name(),
        Reservation::Committed.as_str_name(),
        Job::Finished.as_str_name(),
        Item::Accepted.as_str_name(),
        Parcel::Delivered.as_str_name(),
    ];
    let bad = [
        Saga::Failed.as_str_name(),
        Payment::OutcomeUnknown.as_str_name(),
        Dispute::Lost.as_str_name(),
        Reservation::Refused.as_str_name(),
        Parcel::Undeliverable.as_str_name(),
    ];
    let unfinished = [
        Order::Pending.as_str_name(),
        Order::Cancelling.as_str_name(),
        Saga::Running.as_str_name(),
        Saga::Compensating.as_str_name(),
        Payment::Charging.as_str_name(),
        Payment::Refunding.as_str_name(),
        Dispute::Open.as_str_name(),
        Job::Prepared.as_str_name(),
        Item::Changed.as_str_name(),
    ];
    if is_among(&good) || matches!(state, "UP" | "REDRIVEN" | "DONE" | "ACTIVE") {
        "good"
    } else if is_among(&bad) || matches!(state, "DOWN" | "STUCK" | "POISON" | "WAITING") {
        "bad"
    } else if is_among(&unfinished) || state == "DEGRADED" {
        "warn"
    } else {
        "plain"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_are_found_without_their_prefix() {
        let states = ["CONFIRMED", "OUTCOME_UNKNOWN", "UNKNOWN", "RUNNING", "DOWN"];
        assert_eq!(states.map(tone), ["good", "bad", "plain", "warn", "bad"]);
    }
}
