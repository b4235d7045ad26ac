//! A copy and new volumes beside the live shop: each order of starts, with each kind of Kafka.

use std::time::Duration;

use tercet_order_model::Service;
use tercet_testbed::{kafka, network_proxy::NetworkProxy};

use super::{
    STILL_RUNNING, assert_each_has_only_its_own,
    shop::{SKU, STOCK, Shop, WITH_GROUP},
};
use crate::{
    fixture::{self, PRICE_MINOR, services},
    recover::scene::{recover_line, refunded},
};

#[derive(Clone, Copy)]
enum Kafka {
    Fast,
    Slow,
    Away,
}

impl Kafka {
    /// Starts the services with such a way to Kafka. One that is away returns with [`NetworkProxy::restore`].
    async fn start(self, shop: &mut Shop) -> NetworkProxy {
        let proxy = NetworkProxy::to(kafka::brokers().split(',').next().unwrap()).await;
        match self {
            Self::Fast => {}
            // A connection takes at least two round trips.
            Self::Slow => proxy.delay(Duration::from_secs(3)),
            Self::Away => proxy.cut(),
        }
        shop.set_all("KAFKA_BROKERS", &proxy.address().to_string());
        shop.start_unready().await;
        if matches!(self, Self::Away) {
            shop.check_is(&services(), "grpc", true).await;
        }
        proxy
    }
}

macro_rules! with_each_kafka {
    ($($case:ident)*) => {$(
        mod $case {
            with_each_kafka!($case: fast Fast, slow Slow, away Away);
        }
    )*};
    ($case:ident: $($name:ident $kafka:ident),*) => {$(
        #[test]
        #[ignore = "slow: make test-all"]
        fn $name() {
            crate::fixture::run(super::$case(super::Kafka::$kafka));
        }
    )*};
}
with_each_kafka!(copy_yields_when_production_returns later_installations_are_refused);

async fn copy_yields_when_production_returns(kafka: Kafka) {
    let mut live = Shop::live("returns").await;
    let mut copy = live.neighbour("copy").await;
    let mut orders = live.sell(2).await;
    live.receiver.has_all(&live.fixture, "").await;
    copy.copy_from(&live).await;
    copy.send_webhooks_to(&copy.receiver.clone());
    live.stop().await;
    copy.start().await;
    copy.assert_alone_in_groups().await;

    let proxy = kafka.start(&mut live).await;
    live.check_is(&services(), "grpc", true).await;
    let yields = Box::pin(async {
        orders.extend(live.sell(1).await);
        proxy.restore();
        copy.assert_refused(&WITH_GROUP, "tercet detach").await;
    });
    let (meanwhile, ()) = live.sell_during(yields).await;
    orders.extend(meanwhile.clone());
    live.assert_alone_in_groups().await;
    live.receiver.has_all(&live.fixture, "").await;

    // Now only its orders show that the original lives. The copy reads them, and must deliver none.
    live.stop().await;
    copy.start().await;
    let recover = recover_line("--reason rehearsal --yes");
    copy.refuses(&recover, "it has placed order").await;
    copy.refuses("recover --unmark order --yes", "lacks").await;
    copy.stop().await;
    for order in &meanwhile {
        assert!(copy.receiver.events_of(&order.order_id).is_empty());
    }
    live.start().await;
    assert_each_has_only_its_own(&live, &[(&live, orders)]).await;
    copy.fixture.remove().await;
    live.fixture.close().await;
}

async fn later_installations_are_refused(kafka: Kafka) {
    let live = Shop::live("first").await;
    let (mut new, mut copy) = (live.neighbour("new").await, live.neighbour("copy").await);
    let mut orders = live.sell(2).await;
    live.receiver.has_all(&live.fixture, "").await;
    copy.copy_from(&live).await;

    let proxies = [kafka.start(&mut new).await, kafka.start(&mut copy).await];
    if matches!(kafka, Kafka::Away) {
        // It has events now, which must not reach the live topics, also after a restart.
        new.fixture.api.offer(SKU, 1).await;
        let sold_out = new.fixture.api.place("pm_card_visa", &[(SKU, 2)]).await;
        new.fixture.api.ended(&sold_out.order_id).await;
        new.start_unready().await;
        new.check_is(&services(), "grpc", true).await;
    }
    proxies.iter().for_each(NetworkProxy::restore);
    let refused = Box::pin(async {
        new.assert_refused(&services(), "TERCET_TAKE_OVER_TOPICS")
            .await;
        copy.assert_refused(&WITH_GROUP, "tercet detach").await;
    });
    orders.extend(live.sell_during(refused).await.0);
    copy.refuses(
        &recover_line("--reason rehearsal --yes --wait 1"),
        STILL_RUNNING,
    )
    .await;
    live.assert_alone_in_groups().await;
    assert_each_has_only_its_own(&live, &[(&live, orders)]).await;
    new.fixture.remove().await;
    copy.fixture.remove().await;
    live.fixture.close().await;
}

#[test]
#[ignore = "slow: make test-all"]
fn advice_for_new_volumes_ends_in_a_clean_audit() {
    fixture::run(async {
        let mut old = Shop::live("old").await;
        let mut new = old.neighbour("new").await;
        let mut of_old = old.sell(2).await;
        old.receiver.has_all(&old.fixture, "").await;
        old.stop().await;
        let take_over = async |shop: &mut Shop| {
            for value in ["true", "false"] {
                shop.stop().await;
                shop.set_all("TERCET_TAKE_OVER_TOPICS", value);
                shop.start().await;
            }
            shop.fixture.api.offer(SKU, STOCK).await;
            let orders = shop.sell(2).await;
            shop.command("audit", |exit, _| exit == 0).await;
            shop.receiver.has_all(&shop.fixture, "").await;
            orders
        };
        let mut of_new = take_over(&mut new).await;

        // Later events of the other one are findings again.
        new.stop().await;
        old.start().await;
        of_old.extend(old.sell(1).await);
        old.receiver.has_all(&old.fixture, "").await;
        old.stop().await;
        new.command("audit", |exit, output| {
            exit == 1 && output.contains("TERCET_TAKE_OVER_TOPICS=true")
        })
        .await;
        of_new.extend(take_over(&mut new).await);
        assert_each_has_only_its_own(&old, &[(&old, of_old), (&new, of_new)]).await;
        new.fixture.remove().await;
        old.fixture.remove().await;
    });
}

#[test]
#[ignore = "slow: make test-all"]
fn copy_replaces_a_lost_original_after_a_new_mark() {
    fixture::run(async {
        let mut live = Shop::live("lost").await;
        let mut copy = live.neighbour("copy").await;
        let kept = live.sell(1).await.remove(0);
        copy.copy_from(&live).await;
        let mark = format!(
            "recover --mark {}",
            Service::ALL.map(|it| it.to_string()).join(",")
        );
        copy.command(&mark, |exit, _| exit == 0).await;
        let lost = live.sell(1).await.remove(0);
        live.fixture.published().await;
        live.stop().await;

        let recover = recover_line("--reason restored --yes");
        copy.refuses(&recover, "tercet recover --mark order").await;
        copy.command(&mark, |exit, _| exit == 0).await;
        copy.start().await;
        assert_eq!(copy.run(&recover).await.0, 0);
        assert_eq!(refunded(&live.fixture, &kept).await, 0);
        assert_eq!(refunded(&live.fixture, &lost).await, PRICE_MINOR);
        copy.command("audit", |exit, _| exit == 0).await;
        copy.fixture.remove().await;
        live.fixture.remove().await;
    });
}
