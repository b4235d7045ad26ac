//! Orders of all kinds at the same time while payment-service is killed repeatedly, the processor limits
//! the rate of calls, and its webhooks are lost, doubled, reordered and wrongly signed. Each order finishes
//! as its kind must, the audit has no findings during and after the run, and the processor's report
//! has no differences. The shop's own endpoint fails and hangs, and gets every event.

mod after_sale;
mod customers;
mod processor;

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use futures::{StreamExt as _, stream};
use tercet_client::screen::TextStyle;
use tercet_harness::stack::{Part, Stack, StackOptions, Timings};
use tercet_inspect::audit;
use tercet_testbed::{eventually, short_or_long};
use tokio::sync::watch;

use crate::{
    debezium::Logical,
    fixture::{
        self, Fixture, System, long_timings, print_line, receiver::Receiver,
        without_waiting_for_disks,
    },
    settlement,
};
use customers::{Customers, Ending, Kind};

/// Concurrent customers, each with one order.
const CUSTOMERS: usize = 30;
/// Audits during the run; each reads everything.
const LOOKS: usize = 3;
/// Shorter than some of the processor's responses take.
const RESERVATION_TTL: Duration = Duration::from_secs(2);
/// Longer than any order here is idle.
const SETTLE: Duration = Duration::from_secs(30);
/// Includes a restart of Kafka Connect.
const CATCHES_UP_WITHIN: Duration = Duration::from_mins(5);

const WEBHOOK_FAULTS: &str = "none,lose,double,reorder,wrong-signature";

/// The number of finished orders.
type Progress = watch::Receiver<usize>;

#[test]
#[ignore = "slow: make test-all"]
fn mixed_orders_finish_while_payment_is_killed() {
    fixture::run(async {
        let shop = Receiver::start(unreliable).await;
        let mut fixture =
            Fixture::start("mixed", |it| without_waiting_for_disks(adjust(it, &shop))).await;
        Box::pin(run(&mut fixture, &shop)).await;
        fixture.close().await;
        print_line("mixed: the audit at the end is clean");
    });
}

#[test]
#[ignore = "needs debezium: make test-all"]
fn mixed_orders_finish_while_debezium_is_killed_too() {
    fixture::run(async {
        let shop = Receiver::start(unreliable).await;
        let mut system = Logical::start("cdc-mixed", |it| adjust(it, &shop).with_debezium()).await;
        Box::pin(run(&mut system, &shop)).await;
        system.close().await;
        print_line("mixed: the audit at the end is clean");
    });
}

fn unreliable(request: usize) -> Option<u16> {
    (request % 200 != 1).then_some(if request.is_multiple_of(10) { 503 } else { 200 })
}

fn adjust(options: StackOptions, shop: &Receiver) -> StackOptions {
    let options = shop
        .add_to(options)
        .with_variable(Part::Gateway, "GATEWAY_WEBHOOK_FAULTS", WEBHOOK_FAULTS)
        .with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "3000");
    options.with_timings(Timings {
        hold_ttl: RESERVATION_TTL,
        ..long_timings()
    })
}

async fn run(fixture: &mut Fixture, shop: &Receiver) {
    let (orders, kills) = short_or_long((200, 2), (5_000, 10));
    let began = Instant::now();
    let (stack, system) = fixture.parts();
    let customers = Customers::come(system).await;
    processor::limit_calls(system).await;
    let (ended, progress) = watch::channel(0);
    let serving = stream::iter((0..orders).map(|number| customers.order(number)))
        .buffer_unordered(CUSTOMERS)
        .inspect(|_| ended.send_modify(|ended| *ended += 1))
        .collect::<Vec<_>>();
    let (endings, (), (), ()) = tokio::join!(
        serving,
        kill(stack, moments(orders, kills), progress.clone()),
        refuse_calls(system, orders / 3, progress.clone()),
        audit(system, moments(orders, LOOKS), progress)
    );

    let connect = fixture
        .stack
        .connect_url()
        .map_or("", |_| ", Kafka Connect half as often");
    print_line(&format!(
        "mixed: {orders} orders in {:.0?}, payment-service killed {kills} times{connect}",
        began.elapsed()
    ));
    processor::assert_records(fixture, &endings).await;
    after_sale::assert_stock(fixture, &endings).await;
    report(endings);
    let (events, requests) = (shop.has_all(fixture, "").await, shop.requests());
    print_line(&format!(
        "mixed: all {events} events reached the shop in order, in {requests} requests"
    ));
    let there: i64 = sqlx::query_scalar("SELECT count(*) FROM orders")
        .fetch_one(&fixture.pools.order)
        .await
        .unwrap();
    assert_eq!(usize::try_from(there).unwrap(), orders);
    for result in ["accepted", "duplicate", "invalid_signature"] {
        let count = fixture.webhooks(result).await;
        print_line(&format!(
            "mixed: webhooks since the last kill: {count} {result}"
        ));
        assert!(count > 0.0, "{result}");
    }
    let movements = settlement::agreed(fixture).await;
    print_line(&format!(
        "mixed: {movements} movements of money, the same in the settlement report"
    ));
}

/// Waits for numbers of finished orders at equal distances; other orders are in progress each time.
fn moments(orders: usize, count: usize) -> impl Iterator<Item = usize> {
    (0..count).map(move |number| orders * (2 * number + 1) / (2 * count))
}

async fn kill(stack: &mut Stack, moments: impl Iterator<Item = usize>, mut ended: Progress) {
    for (number, moment) in moments.enumerate() {
        ended.wait_for(|ended| *ended >= moment).await.unwrap();
        if let Some(connect) = stack.connect().filter(|_| number % 2 == 0) {
            connect.kill();
            connect.resume().await.unwrap();
        }
        stack.kill9(Part::Payment).await.unwrap();
        stack.restart(Part::Payment).await.unwrap();
    }
}

async fn refuse_calls(system: &System, moment: usize, mut ended: Progress) {
    ended.wait_for(|ended| *ended >= moment).await.unwrap();
    processor::refuse_some_calls(system).await;
}

/// Work in progress is not a finding.
async fn audit(system: &System, moments: impl Iterator<Item = usize>, mut ended: Progress) {
    for moment in moments {
        ended.wait_for(|ended| *ended > moment).await.unwrap();
        wait_for_debezium(system).await;
        let report = audit::audit(&system.sources, SETTLE).await.unwrap();
        assert!(report.clean, "{}", report.draw(TextStyle::PLAIN));
        let summary = report.summary(TextStyle::PLAIN);
        print_line(&format!("mixed: in between, {summary}"));
    }
}

/// An event that is unconfirmed for [`SETTLE`] is a finding, and Kafka Connect may need longer to restart. With the
/// relay, no event counts as unconfirmed.
async fn wait_for_debezium(system: &System) {
    eventually("Debezium has caught up", CATCHES_UP_WITHIN, async || {
        let mut lag = 0;
        for (_, pool) in system.pools.iter() {
            let mut conn = pool.acquire().await.ok()?;
            let status = tercet_outbox::debezium::status(&mut conn).await.ok()?;
            lag = status.unconfirmed_seconds.max(lag);
        }
        (lag < SETTLE.as_secs().cast_signed() / 2).then_some(())
    })
    .await;
}

fn report(endings: Vec<(Kind, Ending)>) {
    let mut counts = BTreeMap::<_, BTreeMap<_, usize>>::new();
    for (kind, ending) in endings {
        *counts.entry(kind).or_default().entry(ending).or_default() += 1;
    }
    for (kind, endings) in counts {
        let endings = endings.iter().map(|(ending, n)| format!("{n} {ending}"));
        let endings = endings.collect::<Vec<_>>().join(", ");
        print_line(&format!("mixed: {kind:?}: {endings}"));
    }
}
