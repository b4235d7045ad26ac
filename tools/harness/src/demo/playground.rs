//! Does what visitors of the console's playground ask for.

use std::{cell::RefCell, time::Duration};

use anyhow::{Context as _, anyhow};
use futures::StreamExt as _;
use tercet_client::{call, failure::Failure, ids, view::OrderView};
use tercet_console::{Play, Playground, Reply};
use tercet_contracts::saga::v1::{GetSagaRequest, RetrySagaRequest, Wish};
use tercet_inventory_model::State;
use tercet_testbed::until;
use tokio::{
    sync::{Mutex, mpsc::Receiver},
    time::sleep,
};
use tokio_stream::wrappers::ReceiverStream;

use super::{
    clients::{Clients, OrderService},
    scenario_run::ScenarioRun,
    scenarios::{GREEN_TEA, KETTLE},
};
use crate::{
    challenge,
    stack::{Broker, Part, Paused},
};

const STUCK_WITHIN: Duration = Duration::from_mins(1);
const RETRIED_WITHIN: Duration = Duration::from_secs(10);

/// How an order must be placed for its card to do what the playground says.
#[derive(Debug, Clone, Copy)]
enum Checkout {
    Charge,
    /// With `customer_present`. Only such an order has a capture.
    Hold,
    /// The same, and the demo passes the challenge for the customer.
    Challenge,
}

/// What the card does, its token, and its checkout.
#[rustfmt::skip]
const CARDS: [(&str, &str, Checkout); 6] = [
    ("Approved", "pm_card_visa", Checkout::Charge),
    ("Declined: the stock is released", "pm_card_chargeDeclined", Checkout::Charge),
    ("Charged, but the response is lost", "pm_sim_confirm_acts_then_times_out", Checkout::Charge),
    ("Times out, and is charged by the retry", "pm_sim_confirm_times_out", Checkout::Charge),
    ("3-D Secure, which the customer passes", challenge::CARD, Checkout::Challenge),
    ("Held, but the capture is refused", "pm_sim_capture_refused", Checkout::Hold),
];

pub(super) struct Player<'a> {
    clients: &'a Clients<'a>,
    parts: Vec<Part>,
    /// The orders whose refunds are refused.
    refused: RefCell<Vec<OrderView>>,
    /// Making a saga stuck takes all stock of a product.
    one_at_a_time: Mutex<()>,
}

impl<'a> Player<'a> {
    pub(super) fn new(clients: &'a Clients<'a>) -> Self {
        let options = clients.stack().options();
        let broker = (options.broker == Broker::Embedded).then_some(Part::Broker);
        let parts = Part::services(options.order_instances).chain([Part::Gateway]);
        Self {
            clients,
            parts: parts.chain(broker).collect(),
            refused: RefCell::default(),
            one_at_a_time: Mutex::default(),
        }
    }

    pub(super) fn playground(&self) -> (Playground, Receiver<(Play, Reply)>) {
        let cards = CARDS.iter().map(|&(label, ..)| label.to_owned());
        Playground::new(
            cards.collect(),
            self.parts.iter().map(Part::to_string).collect(),
        )
    }

    /// Dropping it ends all pauses.
    pub(super) async fn serve(&self, requests: Receiver<(Play, Reply)>) {
        let answer = async |(play, reply): (Play, Reply)| {
            let mut paused = None;
            let result = self.play(play, &mut paused).await;
            // The visitor may have left.
            let _ = reply.send(result);
            if paused.is_some() {
                sleep(Playground::PAUSE).await;
            }
        };
        ReceiverStream::new(requests)
            .for_each_concurrent(None, answer)
            .await;
    }

    /// Returns the id of the order to show next.
    async fn play(
        &self,
        play: Play,
        paused: &mut Option<Paused<'a>>,
    ) -> Result<Option<String>, Failure> {
        let (run, stack) = (
            ScenarioRun::new(self.clients, "playground"),
            self.clients.stack(),
        );
        let part = |position: usize| self.parts.get(position).copied().context("no such part");
        match play {
            Play::Order(label) => return Ok(Some(place(&run, &label).await?)),
            Play::MakeStuck => return Ok(Some(self.make_stuck(&run).await?)),
            Play::Kill(position) => stack.kill_supervised(part(position)?)?,
            Play::OrderAndKill(position) => {
                // The order cannot end while the card processor does not answer.
                let _waiting = stack.pause_supervised(Part::Gateway)?;
                let order = run.place(&[(GREEN_TEA, 1)], "pm_card_visa").await?;
                stack.kill_supervised(part(position)?)?;
                return Ok(Some(order.order_id));
            }
            Play::Pause(position) => *paused = Some(stack.pause_supervised(part(position)?)?),
            Play::AllowRefunds => return self.allow_refunds().await.map(Some),
        }
        Ok(None)
    }

    /// Returns the id of the latest order whose refund was refused.
    async fn allow_refunds(&self) -> Result<String, Failure> {
        let _alone = self.one_at_a_time.lock().await;
        let orders = self.refused.borrow().clone();
        for order in &orders {
            self.clients.release_charge(&order.payment_id).await?;
            self.retry(&order.saga_id).await?;
        }
        let latest = self.refused.take().pop().map(|order| order.order_id);
        latest.ok_or_else(|| Failure::usage("no refund is being refused: make a saga stuck first"))
    }

    /// Retries a stuck saga as an operator, because payment-service waits longer after each refusal.
    async fn retry(&self, saga_id: &str) -> anyhow::Result<()> {
        let remote = self.clients.orders(OrderService::ShortReservation);
        until("the saga is retried", RETRIED_WITHIN, async || {
            let saga = remote.saga(saga_id).await;
            let saga = saga.map_err(|failure| anyhow!(failure.what))?.saga;
            if saga.stuck_reason.is_empty() {
                return Ok(Some(()));
            }
            let request = RetrySagaRequest {
                saga_id: saga.saga_id,
                wish: Some(Wish {
                    actor: "playground".to_owned(),
                    reason: "the card processor allows the refund now".to_owned(),
                    expected_version: saga.version,
                }),
            };
            match call!(remote, saga_admin_service.retry_saga, request).await {
                Err(failure) if failure.has_reason("SAGA_CHANGED") => Ok(None),
                // It has finished, or a visitor has closed it.
                Err(failure) if failure.has_reason("SAGA_STATE") => Ok(Some(())),
                Err(failure) => Err(anyhow!(failure.what)),
                Ok(_) => Ok(Some(())),
            }
        })
        .await
    }

    /// The pivot must be refused after the charge. Each action waits for the effect of the one before.
    async fn make_stuck(&self, run: &ScenarioRun<'_>) -> anyhow::Result<String> {
        let _alone = self.one_at_a_time.lock().await;
        let paused = self.clients.stack().pause_supervised(Part::Gateway)?;
        let (card, key) = ("pm_sim_refund_refused", ids::fresh_key());
        let order = run
            .place_with(OrderService::ShortReservation, &[(KETTLE, 1)], card, &key)
            .await?;
        self.refused.borrow_mut().push(order.clone());
        run.reservation_reaches(&order, State::Expired).await?;
        let all = run.stock(KETTLE).await?.available;
        run.remove_stock(KETTLE, all, "playground: sold over the counter")
            .await?;
        drop(paused);

        let stuck = until("the saga is stuck", STUCK_WITHIN, async || {
            let (remote, saga_id) = (
                self.clients.orders(OrderService::ShortReservation),
                order.saga_id.clone(),
            );
            let saga = call!(
                remote,
                saga_admin_service.get_saga,
                GetSagaRequest { saga_id }
            )
            .await
            .ok();
            Ok(saga
                .and_then(|it| it.saga)
                .filter(|it| !it.stuck_reason.is_empty()))
        });
        let stuck = stuck.await;
        run.remove_stock(KETTLE, -all, "playground: restocked")
            .await?;
        stuck.map(|_| order.order_id)
    }
}

/// Returns the order's id.
async fn place(run: &ScenarioRun<'_>, chosen: &str) -> anyhow::Result<String> {
    let card = CARDS.into_iter().find(|(label, ..)| *label == chosen);
    let (_, token, checkout) = card.context("no such card")?;
    let (service, basket) = (OrderService::LongReservation, &[(GREEN_TEA, 1)]);
    let order = match checkout {
        Checkout::Charge => run.place(basket, token).await?,
        Checkout::Hold | Checkout::Challenge => run.place_with_hold(service, basket, token).await?,
    };
    if let Checkout::Challenge = checkout {
        run.pass_challenge(&order).await?;
    }
    Ok(order.order_id)
}
