//! Runs the scenarios. One that fails is recorded, and the next one runs.

use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use clap::ValueEnum as _;
use tercet_client::{
    failure::Failure,
    screen::{Screen, TextStyle},
    settings::Output,
};

use super::{
    Bench, Scenario,
    aged::Aged,
    base::Comparison,
    capacity::{self, Length},
    checkout,
    cost::{Cost, STRIPE_RATE},
    disturbances::{self, Away},
    results::{Disturbance, Failed, Latency, Results},
    sizes::{FEW_CUSTOMERS, MANY_CUSTOMERS, ORDERS_ALONE_MAX, STEADY_RATE},
};
use crate::{
    load::{
        Comparisons, Round, Setup,
        customers::{FINISHED_WITHIN, Flow, Shop},
        peer,
        run::{self, WARM_UP_CUSTOMERS},
        traffic,
    },
    stack::{Part, Programs},
    system::System,
};

const OUTAGE_RATE: u32 = 50;

pub(super) struct Runner<'a> {
    system: &'a mut System,
    setup: &'a Setup,
    bench: &'a Bench,
    results: &'a mut Results,
    screen: &'a Screen,
    /// Whether the stack is still as it was started.
    is_unused: bool,
    /// The shop of the stack that the scenarios share.
    shop: Option<Arc<Shop>>,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        system: &'a mut System,
        setup: &'a Setup,
        bench: &'a Bench,
        results: &'a mut Results,
        screen: &'a Screen,
    ) -> Self {
        Self {
            system,
            setup,
            bench,
            results,
            screen,
            is_unused: true,
            shop: None,
        }
    }

    pub(super) async fn run_all(mut self) {
        let bench = self.bench;
        for &scenario in Scenario::value_variants()
            .iter()
            .filter(|it| bench.has(**it))
        {
            self.screen.message(&format!(
                "\n{}",
                self.screen.message_style().bold(&scenario.to_string())
            ));
            let ran = Box::pin(self.run(scenario)).await;
            if ran.is_err() {
                // Its backlog, or a process that is down, would distort the next scenario.
                self.shop = None;
            }
            self.record(Some(scenario), ran);
        }
        if self.shop.take().is_some() {
            let audited = run::audit(self.system, self.screen).await;
            self.record(None, audited);
        }
    }

    fn record(&mut self, scenario: Option<Scenario>, result: Result<(), impl Into<Failure>>) {
        let Err(failure) = result.map_err(Into::into) else {
            return;
        };
        self.screen
            .message(&failure.draw(self.screen.message_style()));
        let causes = failure.details.into_iter().map(|(_, cause)| cause).take(3);
        let error: Vec<_> = [failure.what].into_iter().chain(causes).collect();
        self.results.failures.push(Failed {
            scenario,
            error: error.join(": "),
        });
    }

    async fn run(&mut self, scenario: Scenario) -> Result<(), Failure> {
        let screen = self.screen;
        match scenario {
            Scenario::All => {}
            Scenario::Base => self.beside_base().await?,
            Scenario::Customers => self.customers().await?,
            Scenario::Checkout => self.checkout().await?,
            Scenario::Latency => self.latency().await?,
            Scenario::Aged => self.aged().await?,
            Scenario::Capacity => self.capacity().await?,
            Scenario::KafkaOutage => {
                let it = self.outage(Away::Kafka).await?;
                report(screen, scenario, self.results.kafka_outage.insert(it))?;
            }
            Scenario::PaymentOutage => {
                let it = self.outage(Away::Service(Part::Payment)).await?;
                report(screen, scenario, self.results.payment_outage.insert(it))?;
            }
            Scenario::Overload3 => {
                let it = self.overload(3).await?;
                report(screen, scenario, self.results.overload_3.insert(it))?;
            }
            Scenario::Overload10 => {
                let it = self.overload(10).await?;
                report(screen, scenario, self.results.overload_10.insert(it))?;
            }
            Scenario::Drain => {
                let shop = self.shared_shop().await?;
                let it =
                    disturbances::drain(self.system, &shop, self.bench.waiting, screen).await?;
                show(self.screen, "drain", |style| it.draw(style));
                self.results.drain = Some(it);
            }
        }
        Ok(())
    }

    /// Each round has a stack of its own, because its comparisons leave rows that no audit accepts.
    async fn customers(&mut self) -> Result<(), Failure> {
        let Self {
            setup,
            bench,
            screen,
            ..
        } = *self;
        for concurrency in [FEW_CUSTOMERS, MANY_CUSTOMERS] {
            self.renew().await?;
            let round = Round {
                orders: bench.orders,
                concurrency,
                floor: true,
            };
            let mut it =
                run::measure_all(self.system, setup, round, Comparisons::default(), screen).await?;
            it.peer_orders_per_second = self
                .peer(Scenario::Customers, round)
                .await
                .map(|it| it.orders_per_second);
            show(screen, &format!("{concurrency} customers"), |style| {
                it.draw(style)
            });
            self.results.customers.insert(concurrency, it);
        }
        if bench.more.old_orders.or(bench.more.backlog).is_some() {
            self.renew().await?;
            let round = Round::of(bench.orders, MANY_CUSTOMERS);
            let more = Comparisons {
                peer: None,
                ..bench.more.clone()
            };
            let it = run::measure_all(self.system, setup, round, more, screen).await?;
            show(screen, "large tables", |style| it.draw(style));
            self.results.large_tables = Some(it);
        }
        Ok(())
    }

    async fn beside_base(&mut self) -> Result<(), Failure> {
        let (setup, bench, screen) = (self.setup, self.bench, self.screen);
        let folder = bench.base.as_ref().context("--base is missing")?;
        let comparison = Comparison {
            folder,
            setup,
            bench,
            screen,
        };
        self.is_unused = false;
        let compare =
            async |second: &mut System| comparison.run(self.system, second, self.results).await;
        Box::pin(setup.run(screen, compare)).await
    }

    /// It has a stack of its own, so that its orders do not slow the later scenarios down.
    async fn checkout(&mut self) -> Result<(), Failure> {
        let (bench, screen) = (self.bench, self.screen);
        self.renew().await?;
        let shop = Arc::new(self.setup.open_shop(self.system, screen).await?);
        self.results.flows = Some(checkout::flows(self.system, &shop, bench.orders, screen).await?);
        let (rate, duration) = (bench.rate.unwrap_or(STEADY_RATE), bench.fraction(3));
        let measured =
            checkout::challenges(self.system, &shop, bench.challenges, rate, duration, screen);
        self.results.challenges = Some(measured.await?);
        run::audit(self.system, screen).await
    }

    async fn peer(&mut self, scenario: Scenario, round: Round) -> Option<peer::Peer> {
        let measured = peer::measure(
            self.bench.more.peer.as_ref()?,
            self.setup,
            round,
            self.screen,
        )
        .await;
        let peer = measured.as_ref().ok().copied();
        self.record(Some(scenario), measured.map(drop));
        peer
    }

    async fn latency(&mut self) -> anyhow::Result<()> {
        let alone = Round::of(self.bench.orders.min(ORDERS_ALONE_MAX), 1);
        let (bench, shop) = (self.bench, &self.shared_shop().await?);
        let (rate, screen) = (self.bench.rate.unwrap_or(STEADY_RATE), self.screen);
        // The steady load comes first: it also warms up the code for small batches.
        let steady = traffic::offer(self.system, shop, rate, bench.fraction(6), screen).await?;
        steady.ensure_finished()?;
        let low_rate = rate.min(STRIPE_RATE);
        let latency = Latency {
            steady,
            kafka_requests: None,
            alone: run::measure_warm(self.system, shop, alone, screen).await?,
            cost: Cost::measure(self.system, shop, low_rate, bench.fraction(4), screen).await?,
        };
        show(screen, "latency", |style| latency.draw(style));
        if bench.base.is_none() {
            self.results.latency_rounds.ours.push(latency.clone());
        }
        self.results.latency = Some(latency);
        self.results.peer_alone = self.peer(Scenario::Latency, alone).await;
        Ok(())
    }

    /// It has a stack of its own, because no audit accepts the copies.
    async fn aged(&mut self) -> Result<(), Failure> {
        if self.shop.take().is_some() {
            run::audit(self.system, self.screen).await?;
        }
        let shop = self.warm_shop().await?;
        let rate = self.bench.rate.unwrap_or(STRIPE_RATE);
        let (orders, duration) = (self.bench.orders, self.bench.fraction(4));
        let measured = Aged::measure(self.system, &shop, orders, rate, duration, self.screen);
        let it = self.results.aged.insert(measured.await?);
        show(self.screen, "aged tables", |style| it.draw(style));
        Ok(())
    }

    async fn outage(&mut self, away: Away) -> anyhow::Result<Disturbance> {
        let (bench, shop) = (self.bench, self.shared_shop().await?);
        let rate = bench.rate.unwrap_or(OUTAGE_RATE);
        disturbances::outage(self.system, &shop, away, rate, bench.duration, self.screen).await
    }

    async fn capacity(&mut self) -> anyhow::Result<()> {
        let shop = self.shared_shop().await?;
        let (short, long) = (self.bench.fraction(15), self.bench.fraction(4));
        let Self {
            system,
            results,
            screen,
            ..
        } = self;
        let found = capacity::search(async |rate, length| {
            let duration = if length == Length::Short { short } else { long };
            let step = traffic::offer(system, &shop, rate, duration, screen).await?;
            let passed = step.ensure_finished().map(|()| capacity::has_passed(&step));
            results.capacity_steps.push(step);
            passed
        });
        let found = found
            .await?
            .context("no rate is confirmed with a p99 under 1 s")?;
        results.capacity = Some(found);
        if let Some(last) = results.capacity_steps.last() {
            show(screen, &format!("capacity: {found} per second"), |style| {
                last.draw(style)
            });
        }
        Ok(())
    }

    async fn overload(&mut self, factor: u32) -> anyhow::Result<Disturbance> {
        let capacity = self.results.capacity.context("the capacity is unknown")?;
        let shop = self.shared_shop().await?;
        let (duration, screen) = (self.bench.duration, self.screen);
        disturbances::overload(self.system, &shop, capacity, factor, duration, screen).await
    }

    async fn shared_shop(&mut self) -> anyhow::Result<Arc<Shop>> {
        let shop = match self.shop.take() {
            Some(shop) => shop,
            None => self.warm_shop().await?,
        };
        traffic::wait_until_idle(self.system).await?;
        Ok(Arc::clone(self.shop.insert(shop)))
    }

    async fn warm_shop(&mut self) -> anyhow::Result<Arc<Shop>> {
        self.renew().await?;
        let shop = self.setup.open_shop(self.system, self.screen).await?;
        let round = Round::of(self.bench.orders, WARM_UP_CUSTOMERS);
        let unwatched = shop.with_flow(&self.system.stack, Flow::Unwatched)?;
        run::warm_up(self.system, &unwatched, round, self.screen).await?;
        Ok(Arc::new(shop))
    }

    /// Provides a stack without orders.
    async fn renew(&mut self) -> anyhow::Result<()> {
        if std::mem::take(&mut self.is_unused) {
            return Ok(());
        }
        let progress = self.screen.progress("new databases and services");
        self.system.renew(Programs::find()?).await?;
        progress.done("");
        Ok(())
    }
}

/// Shows a disturbance. An error if the system did not recover from it.
fn report(screen: &Screen, scenario: Scenario, it: &Disturbance) -> anyhow::Result<()> {
    show(screen, &scenario.to_string(), |style| it.draw(style));
    it.during.ensure_finished()?;
    let error = || {
        anyhow!(
            "latency is not back to normal after {} s",
            FINISHED_WITHIN.as_secs()
        )
    };
    it.recovery_seconds.map(drop).ok_or_else(error)
}

/// People get each result as soon as it is known. Programs get all at the end.
fn show(screen: &Screen, title: &str, draw: impl FnOnce(TextStyle) -> String) {
    if screen.output() == Output::Table {
        screen.data(&format!(
            "\n{}\n{}\n",
            screen.style().bold(title),
            draw(screen.style())
        ));
    }
}
