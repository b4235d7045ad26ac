//! `tercet audit`: whether everything adds up.

use std::time::Duration;

use clap::Args;
use futures::future::join_all;
use tercet_client::{
    failure::{Exit, Failure},
    screen::Screen,
    settings::parse_time,
    textfile::MetricsFile,
};
use tercet_inspect::{
    audit::{self, LeftOut, Options, Outcome, Rate, Sources, TopicSource},
    endpoints::{Endpoint, Endpoints, Part},
    health,
};
use time::OffsetDateTime;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Args)]
#[command(after_help = "\
The variables are the services' own, so that it can run where they run. It reads, and never writes.
Exit code 1 if any invariant is broken. Otherwise 5 if a source could not be read; the others are still checked.
More: tercet explain audit

Examples:
  tercet audit
  tercet audit --since 26h --metrics tercet-audit.prom")]
pub struct Audit {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Do not read the topics
    #[arg(long)]
    skip_topics: bool,
    /// What changed less than so many seconds ago is in flight, and not judged
    #[arg(long = "settle", value_name = "SECONDS", default_value_t = 900)]
    settle_seconds: u64,
    /// Only what is unfinished, or has changed since this time or within this age, such as 26h
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    since: Option<OffsetDateTime>,

    #[command(flatten)]
    rate: Rate,

    #[command(flatten)]
    metrics: MetricsFile,
}

impl Audit {
    pub async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let mut servers = self.endpoints.servers();
        servers.retain(|server| !self.skip_topics || server.part != Part::Kafka);
        let mut options = Options::from_env(Duration::from_secs(self.settle_seconds));
        options.left_out = unreachable(&servers).await;
        if options.left_out.len() == servers.len() && !servers.is_empty() {
            return Err(incomplete(
                "cannot connect to anything that is audited",
                &options.left_out,
            )
            .advise("KEEP=1 make demo starts one, and prints them all"));
        }
        (options.since, options.gateway_rate) = (self.since, self.rate);
        options.gateway_key = self.endpoints.gateway_key.clone();
        let mut sources = Sources::from(self.endpoints);
        if self.skip_topics {
            sources.topics = TopicSource::Unread("--skip-topics".to_owned());
        }
        let progress = screen.progress("audit");
        let outcome = audit::run(&sources, &options, &|detail| progress.note(detail)).await?;
        progress.done("read");

        screen.one(&outcome, Outcome::draw);
        let command = self.since.map_or("full-audit", |_| "audit");
        self.metrics.publish(command, &outcome.metrics()?).await?;
        if outcome.finding_count() > 0 {
            let what = match outcome.finding_count() {
                1 => "the audit has 1 finding".to_owned(),
                count => format!("the audit has {count} findings"),
            };
            let advice = "each finding names its remedy; after a restore or a failover: tercet explain recovery";
            Err(Failure::new(Exit::Failed, what).advise(advice))
        } else if outcome.left_out.is_empty() {
            Ok(())
        } else {
            Err(incomplete(
                "the audit could not read everything",
                &outcome.left_out,
            ))
        }
    }
}

/// The servers that accept no connections.
async fn unreachable(servers: &[Endpoint]) -> Vec<LeftOut> {
    let errors = servers.iter().map(async |server| {
        let why = health::connect(&server.address, CONNECT_TIMEOUT)
            .await
            .err()?;
        Some(LeftOut::new(
            server.part,
            format!("{why} ({})", server.variable),
        ))
    });
    join_all(errors).await.into_iter().flatten().collect()
}

fn incomplete(what: &str, left_out: &[LeftOut]) -> Failure {
    let mut failure = Failure::new(Exit::Unreachable, what);
    failure.details = (left_out
        .iter()
        .map(|it| (it.source.clone(), it.reason.clone())))
    .collect();
    failure.advise("is the system running? Then check the variables in brackets")
}
