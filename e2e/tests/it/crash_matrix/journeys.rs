//! The work during which a process crashes. Each journey uses public APIs that may be unavailable for
//! a moment, and describes its result in the same words every time.

mod admin;
pub(super) mod after_sale;
mod catalogue;
mod history;
mod holds;
mod invalid_events;
mod sagas;

use std::time::Duration;

use tercet_contracts::{order::v1::Order, payment::v1::DoubtPaymentRequest};
use tercet_harness::stack::{Part, StackOptions, Timings};
use tercet_testbed::eventually;
use uuid::Uuid;

use crate::{
    evidence::Story,
    fixture::{Basket, FINISHES_WITHIN, SOON, System, long_timings},
};

const SKU: &str = "E2E-CRASH";

/// The two ways an order can go, and what happens beside them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Journey {
    /// Placed, paid and committed.
    Forward,
    /// Cancelled while the processor has charged the card and does not respond: everything is
    /// undone.
    Back,
    /// The processor charged the card and stored an error as its response.
    StoredError,
    /// The processor has forgotten the charge's idempotency key.
    OldCharge,
    /// The reservation expires while the processor is slow. The stock is still available.
    Expired,
    /// Stock is added and split into two shards.
    Delivery,
    /// A product is imported with its stock.
    Import,
    /// An outcome for a saga that does not exist.
    Poison,
    /// The broker rejects an event, an operator discards it, and the next one is published.
    Refused,
    /// An operator discarded an outcome that a saga waits for.
    Discarded,
    /// A saga's row cannot be read until an operator repairs it.
    Unreadable,
    /// A saga cannot be saved for a while.
    Unsavable,
    /// An operator retries a saga.
    Intervention,
    /// An operator retries a saga in a bulk job, and cancels another job.
    BulkJobs,
    /// An operator requeues one quarantined event and discards another.
    Quarantine,
    /// An operator refunds a part.
    PartGivenBack,
    /// A refund fails after it has succeeded, and an operator repays it.
    FailedRefund,
    /// An operator reopens a declined payment.
    Reopen,
    /// A confirmed order is cancelled.
    Cancelled,
    /// The same, but the processor refuses the refund: the order stays confirmed.
    Kept,
    /// The order history is built again.
    History,
    /// A challenge is passed, and the hold captured.
    Captured,
    /// A challenge is abandoned.
    Abandoned,
    /// The hold has expired at its capture: the sale is undone.
    NotCaptured,
    /// An order is shipped, and comes back.
    Returned,
    /// The same, but the processor refuses the refund.
    NotReturned,
    /// An event reaches an endpoint that has failed.
    Webhook,
}

/// The reservation outlasts every restart, and the processor's timeout is long enough for a
/// payment's lease to be renewed.
pub(super) fn adjust(options: StackOptions) -> StackOptions {
    let options = options.with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "500");
    options.with_timings(Timings {
        gateway_timeout: Duration::from_secs(2),
        ..long_timings()
    })
}

/// By card: orders that a cancellation compensates, and those that it does not.
const CANCELLED: &str = "pm_card_visa";
const KEPT: &str = "pm_sim_refund_refused";
const STEPS_OF_A_CANCEL: [&str; 7] = [
    "order.cancel.",
    "saga.outcome.",
    "saga.send.",
    "payment.refund.",
    "payment.mark",
    "gateway.refund.",
    "inventory.return.",
];
const AFTER_AN_EVENT: [&str; 3] = [
    "processor_event.",
    "payment.check.",
    "gateway.list_disputes.",
];
/// For each crash on those journeys.
const CONFIRMED_BEFORE: usize = 60;

pub(super) async fn prepare(system: &System) {
    system.api.offer(SKU, 10_000).await;
    for card in [CANCELLED, KEPT] {
        for _ in 0..CONFIRMED_BEFORE {
            system.api.place(card, &[(SKU, 1)]).await;
        }
    }
    system.all_ended(FINISHES_WITHIN).await;
    sagas::prepare(system).await;
}

impl Journey {
    pub(super) const OF_ORDERS: [Self; 22] = [
        Self::History,
        Self::Forward,
        Self::Back,
        Self::StoredError,
        Self::OldCharge,
        Self::Expired,
        Self::Delivery,
        Self::Import,
        Self::Unreadable,
        Self::Unsavable,
        Self::Intervention,
        Self::BulkJobs,
        Self::PartGivenBack,
        Self::FailedRefund,
        Self::Reopen,
        Self::Cancelled,
        Self::Kept,
        Self::Captured,
        Self::Abandoned,
        Self::NotCaptured,
        Self::Returned,
        Self::NotReturned,
    ];
    pub(super) const OF_ODD_EVENTS: [Self; 4] = [
        Self::Poison,
        Self::Refused,
        Self::Discarded,
        Self::Quarantine,
    ];

    /// Timers fire only where the machine is slow; one journey waits for them. The history has its own journey, and
    /// so have the processor's events, which follow every refund.
    pub(super) fn may_not_pass(self, point: &str) -> bool {
        (point.starts_with("saga.timer.") && !matches!(self, Self::Unsavable))
            || point.starts_with(super::ONLY_ONCE)
            || (point.starts_with("payment.challenge_") && self != Self::Captured)
            || (point.starts_with("history.") != (self == Self::History))
            || (AFTER_AN_EVENT.iter().any(|it| point.starts_with(it)) && self != Self::FailedRefund)
    }

    /// Whether to crash at this point on this journey although another journey has survived it. The
    /// two ways of an order crash everywhere; those of a cancellation or a hold wherever it advances a step.
    pub(super) fn dies_again(self, point: &str) -> bool {
        match self {
            Self::Forward | Self::Back => true,
            Self::Captured | Self::Abandoned | Self::NotCaptured => {
                holds::STEPS.iter().any(|it| point.starts_with(it))
            }
            Self::Returned | Self::NotReturned => {
                after_sale::STEPS.iter().any(|it| point.starts_with(it))
            }
            Self::Cancelled | Self::Kept => {
                STEPS_OF_A_CANCEL.iter().any(|it| point.starts_with(it))
            }
            _ => false,
        }
    }

    pub(super) async fn make(self, system: &System) -> Vec<String> {
        match self {
            Self::Forward => {
                let order = place(system, "pm_card_visa").await;
                ended(system, &order).await
            }
            Self::History => history::rebuild(system).await,
            Self::Captured | Self::Abandoned => {
                holds::challenge(system, self == Self::Captured).await
            }
            Self::NotCaptured => holds::not_captured(system).await,
            Self::Back => back(system).await,
            Self::StoredError => {
                let order = place(system, "pm_sim_500_stored_acts").await;
                ended(system, &order).await
            }
            Self::OldCharge => old_charge(system).await,
            Self::Expired => expired(system).await,
            Self::Delivery => delivery(system).await,
            Self::Import => catalogue::import(system).await,
            Self::Poison => invalid_events::poison(system).await,
            Self::Refused => invalid_events::refused(system).await,
            Self::Discarded => invalid_events::discarded(system).await,
            Self::Unreadable => sagas::unreadable(system).await,
            Self::Unsavable => sagas::unsavable(system).await,
            Self::Intervention => sagas::intervention(system).await,
            Self::BulkJobs => admin::bulk_jobs(system).await,
            Self::Quarantine => admin::quarantine(system).await,
            Self::PartGivenBack => part_given_back(system).await,
            Self::FailedRefund => failed_refund(system).await,
            Self::Reopen => reopen(system).await,
            Self::Cancelled => cancelled(system, CANCELLED).await,
            Self::Kept => cancelled(system, KEPT).await,
            Self::Returned => after_sale::returned(system, CANCELLED).await,
            Self::NotReturned => after_sale::returned(system, KEPT).await,
            Self::Webhook => after_sale::webhook(system, CANCELLED).await,
        }
    }
}

/// Whatever happens to a call, the next one under the same key finds the order.
async fn place(system: &System, card: &'static str) -> Order {
    let key = Uuid::now_v7().to_string();
    let basket = Basket::new(card, &[(SKU, 1)]);
    eventually("the order is placed", FINISHES_WITHIN, async || {
        Some(system.api.place_under(&key, &basket).await.ok()?.0)
    })
    .await
}

async fn ended(system: &System, order: &Order) -> Vec<String> {
    system.api.ended(&order.order_id).await;
    let story = Story::of(system, order).await;
    let (charges, refunds) = story.keys();
    let mut lines = vec![
        format!("order {}, saga {}", story.order.state, story.saga.status),
        format!(
            "reservation {}, money {:?}",
            story.reservation_state(),
            story.money()
        ),
        format!("{} charges, {} refunds", charges.len(), refunds.len()),
    ];
    lines.extend(
        story
            .cancel_reason
            .is_some()
            .then(|| story.reason().to_owned()),
    );
    lines.extend(story.journal);
    lines.extend(story.events.into_iter().flat_map(|(_, events)| events));
    lines
}

async fn back(system: &System) -> Vec<String> {
    let order = place(system, "pm_sim_acts_untold").await;
    system.charging(&order).await;
    eventually("the order is cancelled", FINISHES_WITHIN, async || {
        system.api.cancel(&order.order_id).await.ok()
    })
    .await;
    ended(system, &order).await
}

async fn old_charge(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    eventually("the refund is queried", FINISHES_WITHIN, async || {
        let forget = "UPDATE payments SET created_at = now() - interval '24 hours',
                                          gateway_intent_id = NULL
                       WHERE payment_id = $1::uuid AND gateway_intent_id IS NOT NULL";
        let forget = sqlx::query(forget).bind(&order.payment_id);
        forget.execute(&system.pools.payment).await.ok()?;
        let found = "SELECT count(*) FROM gateway_attempts
                      WHERE payment_id = $1::uuid AND operation = 'FIND_INTENTS'";
        let found = sqlx::query_scalar::<_, i64>(found).bind(&order.payment_id);
        let found = found.fetch_one(&system.pools.payment).await.ok()?;
        (found > 0).then_some(())
    })
    .await;
    released(system, &order).await
}

async fn expired(system: &System) -> Vec<String> {
    let order = delayed(system).await;
    let id = &order.reservation_id;
    let statement = "UPDATE reservations SET expires_at = now() WHERE id = $1::uuid";
    change(&system.pools.inventory, statement, id).await;
    eventually("the reservation has expired", SOON, async || {
        let state = "SELECT state FROM reservations WHERE id = $1::uuid";
        let state: String = sqlx::query_scalar(state)
            .bind(id)
            .fetch_one(&system.pools.inventory)
            .await
            .ok()?;
        (state == "EXPIRED").then_some(())
    })
    .await;
    released(system, &order).await
}

async fn delivery(system: &System) -> Vec<String> {
    let id = Uuid::now_v7();
    eventually("the stock has arrived", FINISHES_WITHIN, async || {
        system.api.try_adjust(SKU, 5, id).await.ok()
    })
    .await;
    eventually("the stock is in two shards", FINISHES_WITHIN, async || {
        system.api.shard(SKU, 2).await.ok()
    })
    .await;
    let journal = "SELECT on_hand_delta::text FROM stock_journal WHERE adjustment_id = $1";
    sqlx::query_scalar(journal)
        .bind(id)
        .fetch_all(&system.pools.inventory)
        .await
        .unwrap()
}

async fn part_given_back(system: &System) -> Vec<String> {
    let order = place(system, "pm_card_visa").await;
    system.api.ended(&order.order_id).await;
    system.refund_part(&order, 1).await;
    system.shows_withdrawn(&order, 1).await;
    ended(system, &order).await
}

async fn failed_refund(system: &System) -> Vec<String> {
    let order = place(system, "pm_card_visa").await;
    system.api.ended(&order.order_id).await;
    system.refund_part(&order, order.total_minor).await;
    system.fail_refunds(&order).await;
    system.shows_failed_refund(&order, true).await;
    system.repay(&order).await;
    system.shows_failed_refund(&order, false).await;
    // Polling finds the events again, so the journey passes its points too.
    let (pool, id) = (&system.pools.payment, &order.payment_id);
    let forget = sqlx::query("DELETE FROM processor_events WHERE payment_id = $1::uuid");
    forget.bind(id).execute(pool).await.unwrap();
    eventually("the events are polled", FINISHES_WITHIN, async || {
        let done = "SELECT count(*) FROM processor_events
                     WHERE payment_id = $1::uuid AND next_attempt_at IS NULL";
        let done = sqlx::query_scalar::<_, i64>(done).bind(id).fetch_one(pool);
        (done.await.ok()? == 2).then_some(())
    })
    .await;
    ended(system, &order).await
}

async fn reopen(system: &System) -> Vec<String> {
    let order = place(system, "pm_card_chargeDeclined").await;
    system.api.ended(&order.order_id).await;
    eventually("the payment is queried", FINISHES_WITHIN, async || {
        let request = system.payment_service.request(DoubtPaymentRequest {
            payment_id: order.payment_id.clone(),
            actor: "e2e".to_owned(),
            reason: "the customer says so".to_owned(),
        });
        system
            .payment_service
            .payment_service()
            .doubt_payment(request)
            .await
            .ok()
    })
    .await;
    eventually("it is closed again", FINISHES_WITHIN, async || {
        let open = "SELECT next_attempt_at IS NOT NULL FROM payments WHERE payment_id = $1::uuid";
        let open = sqlx::query_scalar::<_, bool>(open).bind(&order.payment_id);
        let is_open = open.fetch_one(&system.pools.payment).await.ok()?;
        (!is_open).then_some(())
    })
    .await;
    ended(system, &order).await
}

/// The id of an order that was confirmed before the first crash.
async fn confirmed_before(system: &System, card: &'static str) -> String {
    let confirmed = "
        SELECT id::text FROM orders
         WHERE state = 'CONFIRMED' AND payment_method = $1 AND cancel_saga_id IS NULL AND after_sale IS NULL
         ORDER BY created_at LIMIT 1";
    eventually("a confirmed order remains", SOON, async || {
        let confirmed = sqlx::query_scalar(confirmed).bind(card);
        confirmed.fetch_optional(&system.pools.order).await.ok()?
    })
    .await
}

async fn cancelled(system: &System, card: &'static str) -> Vec<String> {
    let order_id = confirmed_before(system, card).await;
    let key = Uuid::now_v7().to_string();
    let order = eventually(
        "the cancellation is accepted",
        FINISHES_WITHIN,
        async || system.api.cancel_under(&key, &order_id).await.ok(),
    )
    .await;
    ended(system, &order).await
}

/// An order whose charge the processor holds back.
async fn delayed(system: &System) -> Order {
    let order = place(system, "pm_sim_confirm_held").await;
    system.charging(&order).await;
    order
}

/// The processor continues a delayed charge, and the order finishes.
async fn released(system: &System, order: &Order) -> Vec<String> {
    eventually("the processor continues", SOON, async || {
        system.api.release(&order.payment_id).await.then_some(())
    })
    .await;
    ended(system, order).await
}

async fn change(pool: &sqlx::PgPool, statement: &'static str, id: &str) {
    let changed = sqlx::query(statement).bind(id).execute(pool).await.unwrap();
    assert_eq!(changed.rows_affected(), 1, "{statement}");
}
