//! The settings: flags and environment variables.

use std::time::Duration;

use clap::builder::BoolishValueParser;
use tercet_connect::{Invalid, Variables};
use tercet_order_model::Service;
use tercet_order_model::saga::budgets;
use tercet_saga::Timing;
use tercet_saga_postgres::AdmissionLimits;
use tercet_service_kit::{server::JsonApi, settings};

pub use tercet_service_kit::program::Command;

use crate::operations::webhooks::gateway::Endpoint;
use crate::saga::place_order::{CHARGE_PAYMENT, RESERVE_STOCK};

tercet_service_kit::service_settings! {
    /// Takes orders. A saga reserves the stock and charges the payment of each.
    ///
    /// It refuses new orders while those in progress need longer than ORDER_WAIT_MAX_MS (default: 1000), or
    /// ORDER_BACKLOG_MAX are unfinished (default: 100000). These two are variables only; see docs/overload.md.
    ///
    /// More variables: ORDER_HTTP_ADDR serves the orders as JSON, for the web pages of ORDER_HTTP_CORS_ORIGINS too.
    /// A customer has ORDER_CHALLENGE_SECONDS for 3-D Secure (default: 900). They may cancel a confirmed order for
    /// ORDER_CUSTOMER_CANCEL_HOURS (default: until it is claimed). ORDER_WEBHOOKS names the endpoints that get the
    /// events of orders; see docs/webhooks.md. Each has ORDER_WEBHOOK_{NAME}_URL, _SECRET and _EVENTS, and all share
    /// ORDER_WEBHOOKS_CA_FILE, ORDER_WEBHOOKS_CLIENT_CERT_FILE and ORDER_WEBHOOKS_CLIENT_KEY_FILE.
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

    /// Retention of the topics, in hours. Used only if the broker does not report it.
    #[arg(long, env = "TOPIC_RETENTION_HOURS", default_value_t = 7 * 24,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub topic_retention_hours: u32,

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
        let variables = Variables::from_env();
        let mut problems = admission_limits(&variables).err().unwrap_or_default();
        let invalid = [
            challenge_seconds(&variables).err(),
            json_api(&variables).err(),
            cancel_hours(&variables).err(),
            Endpoint::read_all(&variables).err(),
        ];
        problems.extend(invalid.iter().flatten().map(Invalid::to_string));
        if self.hold_is_short() && !self.allow_short_hold {
            problems.push(format!(
                "ORDER_HOLD_TTL_SECONDS (--hold-ttl-seconds): {} is not more than \
                 ORDER_RESERVE_BUDGET_SECONDS {} + ORDER_CHARGE_BUDGET_SECONDS {}: a reservation \
                 could expire before its order is paid; ORDER_ALLOW_SHORT_HOLD turns this off",
                self.hold_ttl_seconds, self.reserve_budget_seconds, self.charge_budget_seconds
            ));
        }
        let charge_ms = u64::from(self.charge_budget_seconds) * 1_000;
        let resolved_ms = u64::from(self.gateway_timeout_ms) + u64::from(self.resolve_after_ms);
        if charge_ms <= resolved_ms {
            problems.push(format!(
                "ORDER_CHARGE_BUDGET_SECONDS (--charge-budget-seconds): {} is not more than \
                 PAYMENT_GATEWAY_TIMEOUT_MS {} + PAYMENT_RESOLVE_AFTER_MS {}: an order could be \
                 cancelled before the outcome of its charge is known",
                self.charge_budget_seconds, self.gateway_timeout_ms, self.resolve_after_ms
            ));
        }
        problems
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

    /// The URL of a participant; `None` for this service.
    pub(crate) fn participant_url(&self, service: Service) -> Option<&str> {
        match service {
            Service::Order => None,
            Service::Payment => Some(&self.payment_url),
            Service::Inventory => Some(&self.inventory_url),
        }
    }

    /// Has the prefix, so that several installations can share a Kafka cluster.
    pub fn consumer_group(&self) -> String {
        format!("{}.order-service", self.topic_prefix)
    }
}

/// When new orders are refused. Returns all problems together.
pub(crate) fn admission_limits(variables: &Variables) -> Result<AdmissionLimits, Vec<String>> {
    let mut problems = Vec::new();
    let mut number = |name: &str| {
        let text = variables.get(name)?;
        let number = text.parse::<u32>().ok().filter(|it| *it > 0);
        if number.is_none() {
            problems.push(format!(
                "{name}: \"{text}\" is not valid: must be a whole number from 1, in digits only"
            ));
        }
        number
    };
    let mut limits = AdmissionLimits::default();
    if let Some(milliseconds) = number("ORDER_WAIT_MAX_MS") {
        limits.wait_max = Duration::from_millis(milliseconds.into());
    }
    if let Some(orders) = number("ORDER_BACKLOG_MAX") {
        limits.backlog_max = orders as usize;
    }
    if problems.is_empty() {
        Ok(limits)
    } else {
        Err(problems)
    }
}

pub(crate) fn challenge_seconds(variables: &Variables) -> Result<u32, Invalid> {
    let name = budgets::CHALLENGE.variable;
    match variables.get(name).map(str::parse) {
        None => Ok(budgets::CHALLENGE.default_seconds),
        Some(Ok(seconds @ 1..=86_400)) => Ok(seconds),
        Some(_) => Err(Invalid::new(name, "must be a whole number from 1 to 86400")),
    }
}

pub(crate) fn cancel_hours(variables: &Variables) -> Result<Option<u32>, Invalid> {
    let name = tercet_order_model::CANCEL_HOURS_VARIABLE;
    variables
        .parse(name)
        .map_err(|_| Invalid::new(name, "must be a whole number of hours, in digits only"))
}

pub(crate) fn json_api(variables: &Variables) -> Result<Option<JsonApi>, Invalid> {
    JsonApi::read(variables, "ORDER_HTTP")
}
