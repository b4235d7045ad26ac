//! Every flow in which a saga waits finishes without Kafka, whether the wait began before the outage or during it.
//!
//! The timers of the waiting sagas are later than the end of the test, so none of them can finish by its own next repeat.

use serde_json::Value;
use tercet_client::call;
use tercet_contracts::{
    order::v1::{CheckChallengeRequest, Order},
    payment::v1::RefundPartRequest,
};
use tercet_harness::stack::{Broker, Part, Timings};
use tercet_testbed::{eventually, local::LocalKafka};
use uuid::Uuid;

use crate::fixture::{
    self, FINISHES_WITHIN, Fixture, NEVER,
    after_sale::{answer, units_back},
    checkout::{CHALLENGED, request},
    long_timings,
};

const SKU: &str = "E2E-WITHOUT-KAFKA";
const TWO: &[(&str, i64)] = &[(SKU, 2)];
const PENDING: &str = "pm_sim_refund_held";
const REFUSED: &str = "pm_sim_refund_refused";

#[test]
#[ignore = "slow: make test-all"]
fn challenges_and_refunds_finish_without_kafka() {
    fixture::run(async {
        let mut kafka = LocalKafka::start().await.unwrap();
        let brokers = kafka.brokers().to_owned();
        let fixture = Fixture::start("without-kafka", |mut options| {
            options.broker = Broker::Kafka(brokers);
            // payment-service does not retry a refused refund during the test.
            options.with_timings(Timings {
                resolve_after: NEVER / 2,
                ..long_timings()
            })
        })
        .await;
        fixture.api.offer(SKU, 100).await;
        let before = Box::pin(Waits::begin(&fixture)).await;
        kafka.kill();
        let during = Box::pin(Waits::begin(&fixture)).await;
        let challenged = &during.checked.order_id;
        fixture.why_becomes(challenged, "BROKER_DOWN", &[]).await;

        for waits in [&before, &during] {
            Box::pin(waits.end_challenges(&fixture)).await;
            Box::pin(waits.end_refunds(&fixture)).await;
        }
        let repaid = Box::pin(order_knows_its_money(&fixture)).await;
        // The events that arrive now move no money.
        kafka.resume().await.unwrap();
        fixture.published().await;
        eventually(
            "the order shows its repayment",
            FINISHES_WITHIN,
            async || (fixture.sale(&repaid).await.refunded_minor == 2_000).then_some(()),
        )
        .await;
        fixture.close().await;
    });
}

/// A claim asks the payment, and the ack of a refund has its sums.
async fn order_knows_its_money(fixture: &Fixture) -> Order {
    let order = fixture.api.place("pm_sim_refund_fails", TWO).await;
    fixture.api.ended(&order.order_id).await;
    fixture.dispute(&order, "needs_response").await;
    fixture
        .payment_when(&order, |it| it.disputed_minor > 0)
        .await;
    assert_eq!(
        fixture.claim(&order).await.unwrap_err(),
        "PAYMENT_WITHDRAWN"
    );
    fixture.dispute(&order, "won").await;
    fixture
        .payment_when(&order, |it| it.disputed_minor == 0)
        .await;

    fixture.cancel_sale(&order).await.unwrap();
    let sale = fixture.sale(&order).await;
    assert_eq!((sale.refunded_minor, sale.owed_minor), (0, 2_000));
    fixture.repay(&order).await;
    order
}

/// One waiting order for each flow.
struct Waits {
    checked: Order,
    browser_closed: Order,
    failed: Order,
    expired: Order,
    cancelled: Order,
    cancel: Order,
    undo: Order,
    returned: Order,
    return_behind: Order,
    refused_undo: Order,
}

impl Waits {
    async fn begin(fixture: &Fixture) -> Self {
        let waits = Self {
            checked: challenged(fixture).await,
            browser_closed: challenged(fixture).await,
            failed: challenged(fixture).await,
            expired: challenged(fixture).await,
            cancelled: challenged(fixture).await,
            cancel: confirmed(fixture).await,
            undo: undone(fixture, PENDING).await,
            returned: confirmed(fixture).await,
            return_behind: confirmed(fixture).await,
            refused_undo: undone(fixture, REFUSED).await,
        };
        fixture.api.cancel(&waits.cancel.order_id).await.unwrap();
        begin_refund(fixture, &waits.return_behind, 300).await;
        for order in [&waits.returned, &waits.return_behind] {
            let back = units_back(order, 1);
            fixture.begin_return(&order.order_id, &back).await.unwrap();
        }
        for order in [
            &waits.cancel,
            &waits.undo,
            &waits.returned,
            &waits.return_behind,
        ] {
            saga_shows(fixture, order, Some("REFUND_PENDING")).await;
        }
        saga_shows(fixture, &waits.refused_undo, Some("STUCK CHARGE_DISPUTED")).await;
        let for_days = sqlx::query(
            "UPDATE sagas SET asks = 99, next_action_at = now() + interval '1 hour', step_since = now() - interval '1 day'
              WHERE waiting_reason = 'REFUND_PENDING'",
        );
        for_days.execute(&fixture.pools.order).await.unwrap();
        waits
    }

    async fn end_challenges(&self, fixture: &Fixture) {
        fixture.authenticate(&self.checked, "succeeded").await;
        let (service, order_id) = (fixture.api.order_service(), self.checked.order_id.clone());
        let check = CheckChallengeRequest {
            order_id,
            ..Default::default()
        };
        call!(service, order_service.check_challenge, check)
            .await
            .unwrap();
        fixture
            .authenticate(&self.browser_closed, "succeeded")
            .await;
        fixture.authenticate(&self.failed, "failed").await;
        fixture.abandon(&self.expired).await;
        fixture.api.cancel(&self.cancelled.order_id).await.unwrap();
        for (order, expected) in [
            (&self.checked, "CONFIRMED succeeded 2000 []"),
            (&self.browser_closed, "CONFIRMED succeeded 2000 []"),
            (&self.failed, "AUTHENTICATION_FAILED canceled 0 []"),
            (&self.expired, "AUTHENTICATION_EXPIRED canceled 0 []"),
            (&self.cancelled, "CANCELLED_BY_CUSTOMER canceled 0 []"),
        ] {
            assert_eq!(end(fixture, order).await, expected);
        }
    }

    async fn end_refunds(&self, fixture: &Fixture) {
        let refused = &self.refused_undo;
        let keys =
            sqlx::query("SELECT FROM refunds WHERE payment_id = $1::uuid AND key_number = 1");
        let once = keys
            .bind(&refused.payment_id)
            .fetch_optional(&fixture.pools.payment);
        assert!(once.await.unwrap().is_some(), "repeats keep the backoff");
        assert!(fixture.api.release(&refused.payment_id).await);
        let retry = ["retry", refused.order_id.as_str(), "--reason", "released"];
        eventually("the retry is accepted", FINISHES_WITHIN, async || {
            fixture.saga_command(Part::Order(0), &retry).await.ok()
        })
        .await;

        for order in [
            &self.cancel,
            &self.undo,
            &self.returned,
            &self.return_behind,
        ] {
            settle(fixture, order, 1).await;
        }
        settle(fixture, &self.return_behind, 2).await;
        for order in [&self.cancel, &self.undo, refused] {
            assert_eq!(
                end(fixture, order).await,
                "CANCELLED_BY_CUSTOMER succeeded 2000 [2000]"
            );
        }
        assert_eq!(
            end(fixture, &self.returned).await,
            "CONFIRMED succeeded 2000 [1000]"
        );
        assert_eq!(
            end(fixture, &self.return_behind).await,
            "CONFIRMED succeeded 2000 [300, 1000]"
        );
    }
}

async fn challenged(fixture: &Fixture) -> Order {
    let order = fixture.check_out(request(CHALLENGED, TWO)).await;
    fixture.challenge(&order).await;
    order
}

async fn confirmed(fixture: &Fixture) -> Order {
    let order = fixture.api.place(PENDING, TWO).await;
    fixture.api.ended(&order.order_id).await
}

/// Cancelled when the card is charged, and payment-service cannot save that yet.
async fn undone(fixture: &Fixture, card: &'static str) -> Order {
    let mut blocker = fixture.pools.payment.begin().await.unwrap();
    let lock = sqlx::query("LOCK outbox_events IN SHARE MODE");
    lock.execute(&mut *blocker).await.unwrap();
    let order = fixture.api.place(card, TWO).await;
    eventually("the card is charged", FINISHES_WITHIN, async || {
        (records(fixture, &order).await.0["status"] == "succeeded").then_some(())
    })
    .await;
    fixture.api.cancel(&order.order_id).await.unwrap();
    blocker.rollback().await.unwrap();
    order
}

/// An operator's.
async fn begin_refund(fixture: &Fixture, order: &Order, amount_minor: i64) {
    let to = &fixture.payment_service;
    let refund = RefundPartRequest {
        beyond_debt: false,
        refund_id: Uuid::now_v7().to_string(),
        payment_id: order.payment_id.clone(),
        amount_minor,
        currency: order.currency.clone(),
        actor: "e2e".to_owned(),
        reason: "a scratch".to_owned(),
    };
    let begun = answer(async || {
        to.payment_service()
            .refund_part(to.request(refund.clone()))
            .await
    });
    begun.await.unwrap();
}

/// Waits until the order's live saga has this reason; with `None`, until it has no live saga.
async fn saga_shows(fixture: &Fixture, order: &Order, reason: Option<&str>) {
    let sql = "SELECT coalesce('STUCK ' || stuck_reason, waiting_reason, '') FROM sagas
                WHERE subject_id = $1::uuid AND status IN ('RUNNING', 'COMPENSATING')";
    let what = format!("the saga of {} shows {reason:?}", order.order_id);
    eventually(&what, FINISHES_WITHIN, async || {
        let shown = sqlx::query_scalar(sql).bind(&order.order_id);
        let shown: Option<String> = shown.fetch_optional(&fixture.pools.order).await.ok()?;
        (shown.as_deref() == reason).then_some(())
    })
    .await;
}

/// Lets the order's pending refund succeed, once the processor has this many.
async fn settle(fixture: &Fixture, order: &Order, count: usize) {
    eventually("the refund is made", FINISHES_WITHIN, async || {
        (records(fixture, order).await.1.len() >= count).then_some(())
    })
    .await;
    let path = format!("sim/settle_refunds/{}", order.payment_id);
    fixture.post_to_processor(&path, &[]).await;
}

/// The processor's intent of the order, or null, and the amounts of its refunds.
async fn records(fixture: &Fixture, order: &Order) -> (Value, Vec<i64>) {
    let books = reqwest::get(format!("{}/sim/books", fixture.sources.gateway_url)).await;
    let books: Value = books.unwrap().json().await.unwrap();
    let mut intents = books["intents"].as_array().unwrap().clone();
    intents.retain(|it| it["payment_id"] == order.payment_id);
    assert!(intents.len() <= 1, "{intents:?}");
    let intent = intents.pop().unwrap_or_default();
    let refunds = books["refunds"].as_array().unwrap().iter();
    let refunds = refunds.filter(|it| it["intent"] == intent["id"]);
    let mut amounts: Vec<_> = refunds.map(|it| it["amount"].as_i64().unwrap()).collect();
    amounts.sort_unstable();
    (intent, amounts)
}

/// Its reason if it is cancelled, and by the processor's records: its status, what was captured, and the refunds.
async fn end(fixture: &Fixture, order: &Order) -> String {
    saga_shows(fixture, order, None).await;
    let reason = fixture.api.ended(&order.order_id).await.cancel_reason;
    let reason = reason.map_or("CONFIRMED".to_owned(), |it| it.reason);
    let (intent, refunds) = records(fixture, order).await;
    let status = intent["status"].as_str().unwrap();
    format!("{reason} {status} {} {refunds:?}", intent["captured"])
}
