//! The settings. No other module reads arguments or the environment.

use std::time::Duration;

tercet_service_kit::service_settings! {
    /// Stock and its reservations. Never oversells.
    pub struct Settings for "inventory-service" {
        prefix: "INVENTORY",
        grpc_addr: "127.0.0.1:50053",
        admin_addr: "127.0.0.1:9103",
        database_url: "postgres://inventory_service:inventory_service@127.0.0.1:15434/inventory",
        migrate_url: "postgres://inventory_owner:inventory_owner@127.0.0.1:15434/inventory",
        database_connections: 16 of 2..=200,
    }

    /// Maximum time for which stock stays reserved, in seconds.
    #[arg(long = "reservation-max-seconds", value_name = "SECONDS",
          env = "INVENTORY_RESERVATION_MAX_SECONDS", default_value_t = 3_600,
          value_parser = clap::value_parser!(u64).range(1..=604_800))]
    pub hold_max_seconds: u64,

    /// Interval between checks for expired reservations, in milliseconds.
    #[arg(long, env = "INVENTORY_SWEEP_INTERVAL_MS", default_value_t = 1_000,
          value_parser = clap::value_parser!(u64).range(10..=3_600_000))]
    pub sweep_interval_ms: u64,

    /// Add demo stock.
    #[arg(long, env = "INVENTORY_SEED_DEMO", default_value_t = false,
          action = clap::ArgAction::Set, num_args = 0..=1, default_missing_value = "true",
          value_parser = clap::builder::BoolishValueParser::new())]
    pub seed_demo: bool,
}

impl Settings {
    pub(crate) fn topic(&self) -> String {
        format!("{}.inventory.events.v1", self.topic_prefix)
    }

    pub(crate) fn sweep_interval(&self) -> Duration {
        Duration::from_millis(self.sweep_interval_ms)
    }

    pub(crate) fn reservation_ttl_max(&self) -> Duration {
        Duration::from_secs(self.hold_max_seconds)
    }
}
