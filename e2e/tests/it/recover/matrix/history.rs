//! What customers, operators and banks do, with every operation that moves money or stock.

use rand::{RngExt as _, rngs::StdRng};
use tercet_client::remote::with_operator;
use tercet_contracts::{
    order::v1::{CancelOrderRequest, Order},
    payment::v1::{DoubtPaymentRequest, RefundPartRequest, payment},
};
use tercet_grpc_status::is_transient;
use tercet_testbed::eventually;
use tonic::Status;
use uuid::Uuid;

use crate::{
    fixture::{
        Basket, FINISHES_WITHIN, Fixture,
        after_sale::{answer, units_back},
        checkout,
    },
    recover::scene::{VISA, cancel},
};
use Step::{
    Authenticate, Buy, Cancel, Challenge, Charge, Claim, Decline, Deliver, Dispute, Expire,
    FailRefunds, Free, NotCaptured, RefundOutside, RefundPart, Release, Reopen, Repay, Return,
    ReturnBroken, Shard, Ship, Unclaim,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Deliver,
    Shard,
    Buy,
    Decline,
    /// Places an order with a card whose charge waits for `Release`.
    Charge(&'static str),
    /// The reservation.
    Expire,
    Release,
    Cancel,
    RefundPart,
    RefundOutside,
    FailRefunds,
    /// By bank transfer.
    Repay,
    Dispute(&'static str),
    Reopen,
    /// Places an order whose bank asks for 3-D Secure.
    Challenge,
    Authenticate(&'static str),
    /// Places an order whose hold cannot be captured.
    NotCaptured,
    /// Places an order that costs nothing.
    Free,
    Claim,
    Unclaim,
    Ship,
    /// One unit, like the next.
    Return,
    ReturnBroken,
}

const DELAYED: Step = Charge("pm_sim_confirm_held");
const DISPUTED: Step = Dispute("needs_response");

const STORIES: [&[Step]; 23] = [
    &[Buy, Ship, Return, ReturnBroken],
    &[Buy, ReturnBroken, Return, Cancel],
    &[Buy, Claim, Unclaim, Cancel],
    &[Challenge],
    &[Challenge, Authenticate("succeeded")],
    &[Challenge, Authenticate("succeeded"), Cancel],
    &[Challenge, Authenticate("failed")],
    &[Challenge, Cancel],
    &[NotCaptured],
    &[Free, Cancel],
    &[Deliver, Shard, Buy],
    &[Decline],
    &[DELAYED, Expire, Release],
    &[DELAYED, Cancel],
    &[Charge("pm_sim_cancel_forgotten"), Cancel, Release, Reopen],
    &[Buy, RefundPart, Cancel],
    &[Buy, RefundOutside, Cancel],
    &[Buy, Cancel, FailRefunds, Repay],
    &[Buy, RefundPart, FailRefunds, Repay, Cancel],
    &[Buy, RefundPart, FailRefunds],
    &[Buy, DISPUTED, Dispute("won"), Cancel],
    &[Buy, DISPUTED, Dispute("lost"), Cancel],
    &[Buy, DISPUTED],
];

/// A story, and the clients' own record of it.
pub(super) struct Play {
    pub(super) story: &'static [Step],
    /// The number of steps that the backup has.
    pub(super) backup: usize,
    pub(super) sku: String,
    /// What is delivered, and what each order asks for.
    pub(super) quantity: i64,
    pub(super) part_minor: i64,
    /// The key of its order, and the id of its refund and of its delivery.
    id: Uuid,
    pub(super) order: Order,
    pub(super) later_orders: Vec<Order>,
    pub(super) transferred_minor: i64,
}

impl Play {
    pub(super) fn all(random: &mut StdRng) -> Vec<Self> {
        let points = STORIES
            .iter()
            .flat_map(|story| (0..=story.len()).map(move |backup| (*story, backup)));
        let play = |(number, (story, backup))| Self {
            story,
            backup,
            sku: format!("E2E-MATRIX-{number}"),
            quantity: random.random_range(if story.contains(&Return) {
                3..=5
            } else {
                1..=5
            }),
            part_minor: random.random_range(1..1_000),
            id: Uuid::now_v7(),
            order: Order::default(),
            later_orders: Vec::new(),
            transferred_minor: 0,
        };
        points.enumerate().map(play).collect()
    }

    pub(super) async fn offer(&self, fixture: &Fixture) {
        fixture.api.offer(&self.sku, self.quantity).await;
        if self.story.contains(&Deliver) {
            fixture.api.adjust(&self.sku, -self.quantity).await;
        }
    }

    pub(super) async fn until_the_backup(&mut self, fixture: &Fixture) {
        for step in &self.story[..self.backup] {
            self.take(fixture, *step).await;
        }
    }

    pub(super) async fn after_the_backup(&mut self, fixture: &Fixture) {
        for step in &self.story[self.backup..] {
            self.take(fixture, *step).await;
        }
    }

    /// Returns when the step has had its effect.
    async fn take(&mut self, fixture: &Fixture, step: Step) {
        let (api, order) = (&fixture.api, &self.order);
        match step {
            Deliver => api
                .try_adjust(&self.sku, self.quantity, self.id)
                .await
                .unwrap(),
            Shard => api.shard(&self.sku, 2).await.unwrap(),
            Buy | Decline => {
                self.order = self
                    .place(
                        fixture,
                        if step == Buy {
                            VISA
                        } else {
                            "pm_card_chargeDeclined"
                        },
                    )
                    .await;
                api.ended(&self.order.order_id).await;
            }
            Charge(card) => {
                self.order = self.place(fixture, card).await;
                fixture.charging(&self.order).await;
            }
            Challenge | Authenticate(_) | NotCaptured | Free => self.check_out(fixture, step).await,
            Claim | Unclaim | Ship | Return | ReturnBroken => {
                self.after_sale(fixture, step).await.unwrap();
            }
            Expire => expire(fixture, order).await,
            Release => {
                assert!(api.release(&order.payment_id).await);
                api.ended(&order.order_id).await;
                super::oracle::captured(fixture, order).await;
            }
            Cancel => cancel(fixture, order).await,
            RefundPart => {
                fixture
                    .refund_part_as(self.id, order, self.part_minor)
                    .await;
            }
            RefundOutside => {
                fixture
                    .refund_outside(order, &self.part_minor.to_string())
                    .await;
                fixture
                    .payment_when(order, |it| it.refunded_minor > 0)
                    .await;
            }
            FailRefunds => {
                fixture.fail_refunds(order).await;
                fixture.shows_failed_refund(order, true).await;
            }
            Repay => {
                self.transferred_minor = fixture.payment_when(order, |_| true).await.owed_minor;
                fixture.repay_part(order, self.transferred_minor).await;
                fixture.shows_failed_refund(order, false).await;
            }
            Dispute(status) => fixture.dispute(order, status).await,
            Reopen => {
                self.reopen(fixture).await.unwrap();
                fixture
                    .payment_when(order, |it| it.state() == payment::State::Refunded)
                    .await;
            }
        }
    }

    async fn after_sale(&self, fixture: &Fixture, step: Step) -> Result<(), String> {
        match step {
            Claim => fixture.claim(&self.order).await,
            Unclaim => fixture.release_claim(&self.order).await,
            Ship => fixture.ship(&self.order).await,
            _ => {
                let mut unit = units_back(&self.order, 1);
                unit.unsellable = step == ReturnBroken;
                fixture
                    .take_back(&format!("{step:?}"), unit)
                    .await
                    .map(drop)
            }
        }
    }

    async fn check_out(&mut self, fixture: &Fixture, step: Step) {
        let with = |card| checkout::request(card, &[(&self.sku, self.quantity)]);
        match step {
            Authenticate(result) => fixture.authenticate(&self.order, result).await,
            Challenge => self.order = fixture.check_out(with(checkout::CHALLENGED)).await,
            NotCaptured => self.order = fixture.check_out(with("pm_sim_capture_refused")).await,
            _ => {
                self.order = fixture
                    .check_out(checkout::free(&self.sku, self.quantity))
                    .await;
            }
        }
        if step == Challenge {
            fixture.challenge(&self.order).await;
        } else {
            fixture.api.ended(&self.order.order_id).await;
        }
    }

    /// A challenge that has been open throughout the restore can still be passed, unless its order is lost.
    pub(super) async fn pass_open_challenge(&self, fixture: &Fixture) {
        let order = answered(async || fixture.api.order(&self.order.order_id).await);
        if self.story == [Challenge] && order.await.is_ok() {
            fixture.authenticate(&self.order, "succeeded").await;
        }
    }

    /// With the same keys and ids. A call may be refused now, but it must not have a second effect.
    pub(super) async fn repeat_lost_calls(&mut self, fixture: &Fixture) {
        for step in &self.story[self.backup..] {
            let (api, order) = (&fixture.api, &self.order);
            match step {
                Deliver => {
                    answered(async || api.try_adjust(&self.sku, self.quantity, self.id).await)
                        .await
                        .unwrap();
                }
                Buy => {
                    let placed = self.place(fixture, VISA).await;
                    let is_new = |it: &Order| it.order_id != placed.order_id;
                    if is_new(order) && self.later_orders.iter().all(is_new) {
                        self.later_orders.push(placed);
                    }
                }
                Cancel if self.story.contains(&Return) || self.story.contains(&Claim) => {
                    drop(fixture.cancel_sale(order).await);
                }
                // Before the recovery, a cancel needs an operator's override.
                Cancel => {
                    let to = api.order_service().accepting_restored();
                    let order_id = &order.order_id;
                    let request = || {
                        to.keyed(
                            CancelOrderRequest {
                                order_id: order_id.clone(),
                            },
                            &Uuid::now_v7().to_string(),
                        )
                        .unwrap()
                    };
                    drop(
                        answer(async || {
                            to.order_service()
                                .cancel_order(with_operator(request(), "e2e", "again"))
                                .await
                        })
                        .await,
                    );
                }
                // The other return and the parcel are left to the recovery.
                Return => drop(self.after_sale(fixture, Return).await),
                RefundPart => drop(answered(async || self.refund_part(fixture).await).await),
                Reopen => drop(answered(async || self.reopen(fixture).await).await),
                _ => {}
            }
        }
    }

    pub(super) async fn order_the_same_goods(&mut self, fixture: &Fixture) {
        self.later_orders
            .push(fixture.api.place(VISA, &[(&self.sku, self.quantity)]).await);
    }

    /// An operator records a lost bank transfer again, and the bank closes an open dispute.
    pub(super) async fn end(&mut self, fixture: &Fixture) {
        let owed = fixture.payment(&self.order).await.map(|it| it.owed_minor);
        if self.transferred_minor > 0 && owed == Some(self.transferred_minor) {
            fixture
                .repay_part(&self.order, self.transferred_minor)
                .await;
        }
        if self.story.last() == Some(&DISPUTED) {
            fixture
                .payment_when(&self.order, |it| it.disputed_minor > 0)
                .await;
            fixture.dispute(&self.order, "won").await;
        }
    }

    /// An open debt is a finding of the audit.
    pub(super) async fn pay_debt(&self, fixture: &Fixture) {
        let owed = fixture
            .payment(&self.order)
            .await
            .map_or(0, |it| it.owed_minor);
        if owed > 0 {
            fixture.repay_part(&self.order, owed).await;
            let is_shown = async || {
                fixture
                    .api
                    .order(&self.order.order_id)
                    .await
                    .is_ok_and(|it| it.stage.contains("a refund failed"))
            };
            eventually("the order shows no debt", FINISHES_WITHIN, async || {
                (!is_shown().await).then_some(())
            })
            .await;
        }
    }

    async fn place(&self, fixture: &Fixture, card: &'static str) -> Order {
        let (key, basket) = (
            self.id.to_string(),
            Basket::new(card, &[(&self.sku, self.quantity)]),
        );
        answered(async || fixture.api.place_under(&key, &basket).await)
            .await
            .unwrap()
            .0
    }

    async fn refund_part(&self, fixture: &Fixture) -> Result<(), Status> {
        let remote = fixture.payment_service.accepting_restored();
        let request = remote.request(RefundPartRequest {
            beyond_debt: false,
            refund_id: self.id.to_string(),
            payment_id: self.order.payment_id.clone(),
            amount_minor: self.part_minor,
            currency: self.order.currency.clone(),
            actor: "e2e".to_owned(),
            reason: "a scratch".to_owned(),
        });
        fixture
            .payment_service
            .payment_service()
            .refund_part(request)
            .await
            .map(drop)
    }

    async fn reopen(&self, fixture: &Fixture) -> Result<(), Status> {
        let request = fixture.payment_service.request(DoubtPaymentRequest {
            payment_id: self.order.payment_id.clone(),
            actor: "e2e".to_owned(),
            reason: "the customer was charged".to_owned(),
        });
        fixture
            .payment_service
            .payment_service()
            .doubt_payment(request)
            .await
            .map(drop)
    }
}

async fn expire(fixture: &Fixture, order: &Order) {
    let expire = sqlx::query("UPDATE reservations SET expires_at = now() WHERE id = $1::uuid");
    expire
        .bind(&order.reservation_id)
        .execute(&fixture.pools.inventory)
        .await
        .unwrap();
    fixture.reservation_expired(order).await;
}

/// Repeats a call until it is accepted or refused.
pub(super) async fn answered<T>(call: impl AsyncFn() -> Result<T, Status>) -> Result<T, Status> {
    eventually("the call is answered", FINISHES_WITHIN, async || {
        Some(call().await).filter(|it| !it.as_ref().is_err_and(|it| is_transient(it.code())))
    })
    .await
}
