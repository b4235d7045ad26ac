//! Where a service finds its database and Kafka, and where it listens.

use std::{net::SocketAddr, ops::RangeInclusive, time::Duration};

use tercet_connect::{Invalid, Variables};
use tercet_service_kit::settings::{self, LogFormat, SecretString};
use tercet_statements::solo::{self, Isolation};
use tokio::sync::watch;

use crate::error::Result;

const ANY_PORT: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 0);
const POOL_SIZE: u32 = 8;
pub(crate) const POOL_SIZES: RangeInclusive<u32> = 2..=1000;

/// The settings of a [`Service`](crate::Service). A service with a gRPC port or a broker also reads settings from the
/// environment, as Tercet's own services do: those of TLS, of authentication and of Kafka.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The service's name, in kebab-case. The service publishes to the topic `{topic_prefix}.{name}.events.v1`.
    pub name: &'static str,
    /// The URL of the service's PostgreSQL database, which may be the application's own.
    pub database_url: SecretString,
    /// The URL of the same database with a role that may create tables, for migrations. The default is `database_url`.
    pub migrate_url: Option<SecretString>,
    /// The Kafka brokers as `host:port`, separated by commas. If this is empty, the sagas and their handlers run in one
    /// process, without Kafka.
    pub brokers: String,
    /// The first part of the names of Kafka topics and of the consumer group. The default is `tercet`.
    pub topic_prefix: String,
    /// The address of the gRPC server, which serves commands and the administration of sagas.
    /// [`always_listens`](Self::always_listens) describes the default.
    pub grpc_addr: SocketAddr,
    /// The address of the HTTP server for `/metrics`, `/healthz` and `/readyz`.
    /// [`always_listens`](Self::always_listens) describes the default.
    pub admin_addr: SocketAddr,
    /// The id of this process, which must be unique among the running ones. By default it is made from the host's name
    /// and `grpc_addr`.
    pub instance_id: Option<String>,
    /// Whether the service also listens without a broker. If this is true or there is a broker, `grpc_addr` and
    /// `admin_addr` default to free ports on the loopback. Otherwise the service opens only the addresses that you set.
    /// The default is false.
    pub always_listens: bool,
    /// The number of database connections for sagas and handlers. [`Running::db`](crate::Running::db) has as many
    /// again. The default is 8.
    pub pool_size: u32,
    /// How long finished sagas and their guards are kept: see `tercet explain retention`. By default they are never
    /// deleted.
    pub retention: Option<Duration>,
    /// The time limit for one run of a handler or a local step. Zero means no limit. The default is a minute.
    pub handler_timeout: Duration,
    /// The time limit for each SQL statement of a handler or a local step. Zero means no limit. The default is the
    /// limit of the database role, or else 30 s.
    pub statement_timeout: Option<Duration>,
    /// The isolation level of the transactions of handlers and local steps. The default is that of the database.
    pub isolation: Option<Isolation>,
    /// `KAFKA_BROKERS`, perhaps empty. `None` if the environment was not read.
    pub(crate) brokers_in_env: Option<String>,
    /// What is wrong with `TOPIC_PREFIX`. Without a broker, that variable is the application's own.
    pub(crate) invalid_prefix: Option<String>,
}

impl Config {
    /// Creates the default settings, without reading the environment. `brokers` may be empty.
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
            always_listens: false,
            pool_size: POOL_SIZE,
            retention: None,
            handler_timeout: solo::Options::default().timeout,
            statement_timeout: None,
            isolation: None,
            brokers_in_env: None,
            invalid_prefix: None,
        }
    }

    /// Reads the settings from environment variables that begin with the service's name.
    ///
    /// The service `travel-agency` requires `TRAVEL_AGENCY_DATABASE_URL`. These are optional:
    /// `TRAVEL_AGENCY_MIGRATE_URL`, `…_GRPC_ADDR`, `…_ADMIN_ADDR`, `…_POOL_SIZE`, `…_RETENTION_DAYS`,
    /// `…_HANDLER_TIMEOUT_MS`, `…_STATEMENT_TIMEOUT_MS`, `…_ISOLATION`, `KAFKA_BROKERS`, `TOPIC_PREFIX` and
    /// `INSTANCE_ID`.
    pub fn from_env(name: &'static str) -> Result<Self> {
        Self::read(name, None, &Variables::from_env())
    }

    /// Reads the settings as [`from_env`](Self::from_env) does, but takes the database's URL from the application.
    ///
    /// The application may set `KAFKA_BROKERS` for its own purposes. So that variable is used only if the service works
    /// with [another service](crate::Service::participant).
    pub fn with_database(name: &'static str, database_url: &str) -> Result<Self> {
        Self::read(name, Some(database_url), &Variables::from_env())
    }

    fn read(name: &'static str, database_url: Option<&str>, variables: &Variables) -> Result<Self> {
        let own = |suffix| variable(name, suffix);
        let (database, migrate) = (own("DATABASE_URL"), own("MIGRATE_URL"));
        let url = |name: &str| {
            checked(
                name,
                variables.read_secret(name)?.as_deref(),
                settings::postgres_url,
            )
        };
        let text = |name, parse| checked(name, variables.get(name), parse);
        let number = |name: String, range: RangeInclusive<u32>| match variables.parse::<u32>(&name)
        {
            Ok(number) if number.is_none_or(|it| range.contains(&it)) => Ok(number),
            _ => Err(Invalid::new(
                &name,
                format!("must be a number from {} to {}", range.start(), range.end()),
            )),
        };
        let missing = "must be set, for example to postgres://user:password@127.0.0.1/database";
        let mut config = Self::new(name, "", "");
        config.database_url = match database_url {
            Some(given) => given.into(),
            None => url(&database)?.ok_or_else(|| Invalid::new(&database, missing))?,
        };
        config.migrate_url = url(&migrate)?;
        config.brokers_in_env = Some(
            variables
                .get("KAFKA_BROKERS")
                .unwrap_or_default()
                .to_owned(),
        );
        if database_url.is_none() {
            config.brokers = text("KAFKA_BROKERS", settings::brokers)?.unwrap_or_default();
        }
        match text("TOPIC_PREFIX", settings::topic_prefix) {
            Ok(prefix) => config.topic_prefix = prefix.unwrap_or(config.topic_prefix),
            Err(invalid) if config.has_broker() => return Err(invalid.into()),
            Err(invalid) => config.invalid_prefix = Some(invalid.to_string()),
        }
        let addresses = [
            variables.parse(&own("GRPC_ADDR"))?,
            variables.parse(&own("ADMIN_ADDR"))?,
        ];
        config.always_listens = addresses.contains(&Some(ANY_PORT));
        [config.grpc_addr, config.admin_addr] = addresses.map(|it| it.unwrap_or(ANY_PORT));
        config.pool_size = number(own("POOL_SIZE"), POOL_SIZES)?.unwrap_or(POOL_SIZE);
        let days = number(own("RETENTION_DAYS"), 1..=36_500)?;
        config.retention = days.map(|days| Duration::from_hours(24) * days);
        config.instance_id = variables.get("INSTANCE_ID").map(str::to_owned);
        config.read_transactions(variables)?;
        Ok(config)
    }

    fn read_transactions(&mut self, variables: &Variables) -> Result {
        let millis = |suffix| {
            variables
                .parse(&variable(self.name, suffix))
                .map(|it| it.map(Duration::from_millis))
        };
        self.handler_timeout = millis("HANDLER_TIMEOUT_MS")?.unwrap_or(self.handler_timeout);
        self.statement_timeout = millis("STATEMENT_TIMEOUT_MS")?;
        let name = variable(self.name, "ISOLATION");
        self.isolation = checked(&name, variables.get(&name), |it| {
            Isolation::from_name(it)
                .ok_or_else(|| "must be read committed, repeatable read or serializable".to_owned())
        })?;
        Ok(())
    }

    /// For handlers and local steps, with the application's path and the database's default.
    pub(crate) fn solo(
        &self,
        search_path: Option<String>,
        default: watch::Receiver<Isolation>,
    ) -> solo::Options {
        let mut options = solo::Options::default();
        options.search_path = search_path;
        options.isolation = self.isolation.map_or(default, |it| watch::channel(it).1);
        options.statement_timeout = self.statement_timeout;
        options.timeout = if self.handler_timeout.is_zero() {
            Duration::MAX
        } else {
            self.handler_timeout
        };
        options
    }

    /// The environment, without the variables of the parts that this service lacks: those are the application's.
    pub(crate) fn environment(&self) -> Variables {
        let listens = self.listening(self.grpc_addr).is_some();
        let is_own = |name: &str| match name.split('_').next() {
            Some("AUTH" | "GRPC" | "TERCET") => listens,
            Some("KAFKA" | "OUTBOX" | "RETENTION") => {
                self.has_broker() || name == "RETENTION_INBOX_DAYS"
            }
            _ => true,
        };
        let all = std::env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        all.filter(|(name, _)| is_own(name)).collect()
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

    /// For a service that sends commands to another, or only receives them.
    pub(crate) fn connect_to_other_services(&mut self) -> Result {
        self.always_listens = true;
        let missing = "must be set, for example to 127.0.0.1:9092, because replies between services travel by \
                       Kafka; for one process, use Service::local_participant";
        match self.brokers_in_env.as_deref() {
            _ if self.has_broker() => {}
            // A program may choose to rely on repeated commands, but a missing variable is an oversight.
            None => {
                tracing::warn!(
                    "no broker: replies arrive only when sagas repeat their commands, which is slow"
                );
            }
            Some("") => return Err(Invalid::new("KAFKA_BROKERS", missing).into()),
            given => {
                self.brokers =
                    checked("KAFKA_BROKERS", given, settings::brokers)?.unwrap_or_default();
            }
        }
        Ok(())
    }

    pub(crate) fn has_broker(&self) -> bool {
        !self.brokers.is_empty()
    }

    /// One of its two addresses, if it listens there.
    pub(crate) fn listening(&self, address: SocketAddr) -> Option<SocketAddr> {
        (address != ANY_PORT || self.always_listens || self.has_broker()).then_some(address)
    }

    pub(crate) fn instance(&self) -> String {
        let automatic = || settings::unique_instance_id(self.name, self.grpc_addr);
        self.instance_id.clone().unwrap_or_else(automatic)
    }

    pub(crate) fn consumer_group(&self) -> String {
        format!("{}.{}", self.topic_prefix, self.name)
    }

    pub(crate) fn topic_of(&self, service: &str) -> String {
        format!("{}.{service}.events.v1", self.topic_prefix)
    }
}

/// One of the service's own variables.
pub(crate) fn variable(service: &str, suffix: &str) -> String {
    format!("{}_{suffix}", service.to_uppercase().replace('-', "_"))
}

fn checked<T>(
    variable: &str,
    value: Option<&str>,
    parse: fn(&str) -> std::result::Result<T, String>,
) -> std::result::Result<Option<T>, Invalid> {
    (value.map(parse).transpose()).map_err(|why| Invalid::new(variable, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Config> {
        Config::read(
            "trips",
            Some("postgres:///app"),
            &variables.iter().copied().collect(),
        )
    }

    #[test]
    fn ports_are_opened_only_when_asked() {
        for (variable, value, ports) in [
            ("TRIPS_POOL_SIZE", "20", [None, None]),
            ("TRIPS_GRPC_ADDR", "127.0.0.1:50071", [Some(50071), None]),
            ("TRIPS_GRPC_ADDR", "127.0.0.1:0", [Some(0), Some(0)]),
            ("KAFKA_BROKERS", "127.0.0.1:9092", [None, None]),
        ] {
            let config = read(&[(variable, value)]).unwrap();
            let port = |address| Some(config.listening(address)?.port());
            assert_eq!([config.grpc_addr, config.admin_addr].map(port), ports);
        }
    }

    #[test]
    fn numbers_are_read_or_their_variable_is_named() {
        let config = read(&[("TRIPS_POOL_SIZE", "20"), ("TRIPS_RETENTION_DAYS", "2")]).unwrap();
        assert_eq!(
            (config.pool_size, config.retention),
            (20, Some(Duration::from_hours(48)))
        );
        for bad in [("TRIPS_POOL_SIZE", "0"), ("TRIPS_RETENTION_DAYS", "30d")] {
            let error = read(&[bad]).unwrap_err().to_string();
            assert!(
                error.contains(bad.0) && error.contains("a number from"),
                "{error}"
            );
        }
    }

    #[test]
    fn broker_of_an_application_counts_after_the_split() {
        let mut config = read(&[("KAFKA_BROKERS", "kafka:9092")]).unwrap();
        assert!(!config.has_broker());
        config.connect_to_other_services().unwrap();
        assert_eq!(config.brokers, "kafka:9092");
    }

    #[tokio::test]
    async fn forgotten_broker_is_named_at_the_start() {
        let service = crate::Service::new(read(&[]).unwrap());
        let error = service.start().await.unwrap_err().to_string();
        assert!(error.starts_with("KAFKA_BROKERS"), "{error}");
    }
}
