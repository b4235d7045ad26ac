//! The two released views of an order. Their methods convert to [`WholeOrderView`] and call it.

use serde::Serialize;
use tercet_contracts::{current::order::v1 as pb, message};

use crate::{
    after_sale::WaitingFilter,
    call,
    failure::Failure,
    remote::{Remote, required},
    screen::{Record, TextStyle, Tone},
    view::{
        CancelView, LineView, ReturnView, WaitingOrderView, WholeOrderView, declare::view, state,
        timestamp,
    },
};

view! {
    /// A part of [`WholeOrderView`].
    pub struct OrderView from order: pb::Order {
        order_id: String,
        customer_id: String,
        state: String = state(order.state().as_str_name(), "STATE_"),
        stage: String,
        currency: String,
        total_minor: i64,
        payment_method: String,
        lines: Vec<LineView> = order.lines.iter().cloned().map(LineView::from).collect(),
        #[serde(skip_serializing_if = "Option::is_none")]
        cancel_reason: Option<CancelView> = order.cancel_reason.clone().map(CancelView::from),
        saga_id: String,
        #[serde(skip_serializing_if = "String::is_empty")]
        cancel_saga_id: String,
        payment_id: String,
        reservation_id: String,
        create_time: Option<String> = timestamp(order.create_time),
        update_time: Option<String> = timestamp(order.update_time),
        version: i64,
    }
}

impl OrderView {
    pub fn has_ended(&self) -> bool {
        WholeOrderView::from(self.clone()).has_ended()
    }

    pub fn latest_saga_id(&self) -> &str {
        if self.cancel_saga_id.is_empty() {
            &self.saga_id
        } else {
            &self.cancel_saga_id
        }
    }

    pub fn basket(&self) -> String {
        WholeOrderView::from(self.clone()).basket()
    }

    pub fn state_in(&self, style: TextStyle) -> String {
        WholeOrderView::from(self.clone()).state_in(style)
    }

    pub fn draw(&self, style: TextStyle) -> String {
        WholeOrderView::from(self.clone()).draw_short(style)
    }

    /// Takes the fields that it lacks from `rest`.
    fn completed_by(self, rest: WholeOrderView) -> WholeOrderView {
        WholeOrderView {
            order_id: self.order_id,
            customer_id: self.customer_id,
            state: self.state,
            stage: self.stage,
            currency: self.currency,
            total_minor: self.total_minor,
            payment_method: self.payment_method,
            lines: self.lines,
            cancel_reason: self.cancel_reason,
            saga_id: self.saga_id,
            cancel_saga_id: self.cancel_saga_id,
            payment_id: self.payment_id,
            reservation_id: self.reservation_id,
            create_time: self.create_time,
            update_time: self.update_time,
            version: self.version,
            ..rest
        }
    }
}

impl From<OrderView> for WholeOrderView {
    fn from(order: OrderView) -> Self {
        order.completed_by(pb::Order::default().into())
    }
}

impl Record for OrderView {
    const HEADINGS: &'static [&'static str] = WholeOrderView::HEADINGS;
    const EMPTY: &'static str = WholeOrderView::EMPTY;

    fn cells(&self) -> Vec<(String, Tone)> {
        WholeOrderView::from(self.clone()).cells()
    }
}

/// Replaced by [`WholeOrderView`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(into = "WholeOrderView")]
#[non_exhaustive]
pub struct CheckoutView {
    pub order: OrderView,
    pub returns: Vec<ReturnView>,
    /// A caller may have changed the two public fields, so they take precedence over this one.
    rest: WholeOrderView,
}

impl From<CheckoutView> for WholeOrderView {
    fn from(checkout: CheckoutView) -> Self {
        Self {
            returns: checkout.returns,
            ..checkout.order.completed_by(checkout.rest)
        }
    }
}

impl CheckoutView {
    pub fn of(order: Option<pb::Order>) -> Result<Self, Failure> {
        let order = required(order, "order")?;
        let rest = WholeOrderView::from(order.clone());
        Ok(Self {
            order: order.into(),
            returns: rest.returns.clone(),
            rest,
        })
    }

    pub async fn fetch(remote: &Remote, order_id: String) -> Result<Self, Failure> {
        let request = message!(pb::GetOrderRequest { order_id });
        Self::of(call!(remote, order_service.get_order, request).await?.order)
    }

    pub fn draw(&self, style: TextStyle) -> String {
        WholeOrderView::from(self.clone()).draw(style)
    }

    pub fn is_with_warehouse(&self) -> bool {
        self.rest.is_with_warehouse()
    }

    pub fn after_sale(&self) -> Vec<(&'static str, String)> {
        WholeOrderView::from(self.clone()).after_sale()
    }
}

impl Record for CheckoutView {
    const HEADINGS: &'static [&'static str] = WaitingOrderView::HEADINGS;
    const EMPTY: &'static str = WaitingOrderView::EMPTY;

    fn cells(&self) -> Vec<(String, Tone)> {
        WaitingOrderView(self.clone().into()).cells()
    }
}

impl WaitingFilter {
    #[doc(hidden)]
    pub async fn page(
        &self,
        remote: &Remote,
        page_size: i32,
        page_token: String,
    ) -> Result<(Vec<CheckoutView>, String), Failure> {
        let (orders, next) = self.list(remote, page_size, page_token).await?;
        let orders = orders.into_iter().map(Some).map(CheckoutView::of);
        Ok((orders.collect::<Result<_, _>>()?, next))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_views_keep_their_json_and_text() {
        let order = message!(pb::Order {
            order_id: "0192".into(),
            reference: "A-1001".into(),
        });
        let mut checkout = CheckoutView::of(Some(order)).unwrap();
        checkout.order.order_id = "0193".into();

        let json = serde_json::to_value(&checkout).unwrap();
        assert_eq!(json["order_id"], "0193");
        assert_eq!(json["reference"], "A-1001");
        assert!(checkout.draw(TextStyle::PLAIN).contains("A-1001"));

        let json = serde_json::to_value(&checkout.order).unwrap();
        assert_eq!(json.get("reference"), None);
        assert!(!checkout.order.draw(TextStyle::PLAIN).contains("A-1001"));
    }
}
