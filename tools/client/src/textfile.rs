//! Metrics of a command that finishes before Prometheus could scrape it: in a file, for the textfile collector of its
//! node exporter, or sent to its Pushgateway.

use std::{fmt::Display, path::PathBuf, time::Duration};

use anyhow::Context as _;
use clap::Args;
use prometheus::{GaugeVec, Opts, Registry, TextEncoder};
use reqwest::Url;
use tercet_connect::{
    Variables, http,
    tls::{ClientTls, Names},
};

use crate::settings::now;

const PUSHED_WITHIN: Duration = Duration::from_secs(30);
const TLS: Names<'static> = Names {
    address: "TERCET_PUSHGATEWAY_URL",
    ca: "TERCET_PUSHGATEWAY_CA_FILE",
    certificate: "TERCET_PUSHGATEWAY_CLIENT_CERT_FILE",
    key: "TERCET_PUSHGATEWAY_CLIENT_KEY_FILE",
};

#[derive(Debug, Args)]
pub struct MetricsFile {
    /// Write metrics to this file, for the textfile collector of Prometheus' node exporter
    #[arg(long = "metrics", value_name = "FILE")]
    path: Option<PathBuf>,

    /// Send metrics to this Pushgateway, as the job tercet unless the URL ends in /metrics/job/NAME
    #[arg(long, value_name = "URL", env = TLS.address, hide_env_values = true)]
    pushgateway: Option<Url>,
}

impl MetricsFile {
    /// Writes and sends them, as far as that was requested, with the time at which `command` has finished.
    #[expect(clippy::cast_precision_loss, reason = "a gauge is a float")]
    pub async fn publish(&self, command: &str, metrics: &str) -> anyhow::Result<()> {
        let help = "When the command last ran to its end";
        let finished = Gauge::new("tercet_job_finished_timestamp_seconds", help, &["command"])?;
        finished.set(&[command], now().unix_timestamp() as f64);
        let metrics = metrics.to_owned() + &encode([finished])?;
        self.write(&metrics)?;
        let Some(mut url) = self.pushgateway.clone() else {
            return Ok(());
        };
        let base = url.path().trim_end_matches('/');
        let job = if base.contains("/metrics/job/") {
            ""
        } else {
            "/metrics/job/tercet"
        };
        url.set_path(&format!("{base}{job}/command/{command}"));
        let tls = ClientTls::read(&Variables::from_env(), TLS)?;
        let client = http::client(&url, &tls, |it| it.timeout(PUSHED_WITHIN))?;
        // A PUT also removes the series that this run does not have.
        let sent = client.put(url).body(metrics).send().await;
        let sent = sent.and_then(reqwest::Response::error_for_status);
        let sent = sent.map(drop).map_err(reqwest::Error::without_url);
        sent.with_context(|| format!("cannot send the metrics ({})", TLS.address))
    }

    /// Writes them, if a file was given. Renamed into place, so that no part of them is ever collected.
    pub fn write(&self, metrics: &str) -> anyhow::Result<()> {
        let Some(path) = &self.path else {
            return Ok(());
        };
        let new = path.with_extension("new");
        std::fs::write(&new, metrics)
            .and_then(|()| std::fs::rename(new, path))
            .with_context(|| format!("cannot write {}", path.display()))
    }
}

/// A gauge with one label, in Prometheus' text format.
pub fn gauge<V: Display>(
    name: &str,
    help: &str,
    label: &str,
    values: impl Iterator<Item = (V, usize)>,
) -> anyhow::Result<String> {
    let gauge = Gauge::new(name, help, &[label])?;
    for (value, count) in values {
        gauge.set(&[&value.to_string()], u32::try_from(count)?.into());
    }
    encode([gauge])
}

/// A gauge with any labels.
#[derive(Debug)]
pub struct Gauge(GaugeVec);

impl Gauge {
    pub fn new(name: &str, help: &str, labels: &[&str]) -> anyhow::Result<Self> {
        Ok(Self(GaugeVec::new(Opts::new(name, help), labels)?))
    }

    pub fn set(&self, labels: &[&str], value: f64) {
        self.0.with_label_values(labels).set(value);
    }
}

/// In Prometheus' text format.
pub fn encode(gauges: impl IntoIterator<Item = Gauge>) -> anyhow::Result<String> {
    let registry = Registry::new();
    for Gauge(gauge) in gauges {
        registry.register(Box::new(gauge))?;
    }
    Ok(TextEncoder::new().encode_to_string(&registry.gather())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gauge_is_in_the_text_format() {
        let values = [("blue", 2)].into_iter();
        let text = gauge("cups", "Cups, by colour", "colour", values).unwrap();
        let expected = "# HELP cups Cups, by colour\n# TYPE cups gauge\ncups{colour=\"blue\"} 2\n";
        assert_eq!(text, expected);
    }
}
