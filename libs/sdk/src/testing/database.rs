//! The temporary database of one service.

use sqlx::{
    AssertSqlSafe, Connection as _, PgConnection, PgPool,
    migrate::Migrator,
    postgres::{PgConnectOptions, PgPoolOptions},
    raw_sql,
};
use uuid::Uuid;

use crate::{
    database::{Paths, SCHEMA},
    error::Result,
    schema::LIBRARIES,
};

pub(super) struct Database {
    name: String,
    /// With the libraries' `search_path`.
    pub(super) libraries: PgConnectOptions,
    /// With the application's.
    application: PgConnectOptions,
}

pub(super) fn paths() -> Paths {
    Paths::new(SCHEMA, format!("public, {SCHEMA}"))
}

impl Database {
    pub(super) async fn create(server: &PgConnectOptions) -> Result<Self> {
        let name = format!("tercet_faults_{}", Uuid::now_v7().simple());
        let create = on_server(server, format!("CREATE DATABASE {name}")).await;
        create.map_err(|why| format!("cannot create a temporary database: {why}"))?;
        let options = |path: &str| {
            // The services crash, not the server.
            let settings = [("search_path", path), ("synchronous_commit", "off")];
            server.clone().database(&name).options(settings)
        };
        let paths = paths();
        let (libraries, application) = (options(&paths.libraries), options(&paths.application));
        Ok(Self {
            name,
            libraries,
            application,
        })
    }

    pub(super) async fn add_libraries(&self) -> Result {
        let mut conn = PgConnection::connect_with(&self.libraries).await?;
        let schema = format!("CREATE SCHEMA {SCHEMA}; SET search_path = {SCHEMA}");
        raw_sql(AssertSqlSafe(schema)).execute(&mut conn).await?;
        for sql in LIBRARIES {
            raw_sql(sql).execute(&mut conn).await?;
        }
        Ok(conn.close().await?)
    }

    /// Leaves the author's tables as their migrations create them. The libraries' tables stay.
    ///
    /// Returns a new pool for the author, because a cached statement would name types that no longer exist.
    pub(super) async fn reset(
        &self,
        migrators: &[Migrator],
        migrations: &[&'static str],
    ) -> Result<PgPool> {
        let drop_other_schemas = format!(
            "DO $$ DECLARE name text; BEGIN
                FOR name IN SELECT nspname FROM pg_namespace
                             WHERE nspname !~ '^pg_' AND nspname NOT IN ('information_schema', '{SCHEMA}') LOOP
                    EXECUTE format('DROP SCHEMA %I CASCADE', name);
                END LOOP;
            END $$; CREATE SCHEMA public"
        );
        let mut conn = PgConnection::connect_with(&self.application).await?;
        raw_sql(AssertSqlSafe(drop_other_schemas))
            .execute(&mut conn)
            .await?;
        for migrator in migrators {
            // A session of its own, because a migration may change the settings.
            migrator.run(&self.new_pool()).await?;
        }
        for sql in migrations {
            raw_sql(*sql).execute(&mut conn).await?;
        }
        conn.close().await?;
        Ok(self.new_pool())
    }

    fn new_pool(&self) -> PgPool {
        PgPoolOptions::new().connect_lazy_with(self.application.clone())
    }

    pub(super) async fn remove(self, server: &PgConnectOptions) -> Result {
        on_server(server, format!("DROP DATABASE {} WITH (FORCE)", self.name)).await
    }
}

async fn on_server(server: &PgConnectOptions, sql: String) -> Result {
    let mut conn = PgConnection::connect_with(server).await?;
    raw_sql(AssertSqlSafe(sql)).execute(&mut conn).await?;
    Ok(conn.close().await?)
}
