//! The settings: flags and environment variables.

use std::{net::SocketAddr, time::Duration};

use tercet_service_kit::settings::{self, SecretString};

tercet_service_kit::service_settings! {
    /// The payment service: charges and refunds each order at most once.
    pub struct Settings for "payment-service" {
        prefix: "PAYMENT",
        grpc_addr: "127.0.0.1:50052",
        admin_addr: "127.0.0.1:9102",
        database_url: "postgres://payment_service:payment_service@127.0.0.1:15433/payment",
        migrate_url: "postgres://payment_owner:payment_owner@127.0.0.1:15433/payment",
        database_connections: 16 of 2..=200,
    }

    /// URL of the card processor, which has Stripe's HTTP API. `PAYMENT_GATEWAY_CA_FILE` replaces the system's CAs.
    /// `PAYMENT_GATEWAY_CLIENT_CERT_FILE` and `PAYMENT_GATEWAY_CLIENT_KEY_FILE` name a client certificate.
    #[arg(
        long,
        env = "PAYMENT_GATEWAY_URL",
        value_parser = settings::http_url,
        default_value = "http://127.0.0.1:8090"
    )]
    pub gateway_url: String,

    /// API key for the card processor.
    #[arg(
        long,
        env = "PAYMENT_GATEWAY_KEY",
        hide_env_values = true,
        default_value = "sk_test_tercet",
        hide_default_value = true
    )]
    pub gateway_key: SecretString,

    /// Timeout of one call to the card processor, in milliseconds.
    #[arg(long, env = "PAYMENT_GATEWAY_TIMEOUT_MS", default_value_t = 10_000,
          value_parser = clap::value_parser!(u64).range(10..=120_000))]
    pub gateway_timeout_ms: u64,

    /// Longest wait before a payment without a known outcome is tried again, in milliseconds.
    #[arg(long, env = "PAYMENT_RESOLVE_AFTER_MS", default_value_t = 30_000,
          value_parser = clap::value_parser!(u64).range(10..=3_600_000))]
    pub resolve_after_ms: u64,

    /// Time between two polls of the card processor's events, in milliseconds. Without a webhook, a failed refund
    /// or a dispute is found this late.
    #[arg(long, env = "PAYMENT_EVENT_POLL_MS", default_value_t = 300_000,
          value_parser = clap::value_parser!(u64).range(100..=3_600_000))]
    pub event_poll_ms: u64,

    /// Address for the card processor's webhooks; without it, none are received. `PAYMENT_WEBHOOK_TLS_CERT_FILE`
    /// and `PAYMENT_WEBHOOK_TLS_KEY_FILE` turn on TLS.
    #[arg(long, env = "PAYMENT_WEBHOOK_ADDR")]
    pub webhook_addr: Option<SocketAddr>,

    /// Signing secret of the webhooks; during a rotation several, separated by commas.
    #[arg(long, env = "PAYMENT_WEBHOOK_SECRET", hide_env_values = true)]
    pub webhook_secret: Option<SecretString>,
}

impl Settings {
    pub(crate) fn topic(&self) -> String {
        format!("{}.payment.events.v1", self.topic_prefix)
    }

    pub(crate) fn gateway_timeout(&self) -> Duration {
        Duration::from_millis(self.gateway_timeout_ms)
    }

    pub(crate) fn resolve_after(&self) -> Duration {
        Duration::from_millis(self.resolve_after_ms)
    }
}
