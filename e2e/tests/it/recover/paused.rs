//! What a backup has left open moves only by the plan, and an open case stops only its own order.

use tercet_contracts::order::v1::{Order, order::State};
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{eventually, local::free_port};

use super::scene::{
    SKU, STOCK, as_owner, back_up, buy, lines_of, number, recover, recovered, refunded, restore,
    run, start, stop_and_restore,
};
use crate::fixture::{
    self, FINISHES_WITHIN, Fixture, SOON,
    after_sale::units_back,
    checkout::{self, CHALLENGED},
    receiver::Receiver,
};

async fn on_hand(fixture: &Fixture) -> i64 {
    let sum = format!("SELECT sum(on_hand)::bigint FROM stock WHERE sku = '{SKU}'");
    number(fixture, Service::Inventory, &sum).await
}

async fn restart_order_service(fixture: &mut Fixture, brokers: &str) {
    let (stack, part) = (&mut fixture.stack, Part::Order(0));
    stack
        .set_variable(part, "KAFKA_BROKERS", Some(brokers))
        .unwrap();
    stack.restart_unready(part).await.unwrap();
    eventually("it takes calls", SOON, async || {
        let url = format!("http://{}/readyz", fixture.stack.admin_address(part));
        reqwest::get(url).await.ok()?.error_for_status().ok()
    })
    .await;
}

async fn timer_fires_and_the_saga_keeps_waiting(fixture: &mut Fixture) {
    // Without Kafka, because the outcome of the hold is there, and could come before the timer.
    let (brokers, closed) = (
        fixture.stack.brokers().to_owned(),
        format!("127.0.0.1:{}", free_port()),
    );
    restart_order_service(fixture, &closed).await;
    let moved = "SELECT count(*) FROM sagas WHERE step_since > now() - interval '1 hour'";
    eventually("the timer has fired", SOON, async || {
        (number(fixture, Service::Order, moved).await == 1).then_some(())
    })
    .await;
    let forward = "SELECT count(*) FROM sagas WHERE status = 'RUNNING' AND step = 'hold-payment'";
    assert_eq!(number(fixture, Service::Order, forward).await, 1);
    fixture.stack.kill9(Part::Order(0)).await.unwrap();
    restart_order_service(fixture, &brokers).await;
}

/// The plan waits for a saga that has moved in the last two seconds.
async fn plan_of_a_quiet_saga(fixture: &Fixture, order: &Order) -> serde_json::Value {
    eventually("the saga is quiet", SOON, async || {
        let (_, plan) = recover(fixture, "--dry-run").await;
        (lines_of(&plan, order, "step") != ["WAIT"]).then_some(plan)
    })
    .await
}

/// The types of the events that the shop has got, once for each id.
fn heard(shop: &Receiver, order: &Order) -> Vec<String> {
    let events = shop.events_of(&order.order_id);
    let types = events.iter().map(|it| it["type"].as_str().unwrap());
    let mut names: Vec<_> = types
        .map(|it| it.rsplit('.').next().unwrap().to_owned())
        .collect();
    names.sort();
    names
}

#[test]
fn timer_does_not_undo_an_order_that_was_shipped_in_the_lost_time() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let mut fixture = Fixture::start("paused-saga", |it| shop.add_to(it)).await;
        fixture.api.offer(SKU, STOCK).await;
        let order = fixture
            .check_out(checkout::request(CHALLENGED, &[(SKU, 1)]))
            .await;
        fixture.challenge(&order).await;
        back_up(&fixture, &[Service::Order]).await;
        fixture.authenticate(&order, "succeeded").await;
        fixture.api.ended(&order.order_id).await;
        eventually(
            "the shop has the confirmation",
            FINISHES_WITHIN,
            async || (heard(&shop, &order).len() == 2).then_some(()),
        )
        .await;
        shop.set_refused(&order.order_id, true);
        fixture.ship(&order).await.unwrap();
        fixture.published().await;

        // A clean stop commits the offsets. Otherwise Kafka may repeat the outcomes, and they finish the saga.
        fixture.stack.terminate(Part::Order(0)).await.unwrap();
        // Hours later, the order service starts before the payment service.
        stop_and_restore(&mut fixture, &[Service::Order]).await;
        fixture.stack.kill9(Part::Payment).await.unwrap();
        let hours = "UPDATE sagas SET started_at = started_at - interval '3 hours',
            step_since = step_since - interval '3 hours', next_action_at = next_action_at - interval '3 hours'";
        as_owner(&fixture, Service::Order, hours).await;
        timer_fires_and_the_saga_keeps_waiting(&mut fixture).await;
        assert_eq!(
            fixture.cancel_sale(&order).await.unwrap_err(),
            "RECOVERY_PENDING"
        );
        fixture.stack.restart(Part::Payment).await.unwrap();
        shop.set_refused(&order.order_id, false);

        let plan = plan_of_a_quiet_saga(&fixture, &order).await;
        assert_eq!(lines_of(&plan, &order, "step"), ["CONTINUE_SAGA"]);
        recovered(&fixture).await;
        let sale = fixture.sale(&order).await;
        assert_eq!((sale.state(), sale.shipments.len()), (State::Confirmed, 1));
        assert_eq!(
            (refunded(&fixture, &order).await, on_hand(&fixture).await),
            (0, STOCK - 1)
        );

        // The parcel's event comes before the repeated confirmation, and both before this one.
        fixture
            .take_back("back", units_back(&order, 1))
            .await
            .unwrap();
        eventually("the shop has the return", FINISHES_WITHIN, async || {
            heard(&shop, &order)
                .contains(&"OrderReturned".to_owned())
                .then_some(())
        })
        .await;
        let facts = [
            "Claimed",
            "Confirmed",
            "Placed",
            "Returned",
            "Returning",
            "Shipped",
        ];
        assert_eq!(heard(&shop, &order), facts.map(|it| format!("Order{it}")));
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn refund_of_a_lost_order_that_was_shipped_returns_no_stock() {
    fixture::run(async {
        let mut fixture = start("refund-shipped").await;
        let both = [Service::Order, Service::Inventory];
        for (sold, lost) in [(1, &both[..1]), (2, &both[..])] {
            back_up(&fixture, lost).await;
            let order = buy(&fixture, 1).await;
            fixture.ship(&order).await.unwrap();
            restore(&mut fixture, lost).await;
            let options = format!(
                "--reason restored --yes --refund-shipped {}",
                order.order_id
            );
            assert_eq!(recover(&fixture, &options).await.0, 0);
            recovered(&fixture).await;
            assert_eq!(
                (refunded(&fixture, &order).await, on_hand(&fixture).await),
                (1_000, STOCK - sold)
            );
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn return_without_an_event_pauses_only_its_order() {
    fixture::run(async {
        let mut fixture = start("unknown-return").await;
        let (order, other) = (buy(&fixture, 2).await, buy(&fixture, 1).await);
        fixture.published().await;
        back_up(&fixture, &[Service::Order]).await;
        let stall =
            "ALTER TABLE outbox_pending ALTER next_attempt_at SET DEFAULT now() + interval '1 day'";
        as_owner(&fixture, Service::Order, stall).await;
        fixture
            .take_back("dropped", units_back(&order, 1))
            .await
            .unwrap();
        stop_and_restore(&mut fixture, &[Service::Order]).await;
        fixture.stack.restart(Part::Order(0)).await.unwrap();

        let (exit, left) = recover(&fixture, "--reason restored --yes").await;
        assert_eq!(
            (exit, lines_of(&left, &order, "state")),
            (1, vec!["UNDECIDED"])
        );
        assert_eq!(fixture.claim(&order).await.unwrap_err(), "RECOVERY_PENDING");
        let waiting = run(&fixture, "order waiting").await.1.to_string();
        assert!(
            waiting.contains(&other.order_id) && !waiting.contains(&order.order_id),
            "{waiting}"
        );
        fixture.claim(&other).await.unwrap();
        let (_, doctor) = run(&fixture, "doctor --for running").await;
        assert!(
            doctor.to_string().contains("orders that are paused"),
            "{doctor}"
        );

        let repeat = format!(
            "order return {} {SKU}=1 --key dropped --reason lost --accept-restored",
            order.order_id
        );
        assert_eq!(run(&fixture, &repeat).await.0, 0);
        recovered(&fixture).await;
        fixture.claim(&order).await.unwrap();
        assert_eq!(fixture.sale(&order).await.lines[0].open_quantity, 1);
        assert_eq!(
            (refunded(&fixture, &order).await, on_hand(&fixture).await),
            (1_000, STOCK - 2)
        );
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn cancellation_that_was_refused_in_the_lost_time_refunds_nothing() {
    fixture::run(async {
        let mut fixture = start("lost-refusal").await;
        let both = [Service::Order, Service::Payment];
        // The payment's backup is from before the refund was opened, and then from while it was open.
        for stopped in [Part::Payment, Part::Gateway] {
            let order = buy(&fixture, 1).await;
            fixture.dispute(&order, "needs_response").await;
            fixture.stack.kill9(stopped).await.unwrap();
            fixture.api.cancel(&order.order_id).await.unwrap();
            let refunding = "SELECT count(*) FROM payments WHERE status = 'REFUNDING'";
            eventually("the refund is open", SOON, async || {
                (stopped == Part::Payment
                    || number(&fixture, Service::Payment, refunding).await == 1)
                    .then_some(())
            })
            .await;
            back_up(&fixture, &both).await;
            fixture.stack.restart(stopped).await.unwrap();
            fixture.api.ended(&order.order_id).await;
            fixture.dispute(&order, "won").await;
            fixture.shows_withdrawn(&order, 0).await;
            fixture.ship(&order).await.unwrap();
            restore(&mut fixture, &both).await;

            recovered(&fixture).await;
            let sale = fixture.sale(&order).await;
            assert_eq!((sale.state(), sale.shipments.len()), (State::Confirmed, 1));
            assert_eq!(refunded(&fixture, &order).await, 0);
        }
        fixture.close().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn challenge_that_is_still_open_is_no_case() {
    fixture::run(async {
        let mut fixture = start("open-challenge").await;
        let order = fixture
            .check_out(checkout::request(CHALLENGED, &[(SKU, 1)]))
            .await;
        fixture.challenge(&order).await;
        back_up(&fixture, &[Service::Order]).await;
        restore(&mut fixture, &[Service::Order]).await;

        let (exit, left) = recover(&fixture, "--reason restored --yes --wait 10").await;
        assert_eq!(exit, 0, "{left}");
        let paused = "SELECT count(*) FROM paused_orders";
        assert_eq!(number(&fixture, Service::Order, paused).await, 0);
        fixture.authenticate(&order, "succeeded").await;
        fixture.api.ended(&order.order_id).await;
        fixture.claim(&order).await.unwrap();
        fixture.close().await;
    });
}
