//! Measures our services and the base's at the same time, so that a change of the machine's speed affects both.
//!
//! Each side has its own PostgreSQL and Kafka. On shared servers, one side's extra work would slow both down, and
//! could not be attributed.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::Context as _;
use tercet_client::{failure::Failure, screen::Screen};
use tokio::{time::sleep, try_join};

use super::{
    Bench,
    cost::{Cost, STRIPE_RATE},
    kafka_requests::KafkaRequests,
    results::{Latency, Results},
    sizes::{FEW_CUSTOMERS, MANY_CUSTOMERS, ORDERS_ALONE_MAX, STEADY_RATE},
};
use crate::{
    load::{
        Report, Round, Setup,
        customers::Flow,
        round::{Lockstep, float},
        run, traffic,
    },
    stack::Programs,
    system::System,
};

/// Both sides get the same arrivals. Without this offset, each order would compete with its twin.
const OFFSET: Duration = Duration::from_millis(300);

pub(super) struct Comparison<'a> {
    pub(super) folder: &'a Path,
    pub(super) setup: &'a Setup,
    pub(super) bench: &'a Bench,
    pub(super) screen: &'a Screen,
}

/// The servers of one side.
struct Host<'a> {
    requests: KafkaRequests,
    system: &'a mut System,
    offset: Duration,
}

impl<'a> Host<'a> {
    async fn new(system: &'a mut System, offset: Duration) -> Self {
        Self {
            requests: KafkaRequests::attach(system).await,
            system,
            offset,
        }
    }
}

impl Comparison<'_> {
    pub(super) async fn run(
        &self,
        first: &mut System,
        second: &mut System,
        results: &mut Results,
    ) -> Result<(), Failure> {
        let (screen, rounds) = (self.screen, self.bench.rounds);
        results.shares_postgres = first.servers.postgres_pid().is_none();
        if results.shares_postgres || first.servers.kafka.is_none() {
            screen.message("both sides share a given server, which can hide a difference");
        }
        let (mut first, mut second) =
            tokio::join!(Host::new(first, Duration::ZERO), Host::new(second, OFFSET));
        for round in 1..=rounds {
            screen.message(&format!("  round {round} of {rounds}"));
            // The sides swap, so neither the servers nor the order of starting favours one.
            let (is_base_first, lockstep) = (round.is_multiple_of(2), Lockstep::of(2));
            let mut sides = <[_; 2]>::from(try_join!(
                Box::pin(self.side(&mut first, is_base_first, &lockstep)),
                Box::pin(self.side(&mut second, !is_base_first, &lockstep)),
            )?);
            if is_base_first {
                sides.reverse();
            }
            let [(our_reports, ours), (base_reports, base)] = sides;
            results.base_latency = Some(base.clone());
            results.latency_rounds.push(ours, base);
            for (ours, base) in our_reports.into_iter().zip(base_reports) {
                let rates = results.beside_base.entry(ours.concurrency).or_default();
                rates.push(ours.orders_per_second, base.orders_per_second);
                let reports = results.customer_rounds.entry(ours.concurrency);
                reports.or_default().push(ours, base);
            }
            // The audit needs this commit's schema.
            let ours = if is_base_first { &second } else { &first };
            run::audit(ours.system, screen).await?;
        }
        Ok(())
    }

    async fn side(
        &self,
        host: &mut Host<'_>,
        is_base: bool,
        lockstep: &Lockstep,
    ) -> anyhow::Result<(Vec<Report>, Latency)> {
        if is_base {
            let measured = self.round(host, Programs::Folder(self.folder.to_owned()), lockstep);
            return measured.await.context("the base cannot be measured");
        }
        self.round(host, Programs::find()?, lockstep).await
    }

    async fn round(
        &self,
        host: &mut Host<'_>,
        programs: Programs,
        lockstep: &Lockstep,
    ) -> anyhow::Result<(Vec<Report>, Latency)> {
        host.system.renew(programs).await?;
        let (system, bench, screen) = (&*host.system, self.bench, self.screen);
        let shop = Arc::new(self.setup.open_shop(system, screen).await?);
        let unwatched = shop.with_flow(&system.stack, Flow::Unwatched)?;
        let warm_up = Round::of(bench.orders, FEW_CUSTOMERS);
        run::warm_up(system, &unwatched, warm_up, screen).await?;
        let mut reports = Vec::new();
        for customers in [FEW_CUSTOMERS, MANY_CUSTOMERS] {
            let round = Round::of(bench.orders.max(customers), customers);
            reports.push(run::measure_in(lockstep, system, &unwatched, round, screen).await?);
        }

        // Half the usual rates, because a saturated machine would give both sides the same CPU time.
        let rate = bench.rate.unwrap_or(STEADY_RATE / 2);
        let low_rate = bench.rate.unwrap_or(STRIPE_RATE / 2).min(STRIPE_RATE);
        sleep(host.offset).await;
        let steady = traffic::offer(system, &shop, rate, bench.fraction(6), screen).await?;
        steady.ensure_finished()?;

        lockstep.wait().await;
        let before = host.requests.read().await;
        let alone = Round::of(bench.orders.min(ORDERS_ALONE_MAX), 1);
        let alone = run::measure_in(lockstep, system, &shop, alone, screen).await?;
        let requests = before.zip(host.requests.read().await);

        sleep(host.offset).await;
        let latency = Latency {
            cost: Cost::measure(system, &shop, low_rate, bench.fraction(4), screen).await?,
            kafka_requests: requests.map(|(before, after)| (after - before) / float(alone.orders)),
            alone,
            steady,
        };
        Ok((reports, latency))
    }
}
