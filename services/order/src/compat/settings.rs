//! The released settings. Those that were added later are read from their variables.

use std::{process::ExitCode, time::Duration};

use clap::{CommandFactory as _, FromArgMatches as _, builder::BoolishValueParser};
use tercet_order_model::{
    Service,
    saga::{
        budgets,
        steps::{CHARGE_PAYMENT, RESERVE_STOCK},
    },
};
use tercet_saga::Timing;
pub use tercet_service_kit::program::Command;
use tercet_service_kit::settings;

use crate::layers::settings::Settings as Live;

/// The live name and the released one, for messages.
const RENAMED: [(&str, &str); 3] = [
    ("ORDER_RESERVATION_TTL_SECONDS", "ORDER_HOLD_TTL_SECONDS"),
    ("--reservation-ttl-seconds", "--hold-ttl-seconds"),
    ("ORDER_ALLOW_SHORT_RESERVATION", "ORDER_ALLOW_SHORT_HOLD"),
];

tercet_service_kit::service_settings! {
    /// Takes orders. A saga reserves the stock and charges the payment of each.
    #[allow(clippy::doc_markdown, reason = "the text of --help")]
    pub struct Settings for "order-service" {
        prefix: "ORDER",
        grpc_addr: "127.0.0.1:50051",
        admin_addr: "127.0.0.1:9101",
        database_url: "postgres://order_service:order_service@127.0.0.1:15432/order",
        migrate_url: "postgres://order_owner:order_owner@127.0.0.1:15432/order",
        database_connections: 24 of 4..,
    }

    /// URL of payment-service, or several separated by commas. Calls are spread over all their addresses.
    #[arg(
        long,
        env = Service::Payment.facts().participant_url_variable,
        value_parser = settings::http_urls,
        default_value = Service::Payment.facts().url
    )]
    pub payment_url: String,

    /// URL of inventory-service, or several separated by commas. Calls are spread over all their addresses.
    #[arg(
        long,
        env = Service::Inventory.facts().participant_url_variable,
        value_parser = settings::http_urls,
        default_value = Service::Inventory.facts().url
    )]
    pub inventory_url: String,

    /// How long stock is reserved for an order, in seconds; at most one week.
    #[arg(long, env = "ORDER_HOLD_TTL_SECONDS", default_value_t = 900,
          value_parser = clap::value_parser!(u32).range(1..=7 * 24 * 60 * 60))]
    pub hold_ttl_seconds: u32,

    /// Start even if a reservation may expire before its order is paid.
    #[arg(long, env = "ORDER_ALLOW_SHORT_HOLD", value_parser = BoolishValueParser::new())]
    pub allow_short_hold: bool,

    /// Timeout for reserving stock, in seconds; then the order is cancelled.
    #[arg(long, env = budgets::RESERVE.variable, default_value_t = budgets::RESERVE.default_seconds,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub reserve_budget_seconds: u32,

    /// Timeout for charging the payment, in seconds; then the order is cancelled.
    #[arg(long, env = budgets::CHARGE.variable, default_value_t = budgets::CHARGE.default_seconds,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub charge_budget_seconds: u32,

    /// Timeout for everything before the stock is committed, in seconds; then the order is cancelled.
    #[arg(long, env = budgets::BEFORE_PIVOT.variable, default_value_t = budgets::BEFORE_PIVOT.default_seconds,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub saga_budget_seconds: u32,

    /// Delay before a command without an ack is resent for the first time, in milliseconds.
    #[arg(long, env = "ORDER_NO_ACK_FIRST_MS", default_value_t = 2_000,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub no_ack_first_ms: u32,

    /// payment-service's timeout for the card processor, in milliseconds; only used to check
    /// `ORDER_CHARGE_BUDGET_SECONDS`.
    #[arg(long, env = "PAYMENT_GATEWAY_TIMEOUT_MS", default_value_t = 10_000)]
    pub gateway_timeout_ms: u32,

    /// payment-service's delay before it queries a charge of unknown outcome, in milliseconds; only used to
    /// check `ORDER_CHARGE_BUDGET_SECONDS`.
    #[arg(long, env = "PAYMENT_RESOLVE_AFTER_MS", default_value_t = 30_000)]
    pub resolve_after_ms: u32,

    /// Maximum number of open `WatchOrder` streams.
    #[arg(long, env = "ORDER_WATCHERS_MAX", default_value_t = 500,
          value_parser = clap::value_parser!(u16).range(1..))]
    pub watchers_max: u16,

    /// Add demo products.
    #[arg(long, env = "ORDER_SEED_DEMO", value_parser = BoolishValueParser::new())]
    pub seed_demo: bool,
}

impl Settings {
    /// Settings that contradict each other, and invalid ones that are variables only.
    pub fn problems(&self) -> Vec<String> {
        let problems = self
            .to_live()
            .map_or_else(|error| vec![error], |live| live.problems());
        let reword = |problem: String| {
            RENAMED.iter().fold(problem, |problem, (live, released)| {
                problem.replace(live, released)
            })
        };
        problems.into_iter().map(reword).collect()
    }

    /// A reservation may expire before its order is paid. Then its stock is committed only if it is still
    /// available.
    pub fn hold_is_short(&self) -> bool {
        let budgets =
            u64::from(self.reserve_budget_seconds) + u64::from(self.charge_budget_seconds);
        u64::from(self.hold_ttl_seconds) <= budgets
    }

    /// Timeouts and retry delays of the sagas.
    pub fn timing(&self) -> Timing {
        let seconds = |seconds: u32| Duration::from_secs(seconds.into());
        let timing = Timing {
            first_try: Duration::from_millis(self.no_ack_first_ms.into()),
            before_pivot: Some(seconds(self.saga_budget_seconds)),
            ..Timing::default()
        };
        timing
            .budget(RESERVE_STOCK, seconds(self.reserve_budget_seconds))
            .budget(CHARGE_PAYMENT, seconds(self.charge_budget_seconds))
    }

    /// Has the prefix, so that several installations can share a Kafka cluster.
    pub fn consumer_group(&self) -> String {
        format!("{}.order-service", self.topic_prefix)
    }

    /// Asks the running service whether it is ready.
    #[deprecated(
        since = "0.1.1",
        note = "use `tercet_service_kit::admin_http::healthcheck`"
    )]
    pub async fn healthcheck(&self) -> ExitCode {
        tercet_service_kit::admin_http::healthcheck(self.admin_addr).await
    }

    pub(super) fn to_live(&self) -> Result<Live, String> {
        // The variables of this struct's own fields are not read again: its program may have overridden them.
        let own = Self::command();
        let is_own = |arg: &clap::Arg| {
            arg.get_aliases().is_some()
                || own.get_arguments().any(|own| own.get_id() == arg.get_id())
        };
        let later = Live::command().mut_args(|arg| if is_own(&arg) { arg.env(None) } else { arg });
        let matches = later.try_get_matches_from(["order-service"]);
        let later = matches.and_then(|matches| Live::from_arg_matches(&matches));
        let this = self.clone();
        Ok(Live {
            command: this.command,
            grpc_addr: this.grpc_addr,
            admin_addr: this.admin_addr,
            database_url: this.database_url,
            migrate_url: this.migrate_url,
            migrate: this.migrate,
            database_connections: this.database_connections,
            kafka_brokers: this.kafka_brokers,
            topic_prefix: this.topic_prefix,
            instance_id: this.instance_id,
            log_format: this.log_format,
            shutdown_grace_seconds: this.shutdown_grace_seconds,
            payment_url: this.payment_url,
            inventory_url: this.inventory_url,
            reserve_budget_seconds: this.reserve_budget_seconds,
            charge_budget_seconds: this.charge_budget_seconds,
            saga_budget_seconds: this.saga_budget_seconds,
            no_ack_first_ms: this.no_ack_first_ms,
            gateway_timeout_ms: this.gateway_timeout_ms,
            resolve_after_ms: this.resolve_after_ms,
            watchers_max: this.watchers_max,
            seed_demo: this.seed_demo,
            reservation_ttl_seconds: this.hold_ttl_seconds,
            allow_short_reservation: this.allow_short_hold,
            ..later.map_err(|error| error.to_string())?
        })
    }
}
