//! Plays the steps of one history. Those of the warehouse are in `goods`, and those of operators and banks in `money`.

use tercet_contracts::{
    current::{convert, order::v1 as pb},
    message,
    order::v1::Order,
};
use tercet_order_model::Service;
use tonic::Response;
use uuid::Uuid;

use super::{
    calls::{ask, update},
    generate::{CHARGE_WAITS, REFUNDS_ARE_REFUSED},
    history::{History, Operation as Op, Phase, Step},
    oracle::Fault,
    world::World,
};
use crate::fixture::{Fixture, checkout, receiver::Receiver};

#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Play {
    pub(super) history: History,
    /// Also the name of its customer, and the key of its order.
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
    /// Whether an operator makes the calls of the warehouse and the staff.
    pub(super) is_operator: bool,
    steps_taken: usize,
}

impl Play {
    pub(super) fn new(number: usize, history: History, shop: Receiver) -> Self {
        Self {
            world: World {
                quantity: history.quantity,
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
            is_operator: false,
            steps_taken: 0,
        }
    }

    pub(super) fn is_placed(&self) -> bool {
        !self.order.order_id.is_empty()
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
            Box::pin(self.take(fixture, step.operation)).await;
            if step.is_awaited {
                break;
            }
        }
    }

    fn next_step(&self, phase: Phase) -> Option<Step> {
        let next = self.history.steps.get(self.steps_taken);
        next.copied().filter(|it| it.phase == phase)
    }

    async fn take(&mut self, fixture: &Fixture, operation: Op) {
        match operation {
            Op::Place => self.place(fixture).await,
            Op::Authenticate(result) => {
                self.simulate(fixture, "authenticate", &format!("?result={result}"))
                    .await;
            }
            Op::Unblock => {
                self.simulate(fixture, "release", "").await;
            }
            Op::Cancel => self.cancel(fixture).await,
            Op::Claim => {
                self.claim(fixture).await;
            }
            Op::Release => self.release(fixture).await,
            Op::Ship { units, is_reported } => self.ship(fixture, units, is_reported).await,
            Op::WarehouseReport => {
                self.report_latest(fixture, pb::shipment::State::InTransit)
                    .await;
            }
            Op::CarrierReport { is_delivered: true } => {
                self.report_latest(fixture, pb::shipment::State::Delivered)
                    .await;
            }
            Op::CarrierReport { .. } => {
                self.report_latest(fixture, pb::shipment::State::Undeliverable)
                    .await;
            }
            Op::ExtraParcel => self.report_extra(fixture).await,
            Op::Return {
                units,
                is_unsellable,
                fee_minor,
            } => {
                self.take_back(fixture, units, is_unsellable, fee_minor)
                    .await;
            }
            Op::DropUnits(units) => self.drop_units(fixture, units).await,
            Op::Refund(minor) => self.refund_goodwill(fixture, minor).await,
            Op::RefundOutside(minor) => self.refund_outside(fixture, minor).await,
            Op::SettleRefunds(status) => {
                self.simulate(fixture, "settle_refunds", &format!("?status={status}"))
                    .await;
            }
            Op::FailRefunds => {
                self.simulate(fixture, "fail_refunds", "").await;
            }
            Op::Dispute(status) => self.dispute(fixture, status).await,
            Op::Repay => self.repay(fixture).await,
            Op::RefundDebt => self.refund_debt(fixture).await,
            Op::ShopDown => self.shop.set_refused(&self.order.order_id, true),
            Op::ShopUp => self.shop.set_refused(&self.order.order_id, false),
            Op::HoursPass => pass_hours(fixture, &[&self.order]).await,
        }
    }

    async fn place(&mut self, fixture: &Fixture) {
        let lines = [(self.sku.as_str(), self.history.quantity)];
        let mut request = checkout::request(self.history.card, &lines);
        request.customer_present = self.history.has_hold;
        request.customer_id = self.sku.to_lowercase();
        let placed = fixture.check_out_under(&self.sku, &request).await;
        self.order = convert(&placed.unwrap()).unwrap();
    }

    async fn cancel(&mut self, fixture: &Fixture) {
        let (key, order_id) = (Uuid::now_v7().to_string(), &self.order.order_id);
        let call = async || {
            fixture
                .api
                .cancel_under(&key, order_id)
                .await
                .map(Response::new)
        };
        if ask(call).await.is_ok() {
            self.world.cancelled_in.get_or_insert(self.phase);
        }
    }

    /// `None` if the order is lost.
    pub(super) async fn read_order(&self, fixture: &Fixture) -> Option<pb::Order> {
        let to = fixture.api.order_service();
        let message = message!(pb::GetOrderRequest {
            order_id: self.order.order_id.clone()
        });
        match ask(async || {
            to.current_orders()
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
