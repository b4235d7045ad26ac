//! The statements that orders take in this service. Each is a round trip.

use futures::future::join_all;
use tercet_contracts::{
    events::v1 as events,
    order::v1::{self as pb, order::State, order_service_server::OrderService as _},
};
use tercet_inbox::{Envelope, Handler as _};
use tercet_testbed::postgres::StatementLog;

use super::{
    fakes::RemoteStep,
    fixture::{Fixture, Instance, Timers, a_basket, fresh_key, keyed, outcome, success},
};
use crate::{app::WatchOptions, grpc::Orders};

/// An instance whose workers have stopped, so that only the test's calls cause statements.
struct Logged {
    log: StatementLog,
    instance: Instance,
}

impl Logged {
    async fn new(fixture: &Fixture) -> Self {
        let log = StatementLog::of(&fixture.database.pool_as("order_service").await).await;
        let (pool, watch) = (log.pool().clone(), WatchOptions::default());
        let mut instance = Instance::start(pool, &fixture.fakes_url, watch, Timers::Manual).await;
        instance.stop().await;
        Self { log, instance }
    }

    async fn place(&self) -> pb::Order {
        let orders = Orders {
            app: self.instance.app.clone(),
        };
        let placed = orders.place_order(keyed(a_basket(), &fresh_key())).await;
        placed.unwrap().into_inner().order.unwrap()
    }

    async fn handle(&self, envelope: Envelope) {
        self.instance.outcomes.handle(envelope).await.unwrap();
    }
}

#[tokio::test]
async fn confirmed_order_takes_a_fixed_number_of_statements() {
    let fixture = Fixture::new().await;
    let service = Logged::new(&fixture).await;
    let steps = RemoteStep::placing();
    let statements = service.log.fewest(10, async || {
        let order = service.place().await;
        for step in &steps {
            service.handle(success(&order, step)).await;
        }
    });
    // The key; the prices; the order with its saga, its event and the response.
    let mut expected = vec!["BEGIN", "INSERT", "SELECT", "SELECT", "COMMIT"];
    // The saga is locked, and saved with the inbox row.
    expected.extend(["BEGIN", "SELECT", "SELECT", "COMMIT"].repeat(steps.len() - 1));
    // The same, with the order and its event.
    expected.extend(["BEGIN", "SELECT", "SELECT", "UPDATE", "SELECT", "COMMIT"]);
    assert_eq!(statements.await, expected);
    let confirmed = fixture.count("SELECT count(*) FROM orders WHERE state = 'CONFIRMED'");
    assert_eq!(confirmed.await, 10);
}

/// The test's runtime has one thread: all outcomes wait before the first is delivered.
#[tokio::test]
async fn orders_that_end_together_share_one_update() {
    let fixture = Fixture::new().await;
    let service = Logged::new(&fixture).await;
    let steps = RemoteStep::placing();
    let (last, earlier) = steps.split_last().unwrap();
    let confirmed = service.place().await;
    for step in earlier {
        service.handle(success(&confirmed, step)).await;
    }
    let (mut outcomes, mut cancelled) = (vec![success(&confirmed, last)], Vec::new());
    for reason in ["OUT_OF_STOCK", "UNKNOWN_SKU", "OUT_OF_STOCK"] {
        let order = service.place().await;
        let refused = events::ReservationRefused {
            reason: reason.to_owned(),
            ..Default::default()
        };
        outcomes.push(outcome(&order, "reserve-stock:forward", &refused));
        cancelled.push((order, reason));
    }
    service.log.take();
    join_all(outcomes.into_iter().map(|it| service.handle(it))).await;
    assert_eq!(service.log.count("UPDATE"), 1);

    let state = fixture.service.get(&confirmed.order_id).await.state();
    assert_eq!(state, State::Confirmed);
    for (order, reason) in cancelled {
        let found = fixture.service.get(&order.order_id).await;
        assert_eq!(found.cancel_reason.unwrap().reason, reason);
        assert_eq!(
            fixture.events(&order).await,
            ["OrderPlaced", "OrderCancelled"]
        );
    }
}
