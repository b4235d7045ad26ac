//! All of an order. The JSON of a list has only the fields of [`OrderView`], so this view contains that one.

use serde::Serialize;
use tercet_contracts::{current::order::v1 as pb, message};
use tercet_order_model::domain::Units;

use super::{
    OrderView,
    after_sale::{ReturnView, ShipmentView},
    basket, clock,
    declare::view,
    money, state,
};
use crate::{
    call,
    failure::Failure,
    remote::{Remote, required},
    screen::{Record, TextStyle, Tone, fields},
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct CheckoutView {
    #[serde(flatten)]
    pub order: OrderView,
    reference: String,
    customer_present: bool,
    challenge_required: bool,
    adjustments: Vec<AdjustmentView>,
    claimed: bool,
    /// Still to be shipped. Like the next two, by SKU.
    open: Units,
    shipped: Units,
    returned: Units,
    refunded_minor: i64,
    shipments: Vec<ShipmentView>,
    pub returns: Vec<ReturnView>,
}

view! {
    pub struct AdjustmentView from it: pb::Adjustment {
        kind: String = state(it.kind().as_str_name(), "KIND_"),
        name: String,
        amount_minor: i64,
        sku: String,
    }
}

impl CheckoutView {
    /// Of the field `order` of a response.
    pub fn of(order: Option<pb::Order>) -> Result<Self, Failure> {
        let order = required(order, "order")?;
        let units = |quantity: fn(&pb::OrderLine) -> i64| {
            let lines = order.lines.iter().filter(|it| quantity(it) > 0);
            lines.map(|it| (it.sku.clone(), quantity(it))).collect()
        };
        Ok(Self {
            order: order.clone().into(),
            claimed: order.claimed,
            open: units(|it| it.open_quantity),
            shipped: units(|it| it.shipped_quantity),
            returned: units(|it| it.returned_quantity),
            refunded_minor: order.refunded_minor,
            shipments: order.shipments.into_iter().map(Into::into).collect(),
            returns: order.returns.into_iter().map(Into::into).collect(),
            reference: order.reference,
            customer_present: order.customer_present,
            challenge_required: order.challenge_required,
            adjustments: order.adjustments.into_iter().map(Into::into).collect(),
        })
    }

    pub async fn fetch(remote: &Remote, order_id: String) -> Result<Self, Failure> {
        let request = message!(pb::GetOrderRequest { order_id });
        Self::of(call!(remote, order_service.get_order, request).await?.order)
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let mut facts = Vec::new();
        for (name, value) in self.order.facts(style) {
            facts.push((name, value));
            match name {
                "order" => facts.push(("reference", self.reference.clone())),
                "basket" => facts.push(("adjustments", self.listed_adjustments())),
                _ => {}
            }
        }
        let order = fields(style, facts);
        let text = format!("{order}\n{}", fields(style, self.after_sale()));
        text.trim_end().to_owned()
    }

    fn listed_adjustments(&self) -> String {
        let describe = |adjustment: &AdjustmentView| {
            let amount = money(adjustment.amount_minor, &self.order.currency);
            format!("{} {amount}", adjustment.name)
        };
        let all: Vec<_> = self.adjustments.iter().map(describe).collect();
        all.join(", ")
    }

    pub fn is_with_warehouse(&self) -> bool {
        self.claimed || !self.shipments.is_empty()
    }

    /// Its parcels and returns, as names and values. Empty if it has none.
    pub fn after_sale(&self) -> Vec<(&'static str, String)> {
        let currency = &self.order.currency;
        let parcels = self.shipments.iter().map(|it| ("parcel", it.sentence()));
        let mut facts: Vec<_> = parcels
            .chain(
                self.returns
                    .iter()
                    .map(|it| ("return", it.sentence(currency))),
            )
            .collect();
        if !facts.is_empty() {
            facts.push(("to ship", basket(&self.open)));
        }
        if !self.returns.is_empty() {
            facts.push(("refunded", money(self.refunded_minor, currency)));
        }
        facts
    }
}

// As the warehouse lists it.
impl Record for CheckoutView {
    const HEADINGS: &'static [&'static str] = &["ORDER", "REFERENCE", "TO SHIP", "PLACED"];
    const EMPTY: &'static str = "no orders wait";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.order.order_id.clone(), Tone::Plain),
            (self.reference.clone(), Tone::Plain),
            (basket(&self.open), Tone::Plain),
            (clock(self.order.create_time.as_deref()), Tone::Dim),
        ]
    }
}
