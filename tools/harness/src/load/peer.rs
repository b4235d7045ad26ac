//! Another system that does the business steps of an order: `PROGRAM POSTGRES_URL ORDERS CONCURRENCY`.

use std::{path::Path, time::Duration};

use anyhow::{Context as _, ensure};
use serde::Serialize;
use tercet_client::screen::Screen;
use tokio::{process::Command, time::timeout};

use super::{Round, Setup};
use crate::system::{BrokerKind, Relay, ServerOptions, Servers};

const FINISHED_WITHIN: Duration = Duration::from_mins(30);

/// What the program prints.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(super) struct Peer {
    /// Its last line.
    pub(super) orders_per_second: f64,
    /// An optional line before it: `p50_ms NUMBER`.
    pub(super) p50_ms: Option<f64>,
}

/// Each run gets a new private server, so the program need not remove what it creates.
pub(super) async fn measure(
    program: &Path,
    setup: &Setup,
    round: Round,
    screen: &Screen,
) -> anyhow::Result<Peer> {
    let only_postgres = ServerOptions {
        postgres_url: None,
        broker: BrokerKind::Embedded,
        kafka_brokers: None,
    };
    let servers = Servers::start(only_postgres, Relay::Own, setup.database_delay, screen).await?;
    let (name, progress) = (program.display(), screen.progress("peer"));
    let mut command = Command::new(program);
    let (url, password) = tercet_testbed::postgres::split_password(&servers.postgres_url)?;
    command
        .env("PGPASSWORD", password)
        .arg(url)
        .args([round.orders, round.concurrency].map(|it| it.to_string()));
    let output = timeout(FINISHED_WITHIN, command.kill_on_drop(true).output()).await;
    let output = output
        .with_context(|| {
            format!(
                "{name} is not finished after {} s",
                FINISHED_WITHIN.as_secs()
            )
        })?
        .with_context(|| format!("cannot start {name}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "{name} failed ({}): {}",
        output.status,
        errors.trim()
    );
    let peer = parse(&String::from_utf8_lossy(&output.stdout));
    let peer = peer.with_context(|| format!("the last line of {name} is not a positive number"))?;
    progress.done(&format!("{:.0} orders per second", peer.orders_per_second));
    Ok(peer)
}

fn parse(output: &str) -> Option<Peer> {
    let number = |text: &str| {
        text.parse()
            .ok()
            .filter(|it: &f64| it.is_finite() && *it > 0.0)
    };
    Some(Peer {
        orders_per_second: number(output.lines().last()?)?,
        p50_ms: output
            .lines()
            .find_map(|line| number(line.strip_prefix("p50_ms ")?)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_is_required_and_latency_is_optional() {
        let parsed = |output| parse(output).map(|it| (it.orders_per_second, it.p50_ms));
        assert_eq!(parsed("starting\n250.5\n"), Some((250.5, None)));
        assert_eq!(parsed("p50_ms 9.5\n100\n"), Some((100.0, Some(9.5))));
        for output in ["", "100\np50_ms 9.5\n", "NaN\n", "0\n"] {
            assert_eq!(parsed(output), None, "{output}");
        }
    }
}
