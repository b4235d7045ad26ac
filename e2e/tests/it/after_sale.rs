//! Claims, parcels and returns, judged by the card processor's records and the stock.

use futures::{StreamExt as _, future::join_all, stream};
use tercet_contracts::order::v1::Order;
use tercet_order_model::Service;
use tercet_testbed::eventually;

use crate::{
    evidence::Story,
    fixture::{self, Fixture, PRICE_MINOR, SOON, after_sale::units_back, checkout, print_line},
    recover::scene::{back_up, books, recover, restore, run},
};

pub(crate) const VISA: &str = "pm_card_visa";

/// All three units of a new product.
pub(crate) async fn buy(fixture: &Fixture, sku: &str, card: &'static str) -> Order {
    fixture.api.offer(sku, 3).await;
    let order = fixture.api.place(card, &[(sku, 3)]).await;
    fixture.api.ended(&order.order_id).await
}

/// What the card processor has refunded, and the stock on hand.
pub(crate) async fn back(fixture: &Fixture, order: &Order) -> (i64, i64) {
    let stock = sqlx::query_scalar("SELECT sum(on_hand)::bigint FROM stock WHERE sku = $1")
        .bind(&order.lines[0].sku);
    let refunded = books(fixture)
        .await
        .of(order.payment_id.parse().unwrap())
        .refunded();
    (
        refunded,
        stock.fetch_one(&fixture.pools.inventory).await.unwrap(),
    )
}

#[test]
fn exactly_one_of_claim_and_cancel_wins() {
    const ROUNDS: i64 = 200;
    fixture::run(async {
        let fixture = Fixture::start("claim-race", fixture::without_waiting_for_disks).await;
        fixture.api.offer("RACE", ROUNDS).await;
        let round = async |number: i64| {
            let order = fixture.api.place(VISA, &[("RACE", 1)]).await;
            fixture.api.ended(&order.order_id).await;
            // A cancel has more to do before its lock, so the claim gets up to two calls to make first.
            let claim = async {
                for _ in 0..number % 3 {
                    fixture.sale(&order).await;
                }
                fixture.claim(&order).await
            };
            match tokio::join!(claim, fixture.cancel_sale(&order)) {
                (Ok(()), Err(reason)) if reason == "ORDER_CLAIMED" => (order, 0),
                (Err(reason), Ok(())) if reason == "ORDER_NOT_CONFIRMED" => (order, 1),
                other => panic!("{other:?}"),
            }
        };
        let rounds: Vec<_> = stream::iter(0..ROUNDS)
            .map(round)
            .buffer_unordered(8)
            .collect()
            .await;
        let (books, cancels) = (
            books(&fixture).await,
            rounds.iter().map(|it| it.1).sum::<i64>(),
        );
        for (order, cancels) in &rounds {
            assert_eq!(
                books.of(order.payment_id.parse().unwrap()).refunded(),
                cancels * PRICE_MINOR
            );
        }
        assert_eq!(
            Story::of(&fixture, &rounds[0].0).await.stock_of("RACE"),
            (cancels, 0)
        );
        print_line(&format!("the cancel won {cancels} of {ROUNDS} rounds"));
        fixture.close().await;
    });
}

#[test]
fn returns_never_exceed_what_was_sold_or_paid() {
    fixture::run(async {
        let fixture = Fixture::start("returns", |it| it).await;
        tokio::join!(
            Box::pin(concurrent_returns(&fixture)),
            Box::pin(cancel_returns_the_rest(&fixture)),
            Box::pin(other_refunds_count(&fixture)),
            Box::pin(dispute_refuses_and_then_replaces_the_refund(&fixture)),
            Box::pin(free_order(&fixture))
        );
        fixture.close().await;
    });
}

async fn concurrent_returns(fixture: &Fixture) {
    let order = buy(fixture, "MANY", VISA).await;
    let is_waiting = async |flag| {
        run(fixture, &format!("order waiting{flag}"))
            .await
            .1
            .to_string()
            .contains(&order.order_id)
    };
    assert!(is_waiting("").await);
    fixture.claim(&order).await.unwrap();
    assert!(!is_waiting("").await && is_waiting(" --claimed").await);
    // An older release knows no claims, so the database must refuse its cancel.
    let cancel = sqlx::query(
        "UPDATE orders SET state = 'CANCELLING', cancel_saga_id = id WHERE id = $1::uuid",
    );
    let refusal = cancel
        .bind(&order.order_id)
        .execute(&fixture.pools.order)
        .await
        .unwrap_err();
    assert_eq!(
        refusal.as_database_error().unwrap().constraint(),
        Some("orders_claimed_stay_confirmed")
    );
    fixture.ship(&order).await.unwrap();
    assert!(!is_waiting(" --claimed").await);
    fixture.take_back("a", units_back(&order, 1)).await.unwrap();
    assert_eq!(
        fixture
            .take_back("a", units_back(&order, 2))
            .await
            .unwrap_err(),
        "IDEMPOTENCY_KEY_REUSED"
    );
    let answers = join_all(
        ["a", "b", "b", "c", "c", "d", "d"]
            .map(|key| fixture.take_back(key, units_back(&order, 1))),
    )
    .await;
    let refusals: Vec<_> = answers.into_iter().filter_map(Result::err).collect();
    assert_eq!(refusals, ["NOT_ENOUGH_LEFT"; 2]);
    assert_eq!(back(fixture, &order).await, (3_000, 3));
    let why = run(fixture, &format!("why {}", order.order_id))
        .await
        .1
        .to_string();
    assert!(
        why.contains("shipped; returned; 30.00 EUR refunded"),
        "{why}"
    );
}

async fn cancel_returns_the_rest(fixture: &Fixture) {
    let order = buy(fixture, "REST", VISA).await;
    let mut broken = units_back(&order, 1);
    broken.unsellable = true;
    fixture.take_back("a", broken).await.unwrap();
    assert_eq!(back(fixture, &order).await, (1_000, 0));
    fixture
        .begin_return("b", &units_back(&order, 1))
        .await
        .unwrap();
    fixture.cancel_sale(&order).await.unwrap();
    assert_eq!(back(fixture, &order).await, (3_000, 2));
}

async fn other_refunds_count(fixture: &Fixture) {
    let order = buy(fixture, "REFUNDED", VISA).await;
    let (taken, ()) = tokio::join!(
        fixture.take_back("a", units_back(&order, 1)),
        fixture.refund_part(&order, 1_200)
    );
    assert_eq!(taken.unwrap().refunded_minor, 1_000);
    fixture.refund_outside(&order, "500").await;
    for (key, refunded) in [("b", 300), ("c", 0)] {
        assert_eq!(
            fixture
                .take_back(key, units_back(&order, 1))
                .await
                .unwrap()
                .refunded_minor,
            refunded
        );
    }
    assert_eq!(back(fixture, &order).await, (3_000, 3));
}

async fn dispute_refuses_and_then_replaces_the_refund(fixture: &Fixture) {
    let order = buy(fixture, "DISPUTED", VISA).await;
    fixture.dispute(&order, "needs_response").await;
    assert_eq!(
        fixture
            .take_back("a", units_back(&order, 3))
            .await
            .unwrap()
            .reason,
        "CHARGE_DISPUTED"
    );
    assert_eq!(back(fixture, &order).await, (0, 0));
    fixture.dispute(&order, "lost").await;
    fixture.take_back("b", units_back(&order, 3)).await.unwrap();
    assert_eq!(back(fixture, &order).await, (0, 3));
}

async fn free_order(fixture: &Fixture) {
    fixture.api.offer("FREE", 3).await;
    let order = fixture.check_out(checkout::free("FREE", 3)).await;
    fixture.api.ended(&order.order_id).await;
    fixture.take_back("a", units_back(&order, 2)).await.unwrap();
    assert_eq!(back(fixture, &order).await, (0, 2));
}

#[test]
#[ignore = "slow: make test-all"]
fn recovery_asks_about_a_shipped_order_and_repeats_a_pending_return() {
    fixture::run(async {
        let mut fixture = Fixture::start("lost-parcel", |it| it).await;
        let returning = buy(&fixture, "RETURNING", "pm_sim_refund_held").await;
        fixture.ship(&returning).await.unwrap();
        back_up(&fixture, &[Service::Order]).await;
        let lost = buy(&fixture, "LOST", VISA).await;
        fixture.ship(&lost).await.unwrap();
        fixture
            .begin_return("a", &units_back(&returning, 1))
            .await
            .unwrap();
        eventually("the refund is pending", SOON, async || {
            let (_, why) = run(&fixture, &format!("why {}", returning.order_id)).await;
            (why["cause"] == "REFUND_PENDING").then_some(())
        })
        .await;
        restore(&mut fixture, &[Service::Order]).await;
        assert_eq!(
            fixture
                .begin_return("b", &units_back(&returning, 3))
                .await
                .unwrap_err(),
            "RECOVERY_PENDING"
        );

        let (exit, left) = recover(&fixture, "--reason restored --yes").await;
        assert!(
            exit == 1 && left.to_string().contains("--refund-shipped"),
            "{left}"
        );
        assert_eq!(fixture.sale(&returning).await.lines[0].returned_quantity, 1);
        let (exit, left) = recover(
            &fixture,
            &format!("--reason shipped --yes --except {}", lost.order_id),
        )
        .await;
        assert_eq!(exit, 0, "{left}");
        fixture
            .post_to_processor(&format!("sim/settle_refunds/{}", returning.payment_id), &[])
            .await;
        fixture.all_ended(SOON).await;
        assert_eq!(back(&fixture, &lost).await, (0, 0));
        assert_eq!(back(&fixture, &returning).await, (1_000, 1));
        fixture.close().await;
    });
}

#[test]
fn typed_amount_is_refunded_as_meant_or_not_at_all() {
    fixture::run(async {
        let fixture = Fixture::start("typed_amounts", |options| options).await;
        let order = buy(&fixture, "E2E-TYPED", VISA).await;
        let (id, payment) = (&order.order_id, &order.payment_id);
        let exit = async |line: String| fixture.tercet(&line, &[("USER", "ann")]).await.0;
        let refund = |amount| format!("payment refund {payment} {amount} --reason scratched");
        let take_back = |amount| format!("order return {id} E2E-TYPED=1 --amount {amount}");
        let reaches = async |expected| {
            let is_there = async || (back(&fixture, &order).await == expected).then_some(());
            eventually("the processor has refunded it", SOON, is_there).await;
        };

        assert_eq!(exit(refund("1.200")).await, 2);
        assert_eq!(exit(take_back("1.200")).await, 2);
        assert_eq!(exit(take_back("0,25")).await, 0);
        reaches((25, 1)).await;
        assert_eq!(exit(refund("0,50")).await, 0);
        reaches((75, 1)).await;
        fixture.close().await;
    });
}
