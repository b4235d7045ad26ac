use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Connection};

use super::service_database::{connect, url_of};

/// A database that is only copied.
#[derive(Debug)]
pub(super) struct Template {
    pub(super) name: String,
}

impl Template {
    /// Returns the template for `content`. If there is none, it is created for `owner` and filled by `fill`.
    ///
    /// Concurrent test processes need it at the same time, so one builds it under an advisory lock, and the others wait.
    /// It is built with another name and renamed at the end, so that an existing template is always complete.
    ///
    /// After an error, drop `admin`: it may still have the lock.
    pub(super) async fn ensure(
        server_url: &str,
        admin: &mut PgConnection,
        label: &str,
        content: &str,
        owner: Option<&str>,
        fill: impl AsyncFnOnce(&mut PgConnection) -> anyhow::Result<()>,
    ) -> anyhow::Result<Self> {
        let hash: String = sqlx::query_scalar("SELECT md5($1)")
            .bind(content)
            .fetch_one(&mut *admin)
            .await?;
        let name = format!("template_{label}_{}", &hash[..12]);

        sqlx::query("SELECT pg_advisory_lock(hashtext($1))")
            .bind(&name)
            .execute(&mut *admin)
            .await?;
        let exists: bool =
            sqlx::query_scalar("SELECT EXISTS (SELECT FROM pg_database WHERE datname = $1)")
                .bind(&name)
                .fetch_one(&mut *admin)
                .await?;
        if !exists {
            build(server_url, admin, &name, owner, fill).await?;
        }
        run(admin, "SELECT pg_advisory_unlock_all()".to_owned()).await?;
        Ok(Self { name })
    }
}

async fn build(
    server_url: &str,
    admin: &mut PgConnection,
    name: &str,
    owner: Option<&str>,
    fill: impl AsyncFnOnce(&mut PgConnection) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let building = format!("{name}_building");
    let owned_by = owner
        .map(|role| format!(r#" OWNER "{role}""#))
        .unwrap_or_default();
    run(
        admin,
        format!(r#"DROP DATABASE IF EXISTS "{building}" WITH (FORCE)"#),
    )
    .await?;
    run(admin, format!(r#"CREATE DATABASE "{building}"{owned_by}"#)).await?;

    let mut connection = connect(&url_of(server_url, &building, owner)?).await?;
    fill(&mut connection).await?;
    connection.close().await?;

    // A template with sessions cannot be copied.
    run(
        admin,
        format!(r#"ALTER DATABASE "{building}" ALLOW_CONNECTIONS false"#),
    )
    .await?;
    // The closed session may still exist for a moment.
    sqlx::query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1")
        .bind(&building)
        .execute(&mut *admin)
        .await?;
    // The server waits up to 5 s for sessions to end.
    run(
        admin,
        format!(r#"ALTER DATABASE "{building}" RENAME TO "{name}""#),
    )
    .await
}

async fn run(connection: &mut PgConnection, sql: String) -> anyhow::Result<()> {
    sqlx::query(AssertSqlSafe(sql)).execute(connection).await?;
    Ok(())
}
