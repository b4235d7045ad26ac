//! The temporary database of one service.

use sqlx::{
    AssertSqlSafe, Connection as _, PgConnection, PgPool,
    postgres::{PgConnectOptions, PgPoolOptions},
    raw_sql,
};
use uuid::Uuid;

use crate::{error::Result, schema::LIBRARIES};

/// The libraries' tables have this schema, so that they can stay while the author's are created again for each run.
const OWN_SCHEMA: &str = "tercet_faults";
const DROP_OTHER_SCHEMAS: &str = "DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT nspname FROM pg_namespace
                 WHERE nspname !~ '^pg_' AND nspname NOT IN ('information_schema', 'tercet_faults') LOOP
        EXECUTE format('DROP SCHEMA %I CASCADE', name);
    END LOOP;
END $$; CREATE SCHEMA public";

pub(super) struct Database {
    name: String,
    pub(super) options: PgConnectOptions,
    /// On the test's own runtime.
    pub(super) pool: PgPool,
}

impl Database {
    pub(super) async fn create(server: &PgConnectOptions) -> Result<Self> {
        let name = format!("tercet_faults_{}", Uuid::now_v7().simple());
        let create = on_server(server, format!("CREATE DATABASE {name}")).await;
        create.map_err(|why| format!("cannot create a temporary database: {why}"))?;
        let options = server.clone().database(&name).options([
            ("search_path", &*format!("public,{OWN_SCHEMA}")),
            // The services crash, not the server.
            ("synchronous_commit", "off"),
        ]);
        let pool = PgPoolOptions::new().connect_lazy_with(options.clone());
        Ok(Self {
            name,
            options,
            pool,
        })
    }

    pub(super) async fn add_libraries(&self) -> Result {
        let mut conn = PgConnection::connect_with(&self.options).await?;
        let schema = format!("CREATE SCHEMA {OWN_SCHEMA}; SET search_path = {OWN_SCHEMA}");
        raw_sql(AssertSqlSafe(schema)).execute(&mut conn).await?;
        for sql in LIBRARIES {
            raw_sql(sql).execute(&mut conn).await?;
        }
        Ok(conn.close().await?)
    }

    /// Leaves the author's tables as their migrations create them.
    pub(super) async fn reset(&self, migrations: &[&'static str]) -> Result {
        let mut conn = self.pool.acquire().await?;
        for sql in [DROP_OTHER_SCHEMAS].iter().chain(migrations) {
            raw_sql(*sql).execute(&mut *conn).await?;
        }
        // A cached statement would name types that no longer exist.
        Ok(conn.close().await?)
    }

    pub(super) async fn remove(self, server: &PgConnectOptions) -> Result {
        self.pool.close().await;
        on_server(server, format!("DROP DATABASE {} WITH (FORCE)", self.name)).await
    }
}

async fn on_server(server: &PgConnectOptions, sql: String) -> Result {
    let mut conn = PgConnection::connect_with(server).await?;
    raw_sql(AssertSqlSafe(sql)).execute(&mut conn).await?;
    Ok(conn.close().await?)
}
