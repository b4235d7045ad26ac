//! One measurement: warm-up, orders, audit, report.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use tercet_client::{
    failure::{Exit, Failure},
    screen::Screen,
};

use super::{
    Percentiles, Report, Setup,
    comparisons::{self, Comparisons, Results},
    customers::Shop,
    database::Counters,
    peer,
    report::Cost,
    round::{Lockstep, Round, rate},
    sql_baseline,
    summary::Summary,
    traffic,
    usage::Snapshot,
};
use crate::system::{self, ServerOptions, System};

/// Orders before the measurement: as many as are measured, but not more than this. Consumers handle the first
/// messages of each partition one by one, and the JVM compiles code only after it has run often.
pub(super) const WARM_UP_MAX: usize = 600;
/// For the warm-up of independent arrivals.
pub(super) const WARM_UP_CUSTOMERS: usize = 32;

/// Starts a system, measures it, and prints the result.
pub async fn run(servers: ServerOptions, round: Round, screen: &Screen) -> Result<(), Failure> {
    run_with(&Setup::new(servers), round, Comparisons::default(), screen).await
}

/// Measures customers who wait for their orders.
pub(crate) async fn run_with(
    setup: &Setup,
    round: Round,
    more: Comparisons,
    screen: &Screen,
) -> Result<(), Failure> {
    let report = setup.run(screen, async |system| {
        measure_all(system, setup, round, more, screen).await
    });
    screen.one(&report.await?, Results::draw);
    Ok(())
}

/// Measures independent arrivals. The result is printed also if the audit fails.
pub(crate) async fn run_rate(
    setup: &Setup,
    rate: u32,
    duration: Duration,
    screen: &Screen,
) -> Result<(), Failure> {
    let measured = setup.run(screen, async |system| {
        let shop = Arc::new(setup.open_shop(system, screen).await?);
        let orders = usize::try_from(u64::from(rate) * duration.as_secs()).unwrap_or(usize::MAX);
        warm_up(system, &shop, Round::of(orders, WARM_UP_CUSTOMERS), screen).await?;
        let summary = traffic::offer(system, &shop, rate, duration, screen).await?;
        screen.one(&summary, Summary::draw);
        summary.ensure_finished()?;
        audit(system, screen).await
    });
    measured.await
}

pub(super) async fn measure_all(
    system: &mut System,
    setup: &Setup,
    round: Round,
    more: Comparisons,
    screen: &Screen,
) -> Result<Results, Failure> {
    let shop = setup.open_shop(system, screen).await?;
    if more.old_orders.is_some() {
        // Otherwise the round with old orders would have a warmer JVM than the one it is compared with.
        measure(system, &shop, round, screen).await?;
    }
    let mut results = Results {
        report: measure(system, &shop, round, screen).await?,
        orders_per_second_with_old_orders: None,
        backlog_events_per_second: None,
        peer_orders_per_second: None,
    };
    // The following comparisons leave rows that no audit accepts.
    audit(system, screen).await?;
    if let Some(count) = more.old_orders {
        let progress = screen.progress_of("old orders", count);
        comparisons::store_old_orders(&system.stack, count, &progress).await?;
        progress.done("");
        results.orders_per_second_with_old_orders = Some(
            measure(system, &shop, round, screen)
                .await?
                .orders_per_second,
        );
    }
    drop(shop);
    if let Some(events) = more.backlog {
        let progress = screen.progress("backlog");
        results.backlog_events_per_second =
            Some(comparisons::publish_backlog(&mut system.stack, events).await?);
        progress.done("");
    }
    system.stack.stop_all().await?;
    if round.floor {
        let progress = screen.progress("SQL baseline");
        results.report.floor = Some(sql_baseline::measure(system, round).await?);
        progress.done("");
    }
    if let Some(program) = more.peer {
        let peer = peer::measure(&program, setup, round, screen).await?;
        results.peer_orders_per_second = Some(peer.orders_per_second);
    }
    Ok(results)
}

pub(super) async fn warm_up(
    system: &System,
    shop: &Shop,
    round: Round,
    screen: &Screen,
) -> anyhow::Result<()> {
    let warm_up = Round {
        orders: round.orders.min(WARM_UP_MAX),
        ..round
    };
    let progress = screen.progress_of("warm-up", warm_up.orders);
    shop.serve(warm_up, &Lockstep::of(1), &progress).await?;
    system::all_published(&system.stack).await?;
    progress.done("not measured");
    Ok(())
}

async fn measure(
    system: &System,
    shop: &Shop,
    round: Round,
    screen: &Screen,
) -> anyhow::Result<Report> {
    warm_up(system, shop, round, screen).await?;
    measure_warm(system, shop, round, screen).await
}

pub(super) async fn measure_warm(
    system: &System,
    shop: &Shop,
    round: Round,
    screen: &Screen,
) -> anyhow::Result<Report> {
    measure_in(&Lockstep::of(1), system, shop, round, screen).await
}

pub(super) async fn measure_in(
    lockstep: &Lockstep,
    system: &System,
    shop: &Shop,
    round: Round,
    screen: &Screen,
) -> anyhow::Result<Report> {
    lockstep.wait().await;
    shop.take_delays();
    let progress = screen.progress_of("load", round.orders);
    let (counted, before) = (Counters::read(system).await?, Snapshot::take(system));
    // A snapshot blocks this thread, so none is taken while another system is timed.
    lockstep.wait().await;
    let started = Instant::now();
    let latencies = shop.serve(round, lockstep, &progress).await?;
    let (orders, seconds) = (latencies.len(), started.elapsed().as_secs_f64());
    lockstep.wait().await;
    let after = Snapshot::take(system);
    let database = Counters::read(system).await?.since(&counted, orders);
    progress.done(&format!("{orders} orders confirmed"));

    let cost = |(process, used): (&str, Option<Duration>)| Cost {
        process: process.to_owned(),
        cpu_ms: used.map(|used| 1_000.0 / rate(orders, used.as_secs_f64())),
    };
    Ok(Report {
        orders,
        concurrency: round.concurrency,
        seconds,
        orders_per_second: rate(orders, seconds),
        place_to_confirmed_ms: Percentiles::of(latencies),
        written_to_read_ms: Percentiles::of(shop.take_delays()),
        processes: after.cpu_since(&before).map(cost).collect(),
        database,
        floor: None,
    })
}

pub(super) async fn audit(system: &System, screen: &Screen) -> Result<(), Failure> {
    let progress = screen.progress("audit");
    traffic::wait_until_idle(system).await?;
    let audited = system::audit(&system.stack).await?;
    if audited.clean {
        progress.done("");
        return Ok(());
    }
    progress.failed();
    let mut failure = Failure::new(Exit::Failed, "the audit found errors");
    let findings = audited.findings();
    failure.details = findings
        .map(|(invariant, finding)| (invariant.to_owned(), finding.sentence.clone()))
        .collect();
    Err(failure)
}
