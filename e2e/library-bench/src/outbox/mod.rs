//! The scenario `outbox`: how fast a backlog is worked off, and one of ten times its size.

mod backlog;
mod by_hand;
mod libraries;
mod meter;
mod sizes;
mod table;

use std::time::Duration;

use clap::ValueEnum;

use self::{backlog::Backlog, meter::Meter, table::Rounds};
use crate::{Options, Result, postgres::Postgres};

/// For the broker's JVM, which compiles what it runs often.
const WARM_UP_EVENTS: u32 = 50_000;
const FILL_TOPIC_WITHIN: Duration = Duration::from_hours(1);

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Shape {
    /// Every event has its own aggregate
    Distinct,
    /// 100 aggregates take turns
    Interleaved,
    /// Each aggregate has 1,000 consecutive events
    Runs,
    /// One aggregate
    One,
    /// One aggregate, held behind a quarantined event that is then requeued
    Requeued,
    /// The inbox: every message has its own key
    InboxDistinct,
    /// The inbox: one key
    InboxOne,
    /// The inbox: every message becomes a dead letter
    InboxDead,
    /// Like distinct, with events of 200 B, 30 kB and 900 kB, and a near and a distant database
    Sizes,
    /// The inbox: messages of 30 kB and 900 kB
    InboxSizes,
}

impl Shape {
    fn name(self) -> String {
        self.to_possible_value()
            .map(|it| it.get_name().to_owned())
            .unwrap_or_default()
    }

    fn is_inbox(self) -> bool {
        matches!(self, Self::InboxDistinct | Self::InboxOne | Self::InboxDead)
    }
}

pub(crate) async fn compare(postgres: &mut Postgres, options: &Options) -> Result {
    let mut backlogs = [
        Backlog::create(postgres, "small", &options.kafka_brokers).await?,
        Backlog::create(postgres, "large", &options.kafka_brokers).await?,
    ];
    let limit = Duration::from_secs(options.seconds);
    eprintln!("warm-up");
    for (backlog, shape) in backlogs.iter_mut().zip([Shape::Distinct, Shape::One]) {
        backlog.fill(shape, WARM_UP_EVENTS).await?;
        take_turns(backlog, limit, &mut Rounds::default()).await?;
        backlog.delete_topic().await?;
    }
    let (mut results, mut cells) = (Vec::new(), Vec::new());
    for &shape in Shape::value_variants() {
        if options.shape.is_empty() || options.shape.contains(&shape) {
            eprintln!("{}", shape.name());
            match shape {
                Shape::Sizes => cells.extend(sizes::relay(&mut backlogs[0], options).await?),
                Shape::InboxSizes => cells.extend(sizes::inbox(&mut backlogs[0], options).await?),
                _ => results.push((shape, measure(&mut backlogs, shape, options).await?)),
            }
        }
    }
    if !results.is_empty() {
        table::print(&results);
    }
    if !cells.is_empty() {
        sizes::print(&cells);
    }
    Ok(())
}

async fn measure(
    backlogs: &mut [Backlog; 2],
    shape: Shape,
    options: &Options,
) -> Result<[Rounds; 2]> {
    let small = options.events / if shape.is_inbox() { 10 } else { 1 };
    let sizes = [small, small * 10];
    for (backlog, events) in backlogs.iter_mut().zip(sizes) {
        backlog.fill(shape, events).await?;
        if shape.is_inbox() {
            backlog.reset().await?;
            by_hand::publish(backlog, Meter::new(events, FILL_TOPIC_WITHIN)).await?;
        }
    }
    let mut results = sizes.map(|events| Rounds {
        events,
        ..Rounds::default()
    });
    for _ in 0..options.rounds {
        for (backlog, rounds) in backlogs.iter().zip(&mut results) {
            take_turns(backlog, Duration::from_secs(options.seconds), rounds).await?;
        }
    }
    for backlog in backlogs {
        backlog.delete_topic().await?;
    }
    Ok(results)
}

/// A machine's speed drifts, so figures that are compared are measured directly after each other.
async fn take_turns(backlog: &Backlog, limit: Duration, rounds: &mut Rounds) -> Result {
    let events = backlog.events;
    let meter = || Meter::new(events, limit);
    backlog.reset().await?;
    let figures = if backlog.shape.is_inbox() {
        Box::pin(libraries::consume(backlog, meter())).await?
    } else {
        let rate = by_hand::publish(backlog, meter()).await?.per_second;
        eprintln!("  {events} events, loop: {rate:.0} per second");
        rounds.by_hand.push(rate);
        backlog.reset().await?;
        Box::pin(libraries::relay(backlog, meter())).await?
    };
    eprintln!(
        "  {events} events, library: {:.0} per second",
        figures.per_second
    );
    rounds.library.push(figures);
    Ok(())
}
