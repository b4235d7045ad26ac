//! An order with the fields that the released [`OrderView`] cannot gain.

use serde::Serialize;
use tercet_contracts::{
    current::{self, order::v1 as pb},
    message,
    order::v1::Order,
};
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
        let released: Order = current::convert(&order).map_err(anyhow::Error::from)?;
        let units = |quantity: fn(&pb::OrderLine) -> i64| {
            let lines = order.lines.iter().filter(|it| quantity(it) > 0);
            lines.map(|it| (it.sku.clone(), quantity(it))).collect()
        };
        Ok(Self {
            order: released.into(),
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
        Self::of(
            call!(remote, current_orders.get_order, request)
                .await?
                .order,
        )
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let currency = &self.order.currency;
        let all = self.adjustments.iter();
        let all: Vec<_> = all
            .map(|it| format!("{} {}", it.name, money(it.amount_minor, currency)))
            .collect();
        let order = self
            .order
            .draw_with(style, &self.reference, &all.join(", "));
        let text = format!("{order}\n{}", fields(style, self.after_sale()));
        text.trim_end().to_owned()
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
