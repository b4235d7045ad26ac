//! `tercet outbox connector`: what Kafka Connect and PostgreSQL need to publish a service's outbox.

use clap::{Args, ValueEnum};
use serde_json::json;
use tercet_client::{failure::Failure, screen::Screen, service::Service};
use tercet_inspect::{debezium, endpoints::Databases};

#[derive(Debug, Args)]
#[command(after_help = "\
It connects to no database: it takes the host and the name from the service's URL. That must be the primary as
Kafka Connect reaches it, not a connection pooler. More: tercet explain cdc

Examples:
  tercet outbox connector order
  tercet outbox connector order --only sql | psql --set ON_ERROR_STOP=1 postgres://admin@HOST/order
  tercet outbox connector order --register http://connect:8083")]
pub struct Connector {
    /// The service whose outbox it publishes
    #[arg(value_name = "SERVICE", value_parser = tercet_client::settings::parse_service)]
    service: Service,
    /// Print one part, for a file or a pipe
    #[arg(long, value_name = "PART")]
    only: Option<Part>,
    /// Send the configuration to this Kafka Connect instead. Run the SQL first
    #[arg(long, value_name = "URL", conflicts_with = "only")]
    register: Option<debezium::Url>,
    /// The password of the connector's role, or where Kafka Connect finds it [default: `${env:SERVICE_DEBEZIUM_PASSWORD}`]
    #[arg(long, value_name = "TEXT")]
    password: Option<String>,
    /// The first part of the topics' names
    #[arg(
        long,
        value_name = "PREFIX",
        env = "TOPIC_PREFIX",
        default_value = "tercet"
    )]
    topic_prefix: String,
    #[command(flatten)]
    databases: Databases,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Part {
    /// The role and the publication
    Sql,
    /// The body of POST /connectors
    Config,
}

impl Connector {
    pub(super) async fn run(self, screen: &Screen) -> Result<(), Failure> {
        let service = self.service;
        let variable = service.variable("DEBEZIUM_PASSWORD");
        let password = (self.password).unwrap_or_else(|| format!("${{env:{variable}}}"));
        let url = self.databases.urls()[service];
        let connector = debezium::Connector::of(service, url, &self.topic_prefix, &password);
        let connector = connector.map_err(|it| Failure::usage(format!("{it:#}")))?;
        if let Some(url) = &self.register {
            connector
                .register(url)
                .await
                .map_err(Failure::unreachable)?;
            let name = &connector.name;
            screen.one(&json!({ "name": name }), |_, _| {
                format!("{name} is registered")
            });
            return Ok(());
        }
        screen.one(&connector, |it, _| {
            let sql = format!("{}-- Then give it a password: \\password {}", it.sql, it.role);
            let config = format!("{:#}", json!({ "name": it.name, "config": it.config }));
            match self.only {
                Some(Part::Sql) => sql,
                Some(Part::Config) => config,
                None => format!(
                    "-- In the {service} database, whose server needs wal_level = logical:\n{sql}\n\n\
                     -- For Kafka Connect, POST /connectors:\n{config}"
                ),
            }
        });
        Ok(())
    }
}
