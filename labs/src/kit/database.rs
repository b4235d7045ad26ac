//! A private server, with a new database for each run.

use std::{ops::Deref, time::Duration};

use anyhow::{Context as _, Result};
use mini::migrations::FILES;
use sqlx::{
    AssertSqlSafe, ConnectOptions as _, PgPool,
    postgres::{PgConnectOptions, PgPoolOptions},
};
use tercet_testbed::local::{DockerPostgres, LocalPostgres, PostgresOptions};
use uuid::Uuid;

use crate::lab::{Found, Side};

/// A side takes less than a second. Changed code may wait for a lock for ever.
const FINISHES_WITHIN: Duration = Duration::from_mins(1);

#[derive(Debug)]
pub(crate) enum Server {
    Local(Box<LocalPostgres>),
    Docker(DockerPostgres),
}

/// A pool, with short forms for queries without parameters.
#[derive(Debug, Clone)]
pub(crate) struct Db(PgPool);

impl Server {
    pub(crate) async fn start() -> Result<Self> {
        // No lab crashes the server itself.
        let settings = &["max_prepared_transactions=10", "fsync=off"];
        if let Some(start) = DockerPostgres::start_if_needed(settings).await {
            return Ok(Self::Docker(start.await?));
        }
        let server = LocalPostgres::start_with(PostgresOptions::default(), settings);
        Ok(Self::Local(Box::new(server.await?)))
    }

    pub(crate) async fn run(&self, schema: &[&'static str], side: Side) -> Result<Found> {
        let server: PgConnectOptions = match self {
            Self::Local(server) => server.url().parse()?,
            Self::Docker(server) => server.url().parse()?,
        };
        let name = format!("lab_{}", Uuid::now_v7().simple());
        let create = sqlx::raw_sql(AssertSqlSafe(format!("CREATE DATABASE {name}")));
        create.execute(&mut server.connect().await?).await?;
        let db = Db(PgPoolOptions::new().connect_lazy_with(server.database(&name)));
        for script in schema {
            let migration = FILES.get_file(script).and_then(|file| file.contents_utf8());
            db.run(migration.unwrap_or(script)).await?;
        }
        let found = tokio::time::timeout(FINISHES_WITHIN, side(&db)).await;
        found.context("not finished within a minute")?
    }
}

impl Db {
    /// Runs statements, in a transaction of their own.
    pub(crate) async fn run(&self, sql: &'static str) -> Result<()> {
        sqlx::raw_sql(sql).execute(&self.0).await?;
        Ok(())
    }

    /// The result must be a `bigint`.
    pub(crate) async fn number(&self, sql: &'static str) -> Result<i64> {
        Ok(sqlx::query_scalar(sql).fetch_one(&self.0).await?)
    }

    /// The first column of all rows, separated by commas. It must be `text`.
    pub(crate) async fn list(&self, sql: &'static str) -> Result<String> {
        let rows: Vec<String> = sqlx::query_scalar(sql).fetch_all(&self.0).await?;
        Ok(rows.join(", "))
    }

    pub(crate) fn pool(&self) -> &PgPool {
        &self.0
    }
}

impl Deref for Db {
    type Target = PgPool;

    fn deref(&self) -> &PgPool {
        &self.0
    }
}
