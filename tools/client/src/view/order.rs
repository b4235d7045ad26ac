//! Orders and products.

use std::fmt::Write as _;

use tercet_contracts::current::order::v1::{self as pb, order::State};

use super::{basket, clock, declare::view, money, shortage, state, timestamp};
use crate::screen::{Record, TextStyle, Tone, fields};

view! {
    /// An order as lists and `order watch` show it. [`CheckoutView`](super::CheckoutView) shows all of it.
    pub struct OrderView from order: pb::Order {
        order_id: String,
        customer_id: String,
        /// `PENDING`, `CONFIRMED`, `CANCELLING` or `CANCELLED`.
        state: String = state(order.state().as_str_name(), "STATE_"),
        /// Its current activity, in one sentence.
        stage: String,
        currency: String,
        total_minor: i64,
        /// The card processor's token for the card.
        payment_method: String,
        lines: Vec<LineView> = order.lines.iter().cloned().map(LineView::from).collect(),
        #[serde(skip_serializing_if = "Option::is_none")]
        cancel_reason: Option<CancelView> = order.cancel_reason.clone().map(CancelView::from),
        /// The saga that places it.
        saga_id: String,
        /// The latest saga that cancels it after it was confirmed.
        #[serde(skip_serializing_if = "String::is_empty")]
        cancel_saga_id: String,
        payment_id: String,
        reservation_id: String,
        create_time: Option<String> = timestamp(order.create_time),
        update_time: Option<String> = timestamp(order.update_time),
        /// Rises with every event of the order.
        version: i64,
    }
}

view! {
    pub struct LineView from line: pb::OrderLine {
        sku: String,
        quantity: i64,
        unit_price_minor: i64,
    }
}

view! {
    /// Why an order was cancelled.
    pub struct CancelView from reason: pb::CancelReason {
        /// `UPPER_SNAKE`.
        reason: String,
        /// A sentence.
        message: String,
        missing_lines: Vec<MissingView> =
            reason.missing_lines.iter().cloned().map(MissingView::from).collect(),
    }
}

view! {
    /// A line of which there was not enough.
    pub struct MissingView from line: pb::MissingLine {
        sku: String,
        requested: i64,
        available: i64,
    }
}

impl OrderView {
    /// [`state`](Self#structfield.state) as the API's enum.
    pub fn order_state(&self) -> State {
        State::from_str_name(&format!("STATE_{}", self.state)).unwrap_or_default()
    }

    /// Whether it has finished: nothing changes it any more unless it is cancelled.
    pub fn has_ended(&self) -> bool {
        matches!(self.order_state(), State::Confirmed | State::Cancelled)
    }

    /// The saga that decides how it ends.
    pub fn latest_saga_id(&self) -> &str {
        if self.cancel_saga_id.is_empty() {
            &self.saga_id
        } else {
            &self.cancel_saga_id
        }
    }

    /// `2 × TEA-GREEN, 1 × CUP`.
    pub fn basket(&self) -> String {
        basket(self.lines.iter().map(|line| (&line.sku, line.quantity)))
    }

    /// The state in colour.
    pub fn state_in(&self, style: TextStyle) -> String {
        style.paint(self.tone(), &self.state)
    }

    pub fn draw(&self, style: TextStyle) -> String {
        fields(style, self.facts(style))
    }

    /// As names and values, in the order in which they are drawn.
    pub(super) fn facts(&self, style: TextStyle) -> Vec<(&'static str, String)> {
        let reason = self.cancel_reason.as_ref().map(CancelView::sentence);
        vec![
            ("order", style.bold(&self.order_id)),
            ("state", self.state_in(style)),
            ("stage", self.stage.clone()),
            ("customer", self.customer_id.clone()),
            ("basket", self.basket()),
            ("total", money(self.total_minor, &self.currency)),
            ("card", self.payment_method.clone()),
            ("because", reason.unwrap_or_default()),
            ("saga", self.saga_id.clone()),
            ("cancel saga", self.cancel_saga_id.clone()),
            ("payment", self.payment_id.clone()),
            ("reservation", self.reservation_id.clone()),
            ("placed", clock(self.create_time.as_deref())),
            ("changed", clock(self.update_time.as_deref())),
        ]
    }

    fn tone(&self) -> Tone {
        match self.order_state() {
            State::Confirmed => Tone::Good,
            State::Cancelled => Tone::Bad,
            _ => Tone::Warn,
        }
    }
}

impl CancelView {
    /// The reason, the message, and what was missing.
    pub fn sentence(&self) -> String {
        let mut text = self.reason.clone();
        if !self.message.is_empty() {
            let _ = write!(text, ": {}", self.message);
        }
        if !self.missing_lines.is_empty() {
            let missing = self.missing_lines.iter().map(MissingView::sentence);
            let _ = write!(text, " ({})", missing.collect::<Vec<_>>().join("; "));
        }
        text
    }
}

impl MissingView {
    /// `TEA-GREEN: 5 wanted, 2 there`.
    pub fn sentence(&self) -> String {
        shortage(&self.sku, self.requested, self.available)
    }
}

impl Record for OrderView {
    const HEADINGS: &'static [&'static str] = &["ORDER", "STATE", "TOTAL", "BASKET", "PLACED"];
    const EMPTY: &'static str = "no orders";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.order_id.clone(), Tone::Plain),
            (self.state.clone(), self.tone()),
            (money(self.total_minor, &self.currency), Tone::Number),
            (self.basket(), Tone::Plain),
            (clock(self.create_time.as_deref()), Tone::Dim),
        ]
    }
}

view! {
    pub struct ProductView from product: pb::Product {
        sku: String,
        name: String,
        currency: String,
        unit_price_minor: i64,
    }
}

impl Record for ProductView {
    const HEADINGS: &'static [&'static str] = &["SKU", "NAME", "PRICE"];
    const EMPTY: &'static str = "no products: tercet product import FILE";

    fn cells(&self) -> Vec<(String, Tone)> {
        let price = money(self.unit_price_minor, &self.currency);
        vec![
            (self.sku.clone(), Tone::Plain),
            (self.name.clone(), Tone::Plain),
            (price, Tone::Number),
        ]
    }
}

#[cfg(test)]
mod tests {
    use tercet_contracts::message;

    use super::*;

    fn cancelled() -> OrderView {
        let line = message!(pb::OrderLine {
            sku: "CUP".into(),
            quantity: 5,
            unit_price_minor: 490,
        });
        let missing = message!(pb::MissingLine {
            sku: "CUP".into(),
            requested: 5,
            available: 2,
        });
        OrderView::from(message!(pb::Order {
            order_id: "0192".into(),
            customer_id: "ada".into(),
            state: State::Cancelled.into(),
            currency: "EUR".into(),
            total_minor: 2450,
            lines: vec![line],
            cancel_reason: Some(message!(pb::CancelReason {
                reason: "OUT_OF_STOCK".into(),
                message: "the basket could not be reserved".into(),
                missing_lines: vec![missing],
            })),
        }))
    }

    #[test]
    fn order_is_drawn_without_its_empty_fields() {
        assert_eq!(
            cancelled().draw(TextStyle::PLAIN),
            "order        0192\n\
             state        CANCELLED\n\
             customer     ada\n\
             basket       5 × CUP\n\
             total        24.50 EUR\n\
             because      OUT_OF_STOCK: the basket could not be reserved (CUP: 5 wanted, 2 there)"
        );
    }

    #[test]
    fn json_has_the_documented_names() {
        let json = serde_json::to_value(cancelled()).unwrap();
        assert_eq!(json["state"], "CANCELLED");
        assert_eq!(json["total_minor"], 2450);
        assert_eq!(json["cancel_reason"]["missing_lines"][0]["available"], 2);
    }
}
