//! Overloads, outages, and the backlog of a long outage.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use futures::{StreamExt as _, stream};
use tercet_client::screen::Screen;
use tokio::time::{sleep, timeout_at};

use super::results::{Disturbance, Drain};
use crate::{
    load::{
        customers::{FINISHED_WITHIN, Shop},
        round::rate,
        traffic::Traffic,
        usage::Snapshot,
    },
    stack::Part,
    system::System,
};

/// For the orders that are open when the recovery has been measured.
const LAST_ORDERS_WITHIN: Duration = Duration::from_secs(10);
const CONCURRENT_PLACEMENTS: usize = 128;
/// A drain fails if it takes `FINISHED_WITHIN` and this much for each saga.
const DRAIN_TIME_PER_SAGA: Duration = Duration::from_millis(10);
/// No saga of a drain may be cancelled, and none refused.
const DRAIN_SETTINGS: [(&str, &str); 5] = [
    ("ORDER_RESERVE_BUDGET_SECONDS", "3600"),
    ("ORDER_CHARGE_BUDGET_SECONDS", "3600"),
    ("ORDER_SAGA_BUDGET_SECONDS", "7200"),
    ("ORDER_RESERVATION_TTL_SECONDS", "10800"),
    ("ORDER_BACKLOG_MAX", "1000000"),
];

/// What is away in an outage.
#[derive(Debug, Clone, Copy)]
pub(super) enum Away {
    Kafka,
    Service(Part),
}

/// Offers `factor` times the capacity, and then half the capacity.
pub(super) async fn overload(
    system: &System,
    shop: &Arc<Shop>,
    capacity: u32,
    factor: u32,
    duration: Duration,
    screen: &Screen,
) -> anyhow::Result<Disturbance> {
    let rate = capacity * factor;
    let progress = screen.progress(&format!("{rate} per second for {} s", duration.as_secs()));
    let traffic = Traffic::start(system, shop, rate)?;
    sleep(duration).await;
    progress.done("");
    recover(system, traffic, capacity.div_ceil(2), screen).await
}

/// Kills a process, and starts it again after `duration`. The outage ends when the process serves.
pub(super) async fn outage(
    system: &mut System,
    shop: &Arc<Shop>,
    away: Away,
    rate: u32,
    duration: Duration,
    screen: &Screen,
) -> anyhow::Result<Disturbance> {
    let progress = screen.progress(&format!("away for {} s, and restart", duration.as_secs()));
    let traffic = Traffic::start(system, shop, rate)?;
    // So that orders are in every step when it is killed.
    sleep(duration / 60).await;
    match away {
        Away::Kafka => {
            let kafka = system
                .servers
                .kafka
                .as_mut()
                .context("Kafka is not a private one")?;
            kafka.kill();
            sleep(duration).await;
            kafka.resume().await?;
        }
        Away::Service(part) => {
            system.stack.kill9(part).await?;
            sleep(duration).await;
            system.stack.restart(part).await?;
        }
    }
    progress.done("");
    recover(system, traffic, rate, screen).await
}

async fn recover(
    system: &System,
    traffic: Traffic,
    rate: u32,
    screen: &Screen,
) -> anyhow::Result<Disturbance> {
    let period = traffic.end_period(system, Some(rate));
    let progress = screen.progress(&format!("recovery at {rate} per second"));
    let recovery = traffic.wait_for_recovery(&period).await;
    let during = traffic.finish(period, LAST_ORDERS_WITHIN).await?;
    match recovery {
        Some(_) => progress.done(""),
        None => progress.failed(),
    }
    Ok(Disturbance {
        during,
        recovery_seconds: recovery.map(|it| it.as_secs_f64()),
    })
}

/// Places orders while inventory is stopped, so that all their steps remain. Measures from the moment it serves again
/// until the last one is confirmed. The order service keeps the settings of the drain.
pub(super) async fn drain(
    system: &mut System,
    shop: &Shop,
    sagas: usize,
    screen: &Screen,
) -> anyhow::Result<Drain> {
    let (progress, stack) = (
        screen.progress_of("placing, without inventory", sagas),
        &mut system.stack,
    );
    stack.terminate(Part::Order(0)).await?;
    for (name, value) in DRAIN_SETTINGS {
        stack.set_variable(Part::Order(0), name, Some(value))?;
    }
    stack.restart(Part::Order(0)).await?;
    stack.terminate(Part::Inventory).await?;
    let placed = async {
        let placements = stream::iter(0..sagas).map(|number| shop.place_until_accepted(number));
        let (mut placements, mut ids) = (
            placements.buffer_unordered(CONCURRENT_PLACEMENTS),
            Vec::new(),
        );
        while let Some(id) = placements.next().await {
            ids.push(id?);
            progress.at(ids.len());
        }
        anyhow::Ok(ids)
    };
    let placed = placed.await;
    stack.restart(Part::Inventory).await?;
    let ids = placed?;
    progress.done("");

    let progress = screen.progress_of("draining", sagas);
    let (started, before) = (Instant::now(), Snapshot::take(system));
    let within = FINISHED_WITHIN + DRAIN_TIME_PER_SAGA * u32::try_from(sagas)?;
    for (done, id) in ids.iter().enumerate() {
        let finished = timeout_at((started + within).into(), shop.wait_for(id)).await;
        let finished = finished
            .ok()
            .with_context(|| format!("order {id} is not finished after {} s", within.as_secs()))?;
        ensure!(finished.is_confirmed, "order {id} was cancelled");
        progress.at(done + 1);
    }
    let duration = started.elapsed();
    progress.done("");
    Ok(Drain {
        sagas,
        seconds: duration.as_secs_f64(),
        confirmed_per_second: rate(sagas, duration.as_secs_f64()),
        processes: Snapshot::take(system).since(&before, duration),
    })
}
