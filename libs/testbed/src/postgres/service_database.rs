use std::net::SocketAddr;
use std::str::FromStr;

use anyhow::Context;
use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};

/// The file that deployments use, too.
pub(super) const ROLES: &str = include_str!(concat!("../../", env!("ROLES")));

/// The URLs of one service's database.
#[derive(Debug, Clone)]
pub struct ServiceDatabase {
    /// For migrations, with the owner's role.
    pub owner_url: String,
    /// For the running service, with the restricted role.
    pub service_url: String,
}

/// Creates the roles of all services, unless they exist.
///
/// # Errors
/// The server is unreachable, or `server_url` has no superuser.
pub async fn create_roles(server_url: &str) -> anyhow::Result<()> {
    let mut connection = connect(server_url).await?;
    sqlx::raw_sql(ROLES)
        .execute(&mut connection)
        .await
        .context("cannot create the roles")?;
    connection.close().await?;
    Ok(())
}

/// Creates `database` for `service` (`order`, `payment`, `inventory`). `{service}_owner` owns it, and only
/// `{service}_service` can connect besides. The roles must exist.
///
/// # Errors
/// The server is unreachable, a role is missing, or the database exists.
pub async fn create_service_database(
    server_url: &str,
    service: &str,
    database: &str,
) -> anyhow::Result<ServiceDatabase> {
    let mut connection = connect(server_url).await?;
    let sql = format!(r#"CREATE DATABASE "{database}" OWNER "{service}_owner""#);
    sqlx::query(AssertSqlSafe(sql))
        .execute(&mut connection)
        .await
        .with_context(|| format!("cannot create database {database}"))?;
    restrict(&mut connection, service, database).await?;
    connection.close().await?;
    Ok(ServiceDatabase {
        owner_url: url_of(server_url, database, Some(&format!("{service}_owner")))?,
        service_url: url_of(server_url, database, Some(&format!("{service}_service")))?,
    })
}

/// Replaces the database `to` of `service` with a copy of `from`, to simulate a backup or its restore. All sessions of
/// both databases are terminated.
///
/// # Errors
/// The server is unreachable, or there is no database `from`.
pub async fn copy_service_database(
    server_url: &str,
    service: &str,
    from: &str,
    to: &str,
) -> anyhow::Result<()> {
    let mut connection = connect(server_url).await?;
    // One copy at a time: each disables connections to the database, and enables them again.
    sqlx::query("SELECT pg_advisory_lock(hashtextextended($1, 0))")
        .bind(from)
        .execute(&mut connection)
        .await?;
    // A database with sessions cannot be copied, and services reconnect within milliseconds.
    let allow_connections =
        |allow: bool| format!(r#"ALTER DATABASE "{from}" ALLOW_CONNECTIONS {allow}"#);
    let copied = async {
        for sql in [
            allow_connections(false),
            format!(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{from}'"
            ),
            format!(r#"DROP DATABASE IF EXISTS "{to}" WITH (FORCE)"#),
            format!(r#"CREATE DATABASE "{to}" TEMPLATE "{from}" OWNER "{service}_owner""#),
        ] {
            sqlx::query(AssertSqlSafe(sql))
                .execute(&mut connection)
                .await?;
        }
        anyhow::Ok(())
    }
    .await;
    sqlx::query(AssertSqlSafe(allow_connections(true)))
        .execute(&mut connection)
        .await?;
    copied.with_context(|| format!("cannot copy database {from} to {to}"))?;
    restrict(&mut connection, service, to).await?;
    connection.close().await?;
    Ok(())
}

/// Lets only the service's own roles connect. Not part of a template, because CREATE DATABASE does not copy permissions
/// on the database itself.
pub(super) async fn restrict(
    connection: &mut PgConnection,
    service: &str,
    database: &str,
) -> anyhow::Result<()> {
    let sql = format!(
        r#"REVOKE ALL ON DATABASE "{database}" FROM PUBLIC;
           GRANT CONNECT ON DATABASE "{database}" TO "{service}_owner", "{service}_service""#
    );
    sqlx::raw_sql(AssertSqlSafe(sql))
        .execute(connection)
        .await?;
    Ok(())
}

pub(super) async fn connect(url: &str) -> anyhow::Result<PgConnection> {
    PgConnection::connect(url)
        .await
        .with_context(|| format!("cannot connect to {url}"))
}

/// The server's `host:port`.
pub fn address_of(url: &str) -> String {
    let options = PgConnectOptions::from_str(url).unwrap();
    format!("{}:{}", options.get_host(), options.get_port())
}

/// `url` with another server address, for example that of a
/// [`NetworkProxy`](crate::network_proxy::NetworkProxy).
pub fn url_at(url: &str, address: SocketAddr) -> String {
    let options = PgConnectOptions::from_str(url).unwrap();
    let options = options.host(&address.ip().to_string()).port(address.port());
    portable_url(&options)
}

/// `server_url` with another database and optionally another role, whose password is its name.
///
/// # Errors
/// `server_url` is not a PostgreSQL URL.
pub fn url_of(server_url: &str, database: &str, role: Option<&str>) -> anyhow::Result<String> {
    match role {
        Some(role) => url_as(server_url, database, role, role),
        None => Ok(portable_url(
            &PgConnectOptions::from_str(server_url)?.database(database),
        )),
    }
}

/// `server_url` with another database and another login.
///
/// # Errors
/// `server_url` is not a PostgreSQL URL.
pub fn url_as(
    server_url: &str,
    database: &str,
    role: &str,
    password: &str,
) -> anyhow::Result<String> {
    let options = PgConnectOptions::from_str(server_url)?.database(database);
    Ok(portable_url(&options.username(role).password(password)))
}

/// sqlx adds a parameter for which libpq, and so psql, refuses the whole URL. It stays only if it is not the default.
fn portable_url(options: &PgConnectOptions) -> String {
    // It also puts "file: " before the path of a certificate.
    let url = options.to_url_lossy().as_str().replace("=file%3A+", "=");
    url.split('&')
        .filter(|it| *it != "statement-cache-capacity=100")
        .collect::<Vec<_>>()
        .join("&")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_gets_no_parameter_that_libpq_refuses() {
        for query in [
            "sslmode=require",
            "sslmode=verify-full&sslrootcert=ca.pem",
            "sslmode=require&statement-cache-capacity=0",
        ] {
            let url = url_of(&format!("postgres://u:p@h:1/a?{query}"), "b", None).unwrap();
            assert_eq!(url, format!("postgres://u:p@h:1/b?{query}"));
            let moved = url_at(&url, "127.0.0.1:2".parse().unwrap());
            assert_eq!(moved, format!("postgres://u:p@127.0.0.1:2/b?{query}"));
        }
    }
}
