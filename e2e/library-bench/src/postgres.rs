//! The server of a scenario, and its databases.

use sqlx::{AssertSqlSafe, Connection, PgConnection};
use url::Url;
use uuid::Uuid;

use crate::Result;

const IS_DURABLE: &str =
    "SELECT current_setting('fsync') = 'on' AND current_setting('synchronous_commit') = 'on'";

pub(crate) struct Postgres {
    /// Unique to this run, so that it finds no rows or events of an earlier one.
    pub(crate) prefix: String,
    url: Url,
    admin: PgConnection,
    databases: Vec<String>,
}

impl Postgres {
    pub(crate) async fn connect(url: &str) -> Result<Self> {
        let admin = PgConnection::connect(url).await;
        let mut admin = admin.map_err(|why| format!("cannot connect to PostgreSQL: {why}"))?;
        let is_durable: bool = sqlx::query_scalar(IS_DURABLE).fetch_one(&mut admin).await?;
        if !is_durable {
            return Err("PostgreSQL must have fsync and synchronous_commit on".into());
        }
        Ok(Self {
            prefix: format!("bench{}", Uuid::now_v7().simple()),
            url: Url::parse(url)?,
            admin,
            databases: Vec::new(),
        })
    }

    /// Returns the new database's URL.
    pub(crate) async fn create_database(&mut self, name: &'static str) -> Result<String> {
        let name = format!("{}_{name}{}", self.prefix, self.databases.len());
        let sql = AssertSqlSafe(format!("CREATE DATABASE {name}"));
        sqlx::raw_sql(sql).execute(&mut self.admin).await?;
        let mut url = self.url.clone();
        url.set_path(&name);
        self.databases.push(name);
        Ok(url.into())
    }

    pub(crate) async fn drop_databases(mut self) -> Result {
        for name in &self.databases {
            let sql = AssertSqlSafe(format!("DROP DATABASE {name} WITH (FORCE)"));
            sqlx::raw_sql(sql).execute(&mut self.admin).await?;
        }
        Ok(())
    }
}
