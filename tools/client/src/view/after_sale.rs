//! Parcels, returns, and webhooks that have not arrived.

use std::collections::BTreeMap;

use tercet_contracts::order::v1 as pb;
use tercet_order_model::domain::Units;

use super::{basket, clock, declare::view, money, short_type, state, timestamp};
use crate::screen::{Record, Tone};

view! {
    pub struct ShipmentView from it: pb::Shipment {
        tracking_number: String,
        lines: Units = units(&it.lines),
        state: String = state(it.state().as_str_name(), "STATE_"),
        extra: bool,
        replaces_tracking_number: String,
    }
}

view! {
    pub struct ReturnView from it: pb::OrderReturn {
        return_id: String,
        lines: Units = units(&it.lines),
        state: String = state(it.state().as_str_name(), "STATE_"),
        unsellable: bool,
        refund_shipping: bool,
        amount_minor: i64,
        refunded_minor: i64,
        reason: String,
        share_minor: i64,
        /// What became a debt. It stays when the debt is paid.
        owed_minor: i64,
        /// What it pays for each replacement. `None` if it has no link.
        paid_minor: Option<BTreeMap<String, i64>> = it.link.as_ref().map(paid),
        rest_refunded: bool = it.link.as_ref().is_some_and(|link| link.rest_refunded),
    }
}

view! {
    pub struct DeliveryView from it: pb::Delivery {
        endpoint: String,
        event_id: String,
        event_type: String,
        order_id: String,
        attempts: i32,
        error: String,
        /// `None` if its retries have ended.
        next_attempt_time: Option<String> = timestamp(it.next_attempt_time),
    }
}

fn units(lines: &[pb::Units]) -> Units {
    lines
        .iter()
        .map(|it| (it.sku.clone(), it.quantity))
        .collect()
}

fn listed<const N: usize>(parts: [&str; N]) -> String {
    let parts: Vec<_> = parts.into_iter().filter(|it| !it.is_empty()).collect();
    parts.join(", ")
}

impl ShipmentView {
    pub(super) fn sentence(&self) -> String {
        let role = match self.replaces_tracking_number.as_str() {
            "" if self.extra => "extra".to_owned(),
            "" => String::new(),
            replaced => format!("replaces {replaced}"),
        };
        let lines = basket(&self.lines);
        listed([&self.tracking_number, &lines, &role, &self.state])
    }
}

fn paid(link: &pb::ReturnLink) -> BTreeMap<String, i64> {
    let all = link.replacements.iter();
    all.map(|it| (it.order_id.clone(), it.amount_minor()))
        .collect()
}

impl ReturnView {
    pub fn is_pending(&self) -> bool {
        self.state == state(pb::order_return::State::Pending.as_str_name(), "STATE_")
    }

    /// `1 × MUG, shipping costs`.
    pub fn content(&self) -> String {
        let unsellable = if self.unsellable { "unsellable" } else { "" };
        let shipping = if self.refund_shipping {
            "shipping costs"
        } else {
            ""
        };
        listed([&basket(&self.lines), unsellable, shipping])
    }

    pub(super) fn sentence(&self, currency: &str) -> String {
        let mut amount = money(self.amount_minor, currency);
        if self.refunded_minor != self.amount_minor && !self.is_pending() {
            amount = format!("{} of {amount}", money(self.refunded_minor, currency));
        }
        if self.share_minor > self.amount_minor {
            let share = money(self.share_minor, currency);
            amount = format!("{amount} (the share is {share})");
        }
        for (id, &minor) in self.paid_minor.iter().flatten() {
            amount = format!("{amount}, pays {} for {id}", money(minor, currency));
        }
        if let Some(paid) = &self.paid_minor
            && let rest @ 1.. = self.share_minor - self.amount_minor - paid.values().sum::<i64>()
        {
            let purpose = if self.rest_refunded {
                "for another refund"
            } else {
                "as a fee"
            };
            amount = format!("{amount}, keeps {} {purpose}", money(rest, currency));
        }
        if self.owed_minor > 0 {
            let owed = money(self.owed_minor, currency);
            amount = format!("{amount}, {owed} became a debt");
        }
        // For `tercet order link`.
        let id = if self.share_minor > self.amount_minor {
            format!("id {}", self.return_id)
        } else {
            String::new()
        };
        listed([&self.content(), &amount, &self.state, &self.reason, &id])
    }
}

impl Record for DeliveryView {
    const HEADINGS: &'static [&'static str] =
        &["ENDPOINT", "ORDER", "EVENT", "ATTEMPTS", "NEXT", "ERROR"];
    const EMPTY: &'static str = "no failed deliveries";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.endpoint.clone(), Tone::Plain),
            (self.order_id.clone(), Tone::Plain),
            (short_type(&self.event_type).to_owned(), Tone::Plain),
            (self.attempts.to_string(), Tone::Number),
            match self.next_attempt_time.as_deref() {
                None => ("retries ended".to_owned(), Tone::Bad),
                time => (clock(time), Tone::Dim),
            },
            (self.error.clone(), Tone::Plain),
        ]
    }
}
