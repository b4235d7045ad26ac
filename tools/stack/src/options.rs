//! The options of a stack.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use super::Part;

/// The broker for the events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Broker {
    /// `tercet broker`, started with the stack.
    Embedded,
    /// A running Kafka, as `host:port,…`.
    Kafka(String),
}

/// Time limits that a demo or a test shortens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timings {
    /// The reservation's TTL: how long stock stays reserved for an order. It is not about a hold on a card.
    pub hold_ttl: Duration,
    /// Time between two searches for expired reservations.
    pub sweep_interval: Duration,
    /// How long reserving stock may take before the saga compensates.
    pub reserve_budget: Duration,
    /// How long charging may take before the saga compensates.
    pub charge_budget: Duration,
    /// How long all steps before the pivot may take.
    pub saga_budget: Duration,
    /// How long the saga waits for the ack of a command before its first retry.
    pub no_ack_first: Duration,
    /// Timeout of the payment service's calls to the card processor.
    pub gateway_timeout: Duration,
    /// Age at which a charge with unknown outcome is checked at the card processor.
    pub resolve_after: Duration,
}

impl Default for Timings {
    // Shorter than the services' defaults, so that an order that must wait finishes in seconds.
    fn default() -> Self {
        Self {
            hold_ttl: Duration::from_mins(2),
            sweep_interval: Duration::from_millis(200),
            reserve_budget: Duration::from_secs(20),
            charge_budget: Duration::from_mins(1),
            saga_budget: Duration::from_secs(90),
            no_ack_first: Duration::from_millis(500),
            gateway_timeout: Duration::from_secs(1),
            resolve_after: Duration::from_millis(300),
        }
    }
}

/// How to start a stack.
#[derive(Debug, Clone)]
pub struct StackOptions {
    /// The PostgreSQL server for the databases, as a superuser.
    pub postgres_url: String,
    /// The broker.
    pub broker: Broker,
    /// Part of the names of databases, topics and consumer group. Unique among stacks that share servers.
    pub name: String,
    /// For logs and the card processor's records. Created if it does not exist.
    pub directory: PathBuf,
    /// Time limits.
    pub timings: Timings,
    /// Number of order service instances.
    pub order_instances: usize,
    /// Whether to add the demo's products and stock.
    pub seed_demo: bool,
    /// Whether the services log in as `order_service` and so on, whose passwords are their names, as tests expect.
    /// Otherwise the stack has logins of its own, with a random password, and removes them with its databases.
    pub has_public_logins: bool,
    /// Additional variables of single processes, for example `TERCET_CRASH_AT`.
    pub extra: BTreeMap<Part, Vec<(String, String)>>,
}

impl StackOptions {
    /// One order service, demo products, short time limits.
    pub fn new(postgres_url: &str, broker: Broker, name: &str, directory: PathBuf) -> Self {
        Self {
            postgres_url: postgres_url.to_owned(),
            broker,
            name: name.to_owned(),
            directory,
            timings: Timings::default(),
            order_instances: 1,
            seed_demo: true,
            has_public_logins: true,
            extra: BTreeMap::new(),
        }
    }

    /// Sets an environment variable for one process.
    #[must_use]
    pub fn with_variable(mut self, part: Part, name: &str, value: &str) -> Self {
        let variables = self.extra.entry(part).or_default();
        variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Sets the time limits.
    #[must_use]
    pub fn with_timings(mut self, timings: Timings) -> Self {
        self.timings = timings;
        self
    }

    /// Sets the number of order service instances.
    #[must_use]
    pub fn with_order_instances(mut self, instances: usize) -> Self {
        self.order_instances = instances;
        self
    }
}
