//! The list of services. Everything that exists once for each service follows from it.

use std::fmt;

use serde::Serialize;

/// Calls the macro `$declare` with the list, for declarations that have a field or an arm for each service.
/// All other code iterates over [`Service::ALL`].
///
/// `url_field` names the option `--payment-url` of `tercet`, and `package` the crate that `tercet serve` runs.
#[macro_export]
macro_rules! with_services {
    ($declare:ident) => {
        $declare! {
            Order {
                name: order,
                prefix: "ORDER",
                url_field: order_url,
                package: tercet_order,
                grpc_port: 50051,
                admin_port: 9101,
                database_port: 15_432,
            }
            Payment {
                name: payment,
                prefix: "PAYMENT",
                url_field: payment_url,
                package: tercet_payment,
                grpc_port: 50052,
                admin_port: 9102,
                database_port: 15_433,
            }
            Inventory {
                name: inventory,
                prefix: "INVENTORY",
                url_field: inventory_url,
                package: tercet_inventory,
                grpc_port: 50053,
                admin_port: 9103,
                database_port: 15_434,
            }
        }
    };
}

/// The URL of a local database, as docker-compose.yml sets it up. The role's password is its name.
macro_rules! local_database {
    ($name:expr, $role:literal, $port:literal) => {
        concat!(
            "postgres://",
            $name,
            $role,
            ":",
            $name,
            $role,
            "@127.0.0.1:",
            $port,
            "/",
            $name
        )
    };
}

/// Declares [`Service`].
macro_rules! services {
    ($($variant:ident {
        name: $name:ident,
        prefix: $prefix:literal,
        url_field: $url_field:ident,
        package: $package:ident,
        grpc_port: $grpc:literal,
        admin_port: $admin:literal,
        database_port: $database:literal,
    })*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
        #[serde(rename_all = "lowercase")]
        pub enum Service {
            $($variant,)*
        }

        impl Service {
            pub const ALL: [Self; [$(Self::$variant),*].len()] = [$(Self::$variant),*];

            pub const fn facts(self) -> &'static ServiceFacts {
                match self {
                    $(Self::$variant => &ServiceFacts {
                        name: stringify!($name),
                        program: concat!(stringify!($name), "-service"),
                        prefix: $prefix,
                        grpc_addr: concat!("127.0.0.1:", $grpc),
                        url: concat!("http://127.0.0.1:", $grpc),
                        admin_addr: concat!("127.0.0.1:", $admin),
                        database_port: $database,
                        database_url: local_database!(stringify!($name), "_service", $database),
                        owner_database_url: local_database!(stringify!($name), "_owner", $database),
                        client_url_variable: concat!("TERCET_", $prefix, "_URL"),
                        participant_url_variable: concat!("ORDER_", $prefix, "_URL"),
                    },)*
                }
            }
        }
    };
}

with_services!(services);

/// The names of a service and its default addresses.
#[derive(Debug)]
pub struct ServiceFacts {
    /// `payment`; also the name of its database.
    pub name: &'static str,
    /// `payment-service`.
    pub program: &'static str,
    /// `PAYMENT`, the start of its own variables.
    pub prefix: &'static str,
    /// `127.0.0.1:50052`.
    pub grpc_addr: &'static str,
    /// `http://127.0.0.1:50052`.
    pub url: &'static str,
    /// `127.0.0.1:9102`, which serves `/readyz`.
    pub admin_addr: &'static str,
    /// The port of its PostgreSQL in the compose file.
    pub database_port: u16,
    /// That database, with the service's restricted role.
    pub database_url: &'static str,
    /// That database, with the role that runs the migrations.
    pub owner_database_url: &'static str,
    /// `TERCET_PAYMENT_URL`, by which the tools find it.
    pub client_url_variable: &'static str,
    /// `ORDER_PAYMENT_URL`, by which the order service finds it if it is a participant.
    pub participant_url_variable: &'static str,
}

impl Service {
    /// The order service runs the sagas; all others take their commands.
    pub const fn is_participant(self) -> bool {
        !matches!(self, Self::Order)
    }

    pub fn participants() -> impl Iterator<Item = Self> {
        Self::ALL
            .into_iter()
            .filter(|service| service.is_participant())
    }

    /// The service with this [name](ServiceFacts::name).
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|service| service.facts().name == name)
    }

    /// The name of one of its own variables: `PAYMENT_DATABASE_URL` for `DATABASE_URL`.
    pub fn variable(self, name: &str) -> String {
        format!("{}_{name}", self.facts().prefix)
    }

    /// The topic of its events.
    pub fn topic(self, prefix: &str) -> String {
        format!("{prefix}.{self}.events.v1")
    }
}

/// Its [name](ServiceFacts::name).
impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.facts().name)
    }
}
