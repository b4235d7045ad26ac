//! The processor refunded the payment, and the payment service crashed before it saved or published
//! that. After its restart it must find the refund instead of making another.

use serde_json::Value;
use sqlx::Row as _;
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_inspect::records::ProcessorRecords;
use uuid::Uuid;

use crate::{
    evidence::Story,
    fixture::{
        self, Fixture, PRICE_MINOR,
        topics::{LARGE_ENOUGH, SIZE_MAX, TOO_SMALL},
    },
};

const SKU: &str = "E2E-REFUND";

/// The processor has refunded; our row does not show it.
#[test]
fn crash_before_a_refund_is_saved_refunds_only_once() {
    const POINT: &str = "gateway.refund.after";
    fixture::run(async {
        let mut fixture = Fixture::start("refund-unsaved", |options| options).await;
        let order = crash_on_refund(&mut fixture, POINT).await;
        assert_eq!(
            refund_keys(&fixture, &order).await,
            [order.payment_id.as_str()]
        );
        assert_eq!(payment_status(&fixture, &order).await, "REFUNDING");

        fixture.disarm(Part::Payment).await;
        refunded_once(&fixture, &order).await;
        fixture.close().await;
    });
}

/// Our rows show it and the guard has the outcome, but it was not published.
#[test]
#[ignore = "slow: make test-all"]
fn crash_before_a_refund_is_published_refunds_only_once() {
    const POINT: &str = "payment.mark_refund.after";
    fixture::run(async {
        let mut fixture = Fixture::start("refund-saved", |options| options).await;
        // It crashes right after the commit; its relay may already have published the event.
        let topic = format!("{}.payment.events.v1", fixture.stack.topic_prefix());
        fixture.set_topic(&topic, SIZE_MAX, TOO_SMALL).await;
        let order = crash_on_refund(&mut fixture, POINT).await;
        assert_eq!(payment_status(&fixture, &order).await, "REFUNDED");
        assert_eq!(
            kept_outcome(&fixture, &order).await,
            "tercet.events.v1.PaymentRefunded"
        );
        assert_eq!(
            unpublished(&fixture, &order).await.last().unwrap(),
            "tercet.events.v1.PaymentRefunded"
        );

        fixture.set_topic(&topic, SIZE_MAX, LARGE_ENOUGH).await;
        fixture.disarm(Part::Payment).await;
        refunded_once(&fixture, &order).await;
        fixture.close().await;
    });
}

/// An order that must be refunded. The payment service crashes on the way.
async fn crash_on_refund(fixture: &mut Fixture, point: &str) -> Order {
    fixture.api.offer(SKU, 5).await;
    fixture.arm(Part::Payment, point).await;
    let card = "pm_sim_confirm_acts_untold";
    let order = fixture.api.place(card, &[(SKU, 1)]).await;
    fixture.charging(&order).await;
    fixture.api.cancel(&order.order_id).await.unwrap();
    fixture.crashed(Part::Payment, point).await;
    order
}

async fn refunded_once(fixture: &Fixture, order: &Order) {
    fixture.api.ended(&order.order_id).await;
    let story = Story::of(fixture, order).await;
    assert_eq!(story.order.state, "CANCELLED");
    assert_eq!(story.saga.status, "COMPENSATED");
    assert_eq!(story.money(), ("REFUNDED", PRICE_MINOR, PRICE_MINOR));
    // Exactly one refund, under exactly this key.
    assert_eq!(story.keys().1, [order.payment_id.as_str()]);
    assert_eq!(
        story.events.payment,
        [
            "PaymentCharged ← charge-payment:forward",
            "PaymentRefunded ← charge-payment:backward",
        ]
    );
    assert_eq!(story.reservation_state(), "RELEASED");
    assert_eq!(story.stock_of(SKU), (5, 0));
}

async fn refund_keys(fixture: &Fixture, order: &Order) -> Vec<String> {
    let books = ProcessorRecords::fetch(&fixture.stack.url(Part::Gateway))
        .await
        .unwrap();
    let account = books.of(id(&order.payment_id));
    let refunds = account.succeeded_refunds();
    refunds
        .filter_map(|refund| refund.idempotency_key.clone())
        .collect()
}

async fn payment_status(fixture: &Fixture, order: &Order) -> String {
    sqlx::query_scalar("SELECT status FROM payments WHERE payment_id = $1")
        .bind(id(&order.payment_id))
        .fetch_one(&fixture.pools.payment)
        .await
        .unwrap()
}

/// The type of the outcome stored by the undo's guard.
async fn kept_outcome(fixture: &Fixture, order: &Order) -> String {
    let outcome: Value = sqlx::query_scalar(
        "SELECT outcome FROM command_guards
          WHERE saga_id = $1 AND step = 'charge-payment' AND direction = 'BACKWARD'",
    )
    .bind(id(&order.saga_id))
    .fetch_one(&fixture.pools.payment)
    .await
    .unwrap();
    outcome["event_type"].as_str().unwrap().to_owned()
}

async fn unpublished(fixture: &Fixture, order: &Order) -> Vec<String> {
    let rows = sqlx::query(
        "SELECT e.event_type FROM outbox_pending p JOIN outbox_events e USING (id)
          WHERE e.aggregate_id = $1 ORDER BY id",
    )
    .bind(&order.payment_id)
    .fetch_all(&fixture.pools.payment)
    .await
    .unwrap();
    rows.iter().map(|row| row.get("event_type")).collect()
}

fn id(text: &str) -> Uuid {
    text.parse().unwrap()
}
