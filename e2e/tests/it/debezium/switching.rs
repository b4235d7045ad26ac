//! Both switches while orders are placed, with crashes. The audit finds a lost event, and one out of order.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
};

use futures::future::join_all;
use tercet_harness::stack::Part;
use tercet_model::outbox::recent_relays;
use tercet_order_model::Service;
use tercet_testbed::{eventually, kafka};

use super::{Logical, SKU};
use crate::fixture::{self, FINISHES_WITHIN, print_line};

const CUSTOMERS: usize = 4;
/// More than two steps of the switch move.
const NOTES: i64 = 4_500;

#[test]
#[ignore = "needs debezium: make test-all"]
fn switches_under_load_lose_and_reorder_nothing() {
    fixture::run(async {
        let mut system = Logical::start("cdc-switch", |it| it.with_order_instances(2)).await;
        let (api, closed, placed) = (
            system.api.clone(),
            AtomicBool::new(false),
            AtomicUsize::new(0),
        );
        let customer = async || {
            while !closed.load(Ordering::SeqCst) {
                let order = api.place("pm_card_visa", &[(SKU, 1)]).await;
                api.ended(&order.order_id).await;
                placed.fetch_add(1, Ordering::SeqCst);
            }
        };
        let more_orders = async |what: &str| {
            let enough = placed.load(Ordering::SeqCst) + 3 * CUSTOMERS;
            eventually(what, FINISHES_WITHIN, async || {
                (placed.load(Ordering::SeqCst) >= enough).then_some(())
            })
            .await;
            print_line(&format!("{what}: {enough} orders so far"));
        };
        let switches = async {
            refused_without_a_connector(&mut system).await;
            more_orders("the relay publishes").await;
            to_debezium(&mut system).await;
            more_orders("Debezium publishes").await;
            to_relay_without_connect(&mut system).await;
            more_orders("the relay publishes again").await;
            closed.store(true, Ordering::SeqCst);
        };
        tokio::join!(join_all((0..CUSTOMERS).map(|_| customer())), switches);
        system.close_without_notes().await;
    });
}

async fn refused_without_a_connector(system: &mut Logical) {
    system.set_publisher(Part::Order(0), "debezium").await;
    system
        .prints("overview", "not switched to Debezium, the relay publishes")
        .await;
    assert!(!system.status(Service::Order).await.is_debezium());
}

/// The second order service keeps its setting, and follows.
async fn to_debezium(system: &mut Logical) {
    system.stack.start_connect().await.unwrap();
    system.set_publisher(Part::Inventory, "debezium").await;
    system.set_publisher(Part::Payment, "debezium").await;
    for service in Service::ALL {
        system.debezium_publishes(service).await;
        let relays = "SELECT count(*) FROM outbox_relays WHERE alive_until > now()";
        eventually("no relay runs", FINISHES_WITHIN, async || {
            let relays = sqlx::query_scalar::<_, i64>(relays).fetch_one(&system.pools[service]);
            (relays.await.unwrap() == 0).then_some(())
        })
        .await;
        // By this, `recover --mark` and `detach` find a service behind a pooler.
        let mut conn = system.pools[service].acquire().await.unwrap();
        let mut seen = BTreeSet::new();
        eventually(
            "the idle relays keep registering",
            FINISHES_WITHIN,
            async || {
                let relays = recent_relays(&mut conn).await.unwrap();
                seen.extend(relays.iter().map(|it| it.1).max());
                (seen.len() > 2).then_some(())
            },
        )
        .await;
        // Every pending row would break this.
        let nothing_is_pending = "ALTER TABLE outbox_pending ADD CONSTRAINT never CHECK (false)";
        system.sql(service, nothing_is_pending).await;
    }
    for point in ["debezium.confirm.before", "debezium.confirm.after"] {
        crash_at(system, point).await;
    }
}

/// The events that Debezium has not delivered become pending.
async fn to_relay_without_connect(system: &mut Logical) {
    let topic = format!("{}.notes", system.stack.topic_prefix());
    kafka::create_topic(&topic, 3).await;
    system.stack.connect().unwrap().kill();
    let notes = format!(
        "SELECT outbox_append(gen_random_uuid(), 'note', (n % 100)::text, n / 100 + 1, '{topic}', 'test.v1.Note', '{{}}', '{{}}')
           FROM generate_series(0, {NOTES} - 1) AS n"
    );
    system.sql(Service::Payment, &notes).await;
    for service in Service::ALL {
        system
            .sql(service, "ALTER TABLE outbox_pending DROP CONSTRAINT never")
            .await;
    }
    system.set_publisher(Part::Inventory, "relay").await;
    system.set_publisher(Part::Order(0), "relay").await;
    system
        .stack
        .set_variable(Part::Payment, "OUTBOX_PUBLISHER", None)
        .unwrap();
    for point in ["debezium.switch.before", "debezium.switch.after"] {
        crash_at(system, point).await;
    }
    system.stack.restart(Part::Payment).await.unwrap();
    for service in Service::ALL {
        system
            .becomes(service, "the relay publishes", |it| !it.is_debezium())
            .await;
    }
    system
        .becomes(Service::Payment, "nothing is pending", |it| !it.has_pending)
        .await;
    let mut next = [1; 100];
    for record in kafka::read_all(&topic).await {
        let next = &mut next[record.key.unwrap().parse::<usize>().unwrap()];
        let version: i64 = record.headers["ce_aggregateversion"].parse().unwrap();
        assert!(version <= *next, "version {version} came before {next}");
        *next = (version + 1).max(*next);
    }
    assert_eq!(next, [NOTES / 100 + 1; 100]);
    system.prints("doctor --for running", "is not used").await;
}

/// The crash matrix has no connector, and leaves these points to this test.
async fn crash_at(system: &mut Logical, point: &str) {
    let set = |system: &mut Logical, point| {
        system
            .stack
            .set_variable(Part::Payment, "TERCET_CRASH_AT", point)
    };
    set(system, Some(point)).unwrap();
    system.stack.restart_unready(Part::Payment).await.unwrap();
    system.crashed(Part::Payment, point).await;
    set(system, None).unwrap();
    if point.starts_with("debezium.confirm") {
        system.stack.restart(Part::Payment).await.unwrap();
    }
}
