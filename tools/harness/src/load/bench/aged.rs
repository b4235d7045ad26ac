//! What an order costs in a shop that has run for a while.
//!
//! After a checkpoint, PostgreSQL logs each page whole when it is first changed. New tables have few pages, so that
//! hardly shows. In large ones, each entry of an index on random keys lands on another page.

use std::{sync::Arc, time::Duration};

use anyhow::Context as _;
use serde::Serialize;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_client::{
    screen::{Screen, TextStyle},
    service::Service,
};

use super::cost::Cost;
use crate::{
    load::{customers::Shop, report::line, run::WARM_UP_MAX},
    system::System,
};

/// The old orders, for each of `--orders`.
const FACTOR: usize = 10;

#[derive(Debug, Serialize)]
pub(super) struct Aged {
    pub(super) old_orders: usize,
    pub(super) cost: Cost,
    /// With `wal_compression = lz4`. Only a private server is set to that.
    pub(super) compressed: Option<Cost>,
}

impl Aged {
    /// Copies the orders of the warm-up, in every table of the three databases.
    pub(super) async fn measure(
        system: &System,
        shop: &Arc<Shop>,
        orders: usize,
        rate: u32,
        duration: Duration,
        screen: &Screen,
    ) -> anyhow::Result<Self> {
        let originals = orders.min(WARM_UP_MAX);
        let copies = (orders * FACTOR).div_ceil(originals);
        let progress = screen.progress_of("ageing the databases", Service::ALL.len());
        for (done, service) in Service::ALL.into_iter().enumerate() {
            let copy = format!("CALL age.copy('finished', 1, {copies})");
            let remember = "CALL age.remember('finished', '', '')";
            let steps = [
                include_str!("copies.sql"),
                remember,
                &copy,
                "VACUUM ANALYZE",
            ];
            execute(&system.stack.databases()[service].admin_url, &steps).await?;
            progress.at(done + 1);
        }
        progress.done("");

        let server = &system.stack.options().postgres_url;
        let after_a_checkpoint = async || {
            execute(server, &["CHECKPOINT"]).await?;
            Cost::measure(system, shop, rate, duration, screen).await
        };
        let mut aged = Self {
            old_orders: originals * copies,
            cost: after_a_checkpoint().await?,
            compressed: None,
        };
        if system.servers.postgres_pid().is_some() {
            let compress = "ALTER SYSTEM SET wal_compression = lz4";
            execute(server, &[compress, "SELECT pg_reload_conf()"]).await?;
            aged.compressed = Some(after_a_checkpoint().await?);
        }
        Ok(aged)
    }

    pub(super) fn draw(&self, style: TextStyle) -> String {
        let old = line(style, "old orders", &self.old_orders.to_string(), "");
        format!("{old}\n{}", self.cost.draw(style))
    }
}

async fn execute(url: &str, statements: &[&str]) -> anyhow::Result<()> {
    let mut connection = PgConnection::connect(url).await?;
    for statement in statements {
        let done = sqlx::raw_sql(AssertSqlSafe(*statement)).execute(&mut connection);
        let name = statement.lines().next().unwrap_or_default();
        done.await.with_context(|| format!("{name} failed"))?;
    }
    Ok(connection.close().await?)
}
