//! The settings: flags and environment variables.

use std::time::Duration;

use clap::builder::BoolishValueParser;
use tercet_connect::{Invalid, Variables};
use tercet_order_model::{
    CANCEL_HOURS_DEFAULT, CANCEL_HOURS_VARIABLE, RESTRICT_CUSTOMERS_VARIABLE, Service,
    saga::{
        budgets,
        steps::{CHARGE_PAYMENT, RESERVE_STOCK},
    },
};
use tercet_saga::Timing;
use tercet_saga_postgres::AdmissionLimits;
use tercet_service_kit::{server::JsonApi, settings};

use crate::{app::WatchOptions, gateway::back_office::webhooks::Endpoint, saga::Lifetimes};

/// A number of which an empty value means that it is not set, as in a Compose file's `${NAME:-}`.
type Number = Option<u32>;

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
    #[arg(long, env = "ORDER_RESERVATION_TTL_SECONDS", default_value_t = 900,
          value_parser = clap::value_parser!(u32).range(1..=7 * 24 * 60 * 60))]
    pub reservation_ttl_seconds: u32,

    /// Start even if a reservation may expire before its order is paid.
    #[arg(long, env = "ORDER_ALLOW_SHORT_RESERVATION",
          value_parser = BoolishValueParser::new())]
    pub allow_short_reservation: bool,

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

    /// How long a customer has for 3-D Secure, in seconds; at most one day.
    #[arg(long, env = budgets::CHALLENGE.variable, default_value = "900", value_parser = number::<1, 86_400>)]
    pub challenge_seconds: Number,

    /// For how many hours after placing it a customer may cancel a confirmed order, unless it is claimed.
    #[arg(long, env = CANCEL_HOURS_VARIABLE, default_value = "1", value_parser = number::<0, { u32::MAX }>)]
    pub customer_cancel_hours: Number,

    /// Customers may only read, watch, authenticate and cancel. With false, they can order without your shipping costs
    /// and taxes; see docs/operate/access.md.
    #[arg(long, env = RESTRICT_CUSTOMERS_VARIABLE, default_value_t = true,
          action = clap::ArgAction::Set, num_args = 0..=1, default_missing_value = "true",
          value_parser = BoolishValueParser::new())]
    pub restrict_customers: bool,

    /// New orders are refused while those in progress need longer than this, in milliseconds; see docs/operate/overload.md.
    #[arg(long, env = "ORDER_WAIT_MAX_MS", default_value = "1000", value_parser = number::<1, { u32::MAX }>)]
    pub wait_max_ms: Number,

    /// New orders are refused while so many are unfinished.
    #[arg(long, env = "ORDER_BACKLOG_MAX", default_value = "100000", value_parser = number::<1, { u32::MAX }>)]
    pub backlog_max: Number,

    /// Address at which the orders are also served as JSON; see docs/guides/http.md.
    #[arg(long, env = "ORDER_HTTP_ADDR")]
    pub http_addr: Option<String>,

    /// The host names of that address beside localhost and IP addresses, separated by commas. With tokens,
    /// the default is any.
    #[arg(long, env = "ORDER_HTTP_HOSTS")]
    pub http_hosts: Option<String>,

    /// After so many seconds that address closes an idle connection. Set it above the load balancer's idle timeout.
    #[arg(long, env = "ORDER_HTTP_IDLE_SECONDS", default_value = "75")]
    pub http_idle_seconds: String,

    /// The web pages that may call that address, as origins separated by commas.
    #[arg(long, env = "ORDER_HTTP_CORS_ORIGINS")]
    pub http_cors_origins: Option<String>,

    /// Names of the endpoints that get the events of orders, separated by commas; see docs/guides/webhooks.md. Each has the
    /// variables ORDER_WEBHOOK_{NAME}_URL, _SECRET and _EVENTS, and all share ORDER_WEBHOOKS_CA_FILE,
    /// ORDER_WEBHOOKS_CLIENT_CERT_FILE and ORDER_WEBHOOKS_CLIENT_KEY_FILE.
    #[arg(long, env = "ORDER_WEBHOOKS")]
    pub webhooks: Option<String>,

    /// Add demo products.
    #[arg(long, env = "ORDER_SEED_DEMO", value_parser = BoolishValueParser::new())]
    pub seed_demo: bool,
}

impl Settings {
    /// Settings that contradict each other, and those whose files or further variables are invalid.
    pub(crate) fn problems(&self) -> Vec<String> {
        let invalid = [self.json_api().err(), self.webhook_endpoints().err()];
        let mut problems: Vec<_> = invalid.iter().flatten().map(Invalid::to_string).collect();
        if self.reservation_is_short() && !self.allow_short_reservation {
            problems.push(format!(
                "ORDER_RESERVATION_TTL_SECONDS (--reservation-ttl-seconds): {} is not more than \
                 ORDER_RESERVE_BUDGET_SECONDS {} + ORDER_CHARGE_BUDGET_SECONDS {}: a reservation \
                 could expire before its order is paid; ORDER_ALLOW_SHORT_RESERVATION turns this off",
                self.reservation_ttl_seconds, self.reserve_budget_seconds, self.charge_budget_seconds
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
    pub(crate) fn reservation_is_short(&self) -> bool {
        let budgets =
            u64::from(self.reserve_budget_seconds) + u64::from(self.charge_budget_seconds);
        u64::from(self.reservation_ttl_seconds) <= budgets
    }

    /// Timeouts and retry delays of the sagas.
    pub(crate) fn timing(&self) -> Timing {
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
    pub(crate) fn consumer_group(&self) -> String {
        tercet_model::installation::group_name(&self.topic_prefix, "order")
    }

    pub(crate) fn lifetimes(&self) -> Lifetimes {
        Lifetimes {
            reservation_seconds: self.reservation_ttl_seconds,
            challenge_seconds: self
                .challenge_seconds
                .unwrap_or(budgets::CHALLENGE.default_seconds),
        }
    }

    pub(crate) fn cancel_hours(&self) -> u32 {
        self.customer_cancel_hours.unwrap_or(CANCEL_HOURS_DEFAULT)
    }

    pub(crate) fn watch_options(&self) -> WatchOptions {
        WatchOptions {
            streams_max: self.watchers_max.into(),
            ..WatchOptions::default()
        }
    }

    /// When new orders are refused.
    pub(crate) fn admission_limits(&self) -> AdmissionLimits {
        let mut limits = AdmissionLimits::default();
        if let Some(milliseconds) = self.wait_max_ms {
            limits.wait_max = Duration::from_millis(milliseconds.into());
        }
        if let Some(orders) = self.backlog_max {
            limits.backlog_max = orders as usize;
        }
        limits
    }

    /// `None` without an address.
    pub(crate) fn json_api(&self) -> Result<Option<JsonApi>, Invalid> {
        let variables = Variables::from_env()
            .with("ORDER_HTTP_ADDR", self.http_addr.as_deref())
            .with("ORDER_HTTP_HOSTS", self.http_hosts.as_deref())
            .with(
                "ORDER_HTTP_IDLE_SECONDS",
                Some(self.http_idle_seconds.as_str()),
            )
            .with("ORDER_HTTP_CORS_ORIGINS", self.http_cors_origins.as_deref());
        JsonApi::read(&variables, "ORDER_HTTP")
    }

    pub(crate) fn webhook_endpoints(&self) -> Result<Vec<Endpoint>, Invalid> {
        let variables = Variables::from_env().with("ORDER_WEBHOOKS", self.webhooks.as_deref());
        Endpoint::read_all(&variables)
    }
}

/// `docker run --env-file` keeps the quotes around a value, and a program that embeds this service may not remove them.
fn number<const MIN: u32, const MAX: u32>(text: &str) -> Result<Number, String> {
    match text.trim().trim_matches(['"', '\'']).trim() {
        "" => Ok(None),
        digits => match digits.parse() {
            Ok(number) if (MIN..=MAX).contains(&number) => Ok(Some(number)),
            _ if MAX == u32::MAX => {
                Err(format!("must be a whole number from {MIN}, in digits only"))
            }
            _ => Err(format!("must be a whole number from {MIN} to {MAX}")),
        },
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[test]
    fn empty_number_has_the_default_that_the_help_shows() {
        let empty = [
            "--challenge-seconds=",
            "--wait-max-ms=",
            "--backlog-max=",
            "--customer-cancel-hours=",
        ];
        let empty = Settings::parse_from(["order-service"].into_iter().chain(empty));
        let unset = Settings::parse_from(["order-service"]);
        let values = |settings: &Settings| {
            let limits = settings.admission_limits();
            let challenge_seconds = settings.lifetimes().challenge_seconds;
            (
                limits.wait_max,
                limits.backlog_max,
                challenge_seconds,
                settings.cancel_hours(),
            )
        };
        assert_eq!(values(&empty), values(&unset));
    }

    #[test]
    fn number_out_of_its_range_is_refused_with_the_range() {
        assert_eq!(number::<1, 9>(" 9"), Ok(Some(9)));
        assert_eq!(number::<1, 9>("'9'"), Ok(Some(9)));
        for wrong in ["0", "10", "1.5", "1,000"] {
            assert_eq!(
                number::<1, 9>(wrong).unwrap_err(),
                "must be a whole number from 1 to 9"
            );
        }
    }
}
