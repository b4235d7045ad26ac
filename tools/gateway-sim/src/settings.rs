//! The settings, except for those of `https` and the browser's URL in `http/confirm`.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use tercet_telemetry::LogFormat;

/// A card processor simulator: a subset of Stripe's HTTP API, with test cards that misbehave on purpose.
#[derive(Debug, Clone, clap::Parser)]
#[command(name = "gateway-sim", version)]
pub struct Settings {
    /// Address to listen on; port 0 takes any free port.
    #[arg(long, env = "GATEWAY_ADDR", default_value = "127.0.0.1:8090")]
    pub addr: SocketAddr,

    /// Data folder; created if it does not exist.
    #[arg(long, env = "GATEWAY_DATA_DIR", default_value = "gateway-data")]
    pub data_dir: PathBuf,

    /// Name of this process in its traces.
    #[arg(long, env = "INSTANCE_ID", default_value = "gateway-sim")]
    pub instance_id: String,

    /// Log format: json or pretty.
    #[arg(long, env = "LOG_FORMAT", default_value = "json")]
    pub log_format: LogFormat,

    /// How long the response of an idempotency key is stored, in seconds.
    #[arg(long, env = "GATEWAY_KEY_TTL_SECONDS", default_value_t = 86_400,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub key_ttl_seconds: u32,

    /// Card `pm_sim_slow`: duration of a confirm, in milliseconds.
    #[arg(long, env = "GATEWAY_SLOW_MS", default_value_t = 1_500,
          value_parser = clap::value_parser!(u32).range(..=60_000))]
    pub slow_ms: u32,

    /// Card `pm_sim_confirm_acts_late`: delay of the capture, in milliseconds.
    #[arg(long, env = "GATEWAY_LATE_MS", default_value_t = 3_000,
          value_parser = clap::value_parser!(u32).range(..=60_000))]
    pub late_ms: u32,

    /// Cards `pm_sim_refund_pending` and `pm_card_refundFail`: time until a refund changes its status, in
    /// milliseconds.
    #[arg(long, env = "GATEWAY_PENDING_MS", default_value_t = 3_000,
          value_parser = clap::value_parser!(u32).range(..=3_600_000))]
    pub pending_ms: u32,

    /// Cards that time out: time until the request gets a 504, in milliseconds. Also the maximum time for
    /// which `pm_sim_confirm_held` waits for its release.
    #[arg(long, env = "GATEWAY_HANG_MS", default_value_t = 60_000,
          value_parser = clap::value_parser!(u32).range(1..=600_000))]
    pub hang_ms: u32,

    #[command(subcommand)]
    pub command: Option<Command>,
}

/// Where events are sent.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct WebhookSettings {
    /// The http:// URL to which the events of holds, refunds and disputes are sent. Without it, none are sent.
    #[arg(long, env = "GATEWAY_WEBHOOK_URL", value_parser = clear_text_url)]
    pub webhook_url: Option<String>,

    /// The secret with which webhooks are signed.
    #[arg(
        long,
        env = "GATEWAY_WEBHOOK_SECRET",
        default_value = "whsec_tercet",
        hide_env_values = true
    )]
    pub webhook_secret: String,

    /// What happens to the webhooks, in turn. For example, `none,lose` loses every second one.
    #[arg(long, env = "GATEWAY_WEBHOOK_FAULTS", value_delimiter = ',')]
    pub webhook_faults: Vec<WebhookFault>,
}

/// The fault of one webhook.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum WebhookFault {
    /// It is sent once.
    None,
    /// It is never sent.
    Lose,
    /// It is sent twice.
    Double,
    /// It gets another turn a second later, after newer ones.
    Reorder,
    /// It is signed with another secret.
    WrongSignature,
}

fn clear_text_url(text: &str) -> Result<String, &'static str> {
    let url = reqwest::Url::parse(text).ok();
    let url = url.filter(|url| url.scheme() == "http");
    url.map(String::from).ok_or("must be an http:// URL")
}

/// A task to run instead of serving.
#[derive(Debug, Clone, Copy, clap::Subcommand)]
pub enum Command {
    /// Check whether a running simulator is ready; exit code 0 if it is.
    Healthcheck,
}

impl Settings {
    pub(crate) fn slow(&self) -> Duration {
        Duration::from_millis(self.slow_ms.into())
    }

    pub(crate) fn late(&self) -> Duration {
        Duration::from_millis(self.late_ms.into())
    }

    pub(crate) fn pending(&self) -> Duration {
        Duration::from_millis(self.pending_ms.into())
    }

    pub(crate) fn hang(&self) -> Duration {
        Duration::from_millis(self.hang_ms.into())
    }
}
