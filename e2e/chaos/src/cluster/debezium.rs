//! Kafka Connect with a connector for each service. It shares the links of each service's first instance.

use anyhow::ensure;
use serde_json::Value;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_client::service::Service;
use tercet_inspect::debezium::Connector;
use tercet_testbed::local::LocalConnect;

use super::{Instance, Network, Postgres, addresses::Listener, path};
use crate::wait::until;

#[derive(Debug)]
pub(crate) struct Debezium {
    pub(crate) worker: LocalConnect,
    connectors: Vec<String>,
}

impl Debezium {
    pub(super) async fn start(postgres: &Postgres) -> anyhow::Result<Self> {
        // So that its files end with the namespaces.
        let _ = tempfile::env::override_temp_dir(&path(""));
        let worker = LocalConnect::start(&Listener::ClientProxy.list(), "chaos").await?;
        let mut connectors = Vec::new();
        for service in Service::ALL {
            let (name, proxy) = (
                service.facts().name,
                Instance::first(service).database_proxy(),
            );
            let url = format!("postgres://{proxy}/{name}");
            let connector = Connector::of(service, &url, "tercet", "trusted")?;
            let mut database = PgConnection::connect(&postgres.url(name)).await?;
            let sql = sqlx::raw_sql(AssertSqlSafe(connector.sql.as_str()));
            sql.execute(&mut database).await?;
            connector.register(&worker.url().parse()?).await?;
            connectors.push(connector.name);
        }
        Ok(Self { worker, connectors })
    }

    /// Waits until Debezium publishes every outbox. Restarts a failed task, as docs/operate/cdc.md advises.
    pub(super) async fn restore(
        &self,
        network: &Network,
        postgres: &Postgres,
    ) -> anyhow::Result<()> {
        for (service, name) in Service::ALL.into_iter().zip(&self.connectors) {
            let url = format!("{}/connectors/{name}/tasks/0", self.worker.url());
            until(&format!("{name} publishes"), async || {
                let status = network.http.get(format!("{url}/status")).send().await?;
                let status: Value = status.json().await?;
                if status.get("state").is_some_and(|it| it == "FAILED") {
                    println!("restarting the failed task of {name}");
                    network.http.post(format!("{url}/restart")).send().await?;
                }
                let url = postgres.url(service.facts().name);
                let publishes = sqlx::query_scalar(
                    "SELECT active AND (SELECT confirmed_id IS NOT NULL FROM outbox_debezium) FROM pg_replication_slots WHERE slot_name = $1",
                );
                let mut database = PgConnection::connect(&url).await?;
                let publishes: bool = publishes.bind(name).fetch_one(&mut database).await?;
                ensure!(publishes, "{status}");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }
}
