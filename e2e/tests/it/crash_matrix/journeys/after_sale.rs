//! A parcel, a return, and a webhook.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::Arc,
};

use tercet_contracts::order::v1::{Order, ResendDeliveriesRequest};
use tercet_harness::stack::Part;
use tercet_testbed::eventually;
use tokio::sync::Mutex;

use super::{confirmed_before, ended};
use crate::fixture::{
    FINISHES_WITHIN, Fixture, System,
    after_sale::{answer, units_back},
    receiver::Receiver,
};

pub(super) const STEPS: [&str; 5] = [
    "saga.outcome.",
    "saga.send.",
    "payment.mark",
    "gateway.refund.",
    "payment.refund_return.",
];

async fn order(system: &System, card: &'static str) -> Order {
    system
        .api
        .ended(&confirmed_before(system, card).await)
        .await
}

pub(super) async fn returned(system: &System, card: &'static str) -> Vec<String> {
    let order = order(system, card).await;
    system.ship(&order).await.unwrap();
    system.take_back("a", units_back(&order, 1)).await.unwrap();
    [
        vec![system.sale(&order).await.stage],
        ended(system, &order).await,
    ]
    .concat()
}

/// Returns this system's receiver of webhooks. Each has its own, because several run concurrently.
async fn shop(system: &System) -> Arc<Receiver> {
    static SHOPS: Mutex<BTreeMap<String, Arc<Receiver>>> = Mutex::const_new(BTreeMap::new());
    let options = system.pools.order.connect_options();
    let mut shops = SHOPS.lock().await;
    match shops.entry(options.get_database().unwrap().to_owned()) {
        Entry::Occupied(shop) => Arc::clone(shop.get()),
        Entry::Vacant(place) => {
            Arc::clone(place.insert(Arc::new(Receiver::start(|_| Some(200)).await)))
        }
    }
}

/// For the order service's next start. On other journeys, a second consumer would take the crashes of the first.
pub(in crate::crash_matrix) async fn set_webhooks(fixture: &mut Fixture, is_on: bool) {
    for (name, value) in shop(fixture).await.variables("SHOP") {
        fixture
            .stack
            .set_variable(Part::Order(0), &name, is_on.then_some(&value))
            .unwrap();
    }
    if !is_on {
        let unsubscribe = sqlx::query("UPDATE webhook_endpoints SET event_types = '{}'");
        unsubscribe.execute(&fixture.pools.order).await.unwrap();
    }
}

/// The endpoint fails until an operator has the event sent again.
pub(super) async fn webhook(system: &System, card: &'static str) -> Vec<String> {
    let (shop, to) = (shop(system).await, system.api.order_service());
    let deliveries_are = async |condition: &'static str| {
        let holds = async || {
            sqlx::query_scalar::<_, bool>(condition)
                .fetch_one(&system.pools.order)
                .await
                .ok()?
                .then_some(())
        };
        eventually(condition, FINISHES_WITHIN, holds).await;
    };
    let order = order(system, card).await;
    shop.behave(|_| Some(500));
    system.claim(&order).await.unwrap();
    deliveries_are("SELECT count(error) = 1 FROM webhook_deliveries").await;
    let resend = ResendDeliveriesRequest {
        endpoint: "shop".into(),
        actor: "e2e".into(),
        reason: "mended".into(),
        ..Default::default()
    };
    answer(async || {
        to.webhooks()
            .resend_deliveries(to.request(resend.clone()))
            .await
    })
    .await
    .unwrap();
    shop.behave(|_| Some(200));
    shop.has_all(system, "").await;
    deliveries_are("SELECT count(*) = 0 FROM webhook_deliveries").await;
    ended(system, &order).await
}
