//! The environment variables of each process: the services' public settings, as in their `--help`.

use std::{fmt::Display, time::Duration};

use tercet_client::service::Service;

use super::{Databases, Part, StackOptions, Timings, ports::Ports};

const WEBHOOK_SECRET: &str = "whsec_tercet";

/// Everything that the processes' settings are made of.
pub(crate) struct Wiring<'a> {
    pub(crate) options: &'a StackOptions,
    pub(crate) databases: &'a Databases,
    pub(crate) brokers: &'a str,
    pub(crate) ports: &'a Ports,
}

impl Wiring<'_> {
    /// The variables of `part`. Those of the options come last and override the others.
    pub(crate) fn variables(&self, part: Part) -> Vec<(String, String)> {
        let shared = part.service().map(|service| self.shared(service, part));
        let mut variables = shared.unwrap_or_default();
        variables.extend(part.own_variables(self));
        variables.extend(self.options.extra.get(&part).cloned().unwrap_or_default());
        variables
    }

    pub(crate) fn broker(&self) -> Vec<(String, String)> {
        vec![
            set(
                "TERCET_BROKER_PORT",
                self.ports.address(Part::Broker).port(),
            ),
            set("TOPIC_PREFIX", &self.options.name),
        ]
    }

    pub(crate) fn gateway(&self) -> Vec<(String, String)> {
        let webhooks = self.ports.webhook_address();
        vec![
            set(
                "GATEWAY_WEBHOOK_URL",
                format!("http://{webhooks}/webhooks/card-processor"),
            ),
            set("GATEWAY_WEBHOOK_SECRET", WEBHOOK_SECRET),
            set("GATEWAY_ADDR", self.ports.address(Part::Gateway)),
            set(
                "GATEWAY_DATA_DIR",
                self.options.directory.join("gateway").display(),
            ),
            set("INSTANCE_ID", format!("{}-gateway", self.options.name)),
            set("LOG_FORMAT", "json"),
        ]
    }

    pub(crate) fn inventory(&self) -> Vec<(String, String)> {
        let Timings { sweep_interval, .. } = self.options.timings;
        vec![
            set("INVENTORY_SWEEP_INTERVAL_MS", sweep_interval.as_millis()),
            set("INVENTORY_SEED_DEMO", self.options.seed_demo),
        ]
    }

    pub(crate) fn payment(&self) -> Vec<(String, String)> {
        let mut variables = vec![
            set("PAYMENT_GATEWAY_URL", self.ports.url(Part::Gateway)),
            set("PAYMENT_GATEWAY_KEY", "sk_test_tercet"),
            set("PAYMENT_WEBHOOK_ADDR", self.ports.webhook_address()),
            set("PAYMENT_WEBHOOK_SECRET", WEBHOOK_SECRET),
        ];
        variables.extend(self.charge_answer());
        variables
    }

    /// How long a charge may take. The payment service uses it, the order service checks its own budget
    /// against it.
    fn charge_answer(&self) -> [(String, String); 2] {
        let timings = &self.options.timings;
        [
            set(
                "PAYMENT_GATEWAY_TIMEOUT_MS",
                timings.gateway_timeout.as_millis(),
            ),
            set(
                "PAYMENT_RESOLVE_AFTER_MS",
                timings.resolve_after.as_millis(),
            ),
        ]
    }

    pub(crate) fn order(&self) -> Vec<(String, String)> {
        let timings = &self.options.timings;
        let url = |it: Service| {
            set(
                it.facts().participant_url_variable,
                self.ports.url(Part::of(it)),
            )
        };
        let mut variables: Vec<_> = Service::participants().map(url).collect();
        variables.push(set(
            "ORDER_RESERVATION_TTL_SECONDS",
            seconds(timings.hold_ttl),
        ));
        // By default, the service refuses a reservation time that may end before the order is paid. The demo
        // and the tests show what happens then.
        variables.push(set("ORDER_ALLOW_SHORT_RESERVATION", true));
        variables.push(set(
            "ORDER_RESERVE_BUDGET_SECONDS",
            seconds(timings.reserve_budget),
        ));
        variables.push(set(
            "ORDER_CHARGE_BUDGET_SECONDS",
            seconds(timings.charge_budget),
        ));
        variables.push(set(
            "ORDER_SAGA_BUDGET_SECONDS",
            seconds(timings.saga_budget),
        ));
        variables.push(set(
            "ORDER_NO_ACK_FIRST_MS",
            timings.no_ack_first.as_millis(),
        ));
        // Off unless the options set it: all instances would inherit the address from the shell of a kept demo.
        variables.push(set("ORDER_HTTP_ADDR", ""));
        variables.push(set("ORDER_SEED_DEMO", self.options.seed_demo));
        if self.options.broker == crate::Broker::Embedded {
            // It holds an empty fetch for the whole time, even if a record arrives.
            variables.push(set("KAFKA_FETCH_WAIT_MS", 100));
        }
        variables.extend(self.charge_answer());
        variables
    }

    /// The settings that every service has, each with its own prefix.
    fn shared(&self, service: Service, part: Part) -> Vec<(String, String)> {
        let database = &self.databases[service];
        vec![
            set(&service.variable("GRPC_ADDR"), self.ports.address(part)),
            set(
                &service.variable("ADMIN_ADDR"),
                self.ports.admin_address(part),
            ),
            set(&service.variable("DATABASE_URL"), &database.service_url),
            set(&service.variable("MIGRATE_URL"), &database.owner_url),
            set("KAFKA_BROKERS", self.brokers),
            set("TOPIC_PREFIX", &self.options.name),
            set("INSTANCE_ID", format!("{}-{part}", self.options.name)),
            set("LOG_FORMAT", "json"),
        ]
    }
}

fn set(name: &str, value: impl Display) -> (String, String) {
    (name.to_owned(), value.to_string())
}

// The services take whole seconds, and 0 would mean no time.
fn seconds(duration: Duration) -> u64 {
    duration.as_secs().max(1)
}
