//! Where a service finds its database and Kafka, and where it listens.

use std::net::SocketAddr;

use tercet_connect::{Invalid, Variables};
use tercet_service_kit::settings::{self, LogFormat, SecretString};

use crate::error::Result;

const ANY_PORT: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 0);

/// The settings of a [`Service`](crate::Service). TLS, authentication and Kafka's other settings always come from the
/// environment, as for Tercet's own services.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// Kebab-case. The service publishes to the topic `{topic_prefix}.{name}.events.v1`.
    pub name: &'static str,
    /// A database that no other service uses.
    pub database_url: SecretString,
    /// The same with a role that may create tables. Default: `database_url`.
    pub migrate_url: Option<SecretString>,
    /// As `host:port`, separated by commas.
    pub brokers: String,
    /// Default: `tercet`.
    pub topic_prefix: String,
    /// For commands, and for the administration of sagas. Default: any free port on the loopback.
    pub grpc_addr: SocketAddr,
    /// For `/metrics`, `/healthz` and `/readyz`. Default: any free port on the loopback.
    pub admin_addr: SocketAddr,
    /// Unique among running processes. Default: from the host's name and `grpc_addr`.
    pub instance_id: Option<String>,
}

impl Config {
    /// With the defaults.
    pub fn new(name: &'static str, database_url: &str, brokers: &str) -> Self {
        Self {
            name,
            database_url: database_url.into(),
            migrate_url: None,
            brokers: brokers.to_owned(),
            topic_prefix: "tercet".to_owned(),
            grpc_addr: ANY_PORT,
            admin_addr: ANY_PORT,
            instance_id: None,
        }
    }

    /// For the service `travel-agency`, reads `TRAVEL_AGENCY_DATABASE_URL` and `KAFKA_BROKERS`. Optional are
    /// `TRAVEL_AGENCY_MIGRATE_URL`, `…_GRPC_ADDR`, `…_ADMIN_ADDR`, `TOPIC_PREFIX` and `INSTANCE_ID`.
    pub fn from_env(name: &'static str) -> Result<Self> {
        Self::read(name, &Variables::from_env())
    }

    fn read(name: &'static str, variables: &Variables) -> Result<Self> {
        let own = |suffix| format!("{}_{suffix}", name.to_uppercase().replace('-', "_"));
        let (database, migrate) = (own("DATABASE_URL"), own("MIGRATE_URL"));
        let url = |name: &str| {
            checked(
                name,
                variables.read_secret(name)?.as_deref(),
                settings::postgres_url,
            )
        };
        let text = |name, parse| checked(name, variables.get(name), parse);
        let missing =
            |name, example| Invalid::new(name, format!("must be set, for example to {example}"));
        let brokers = text("KAFKA_BROKERS", settings::brokers)?;
        let prefix = text("TOPIC_PREFIX", settings::topic_prefix)?;
        let example = "postgres://user:password@127.0.0.1/database";
        let mut config = Self::new(name, "", "");
        config.database_url = url(&database)?.ok_or_else(|| missing(&database, example))?;
        config.brokers = brokers.ok_or_else(|| missing("KAFKA_BROKERS", "127.0.0.1:9092"))?;
        config.migrate_url = url(&migrate)?;
        config.topic_prefix = prefix.unwrap_or(config.topic_prefix);
        config.grpc_addr = variables.parse(&own("GRPC_ADDR"))?.unwrap_or(ANY_PORT);
        config.admin_addr = variables.parse(&own("ADMIN_ADDR"))?.unwrap_or(ANY_PORT);
        config.instance_id = variables.get("INSTANCE_ID").map(str::to_owned);
        Ok(config)
    }

    /// Sets up the log, the metrics and the traces of this process. Call it once, before the first service starts, and
    /// keep the result until the end. It reads `LOG_FORMAT`, `RUST_LOG` and the `OTEL_` variables.
    pub fn telemetry(&self) -> Result<tercet_telemetry::Guard> {
        let format = match Variables::from_env().choice("LOG_FORMAT", &["json", "pretty"])? {
            Some("json") => LogFormat::Json,
            _ => LogFormat::Pretty,
        };
        Ok(tercet_telemetry::init(self.name, &self.instance(), format)?)
    }

    pub(crate) fn instance(&self) -> String {
        let automatic = || settings::unique_instance_id(self.name, self.grpc_addr);
        self.instance_id.clone().unwrap_or_else(automatic)
    }

    pub(crate) fn topic_of(&self, service: &str) -> String {
        format!("{}.{service}.events.v1", self.topic_prefix)
    }
}

fn checked<T>(
    variable: &str,
    value: Option<&str>,
    parse: fn(&str) -> std::result::Result<T, String>,
) -> std::result::Result<Option<T>, Invalid> {
    (value.map(parse).transpose()).map_err(|why| Invalid::new(variable, why))
}
