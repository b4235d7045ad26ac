//! Where the parts of a running system are: the services' own variables, with the same defaults.

use std::fmt;

use clap::Args;
use secrecy::SecretString;
use tercet_connect::Variables;

use crate::{
    failure::Failure,
    service::{PerService, Service, with_services},
    target::{Role, Target},
};

/// The default of `PAYMENT_GATEWAY_URL`.
pub const SIMULATOR_URL: &str = "http://127.0.0.1:8090";
/// The default of `PAYMENT_GATEWAY_KEY`.
pub const SIMULATOR_KEY: &str = "sk_test_tercet";

/// The methods of a group of database URLs.
macro_rules! database_urls {
    ($group:ident, $role:expr, $($name:ident)*) => {
        impl $group {
            fn given(&self) -> PerService<Option<&str>> {
                PerService::new($(self.$name.as_deref()),*)
            }

            /// For a command that only reads.
            pub fn urls(&self) -> PerService<&str> {
                PerService::from_fn(|it| self.given()[it].unwrap_or($role.default_url(it)))
            }

            /// For a command that changes this database. Fails if its URL is a default beside one that was set.
            pub fn target(&self, service: Service) -> Result<Target, Failure> {
                Target::choose(service, $role, self.given(), &Variables::from_env())
            }

            /// The same for all databases.
            pub fn targets(&self) -> Result<PerService<Target>, Failure> {
                PerService::from_fn(|it| self.target(it)).transpose()
            }
        }
    };
}

/// Declares the groups of options that have one option for each service.
macro_rules! option_groups {
    ($($service:ident { name: $name:ident, prefix: $prefix:literal, $($rest:tt)* })*) => {
        /// The services' databases.
        #[derive(Debug, Clone, Args)]
        pub struct Databases {
            $(
                #[arg(long = concat!(stringify!($name), "-database"), value_name = "URL")]
                #[arg(help = concat!("The ", stringify!($name), " service's database"))]
                #[arg(env = concat!($prefix, "_DATABASE_URL"), hide_env_values = true)]
                $name: Option<String>,
            )*
        }

        database_urls!(Databases, Role::Service, $($name)*);

        /// The same databases, as their owners.
        #[derive(Debug, Clone, Args)]
        pub struct OwnerDatabases {
            $(
                #[arg(id = concat!(stringify!($name), "_migrate"))]
                #[arg(long = concat!(stringify!($name), "-migrate"), value_name = "URL")]
                #[arg(help = concat!("The ", stringify!($name), " service's database, as its owner"))]
                #[arg(env = concat!($prefix, "_MIGRATE_URL"), hide_env_values = true)]
                $name: Option<String>,
            )*
        }

        database_urls!(OwnerDatabases, Role::Owner, $($name)*);

        /// The addresses of the services' gRPC servers.
        #[derive(Debug, Clone, Args)]
        pub struct GrpcAddresses {
            $(
                #[arg(id = concat!(stringify!($name), "_grpc"))]
                #[arg(long = concat!(stringify!($name), "-grpc"), value_name = "HOST:PORT")]
                #[arg(help = concat!("Where the ", stringify!($name), " service serves gRPC"))]
                #[arg(env = concat!($prefix, "_GRPC_ADDR"))]
                #[arg(default_value = Service::$service.facts().grpc_addr)]
                $name: String,
            )*
        }

        impl GrpcAddresses {
            pub fn addresses(&self) -> PerService<&str> {
                PerService::new($(&self.$name),*)
            }
        }

        #[derive(Debug, Clone, Args)]
        struct AdminAddresses {
            $(
                #[arg(id = concat!(stringify!($name), "_admin"))]
                #[arg(long = concat!(stringify!($name), "-admin"), value_name = "HOST:PORT")]
                #[arg(help = concat!("Where the ", stringify!($name), " service serves /readyz"))]
                #[arg(env = concat!($prefix, "_ADMIN_ADDR"))]
                #[arg(default_value = Service::$service.facts().admin_addr)]
                $name: String,
            )*
        }

        impl Endpoints {
            /// Where each service serves `/readyz`.
            pub fn admin(&self) -> PerService<&str> {
                PerService::new($(&self.admin.$name),*)
            }
        }
    };
}
with_services!(option_groups);

/// Everything that `tercet why`, `audit`, `trace` and `doctor` connect to.
#[derive(Debug, Clone, Args)]
pub struct Endpoints {
    #[command(flatten)]
    pub databases: Databases,
    /// Kafka
    #[arg(long, value_name = "HOST:PORT")]
    #[arg(env = "KAFKA_BROKERS", default_value = "127.0.0.1:19092")]
    pub brokers: String,
    /// The first part of the topics' names
    #[arg(long, value_name = "PREFIX")]
    #[arg(env = "TOPIC_PREFIX", default_value = "tercet")]
    pub topic_prefix: String,
    /// The card processor
    #[arg(long = "gateway", value_name = "URL")]
    #[arg(env = "PAYMENT_GATEWAY_URL", default_value = SIMULATOR_URL)]
    pub gateway_url: String,
    /// The card processor's API key; one that can only read is enough
    #[arg(long, value_name = "KEY")]
    #[arg(env = "PAYMENT_GATEWAY_KEY", default_value = SIMULATOR_KEY)]
    #[arg(hide_env_values = true, hide_default_value = true)]
    pub gateway_key: SecretString,
    /// Kafka Connect's REST API, which says why a connector has failed
    #[arg(
        long = "kafka-connect",
        value_name = "URL",
        env = "KAFKA_CONNECT_URL",
        hide_env_values = true
    )]
    pub connect_url: Option<reqwest::Url>,
    #[command(flatten)]
    admin: AdminAddresses,
}

/// A part of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    Database(Service),
    Kafka,
    Gateway,
    Service(Service),
    Jaeger,
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database(service) => write!(f, "{service} database"),
            Self::Kafka => f.write_str("Kafka"),
            Self::Gateway => f.write_str("card processor"),
            Self::Service(service) => write!(f, "{service}-service"),
            Self::Jaeger => f.write_str("Jaeger"),
        }
    }
}

/// Where a part listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    pub part: Part,
    /// `host:port`; of Kafka several, separated by commas.
    pub address: String,
    /// The variable that says so.
    pub variable: String,
}

impl Endpoint {
    pub fn new(part: Part, address: impl Into<String>, variable: impl Into<String>) -> Self {
        Self {
            part,
            address: address.into(),
            variable: variable.into(),
        }
    }
}

impl Endpoints {
    /// Of the databases, Kafka and the card processor, all that have a valid address.
    pub fn servers(&self) -> Vec<Endpoint> {
        let urls = self.databases.urls();
        let databases = urls.iter().filter_map(|(service, url)| {
            let variable = service.variable("DATABASE_URL");
            let address = database_address(url)?;
            Some(Endpoint::new(Part::Database(service), address, variable))
        });
        let gateway = http_address(&self.gateway_url);
        let gateway = gateway.map(|it| Endpoint::new(Part::Gateway, it, "PAYMENT_GATEWAY_URL"));
        let kafka = Endpoint::new(Part::Kafka, &self.brokers, "KAFKA_BROKERS");
        databases.chain(gateway).chain([kafka]).collect()
    }
}

/// Nothing if the URL is not valid, or names a Unix socket.
fn database_address(url: &str) -> Option<String> {
    let options = tercet_connect::postgres::options(url).ok()?;
    let is_tcp = options.get_socket().is_none();
    is_tcp.then(|| format!("{}:{}", options.get_host(), options.get_port()))
}

/// The `host:port` of a URL.
pub fn http_address(url: &str) -> Option<String> {
    let url = reqwest::Url::parse(url).ok()?;
    Some(format!(
        "{}:{}",
        url.host_str()?,
        url.port_or_known_default()?
    ))
}
