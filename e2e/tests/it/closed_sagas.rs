//! An operator closes a stuck return or cancel, judged by the card processor's records and the stock.

use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::{
    after_sale::{VISA, back, buy},
    fixture::{self, FINISHES_WITHIN, Fixture, PRICE_MINOR, SOON, after_sale::units_back},
    recover::scene::run,
};

/// Marks the running sagas whose step is LIKE `step`, and counts them.
pub(crate) async fn mark_stuck(fixture: &Fixture, reason: &str, step: &str) -> u64 {
    let sql = "UPDATE sagas SET stuck_reason = $1 WHERE status = 'RUNNING' AND step LIKE $2";
    let update = sqlx::query(sql).bind(reason).bind(step);
    let result = update.execute(&fixture.pools.order).await;
    result.unwrap().rows_affected()
}

/// An order of three units. An operator has closed the return of one, whose refund was never sent.
async fn unpaid_return(fixture: &mut Fixture) -> Order {
    let order = buy(fixture, "UNPAID", VISA).await;
    fixture.stack.kill9(Part::Payment).await.unwrap();
    let one = units_back(&order, 1);
    fixture.begin_return("one", &one).await.unwrap();
    assert_eq!(mark_stuck(fixture, "COMMAND_REJECTED", "%").await, 1);
    let close = format!("saga close {} --as done --reason rejected", order.order_id);
    assert_eq!(run(fixture, &close).await.0, 0);
    fixture.stack.restart(Part::Payment).await.unwrap();
    order
}

async fn why(fixture: &Fixture, order: &Order) -> String {
    let (_, answer) = run(fixture, &format!("why {}", order.order_id)).await;
    answer.to_string()
}

/// The refund that an answer of `why` advises.
fn command(advice: &str) -> String {
    let start = advice.find("payment refund").expect(advice);
    advice[start..].split_once('"').unwrap().0.to_owned()
}

/// The payment has never had a debt, so only the advised id stops a second refund.
#[test]
fn two_operators_who_follow_why_pay_once() {
    fixture::run(async {
        let mut fixture = Fixture::start("advised-twice", |options| options).await;
        let order = unpaid_return(&mut fixture).await;
        let (first, second) = (why(&fixture, &order).await, why(&fixture, &order).await);
        assert_eq!(back(&fixture, &order).await.0, 0);

        for advice in [&first, &second, &first] {
            let (exit, answer) = run(&fixture, &command(advice)).await;
            assert_eq!(exit, 0, "{answer}");
            assert_eq!(back(&fixture, &order).await.0, PRICE_MINOR);
        }
        assert!(!why(&fixture, &order).await.contains("payment refund"));
        fixture.remove().await;
    });
}

#[test]
fn why_names_the_refund_that_a_closed_return_lacks() {
    fixture::run(async {
        let mut fixture = Fixture::start("unpaid-return", |options| options).await;
        let order = unpaid_return(&mut fixture).await;
        let refund = format!("payment refund {} 10.00 --reason WHY", order.payment_id);
        let earlier = why(&fixture, &order).await;
        assert!(earlier.contains(&refund), "{earlier}");
        assert!(!earlier.contains("10.00 EUR refunded"), "{earlier}");

        // A later saga does not hide it. Its refund fails, and that debt is paid.
        let one = units_back(&order, 1);
        fixture.take_back("two", one).await.unwrap();
        assert_eq!(back(&fixture, &order).await.0, PRICE_MINOR);
        fixture.fail_refunds(&order).await;
        fixture.shows_failed_refund(&order, true).await;
        assert_eq!(run(&fixture, &refund).await.0, 0);
        fixture.shows_failed_refund(&order, false).await;
        assert_eq!(back(&fixture, &order).await.0, PRICE_MINOR);

        // One operator has asked before all that, and another asks now. Both follow the advice.
        let advice = why(&fixture, &order).await;
        let refusal = run(&fixture, &command(&advice)).await.1.to_string();
        assert!(refusal.contains("REFUND_BEYOND_DEBT"), "{refusal}");
        assert!(advice.contains("--beyond-debt"), "{advice}");
        for line in [command(&advice) + " --beyond-debt", command(&earlier)] {
            let (exit, answer) = run(&fixture, &line).await;
            assert_eq!(exit, 0, "{answer}");
            assert_eq!(back(&fixture, &order).await.0, 2 * PRICE_MINOR);
        }
        assert!(!why(&fixture, &order).await.contains("payment refund"));
        assert!(!why(&fixture, &order).await.contains("CLOSED_BY_PERSON"));

        assert!(advice.contains("--accept-withdrawn"), "{advice}");
        fixture.shows_withdrawn(&order, PRICE_MINOR).await;
        let claim = format!("order claim {} --accept-withdrawn", order.order_id);
        assert_eq!(run(&fixture, &claim).await.0, 0);
        fixture.remove().await;
    });
}

/// Closed, the orders would show refunds that were never sent, or that the card processor then refuses.
#[test]
fn refund_cannot_be_closed_during_an_outage_and_ends_after_it() {
    fixture::run(async {
        let mut fixture = Fixture::start("unanswered-refund", |options| options).await;
        let returned = buy(&fixture, "RETURNED", VISA).await;
        let cancelled = buy(&fixture, "CANCELLED", VISA).await;
        let refused = buy(&fixture, "REFUSED", "pm_sim_refund_refused").await;
        fixture.stack.kill9(Part::Payment).await.unwrap();
        let one = units_back(&returned, 1);
        fixture.begin_return("one", &one).await.unwrap();
        for order in [&cancelled, &refused] {
            fixture.api.cancel(&order.order_id).await.unwrap();
        }
        assert_eq!(mark_stuck(&fixture, "TIME_IS_UP", "%").await, 3);

        for (order, end) in [
            (&returned, "done"),
            (&cancelled, "undone"),
            (&refused, "undone"),
        ] {
            let close = format!("saga close {} --as {end} --reason outage", order.order_id);
            let (exit, answer) = run(&fixture, &close).await;
            let is_explained = answer.to_string().contains("money or stock may still move");
            assert!(exit != 0 && is_explained, "{answer}");
        }

        fixture.stack.restart(Part::Payment).await.unwrap();
        fixture.all_ended(FINISHES_WITHIN).await;
        for (order, units) in [(&returned, 1), (&cancelled, 3), (&refused, 0)] {
            assert_eq!(back(&fixture, order).await, (units * PRICE_MINOR, units));
            assert_eq!(
                fixture.sale(order).await.refunded_minor,
                units * PRICE_MINOR
            );
        }
        fixture.close().await;
    });
}

#[test]
fn cancel_does_not_restock_a_closed_return_again() {
    fixture::run(async {
        let mut fixture = Fixture::start("closed-return", |options| options).await;
        let order = buy(&fixture, "CLOSED", VISA).await;
        fixture.stack.kill9(Part::Inventory).await.unwrap();
        let taken = fixture.begin_return("one", &units_back(&order, 1)).await;
        let close = format!("saga close {} --reason restocked", taken.unwrap().return_id);
        for (reason, end, is_closed) in [
            ("TIME_IS_UP", "done", false),
            ("COMMAND_REJECTED", "undone", false),
            ("COMMAND_REJECTED", "done", true),
        ] {
            eventually("the return is stuck", SOON, async || {
                (mark_stuck(&fixture, reason, "restock-lines").await == 1).then_some(())
            })
            .await;
            let (exit, answer) = run(&fixture, &format!("{close} --as {end}")).await;
            let is_refused = answer.to_string().contains("SAGA_STATE");
            assert_eq!((exit == 0, is_refused), (is_closed, !is_closed), "{answer}");
        }
        fixture.stack.restart(Part::Inventory).await.unwrap();
        fixture.api.adjust("CLOSED", 1).await;

        assert_eq!(fixture.cancel_sale(&order).await.unwrap_err(), "SAGA_STATE");
        fixture
            .take_back("rest", units_back(&order, 2))
            .await
            .unwrap();
        assert_eq!(back(&fixture, &order).await, (3 * PRICE_MINOR, 3));
        fixture.remove().await;
    });
}
