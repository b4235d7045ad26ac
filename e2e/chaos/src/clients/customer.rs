//! One client: it places an order, may authenticate, cancel or return it, and follows it to its end.

use std::{sync::Arc, time::Duration};

use futures::future;
use tercet_client::remote::Remote;
use tercet_contracts::order::v1::{self as pb, Order, PlaceOrderRequest};
use tercet_grpc_status::is_transient;
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep, timeout},
};
use tonic::{Code, Status};

use super::{
    kinds::{CONFIRMED, Calls, ending},
    record::{Answer, Entry, Record},
};
use crate::cluster::PROCESSOR;

pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Concurrent polls of one instance. Without a limit, the polls of a backlog take all its database connections.
pub(super) const POLLS_MAX: usize = 4;
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(2);
/// A pause is this fraction of the time so far, so that clients do not overload a system that is catching up.
const PAUSE_DIVISOR: u32 = 8;

/// What all clients share.
#[derive(Debug)]
pub(super) struct Shop {
    /// Each with its permits for polls.
    pub(super) instances: Vec<(Remote, Semaphore)>,
    pub(super) record: Arc<Record>,
    /// For the bank's page.
    pub(super) browser: reqwest::Client,
}

#[derive(Debug)]
pub(super) struct Customer {
    pub(super) shop: Arc<Shop>,
    pub(super) number: usize,
    /// Its `customer_id` is also the idempotency key.
    pub(super) request: PlaceOrderRequest,
    /// The deadline of [`Calls::PlaceOnce`].
    pub(super) patience: Duration,
}

#[derive(Debug, Clone, Copy)]
enum Operation<'a> {
    Place,
    Get(&'a str),
    Cancel(&'a str),
    Ship(&'a str),
    /// One unit of this SKU.
    Return(&'a str, &'a str),
}

impl Customer {
    pub(super) async fn run(self, mut entry: Entry) {
        entry.problem = self.order(&mut entry).await.err();
        entry.finished = Some(Instant::now());
        if let Some(place) = self.shop.record.entries().get_mut(self.number) {
            *place = Entry {
                loss: place.loss,
                ..entry
            };
        }
    }

    async fn order(&self, entry: &mut Entry) -> Result<(), Status> {
        let calls = entry.kind.calls;
        let id = match self.place(calls).await {
            Ok(order) => order.order_id,
            Err(status) => {
                let is_invalid = status.code() == Code::InvalidArgument;
                if is_invalid || is_overloaded(&status) {
                    entry.answer = Answer::Refused;
                }
                let is_expected =
                    may_succeed_later(&status) || is_invalid && entry.kind.ending.is_none();
                return if is_expected { Ok(()) } else { Err(status) };
            }
        };
        entry.answer = Answer::Acknowledged(id.clone());
        if calls == Calls::CancelImmediately
            || calls == Calls::CancelAfterConfirmation
                && self.follow(&id, calls).await? == CONFIRMED
        {
            self.repeat(Operation::Cancel(&id), self.number).await?;
        }
        let ending = entry.ending.insert(self.follow(&id, calls).await?);
        if calls == Calls::ShipAndReturn && ending == CONFIRMED {
            self.ship_and_return(&id).await?;
        }
        Ok(())
    }

    async fn ship_and_return(&self, id: &str) -> Result<(), Status> {
        let (shipped, began) = (
            self.repeat(Operation::Ship(id), self.number).await?,
            Instant::now(),
        );
        let line = shipped
            .lines
            .first()
            .ok_or_else(|| Status::data_loss("the order has no line"))?;
        let mut order = self
            .repeat(Operation::Return(id, &line.sku), self.number)
            .await?;
        while order
            .returns
            .iter()
            .any(|it| it.state() == pb::order_return::State::Pending)
        {
            pause(began).await;
            order = self.repeat(Operation::Get(id), self.number).await?;
        }
        match (
            order.shipments.len(),
            order.returns.len(),
            order.refunded_minor,
        ) {
            (1, 1, refunded) if refunded == line.unit_price_minor => Ok(()),
            (parcels, returns, refunded) => Err(Status::data_loss(format!(
                "{id} has {parcels} parcels and {returns} returns, for {refunded}"
            ))),
        }
    }

    async fn place(&self, calls: Calls) -> Result<Order, Status> {
        match calls {
            Calls::PlaceOnce => {
                self.send(Operation::Place, self.number, self.patience)
                    .await
            }
            Calls::PlaceEverywhere => self.place_everywhere().await,
            // Only a refusal of the first call proves that nothing is stored. Then the client leaves.
            _ => match self.send(Operation::Place, self.number, CALL_TIMEOUT).await {
                Err(status) if may_succeed_later(&status) && !is_overloaded(&status) => {
                    self.repeat(Operation::Place, self.number + 1).await
                }
                answer => answer,
            },
        }
    }

    async fn place_everywhere(&self) -> Result<Order, Status> {
        let all = (0..self.shop.instances.len()).map(|it| self.repeat(Operation::Place, it));
        let mut orders = future::try_join_all(all).await?;
        orders.dedup_by(|a, b| a.order_id == b.order_id);
        match <[Order; 1]>::try_from(orders) {
            Ok([order]) => Ok(order),
            Err(_) => Err(Status::data_loss("one key gave different orders")),
        }
    }

    /// Returns its ending.
    async fn follow(&self, id: &str, calls: Calls) -> Result<String, Status> {
        let began = Instant::now();
        loop {
            pause(began).await;
            let order = self.repeat(Operation::Get(id), self.number).await?;
            if let Some(ending) = ending(&order) {
                return Ok(ending.to_owned());
            }
            if let (Calls::Authenticate(result), true) = (calls, order.challenge_required) {
                let bank = format!(
                    "http://{PROCESSOR}/sim/authenticate/{}?result={result}",
                    order.payment_id
                );
                let _repeated_while_required = self.shop.browser.post(bank).send().await;
            }
        }
    }

    /// Sends a call to the instances in turn, until one answers it.
    async fn repeat(&self, call: Operation<'_>, mut instance: usize) -> Result<Order, Status> {
        let began = Instant::now();
        loop {
            match self.send(call, instance, CALL_TIMEOUT).await {
                Err(status) if may_succeed_later(&status) => pause(began).await,
                answer => return answer,
            }
            instance += 1;
        }
    }

    async fn send(
        &self,
        call: Operation<'_>,
        instance: usize,
        within: Duration,
    ) -> Result<Order, Status> {
        let instances = &self.shop.instances;
        let instance = instances.get(instance % instances.len());
        let (remote, polls) = instance.ok_or_else(|| Status::failed_precondition("no instance"))?;
        let _permit = match call {
            Operation::Get(_) => polls.acquire().await.ok(),
            _ => None,
        };
        let answer = timeout(within, self.call(remote, call)).await;
        let answer = answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("no response")));
        answer.inspect_err(|status| self.shop.record.count_failure(status.code()))
    }

    async fn call(&self, remote: &Remote, call: Operation<'_>) -> Result<Order, Status> {
        let (mut orders, key) = (remote.order_service(), &self.request.customer_id);
        let bad_key = |_| Status::failed_precondition("the idempotency key is not ASCII");
        let order = match call {
            Operation::Place => {
                let request = remote.keyed(self.request.clone(), key).map_err(bad_key)?;
                orders.place_order(request).await?.into_inner().order
            }
            Operation::Get(id) => {
                let request = remote.request(pb::GetOrderRequest {
                    order_id: id.to_owned(),
                    ..Default::default()
                });
                orders.get_order(request).await?.into_inner().order
            }
            Operation::Cancel(id) => {
                let request = pb::CancelOrderRequest {
                    order_id: id.to_owned(),
                };
                let request = remote
                    .keyed(request, &format!("cancel-{key}"))
                    .map_err(bad_key)?;
                orders.cancel_order(request).await?.into_inner().order
            }
            Operation::Ship(id) => {
                let request = remote.request(pb::ReportShipmentRequest {
                    order_id: id.to_owned(),
                    tracking_number: key.clone(),
                    ..Default::default()
                });
                orders.report_shipment(request).await?.into_inner().order
            }
            Operation::Return(id, sku) => {
                let unit = pb::Units {
                    sku: sku.to_owned(),
                    quantity: 1,
                };
                let request = pb::ReturnLinesRequest {
                    order_id: id.to_owned(),
                    lines: vec![unit],
                    ..Default::default()
                };
                let request = remote.keyed(request, "return").map_err(bad_key)?;
                orders.return_lines(request).await?.into_inner().order
            }
        };
        order.ok_or_else(|| Status::data_loss("the response has no order"))
    }
}

/// The client library reports a broken HTTP/2 stream as INTERNAL, without details. From a service, INTERNAL is a bug.
fn may_succeed_later(status: &Status) -> bool {
    is_transient(status.code()) || status.code() == Code::Internal && status.details().is_empty()
}

/// Without details, the status is the client library's own.
fn is_overloaded(status: &Status) -> bool {
    status.code() == Code::ResourceExhausted && !status.details().is_empty()
}

async fn pause(began: Instant) {
    sleep((began.elapsed() / PAUSE_DIVISOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
}
