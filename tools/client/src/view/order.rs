//! Orders and products.

use std::{collections::BTreeMap, fmt::Write as _};

use tercet_contracts::order::v1::{self as pb, order::State};
use tercet_order_model::domain::Units;

use super::{
    after_sale::{ReturnView, ShipmentView},
    basket, clock,
    declare::view,
    money, shortage, state, timestamp,
};
use crate::{
    call,
    failure::Failure,
    remote::{Remote, required},
    screen::{Record, TextStyle, Tone, fields},
};

view! {
    /// An order. A field that is added here is in the JSON of every command that prints an order.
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
        reference: String,
        customer_present: bool,
        challenge_required: bool,
        adjustments: Vec<AdjustmentView> =
            order.adjustments.iter().cloned().map(AdjustmentView::from).collect(),
        claimed: bool,
        /// Still to be shipped. Like the next two, by SKU.
        open: Units = units(&order, |line| line.open_quantity),
        shipped: Units = units(&order, |line| line.shipped_quantity),
        returned: Units = units(&order, |line| line.returned_quantity),
        /// A refund that has failed does not count.
        refunded_minor: i64,
        /// What the customer still waits for, because a refund has failed.
        owed_minor: i64,
        shipments: Vec<ShipmentView> =
            order.shipments.iter().cloned().map(ShipmentView::from).collect(),
        returns: Vec<ReturnView> = order.returns.iter().cloned().map(ReturnView::from).collect(),
        /// Money that has left by a dispute, or by a refund that belongs to no return.
        withdrawn_minor: i64,
        replaces_order_id: String,
        /// Also the cancelled ones, oldest first.
        replacement_order_ids: Vec<String>,
        /// The products' names when it was placed, by SKU. Orders of the first releases have none.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        names: BTreeMap<String, String> = names(&order),
    }
}

fn names(order: &pb::Order) -> BTreeMap<String, String> {
    let lines = order.lines.iter().filter(|line| !line.name.is_empty());
    lines
        .map(|line| (line.sku.clone(), line.name.clone()))
        .collect()
}

fn units(order: &pb::Order, quantity: fn(&pb::OrderLine) -> i64) -> Units {
    let lines = order.lines.iter().filter(|line| quantity(line) > 0);
    lines
        .map(|line| (line.sku.clone(), quantity(line)))
        .collect()
}

view! {
    pub struct AdjustmentView from adjustment: pb::Adjustment {
        kind: String = state(adjustment.kind().as_str_name(), "KIND_"),
        name: String,
        amount_minor: i64,
        sku: String,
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
    /// Of the field `order` of a response.
    pub fn of(order: Option<pb::Order>) -> Result<Self, Failure> {
        required(order, "order").map(Self::from)
    }

    pub async fn fetch(remote: &Remote, order_id: String) -> Result<Self, Failure> {
        let request = pb::GetOrderRequest {
            order_id,
            ..Default::default()
        };
        Self::of(call!(remote, order_service.get_order, request).await?.order)
    }

    /// [`state`](Self#structfield.state) as the API's enum.
    pub fn order_state(&self) -> State {
        State::from_str_name(&format!("STATE_{}", self.state)).unwrap_or_default()
    }

    /// Whether it has finished: nothing changes it any more unless it is cancelled.
    pub fn has_ended(&self) -> bool {
        matches!(self.order_state(), State::Confirmed | State::Cancelled)
    }

    pub fn is_with_warehouse(&self) -> bool {
        self.claimed || !self.shipments.is_empty()
    }

    /// `4.50 EUR`. Empty if no money is withdrawn.
    pub fn withdrawn(&self) -> String {
        self.unless_zero(self.withdrawn_minor)
    }

    fn unless_zero(&self, minor: i64) -> String {
        match minor {
            0 => String::new(),
            minor => money(minor, &self.currency),
        }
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
        let order = fields(style, self.facts(style));
        let text = format!("{order}\n{}", fields(style, self.after_sale()));
        text.trim_end().to_owned()
    }

    /// Without its reference, adjustments, parcels and returns.
    pub fn draw_short(&self, style: TextStyle) -> String {
        let mut facts = self.facts(style);
        facts.retain(|(name, _)| !matches!(*name, "reference" | "adjustments"));
        fields(style, facts)
    }

    /// Its parcels, returns and refunded amount, as names and values. Empty if it has none.
    pub fn after_sale(&self) -> Vec<(&'static str, String)> {
        let mut facts = Vec::new();
        for parcel in &self.shipments {
            facts.push(("parcel", parcel.sentence()));
        }
        for taken in &self.returns {
            facts.push(("return", taken.sentence(&self.currency)));
        }
        if !facts.is_empty() {
            facts.push(("to ship", basket(&self.open)));
        }
        if !self.returns.is_empty() || self.refunded_minor > 0 {
            facts.push(("refunded", money(self.refunded_minor, &self.currency)));
        }
        facts
    }

    /// As names and values, in the order in which they are drawn.
    fn facts(&self, style: TextStyle) -> Vec<(&'static str, String)> {
        let reason = self.cancel_reason.as_ref().map(CancelView::sentence);
        vec![
            ("order", style.bold(&self.order_id)),
            ("reference", self.reference.clone()),
            ("replaces", self.replaces_order_id.clone()),
            ("replaced by", self.replacement_order_ids.join(", ")),
            ("state", self.state_in(style)),
            ("stage", self.stage.clone()),
            ("customer", self.customer_id.clone()),
            ("basket", self.basket()),
            ("adjustments", self.listed_adjustments()),
            ("total", money(self.total_minor, &self.currency)),
            ("owed", self.unless_zero(self.owed_minor)),
            ("withdrawn", self.withdrawn()),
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

    fn listed_adjustments(&self) -> String {
        let describe = |adjustment: &AdjustmentView| {
            let amount = money(adjustment.amount_minor, &self.currency);
            format!("{} {amount}", adjustment.name)
        };
        let all: Vec<_> = self.adjustments.iter().map(describe).collect();
        all.join(", ")
    }

    /// `CANCELLED (4.50 EUR refunded, 20.00 EUR owed)`.
    fn state_with_refunds(&self) -> String {
        let amounts = [(self.refunded_minor, "refunded"), (self.owed_minor, "owed")];
        let amounts: Vec<_> = amounts
            .into_iter()
            .filter(|(minor, _)| *minor > 0)
            .map(|(minor, what)| format!("{} {what}", money(minor, &self.currency)))
            .collect();
        if amounts.is_empty() {
            self.state.clone()
        } else {
            format!("{} ({})", self.state, amounts.join(", "))
        }
    }

    fn tone(&self) -> Tone {
        match self.order_state() {
            State::Confirmed if self.owed_minor == 0 => Tone::Good,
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
    const HEADINGS: &'static [&'static str] =
        &["ORDER", "STATE", "TOTAL", "CUSTOMER", "BASKET", "PLACED"];
    const EMPTY: &'static str = "no orders";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.order_id.clone(), Tone::Plain),
            (self.state_with_refunds(), self.tone()),
            (money(self.total_minor, &self.currency), Tone::Number),
            (self.customer_id.clone(), Tone::Plain),
            (self.basket(), Tone::Plain),
            (clock(self.create_time.as_deref()), Tone::Dim),
        ]
    }
}

/// An order in the warehouse's list.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct WaitingOrderView(pub(crate) OrderView);

impl From<pb::Order> for WaitingOrderView {
    fn from(order: pb::Order) -> Self {
        Self(order.into())
    }
}

impl Record for WaitingOrderView {
    const HEADINGS: &'static [&'static str] = &[
        "ORDER",
        "REFERENCE",
        "CUSTOMER",
        "TO SHIP",
        "PLACED",
        "WITHDRAWN",
    ];
    const EMPTY: &'static str = "no orders wait";

    fn cells(&self) -> Vec<(String, Tone)> {
        let Self(order) = self;
        vec![
            (order.order_id.clone(), Tone::Plain),
            (order.reference.clone(), Tone::Plain),
            (order.customer_id.clone(), Tone::Plain),
            (basket(&order.open), Tone::Plain),
            (clock(order.create_time.as_deref()), Tone::Dim),
            (order.withdrawn(), Tone::Bad),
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
    use super::*;

    fn cancelled() -> OrderView {
        let line = pb::OrderLine {
            sku: "CUP".into(),
            quantity: 5,
            unit_price_minor: 490,
            ..Default::default()
        };
        let missing = pb::MissingLine {
            sku: "CUP".into(),
            requested: 5,
            available: 2,
        };
        OrderView::from(pb::Order {
            order_id: "0192".into(),
            customer_id: "ada".into(),
            state: State::Cancelled.into(),
            currency: "EUR".into(),
            total_minor: 2450,
            lines: vec![line],
            cancel_reason: Some(pb::CancelReason {
                reason: "OUT_OF_STOCK".into(),
                message: "the basket could not be reserved".into(),
                missing_lines: vec![missing],
            }),
            ..Default::default()
        })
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
    fn order_shows_its_refunds_its_debt_and_its_replacements() {
        let order = OrderView {
            refunded_minor: 450,
            owed_minor: 2000,
            replacement_order_ids: vec!["0193".into()],
            ..cancelled()
        };
        let cells = order.cells();
        assert_eq!(cells[1].0, "CANCELLED (4.50 EUR refunded, 20.00 EUR owed)");
        assert_eq!(cells[3].0, "ada");
        let drawn = order.draw(TextStyle::PLAIN);
        for line in [
            "refunded     4.50 EUR",
            "owed         20.00 EUR",
            "replaced by  0193",
        ] {
            assert!(drawn.contains(line), "{drawn}");
        }
        let json = serde_json::to_value(order).unwrap();
        assert_eq!(json["owed_minor"], 2000);
        assert_eq!(json["replacement_order_ids"][0], "0193");
    }

    #[test]
    fn json_has_the_documented_names() {
        let json = serde_json::to_value(cancelled()).unwrap();
        assert_eq!(json["state"], "CANCELLED");
        assert_eq!(json["total_minor"], 2450);
        assert_eq!(json["cancel_reason"]["missing_lines"][0]["available"], 2);
    }
}
