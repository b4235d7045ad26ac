//! Events of three sizes, from a near and a distant database. Each backlog is measured from its first read to its end.

use std::{mem, time::Duration};

use sqlx::PgPool;
use tercet_testbed::delay_proxy::DelayProxy;

use super::{
    Shape,
    backlog::Backlog,
    by_hand, libraries,
    meter::{Figures, Meter},
    table::ratio,
};
use crate::{Options, Result, median};

const BYTES: [u32; 3] = [200, 30_000, 900_000];
const ROUND_TRIP: Duration = Duration::from_millis(2);
const KILOBITS_PER_SECOND: u32 = 100_000;
const STALLED_AFTER: Duration = Duration::from_mins(10);

type Cell = [String; 7];

pub(super) async fn relay(backlog: &mut Backlog, options: &Options) -> Result<Vec<Cell>> {
    let mut url = backlog.url.clone();
    let _link = DelayProxy::insert_link(&mut url, ROUND_TRIP, KILOBITS_PER_SECOND)?;
    let mut cells = Vec::new();
    for (name, mut pool, share) in [
        ("relay, loopback", backlog.pool.clone(), 1),
        ("relay, 2 ms, 100 Mbit/s", PgPool::connect(&url).await?, 4),
    ] {
        mem::swap(&mut backlog.pool, &mut pool);
        for bytes in BYTES {
            fill(backlog, Shape::Sizes, bytes, events(options, bytes) / share).await?;
            let meter = || Meter::with_first_read(backlog.events, STALLED_AFTER);
            let (mut library, mut by_hand) = (Vec::new(), Vec::new());
            for _ in 0..options.rounds {
                backlog.reset().await?;
                by_hand.push(by_hand::publish(backlog, meter()).await?.per_second);
                backlog.reset().await?;
                library.push(Box::pin(libraries::relay(backlog, meter())).await?);
            }
            cells.push(cell(name, backlog, &library, Some(median(by_hand)))?);
            backlog.delete_topic().await?;
        }
        backlog.pool = pool;
    }
    Ok(cells)
}

pub(super) async fn inbox(backlog: &mut Backlog, options: &Options) -> Result<Vec<Cell>> {
    let mut cells = Vec::new();
    for &bytes in &BYTES[1..] {
        fill(backlog, Shape::InboxSizes, bytes, events(options, bytes)).await?;
        let meter = || Meter::new(backlog.events, STALLED_AFTER);
        backlog.reset().await?;
        by_hand::publish(backlog, meter()).await?;
        let mut library = Vec::new();
        for _ in 0..options.rounds {
            backlog.reset().await?;
            library.push(Box::pin(libraries::consume(backlog, meter())).await?);
        }
        cells.push(cell("inbox", backlog, &library, None)?);
        backlog.delete_topic().await?;
    }
    Ok(cells)
}

fn events(options: &Options, bytes: u32) -> u32 {
    (options.megabytes * 1_000_000 / bytes).min(options.events * 10)
}

async fn fill(backlog: &mut Backlog, shape: Shape, bytes: u32, events: u32) -> Result {
    eprintln!("  {events} events of {bytes} bytes");
    backlog.event_bytes = bytes;
    backlog.fill(shape, events).await
}

fn cell(name: &str, backlog: &Backlog, rounds: &[Figures], by_hand: Option<f64>) -> Result<Cell> {
    if !rounds.iter().all(|it| it.is_complete) {
        return Err(
            format!("{name}: the backlog was not finished within {STALLED_AFTER:?}").into(),
        );
    }
    let rate = median(rounds.iter().map(|it| it.per_second));
    let peak = rounds.iter().filter_map(|it| it.peak_mib).reduce(f64::max);
    let cell = [
        Some(name.to_owned()),
        Some(backlog.event_bytes.to_string()),
        Some(backlog.events.to_string()),
        Some(format!("{rate:.1}")),
        by_hand.map(|it| format!("{it:.1}")),
        by_hand.map(|it| ratio(rate / it, Some(0.8))),
        peak.map(|it| format!("{it:.0} MiB")),
    ];
    Ok(cell.map(Option::unwrap_or_default))
}

pub(super) fn print(cells: &[Cell]) {
    let headings = [
        "",
        "BYTES",
        "EVENTS",
        "LIBRARY",
        "LOOP",
        "TO THE LOOP",
        "PEAK",
    ]
    .map(str::to_owned);
    println!();
    for [name, bytes, events, rate, by_hand, to_loop, peak] in [&headings].into_iter().chain(cells)
    {
        println!(
            "{name:<23}  {bytes:>6}  {events:>7}  {rate:>8}  {by_hand:>8}  {to_loop:<21}  {peak}"
        );
    }
    println!(
        "\nPEAK is the resident memory of this whole process, with what the loop and earlier rounds have left."
    );
}
