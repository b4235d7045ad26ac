//! A second installation and a copy beside the live shop, as in docs/operate/staging.md.

mod failovers;
mod moves;
mod records;
mod shop;
mod starts;

use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::eventually;

use crate::{
    fixture::{self, PRICE_MINOR, SOON, print_line, services},
    recover::scene::{as_owner, books, recover_line, refunded},
};
use shop::{SKU, STOCK, Shop, WITH_GROUP};

/// Of the second installation, and of the copy.
const ORDERS: usize = 20;
const STILL_RUNNING: &str = "the original is still running";
const CANNOT_TELL: &str = "cannot tell whether the original";

#[test]
#[ignore = "slow: make test-all"]
fn second_installation_and_copy_take_nothing_from_the_live_shop() {
    fixture::run(async {
        let live = Shop::live("live").await;
        let (mut second, mut copy) = (live.neighbour("second").await, live.neighbour("copy").await);

        // The topics are still empty, so only its groups show the live shop.
        second.start_unready().await;
        copy.copy_from(&live).await;
        let recover = recover_line("--reason rehearsal --yes --wait 1");
        copy.refuses(&recover, STILL_RUNNING).await;

        // The copy has finished orders and one that is being charged. To it, all later ones look lost.
        let mut of_live = live.sell(3).await;
        let api = &live.fixture.api;
        let open = api.place("pm_sim_confirm_held", &[(SKU, 1)]).await;
        live.fixture.charging(&open).await;
        topics_are_stored(&live).await;
        copy.copy_from(&live).await;
        assert!(api.release(&open.payment_id).await);
        of_live.push(api.ended(&open.order_id).await);

        let others = Box::pin(async {
            copy.start_unready().await;
            second
                .assert_refused(&WITH_GROUP, "Set another TOPIC_PREFIX")
                .await;
            copy.assert_refused(&WITH_GROUP, "tercet detach").await;
            let is_named =
                |exit: i32, output: &str| exit == 1 && output.contains("uses TOPIC_PREFIX");
            second.command("doctor --for running", is_named).await;
            copy.refuses(&recover, STILL_RUNNING).await;
            let payments = &copy.fixture.stack.databases().payment.service_url;
            let only_payments = format!("{recover} --payment-database {payments}");
            live.refuses(&only_payments, STILL_RUNNING).await;
            live.refuses("detach --topic-prefix other --yes", "not marked as a copy")
                .await;
            live.assert_alone_in_groups().await;

            second.use_own_prefix();
            second.start().await;
            second.fixture.api.offer(SKU, STOCK).await;
            detach(&mut copy).await;
            let sold = tokio::join!(second.sell(ORDERS), copy.sell(ORDERS));
            enable_own_receiver(&mut copy).await;
            sold
        });
        let (meanwhile, (of_second, of_copy)) = live.sell_during(others).await;
        of_live.extend(meanwhile);

        let all = [(&live, of_live), (&second, of_second), (&copy, of_copy)];
        assert_each_has_only_its_own(&live, &all).await;
        for shop in [copy, second, live] {
            Box::pin(shop.fixture.close()).await;
        }
    });
}

async fn topics_are_stored(shop: &Shop) {
    for (_, pool) in shop.fixture.pools.iter() {
        eventually("the database has stored its topic", SOON, async || {
            let read = sqlx::query("SELECT FROM installation WHERE topic IS NOT NULL");
            read.fetch_one(pool).await.ok()
        })
        .await;
    }
}

async fn detach(copy: &mut Shop) {
    copy.stop().await;
    // As after retention.
    let purge = "TRUNCATE outbox_events, outbox_pending CASCADE";
    for service in Service::ALL {
        as_owner(&copy.fixture, service, purge).await;
    }
    copy.refuses("detach --yes", "a new prefix").await;
    copy.use_own_prefix();
    let recover = recover_line("--reason rehearsal --yes");
    copy.refuses(&recover, "the order database publishes to")
        .await;
    copy.start_unready().await;
    copy.assert_refused(&services(), "tercet detach").await;
    copy.stop().await;
    copy.command("detach --yes", |exit, _| exit == 0).await;
    copy.start().await;
}

/// Until now its settings have named the live shop's receiver.
async fn enable_own_receiver(copy: &mut Shop) {
    eventually("the copy keeps its webhooks back", SOON, async || {
        let queued = sqlx::query_scalar("SELECT count(*) FROM webhook_deliveries");
        let queued: i64 = queued.fetch_one(&copy.fixture.pools.order).await.ok()?;
        (usize::try_from(queued).unwrap() >= ORDERS).then_some(())
    })
    .await;
    let own = copy.receiver.clone();
    copy.send_webhooks_to(&own);
    let stack = &mut copy.fixture.stack;
    stack.restart_unready(Part::Order(0)).await.unwrap();
    copy.command("webhook resend shop --reason detached", |exit, _| exit == 0)
        .await;
}

/// The card processor has one charge for each order, and nothing else. Each receiver has exactly its shop's events.
async fn assert_each_has_only_its_own(live: &Shop, all: &[(&Shop, Vec<Order>)]) {
    let mut accounts = books(&live.fixture).await.payments;
    for (shop, orders) in all {
        let events = shop.receiver.has_all(&shop.fixture, "").await;
        let (mut charges, mut refunds, mut confirmed) = (0, 0, 0);
        for order in orders {
            let id: uuid::Uuid = order.payment_id.parse().unwrap();
            let account = accounts.remove(&id).unwrap();
            assert_eq!(account.captured(), PRICE_MINOR, "{account:?}");
            charges += account.charges.len();
            refunds += account.refunds.len();
            let received = shop.receiver.events_of(&order.order_id).into_iter();
            confirmed += received
                .filter(|it| it["type"] == "tercet.events.v1.OrderConfirmed")
                .count();
        }
        let (name, count) = (&shop.fixture.stack.options().name, orders.len());
        print_line(&format!(
            "{name}: {count} orders, {charges} charges, {refunds} refunds, {confirmed} OrderConfirmed among {events} \
             webhooks, all its own"
        ));
        assert_eq!((charges, refunds, confirmed), (count, 0, count), "{name}");
    }
    assert!(accounts.is_empty(), "of no shop: {accounts:?}");
}

#[test]
#[ignore = "slow: make test-all"]
fn topics_of_a_stopped_shop_pass_only_to_its_restore() {
    fixture::run(async {
        let mut live = Shop::live("stopped").await;
        let mut other = live.neighbour("other").await;
        let mut orders = live.sell(3).await;
        live.fixture.published().await;
        live.receiver.has_all(&live.fixture, "").await;
        live.stop().await;

        other.start_unready().await;
        other
            .assert_refused(&services(), "TERCET_TAKE_OVER_TOPICS")
            .await;
        live.start().await;
        orders.extend(live.sell(3).await);
        let kept = orders[0].clone();
        assert_each_has_only_its_own(&live, &[(&live, orders)]).await;
        assert_eq!(other.receiver.requests(), 0);

        // A real restore under other names. Kafka still lists the killed instances when it starts.
        other.stop().await;
        other.copy_from(&live).await;
        let lost = live.sell(1).await.remove(0);
        live.fixture.published().await;
        for part in services() {
            live.fixture.stack.kill9(part).await.unwrap();
        }
        other.start().await;
        let blind = recover_line("--dry-run --skip-topics");
        other
            .command(&blind, |_, output| output.contains(CANNOT_TELL))
            .await;
        // Once its services have replaced the killed ones in both groups, one run must do.
        let dry_run = recover_line("--dry-run");
        let is_certain = |_: i32, output: &str| {
            output.contains("to execute the plan") && !output.contains(CANNOT_TELL)
        };
        other.command(&dry_run, is_certain).await;
        let (exit, output) = other.run(&recover_line("--reason restored --yes")).await;
        assert_eq!(exit, 0, "{output}");
        let new = other.sell(1).await.remove(0);
        for (order, expected) in [(kept, 0), (lost, PRICE_MINOR), (new, 0)] {
            assert_eq!(refunded(&live.fixture, &order).await, expected);
        }

        // An original on another Kafka shows only by its charges.
        live.fixture.charge_unknown_payment().await;
        let (_, output) = other.run(&dry_run).await;
        assert!(output.contains(CANNOT_TELL), "{output}");
        other.fixture.remove().await;
        live.fixture.remove().await;
    });
}
