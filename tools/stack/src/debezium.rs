//! Kafka Connect with a connector for each service, set up as docs/operate/cdc.md describes it.

use anyhow::{Context as _, ensure};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_client::service::Service;
use tercet_inspect::debezium::Connector;
use tercet_testbed::{local::LocalConnect, postgres::random_password};

use super::{Broker, Part, Stack, StackOptions};

const VARIABLE: &str = "OUTBOX_PUBLISHER";

impl StackOptions {
    /// Lets Debezium publish the outboxes. It needs a real Kafka, and PostgreSQL with `wal_level = logical`. Call it
    /// after [`with_order_instances`](Self::with_order_instances).
    #[must_use]
    pub fn with_debezium(self) -> Self {
        Part::services(self.order_instances).fold(self, |options, part| {
            options.with_variable(part, VARIABLE, "debezium")
        })
    }

    pub(crate) fn has_debezium(&self) -> bool {
        self.extra
            .values()
            .flatten()
            .any(|(name, value)| name == VARIABLE && value == "debezium")
    }
}

impl Stack {
    /// Starts Kafka Connect and the connectors. The services use them if their setting says so.
    pub async fn start_connect(&mut self) -> anyhow::Result<()> {
        ensure!(
            self.options.broker != Broker::Embedded,
            "Debezium needs a real Kafka"
        );
        let mut server = PgConnection::connect(&self.options.postgres_url).await?;
        let level: String = sqlx::query_scalar("SHOW wal_level")
            .fetch_one(&mut server)
            .await?;
        ensure!(
            level == "logical",
            "Debezium needs PostgreSQL with wal_level = logical, and this one has {level}"
        );
        let connect = LocalConnect::start(&self.brokers, &self.options.name).await?;
        self.use_connect(connect).await
    }

    /// Gives the connectors to this Kafka Connect, which ends with the stack.
    pub async fn use_connect(&mut self, connect: LocalConnect) -> anyhow::Result<()> {
        self.connect_url = Some(self.connect.insert(connect).url());
        for service in Service::ALL {
            self.register_connector(service).await?;
        }
        Ok(())
    }

    /// Runs the SQL of a service's connector, and gives that to Kafka Connect. Returns its name.
    pub(crate) async fn register_connector(&self, service: Service) -> anyhow::Result<String> {
        let url = &self.databases[service].admin_url;
        let password = if self.options.has_public_logins {
            format!("{service}_debezium")
        } else {
            random_password()?
        };
        let connector = Connector::of(service, url, &self.options.name, &password)?;
        let sql = format!(
            "{}ALTER ROLE {} PASSWORD '{password}'",
            connector.sql, connector.role
        );
        let mut database = PgConnection::connect(url).await?;
        sqlx::raw_sql(AssertSqlSafe(sql))
            .execute(&mut database)
            .await?;
        let connect = self.connect_url().context("Kafka Connect is not running")?;
        connector.register(&connect.parse()?).await?;
        Ok(connector.name)
    }

    /// Kafka Connect, to kill and resume it.
    pub fn connect(&mut self) -> Option<&mut LocalConnect> {
        self.connect.as_mut()
    }

    /// The REST API of Kafka Connect.
    pub fn connect_url(&self) -> Option<String> {
        self.connect_url.clone()
    }

    /// The process id of Kafka Connect, if the stack runs it.
    pub fn connect_pid(&self) -> Option<u32> {
        self.connect.as_ref()?.pid()
    }

    /// A database whose slot is in use cannot be dropped.
    pub(crate) async fn stop_connect(&mut self) -> anyhow::Result<()> {
        if self.connect.take().is_none() {
            return Ok(());
        }
        let mut server = PgConnection::connect(&self.options.postgres_url).await?;
        let end = sqlx::query(
            "SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE database = ANY ($1)",
        );
        let databases = Service::ALL.map(|it| self.databases[it].name.as_str());
        end.bind(databases).execute(&mut server).await?;
        Ok(())
    }
}
