//! What holds and JSON cost, and whether open challenges slow other orders down.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use futures::{StreamExt as _, stream};
use serde::Serialize;
use tercet_client::screen::Screen;
use tercet_testbed::until;

use super::sizes::{FEW_CUSTOMERS, ORDERS_ALONE_MAX};
use crate::{
    challenge,
    load::{
        Report, Round,
        customers::{FINISHED_WITHIN, Flow, Shop},
        run,
        summary::Summary,
        traffic,
    },
    stack::{Part, Stack, http_address},
    system::{self, System},
};

#[derive(Debug, Default, Serialize)]
pub(super) struct Flows {
    pub(super) direct: Rounds,
    pub(super) hold: Rounds,
    pub(super) json: Rounds,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Rounds {
    pub(super) alone: Vec<Report>,
    pub(super) concurrent: Vec<Report>,
}

/// Rounds of ordinary orders.
#[derive(Debug, Serialize)]
pub(super) struct Challenges {
    pub(super) open: usize,
    pub(super) beside: [Summary; 2],
    /// Before and after, so that a machine that gets slower or faster favours neither side.
    pub(super) without: [Summary; 2],
}

pub(super) async fn flows(
    system: &System,
    shop: &Shop,
    orders: usize,
    screen: &Screen,
) -> anyhow::Result<Flows> {
    let (stack, mut flows) = (&system.stack, Flows::default());
    let address = http_address(stack).context("HTTP/JSON is turned off")?;
    let json = Flow::Json(http()?, format!("http://{address}/v1/orders"));
    let mut sides = [
        ("direct", shop, &mut flows.direct),
        ("hold", &shop.with_flow(stack, Flow::Hold)?, &mut flows.hold),
        ("JSON", &shop.with_flow(stack, json)?, &mut flows.json),
    ];
    let concurrent = Round::of(orders, FEW_CUSTOMERS);
    let alone = Round::of(orders.min(ORDERS_ALONE_MAX), 1);
    for (_, shop, _) in &sides {
        run::warm_up(system, shop, concurrent, screen).await?;
    }
    for _ in 0..2 {
        for (name, shop, rounds) in &mut sides {
            screen.message(&format!("  {name}"));
            let measure = |round| run::measure_warm(system, shop, round, screen);
            rounds.concurrent.push(measure(concurrent).await?);
            rounds.alone.push(measure(alone).await?);
        }
        // Growing tables and a warmer JVM then favour no flow.
        sides.reverse();
    }
    Ok(flows)
}

/// Each round offers `rate` orders per second for `duration`.
pub(super) async fn challenges(
    system: &System,
    shop: &Arc<Shop>,
    open: usize,
    rate: u32,
    duration: Duration,
    screen: &Screen,
) -> anyhow::Result<Challenges> {
    let round = async || {
        system::all_published(&system.stack).await?;
        let summary = traffic::offer(system, shop, rate, duration, screen).await?;
        summary.ensure_finished().map(|()| summary)
    };
    let before = round().await?;
    let waiting = open_all(&system.stack, shop, open, screen).await?;
    let beside = [round().await?, round().await?];
    pass_all(&system.stack, shop, &waiting, screen).await?;
    Ok(Challenges {
        open,
        beside,
        without: [before, round().await?],
    })
}

/// Returns the IDs of each order and its payment.
async fn open_all(
    stack: &Stack,
    shop: &Shop,
    count: usize,
    screen: &Screen,
) -> anyhow::Result<Vec<(String, String)>> {
    let progress = screen.progress_of("opening challenges", count);
    let shop = shop.with_flow(stack, Flow::Challenge)?;
    let orders = stack.remote(Part::Order(0))?;
    let open = async |number| {
        let order_id = shop.place_until_accepted(number).await?;
        let find = async || challenge::find_open(&orders, &order_id).await;
        let payment_id = until("the challenge is open", FINISHED_WITHIN, find).await?;
        anyhow::Ok((order_id, payment_id))
    };
    let mut opened = stream::iter(0..count)
        .map(open)
        .buffer_unordered(FEW_CUSTOMERS);
    let mut waiting = Vec::new();
    while let Some(ids) = opened.next().await {
        waiting.push(ids?);
        progress.at(waiting.len());
    }
    progress.done("");
    Ok(waiting)
}

/// An error unless every challenge was still open, and its order is confirmed.
async fn pass_all(
    stack: &Stack,
    shop: &Shop,
    waiting: &[(String, String)],
    screen: &Screen,
) -> anyhow::Result<()> {
    let (progress, http) = (screen.progress("passing challenges"), http()?);
    let passes =
        stream::iter(waiting).map(|(_, payment_id)| challenge::pass(&http, stack, payment_id));
    let mut passes = passes.buffer_unordered(FEW_CUSTOMERS);
    while let Some(was_open) = passes.next().await {
        ensure!(was_open?, "a challenge ended during the measurement");
    }
    for (order_id, _) in waiting {
        shop.confirmed_at(order_id).await?;
    }
    progress.done(&format!("{} orders confirmed", waiting.len()));
    Ok(())
}

fn http() -> reqwest::Result<reqwest::Client> {
    let client = tercet_connect::http::clear_text().no_proxy();
    client.timeout(FINISHED_WITHIN).build()
}
