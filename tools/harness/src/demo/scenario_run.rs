//! The actions of a scenario. They record the order, so that its timeline can be shown even if the scenario
//! fails.

use std::{sync::Mutex, time::Duration};

use anyhow::Context as _;
use tercet_client::{
    ids,
    remote::Remote,
    timeline::{Moment, Who},
    view::{OrderView, StockView},
};
use tercet_contracts::{
    inventory::v1 as inventory,
    order::v1::{self as orders, OrderLine, PlaceOrderRequest},
};
use tercet_inventory_model::State;
use tercet_payment_model::Status as PaymentStatus;
use tercet_testbed::until;
use tonic::Status;

use super::{
    clients::{Clients, OrderService},
    facts::{self, Paid},
    retry::retry,
};
use crate::{challenge, history};

/// Enough for every order of the demo, also on a slow machine.
pub(super) const FINISHED_WITHIN: Duration = Duration::from_secs(40);
const STATE_WITHIN: Duration = Duration::from_secs(20);

/// One run of a scenario.
#[derive(Debug)]
pub(super) struct ScenarioRun<'a> {
    clients: &'a Clients<'a>,
    customer: String,
    record: Mutex<Record>,
}

/// The part of a run that the report shows.
#[derive(Debug, Clone, Default)]
pub(super) struct Record {
    pub(super) order: Option<OrderView>,
    /// The scenario's own actions.
    pub(super) moments: Vec<Moment>,
}

impl<'a> ScenarioRun<'a> {
    pub(super) fn new(clients: &'a Clients<'a>, name: &str) -> Self {
        Self {
            clients,
            customer: format!("demo-{name}"),
            record: Mutex::default(),
        }
    }

    pub(super) fn clients(&self) -> &'a Clients<'a> {
        self.clients
    }

    pub(super) fn into_record(self) -> Record {
        self.record.into_inner().unwrap_or_default()
    }

    /// Places an order whose stock stays reserved for minutes.
    pub(super) async fn place(
        &self,
        basket: &[(&str, i64)],
        card: &str,
    ) -> anyhow::Result<OrderView> {
        let service = OrderService::LongReservation;
        self.place_with(service, basket, card, &ids::fresh_key())
            .await
    }

    /// Places an order. Retries use the same idempotency key.
    pub(super) async fn place_with(
        &self,
        service: OrderService,
        basket: &[(&str, i64)],
        card: &str,
        key: &str,
    ) -> anyhow::Result<OrderView> {
        self.send(service, self.place_order_request(basket, card), key)
            .await
    }

    /// Places the order of a customer who is present, and whose bank asks for a challenge.
    pub(super) async fn place_with_challenge(
        &self,
        service: OrderService,
        basket: &[(&str, i64)],
    ) -> anyhow::Result<OrderView> {
        self.place_with_hold(service, basket, challenge::CARD).await
    }

    /// Places the order of a customer who is present: its amount is held first, and captured last.
    pub(super) async fn place_with_hold(
        &self,
        service: OrderService,
        basket: &[(&str, i64)],
        card: &str,
    ) -> anyhow::Result<OrderView> {
        let mut message = self.place_order_request(basket, card);
        message.customer_present = true;
        self.send(service, message, &ids::fresh_key()).await
    }

    /// Waits for the order's challenge, and passes it at the bank.
    pub(super) async fn pass_challenge(&self, order: &OrderView) -> anyhow::Result<()> {
        let remote = self.clients.orders(OrderService::LongReservation);
        let payment_id = until("the challenge is open", FINISHED_WITHIN, async || {
            retry(async || challenge::find_open(remote, &order.order_id).await).await
        })
        .await?;
        self.record_action("passes the challenge, and closes the browser")
            .await?;
        let (http, stack) = (self.clients.http(), self.clients.stack());
        // A retry may find it passed already.
        retry(async || challenge::pass(http, stack, &payment_id).await).await?;
        Ok(())
    }

    async fn send(
        &self,
        service: OrderService,
        message: PlaceOrderRequest,
        key: &str,
    ) -> anyhow::Result<OrderView> {
        let remote = self.clients.orders(service);
        let answer = retry(async || {
            let request = keyed(remote, message.clone(), key)?;
            Ok(remote
                .order_service()
                .place_order(request)
                .await?
                .into_inner())
        });
        let order = answer.await.context("PlaceOrder")?.order;
        let order = order.context("PlaceOrder returned no order")?;
        let order = OrderView::from(order);
        self.record_order(&order);
        Ok(order)
    }

    /// The order's current state.
    pub(super) async fn order(&self, order_id: &str) -> anyhow::Result<OrderView> {
        let message = orders::GetOrderRequest {
            order_id: order_id.to_owned(),
            ..Default::default()
        };
        let remote = self.clients.orders(OrderService::LongReservation);
        let answer = retry(async || {
            let request = remote.request(message.clone());
            Ok(remote
                .order_service()
                .get_order(request)
                .await?
                .into_inner())
        });
        let order = answer.await.context("GetOrder")?.order;
        Ok(order.context("GetOrder returned no order")?.into())
    }

    /// Waits until the order is finished.
    pub(super) async fn finished(&self, order_id: &str) -> anyhow::Result<OrderView> {
        let order = until("the order is finished", FINISHED_WITHIN, async || {
            let order = self.order(order_id).await?;
            self.record_order(&order);
            Ok(order.has_ended().then_some(order))
        });
        order.await
    }

    pub(super) async fn cancel(&self, order_id: &str) -> anyhow::Result<OrderView> {
        self.record_action("cancels the order").await?;
        let message = orders::CancelOrderRequest {
            order_id: order_id.to_owned(),
        };
        let remote = self.clients.orders(OrderService::LongReservation);
        let key = ids::fresh_key();
        let answer = retry(async || {
            let request = keyed(remote, message.clone(), &key)?;
            Ok(remote
                .order_service()
                .cancel_order(request)
                .await?
                .into_inner())
        });
        let order = answer.await.context("CancelOrder")?.order;
        Ok(order.context("CancelOrder returned no order")?.into())
    }

    /// All orders of this scenario's customer.
    pub(super) async fn orders_of_customer(&self) -> anyhow::Result<Vec<OrderView>> {
        let message = orders::ListOrdersRequest {
            customer_id: self.customer.clone(),
            ..Default::default()
        };
        let remote = self.clients.orders(OrderService::LongReservation);
        let answer = retry(async || {
            let request = remote.request(message.clone());
            Ok(remote
                .order_service()
                .list_orders(request)
                .await?
                .into_inner())
        });
        let orders = answer.await.context("ListOrders")?.orders;
        Ok(orders.into_iter().map(OrderView::from).collect())
    }

    /// Waits until the payment has one of `states`.
    pub(super) async fn payment_reaches(
        &self,
        order: &OrderView,
        states: &[PaymentStatus],
    ) -> anyhow::Result<Paid> {
        let states: Vec<_> = states.iter().map(|it| it.as_str()).collect();
        let what = format!("the payment is {}", states.join(" or "));
        let paid = until(&what, STATE_WITHIN, async || {
            let paid = facts::paid(self.clients, &order.payment_id).await?;
            Ok(paid.filter(|paid| states.contains(&paid.state.as_str())))
        });
        paid.await
    }

    /// Waits until the reservation has `state`.
    pub(super) async fn reservation_reaches(
        &self,
        order: &OrderView,
        state: State,
    ) -> anyhow::Result<()> {
        let state = state.as_str();
        let what = format!("the reservation is {state}");
        let reservation = until(&what, STATE_WITHIN, async || {
            let found = facts::reservation_state(self.clients, &order.reservation_id).await?;
            Ok((found == state).then_some(()))
        });
        reservation.await
    }

    pub(super) async fn stock(&self, sku: &str) -> anyhow::Result<StockView> {
        let message = inventory::GetStockRequest {
            sku: sku.to_owned(),
        };
        let remote = self.clients.inventory();
        let answer = retry(async || {
            let request = remote.request(message.clone());
            Ok(remote.stock().get_stock(request).await?.into_inner())
        });
        let stock = answer.await.context("GetStock")?.stock;
        Ok(stock.context("GetStock returned no stock")?.into())
    }

    /// Removes stock without an order.
    pub(super) async fn remove_stock(
        &self,
        sku: &str,
        quantity: i64,
        reason: &str,
    ) -> anyhow::Result<()> {
        self.record_action(&format!("removes {quantity} × {sku} from stock: {reason}"))
            .await?;
        let message = inventory::AdjustStockRequest {
            sku: sku.to_owned(),
            on_hand_delta: -quantity,
            reason: reason.to_owned(),
            adjustment_id: ids::fresh().to_string(),
        };
        let remote = self.clients.inventory();
        let answer = retry(async || {
            let request = remote.request(message.clone());
            Ok(remote.stock().adjust_stock(request).await?)
        });
        answer.await.context("AdjustStock")?;
        Ok(())
    }

    /// Whether the card processor's first answer to the charge was lost: the call timed out, or the payment
    /// service was killed before it could record it.
    pub(super) async fn first_answer_was_lost(&self, order: &OrderView) -> anyhow::Result<bool> {
        let order_id = order.order_id.parse().context("invalid order ID")?;
        let sources = self.clients.stack().audit_sources();
        let history = retry(async || history::of_order(&sources, order_id).await).await?;
        let mut moments = history.moments().iter();
        Ok(moments.all(|moment| moment.what != history::CHARGED_AT_ONCE))
    }

    /// Lets the card processor answer the charge that it holds back.
    pub(super) async fn release_charge(&self, order: &OrderView) -> anyhow::Result<()> {
        self.record_action("lets the card processor answer").await?;
        // A payment is CHARGING before the card processor is called, and a cancelled one may never call it.
        until("the charge is released", STATE_WITHIN, async || {
            let is_released =
                retry(async || self.clients.release_charge(&order.payment_id).await).await?;
            let paid = facts::paid(self.clients, &order.payment_id).await?;
            Ok(
                (is_released || paid.is_some_and(|it| it.state == PaymentStatus::Voided.as_str()))
                    .then_some(()),
            )
        })
        .await
    }

    async fn record_action(&self, what: &str) -> anyhow::Result<()> {
        self.record(Who::Client, what).await
    }

    /// Adds a line to the timeline, at the present time.
    pub(super) async fn record(&self, who: Who, what: &str) -> anyhow::Result<()> {
        let now = retry(async || self.clients.now().await).await?;
        self.record_moment(Moment::new(now, who, what));
        Ok(())
    }

    pub(super) fn record_moment(&self, moment: Moment) {
        self.change_record(|record| record.moments.push(moment));
    }

    fn place_order_request(&self, basket: &[(&str, i64)], card: &str) -> PlaceOrderRequest {
        let lines = basket.iter().map(|&(sku, quantity)| OrderLine {
            sku: sku.to_owned(),
            quantity,
            ..Default::default()
        });
        PlaceOrderRequest {
            customer_id: self.customer.clone(),
            currency: "EUR".to_owned(),
            payment_method: card.to_owned(),
            lines: lines.collect(),
            ..Default::default()
        }
    }

    fn record_order(&self, order: &OrderView) {
        self.change_record(|record| record.order = Some(order.clone()));
    }

    fn change_record(&self, change: impl FnOnce(&mut Record)) {
        // Poisoned only if a change panicked. The report then lacks the record.
        if let Ok(mut record) = self.record.lock() {
            change(&mut record);
        }
    }
}

pub(super) fn keyed<T>(
    remote: &Remote,
    message: T,
    key: &str,
) -> Result<tonic::Request<T>, Status> {
    let request = remote.keyed(message, key);
    request.map_err(|failure| Status::invalid_argument(failure.what))
}
