//! `tercet outbox republish`: has the relays publish stored events again.

use std::time::Duration;

use clap::Args;
use prost::Name as _;
use serde::Serialize;
use sqlx::PgConnection;
use tercet_client::{
    failure::{Exit, Failure},
    screen::{Progress, Record, Screen, Tone, table},
    service::Service,
    settings::parse_time,
};
use tercet_contracts::events::v1::EventDiscarded;
use tercet_inspect::{connect, endpoints::Databases, health::bounded, schema};
use tercet_outbox::{
    debezium::{self, Status},
    republish::{self, Batch, Stored},
};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::time::{Instant, sleep};

use super::database::{self, Database, OWN_SERVICE, Tables};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(100);
/// The log that may wait for Debezium in front of new events.
const UNCONFIRMED_BYTES_MAX: i64 = 32_000_000;

#[derive(Debug, Args)]
#[command(after_help = "\
The events keep their ids, so consumers that had them see duplicates. The services must be running: their relays,
or Debezium, publish each batch. An interrupted run can be repeated. More: tercet explain recovery

Examples:
  tercet outbox republish --dry-run
  tercet outbox republish --service payment --since 2026-03-01T09:00:00Z --yes")]
pub(crate) struct Republish {
    /// Only this service's events; may be repeated
    #[arg(long = "service", value_name = "SERVICE", value_parser = tercet_client::settings::parse_service)]
    #[arg(conflicts_with = "database_url")]
    services: Vec<Service>,
    /// Only the events from this time on, for example 2026-03-01T09:00:00Z
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    since: Option<OffsetDateTime>,
    /// About so many events are queued at a time, in front of new ones
    #[arg(long, value_name = "EVENTS", default_value_t = 2_000)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=100_000))]
    batch: u32,
    /// Give up if no event is published for so long
    #[arg(long = "wait", value_name = "SECONDS", default_value_t = 60)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=86_400))]
    wait_seconds: u64,
    /// Only count the events
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    databases: Databases,
    #[command(flatten)]
    database: Database,
}

/// One outbox, and what was done with it.
#[derive(Debug, Serialize)]
struct Summary {
    /// Or the name of the database of `--database-url`.
    service: String,
    /// Stored events of the period.
    selected: i64,
    oldest_time: Option<String>,
    /// Includes events that their aggregates got meanwhile.
    republished: i64,
    /// Whether events were left out because their aggregates have a quarantined one.
    is_blocked: bool,
}

impl Record for Summary {
    const HEADINGS: &'static [&'static str] = &["SERVICE", "EVENTS", "OLDEST", "REPUBLISHED"];
    const EMPTY: &'static str = "no outbox is selected";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.service.clone(), Tone::Plain),
            (self.selected.to_string(), Tone::Number),
            (self.oldest_time.clone().unwrap_or_default(), Tone::Dim),
            (self.republished.to_string(), Tone::Number),
        ]
    }
}

impl Republish {
    pub(super) async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let (mut outboxes, mut summaries) = (Vec::new(), Vec::new());
        for (service, mut outbox) in self.connect(screen).await? {
            let stored = republish::count(&mut outbox, self.since()).await;
            let stored = stored.map_err(database::failure)?;
            outboxes.push((outbox, stored));
            summaries.push(Summary {
                service,
                selected: stored.events,
                oldest_time: stored.oldest.and_then(|it| it.format(&Rfc3339).ok()),
                republished: 0,
                is_blocked: false,
            });
        }
        if self.dry_run {
            screen.list(&summaries);
            return Ok(());
        }
        if !self.yes {
            screen.message(&table(&summaries, screen.message_style()));
            if !screen.confirm("Publish these events again?") {
                return Err(Failure::usage("nothing was published").advise("add --yes to do it"));
            }
        }
        for ((outbox, stored), summary) in outboxes.iter_mut().zip(&mut summaries) {
            let total = usize::try_from(summary.selected).unwrap_or_default();
            let progress = screen.progress_of(&format!("{} events", summary.service), total);
            match self.republish(outbox, *stored, summary, &progress).await {
                Ok(()) => progress.done(&summary.republished.to_string()),
                Err(failure) => {
                    progress.failed();
                    return Err(failure.advise("then run the command again"));
                }
            }
        }
        screen.list(&summaries);
        if summaries.iter().any(|it| it.is_blocked) {
            let what = "aggregates with a quarantined event were left out";
            return Err(Failure::new(Exit::Failed, what)
                .advise("tercet outbox list; requeue or discard them, and run the command again"));
        }
        Ok(())
    }

    fn since(&self) -> OffsetDateTime {
        self.since.unwrap_or(OffsetDateTime::UNIX_EPOCH)
    }

    /// The selected outboxes, with their names.
    async fn connect(&self, screen: &Screen) -> Result<Vec<(String, PgConnection)>, Failure> {
        if self.database.is_given() {
            return Ok(vec![
                self.database
                    .connect_to_change(Tables::OUTBOX, screen)
                    .await?,
            ]);
        }
        let mut outboxes = Vec::new();
        for service in Service::ALL {
            if self.services.is_empty() || self.services.contains(&service) {
                let target = self.databases.target(service)?;
                target.announce(screen);
                let opened = Self::open(service, &target.url).await;
                outboxes.push((
                    service.to_string(),
                    opened.map_err(|it| it.advise(OWN_SERVICE))?,
                ));
            }
        }
        Ok(outboxes)
    }

    async fn open(service: Service, url: &str) -> Result<PgConnection, Failure> {
        let connecting = async { connect::database(url).await.map_err(|it| it.to_string()) };
        let connected = bounded(CONNECT_TIMEOUT, connecting).await;
        let mut outbox = connected.map_err(|why| {
            let what = format!("cannot connect to the {service} database: {why}");
            let advice = format!("check {}", service.variable("DATABASE_URL"));
            Failure::new(Exit::Unreachable, what).advise(advice)
        })?;
        let supported = schema::require_support(service, &mut outbox).await;
        supported.map_err(anyhow::Error::from)?;
        Ok(outbox)
    }

    async fn republish(
        &self,
        outbox: &mut PgConnection,
        stored: Stored,
        summary: &mut Summary,
        progress: &Progress,
    ) -> Result<(), Failure> {
        let removed = republish::remove_purged(outbox).await;
        removed.map_err(anyhow::Error::from)?;
        let (mut from, last_row) = (stored.first_row, stored.last_row);
        loop {
            let batch = republish::next_batch(outbox, self.since(), from..=last_row, self.batch);
            let Some((last, firsts)) = batch.await.map_err(anyhow::Error::from)? else {
                break;
            };
            from = last + 1;
            if firsts.is_empty() {
                continue;
            }
            let is_near = |it: &Status| it.lag_bytes() < UNCONFIRMED_BYTES_MAX;
            self.await_connector(outbox, is_near).await?;
            if !self.publish(outbox, firsts, summary).await? {
                let (service, seconds) = (&summary.service, self.wait_seconds);
                let what = format!("the relay of {service} has published nothing for {seconds} s");
                return Err(Failure::new(Exit::Unreachable, what)
                    .advise("tercet doctor --for running checks the service, Kafka and the topic")
                    .advise("events of a former TOPIC_PREFIX go to its topics: tercet topic create --topic-prefix FORMER"));
            }
            progress.at(usize::try_from(summary.republished).unwrap_or_default());
        }
        let status = self.await_connector(outbox, |_| true).await?;
        if status.is_debezium() {
            let has_all = |it: &Status| it.slot.has_confirmed(status.wal_end);
            self.await_connector(outbox, has_all).await?;
            let closed = debezium::close_gap(outbox, self.since()).await;
            closed.map_err(anyhow::Error::from)?;
        }
        Ok(())
    }

    /// While Debezium publishes: waits until its slot `is_ready`. Events that are written without a slot are lost again.
    async fn await_connector(
        &self,
        outbox: &mut PgConnection,
        is_ready: impl Fn(&Status) -> bool,
    ) -> Result<Status, Failure> {
        let (mut lag, mut changed) = (i64::MAX, Instant::now());
        loop {
            let status = debezium::status(outbox)
                .await
                .map_err(anyhow::Error::from)?;
            if !status.is_debezium()
                || (status.slot.confirmed.is_some() && !status.slot.is_lost() && is_ready(&status))
            {
                return Ok(status);
            }
            if status.lag_bytes() < lag {
                changed = Instant::now();
            }
            lag = status.lag_bytes();
            if status.slot.is_lost() || changed.elapsed().as_secs() >= self.wait_seconds {
                let (name, seconds) = (&status.slot.name, self.wait_seconds);
                let idle = || format!("the connector {name} has confirmed nothing for {seconds} s");
                let what = status.slot.fault().unwrap_or_else(idle);
                return Err(Failure::new(Exit::Unreachable, what)
                    .advise("repair the connector: tercet explain cdc"));
            }
            sleep(POLL_EVERY).await;
        }
    }

    /// Queues one batch and waits for the relays. False if they make no progress.
    async fn publish(
        &self,
        outbox: &mut PgConnection,
        firsts: Vec<i64>,
        summary: &mut Summary,
    ) -> anyhow::Result<bool> {
        let stand_in = EventDiscarded::full_name();
        let (mut batch, mut changed) = (Batch::new(firsts), Instant::now());
        while changed.elapsed() < Duration::from_secs(self.wait_seconds) {
            if batch.advance(outbox, &stand_in).await? {
                changed = Instant::now();
            }
            if batch.is_done() {
                summary.republished += batch.republished();
                summary.is_blocked |= batch.is_blocked();
                return Ok(true);
            }
            sleep(POLL_EVERY).await;
        }
        Ok(false)
    }
}
