//! Plays the steps of one history. Those of the warehouse are in `goods` and `exchange`, and those of operators and
//! banks in `money`.

use std::rc::Rc;

use tercet_contracts::order::v1::{self as pb, Order, PlaceOrderResponse};
use tercet_order_model::Service;

use super::{
    calls::{Clients, ask, update},
    generate::{CHARGE_WAITS, REFUNDS_ARE_REFUSED},
    history::{Caller, History, Operation as Op, Phase, Step},
    oracle::Fault,
    requests::{Target, request},
    world::{Kind, Return, World},
};
use crate::fixture::{Fixture, receiver::Receiver};

pub(super) struct Play {
    pub(super) history: History,
    /// Also the name of its customer, and its reference.
    pub(super) sku: String,
    /// As it was placed. Its ids are empty until then.
    pub(super) order: Order,
    pub(super) world: World,
    /// Those that were found before the end.
    pub(super) faults: Vec<Fault>,
    pub(super) shop: Receiver,
    /// Of the step that is being taken.
    pub(super) phase: Phase,
    pub(super) has_open_dispute: bool,
    /// Whether the card processor may still keep its charge waiting, or refuse its refunds.
    pub(super) may_be_blocked: bool,
    pub(super) has_refunded_debt: bool,
    /// Of the step that is being taken.
    pub(super) caller: Caller,
    clients: Rc<Clients>,
    steps_taken: usize,
}

impl Play {
    pub(super) fn new(
        number: usize,
        history: History,
        shop: Receiver,
        clients: Rc<Clients>,
    ) -> Self {
        Self {
            world: World {
                basket: history.basket,
                may_be_refused: history.card == REFUNDS_ARE_REFUSED,
                ..World::default()
            },
            may_be_blocked: [CHARGE_WAITS, REFUNDS_ARE_REFUSED].contains(&history.card),
            history,
            sku: format!("E2E-HISTORY-{number}"),
            order: Order::default(),
            faults: Vec::new(),
            shop,
            phase: Phase::BeforeBackup,
            has_open_dispute: false,
            has_refunded_debt: false,
            caller: Caller::Program,
            clients,
            steps_taken: 0,
        }
    }

    pub(super) fn is_placed(&self) -> bool {
        !self.order.order_id.is_empty()
    }

    /// Its order, and the replacements.
    pub(super) fn orders(&self) -> impl Iterator<Item = &Order> {
        let replacements = self.world.replacements.iter().map(|it| &it.order);
        [&self.order].into_iter().chain(replacements)
    }

    pub(super) fn has_awaited_step(&self, phase: Phase) -> bool {
        let mut left = self.history.steps[self.steps_taken..].iter();
        left.any(|it| it.phase == phase && it.is_awaited)
    }

    /// Takes steps of this phase, up to the first whose effects must be awaited.
    pub(super) async fn advance(&mut self, fixture: &Fixture, phase: Phase) {
        self.phase = phase;
        while let Some(step) = self.next_step(phase) {
            self.steps_taken += 1;
            self.caller = step.caller;
            Box::pin(self.take(fixture, step.operation)).await;
            if step.is_awaited {
                break;
            }
        }
        self.caller = Caller::Program;
    }

    fn next_step(&self, phase: Phase) -> Option<Step> {
        let next = self.history.steps.get(self.steps_taken);
        next.copied().filter(|it| it.phase == phase)
    }

    #[rustfmt::skip]
    async fn take(&mut self, fixture: &Fixture, operation: Op) {
        match operation {
            Op::Place => self.order = self.place(operation).await.unwrap(),
            Op::Authenticate(result) => _ = self.simulate(fixture, "authenticate", &format!("?result={result}")).await,
            Op::Unblock => _ = self.simulate(fixture, "release", "").await,
            Op::Cancel | Op::TurnBackSaga | Op::RetrySaga => self.steer(fixture, operation).await,
            Op::Claim | Op::ClaimAnyway | Op::CheckChallenge | Op::CheckPayment | Op::ReopenPayment | Op::Shard(_) => {
                self.tell(operation, Target::of(&self.order)).await;
            }
            Op::Release => self.release().await,
            Op::Ship { line, units, is_reported } => self.ship(line, units, is_reported).await,
            Op::WarehouseReport | Op::CarrierReport { .. } | Op::ExtraParcel | Op::Relabel => {
                self.report_latest(operation).await;
            }
            Op::Return { line, units, refunds_shipping, is_unsellable, fee_minor } => {
                let kind = if is_unsellable { Kind::Unsellable } else { Kind::Sellable };
                self.take_back(Return { refunds_shipping, fee_minor, ..Return::new(kind, line, units) }).await;
            }
            Op::DropUnits { line, units, fee_minor } => {
                self.drop_units(fixture, Return { fee_minor, ..Return::new(Kind::Dropped, line, units) }).await;
            }
            Op::Replace { .. } => self.replace(operation).await,
            Op::Exchange { line, new_units, paid_minor, is_linked } => {
                let taken = Return { fee_minor: paid_minor, is_linked, ..Return::new(Kind::Sellable, line, 1) };
                self.exchange(fixture, new_units, taken).await;
            }
            Op::ShipReplacement | Op::CancelReplacement | Op::ReturnReplacement => {
                self.change_replacement(operation).await;
            }
            Op::EnterAgain => {
                self.caller = Caller::Staff;
                self.enter_return_again(fixture).await;
                self.enter_refund_again(fixture).await;
            }
            Op::Refund(minor) => self.refund_goodwill(fixture, minor).await,
            Op::RefundOutside(minor) => self.refund_outside(fixture, minor).await,
            Op::SettleRefunds(to) => _ = self.simulate(fixture, "settle_refunds", &format!("?status={to}")).await,
            Op::FailRefunds => _ = self.simulate(fixture, "fail_refunds", "").await,
            Op::Dispute(status, minor) => self.dispute(fixture, status, minor).await,
            Op::Repay => self.repay(fixture).await,
            Op::RefundDebt => self.refund_debt(fixture).await,
            Op::ShopDown => self.shop.set_refused(&self.order.order_id, true),
            Op::ShopUp => self.shop.set_refused(&self.order.order_id, false),
            Op::HoursPass => pass_hours(fixture, &[&self.order]).await,
            Op::Deliver => {
                let target = Target::of(&self.order);
                self.tell(operation, target).await;
                self.world.deliveries.push(target.id);
            }
        }
    }

    /// Returns the reason of a refusal.
    pub(super) async fn call<T: prost::Message + Default + 'static>(
        &self,
        operation: Op,
        target: Target<'_>,
    ) -> Result<T, String> {
        let request = request(&self.history, &self.sku, operation, target).unwrap();
        Box::pin(
            self.clients
                .send((self.caller, &self.sku), request, target.id),
        )
        .await
    }

    /// Returns whether it was accepted.
    pub(super) async fn tell(&self, operation: Op, target: Target<'_>) -> bool {
        self.call::<()>(operation, target).await.is_ok()
    }

    pub(super) async fn place(&self, operation: Op) -> Result<Order, String> {
        let placed: PlaceOrderResponse = self.call(operation, Target::of(&self.order)).await?;
        Ok(placed.order.unwrap())
    }

    /// A cancel, or an operator's action on the saga that places the order.
    async fn steer(&mut self, fixture: &Fixture, operation: Op) {
        let version = sqlx::query_scalar("SELECT version FROM sagas WHERE id = $1::uuid");
        let version = version
            .bind(&self.order.saga_id)
            .fetch_one(&fixture.pools.order);
        let number = version.await.unwrap_or(1);
        if self
            .tell(
                operation,
                Target {
                    number,
                    ..Target::of(&self.order)
                },
            )
            .await
            && operation != Op::RetrySaga
        {
            self.world.cancelled_in.get_or_insert(self.phase);
        }
    }

    /// `None` if the order is lost.
    pub(super) async fn read_order(&self, fixture: &Fixture) -> Option<Order> {
        Self::read(fixture, &self.order).await
    }

    pub(super) async fn read(fixture: &Fixture, order: &Order) -> Option<Order> {
        let to = fixture.api.order_service();
        let message = pb::GetOrderRequest {
            order_id: order.order_id.clone(),
            ..Default::default()
        };
        match ask(async || {
            to.order_service()
                .get_order(to.request(message.clone()))
                .await
        })
        .await
        {
            Ok(response) => response.order,
            Err(reason) => {
                assert_eq!(reason, "ORDER_NOT_FOUND");
                None
            }
        }
    }

    /// The customer looks at the order.
    pub(super) async fn note_confirmation(&mut self, fixture: &Fixture) {
        let order = self.read_order(fixture).await;
        self.world.was_confirmed |=
            order.is_some_and(|it| it.state() == pb::order::State::Confirmed);
    }
}

/// Moves the timers of these orders back by three hours. The simulator's clock cannot be moved.
pub(super) async fn pass_hours(fixture: &Fixture, orders: &[&Order]) {
    const SAGAS: &str = "UPDATE sagas
        SET started_at = started_at - interval '3 hours', step_since = step_since - interval '3 hours',
            next_action_at = next_action_at - interval '3 hours'
        WHERE subject_id = ANY ($1::text[]::uuid[]) AND status IN ('RUNNING', 'COMPENSATING')";
    const PAYMENTS: &str = "UPDATE payments
        SET challenge_until = challenge_until - interval '3 hours', next_attempt_at = next_attempt_at - interval '3 hours'
        WHERE payment_id = ANY ($1::text[]::uuid[]) AND next_attempt_at IS NOT NULL";
    const RESERVATIONS: &str =
        "UPDATE reservations SET expires_at = expires_at - interval '3 hours'
        WHERE id = ANY ($1::text[]::uuid[]) AND state = 'PENDING'";
    let ids = |id: fn(&Order) -> String| orders.iter().copied().map(id).collect::<Vec<_>>();
    update(
        fixture,
        Service::Payment,
        PAYMENTS,
        &ids(|it| it.payment_id.clone()),
    )
    .await;
    update(
        fixture,
        Service::Inventory,
        RESERVATIONS,
        &ids(|it| it.reservation_id.clone()),
    )
    .await;
    update(
        fixture,
        Service::Order,
        SAGAS,
        &ids(|it| it.order_id.clone()),
    )
    .await;
}
