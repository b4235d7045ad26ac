//! What an order costs at the rate that Stripe allows. There it shares hardly any work with other orders.

use std::{sync::Arc, time::Duration};

use anyhow::ensure;
use serde::Serialize;
use tercet_client::screen::{Screen, TextStyle};

use crate::{
    load::{
        customers::Shop,
        database::{Counters, stored_bytes},
        report::line,
        round::float,
        summary::Summary,
        traffic,
        usage::GENERATOR,
    },
    system::System,
};

pub(super) const STRIPE_RATE: u32 = 25;

/// For each confirmed order.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Cost {
    /// Of all measured processes but the generator.
    pub(super) cpu_ms: f64,
    pub(super) wal_bytes: f64,
    pub(super) stored_bytes: f64,
    pub(super) load: Summary,
}

impl Cost {
    pub(super) async fn measure(
        system: &System,
        shop: &Arc<Shop>,
        rate: u32,
        duration: Duration,
        screen: &Screen,
    ) -> anyhow::Result<Self> {
        let (counters, size) = (Counters::read(system).await?, stored_bytes(system).await?);
        let load = traffic::offer(system, shop, rate, duration, screen).await?;
        let orders = load.confirmed;
        // A refused or cancelled order would be cheaper.
        ensure!(
            orders == load.offered,
            "only {orders} of {} orders were confirmed at {rate} per second",
            load.offered
        );
        let processes = load.processes.iter().filter(|it| it.process != GENERATOR);
        let cores = processes.filter_map(|it| it.cpu_percent).sum::<f64>() / 100.0;
        let writes = Counters::read(system).await?.since(&counters, orders);
        Ok(Self {
            cpu_ms: 1_000.0 * cores * load.seconds / float(orders),
            wal_bytes: writes.wal_bytes,
            stored_bytes: (stored_bytes(system).await? - size) / float(orders),
            load,
        })
    }

    pub(super) fn draw(&self, style: TextStyle) -> String {
        let [wal, stored] = [self.wal_bytes, self.stored_bytes].map(|it| it / 1_000.0);
        let cpu = format!("{:.1} ms", self.cpu_ms);
        let bytes = format!("{wal:.1} kB of WAL, {stored:.1} kB stored");
        let cost = line(style, "CPU time of an order", &cpu, &bytes);
        format!("{}\n{cost}", self.load.draw(style))
    }
}
