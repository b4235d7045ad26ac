//! Logins that belong to one stack, so that a server never gets one with a known password.
//!
//! The migrations grant rights to roles with fixed names, such as `order_service`. The stack's logins are members of
//! those. A fixed role that is missing is created without the right to log in, and one that exists is not changed.

use std::fmt::Write as _;

use anyhow::Context as _;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tercet_client::service::Service;
use tercet_testbed::postgres::{ServiceDatabase, random_password, url_as};

use crate::Databases;

const KINDS: [&str; 2] = ["owner", "service"];

/// Creates the fixed roles that are missing.
pub(crate) async fn create_roles(server_url: &str) -> anyhow::Result<()> {
    // The lock of `migrations/roles.sql`.
    let mut sql = "SELECT pg_advisory_xact_lock(hashtext('tercet roles'));".to_owned();
    for service in Service::ALL {
        for kind in KINDS {
            write!(
                sql,
                "DO 'BEGIN CREATE ROLE {service}_{kind}; EXCEPTION WHEN duplicate_object THEN END';"
            )?;
        }
    }
    run(server_url, sql)
        .await
        .context("cannot create the roles")
}

/// Creates the two logins for the `database` of `service`.
pub(crate) async fn create(
    server_url: &str,
    service: &str,
    database: &str,
) -> anyhow::Result<ServiceDatabase> {
    let [owner, restricted] = KINDS.map(|kind| login(database, kind));
    let [owner_password, service_password] = [random_password()?, random_password()?];
    // The tables must belong to the fixed role. The timeouts are those of `migrations/roles.sql`, which has the reasons.
    let sql = format!(
        r#"CREATE ROLE "{owner}" LOGIN PASSWORD '{owner_password}' IN ROLE {service}_owner;
           ALTER ROLE "{owner}" SET role = {service}_owner;
           CREATE ROLE "{restricted}" LOGIN PASSWORD '{service_password}' IN ROLE {service}_service;
           ALTER ROLE "{restricted}" SET statement_timeout = '5s';
           ALTER ROLE "{restricted}" SET lock_timeout = '2s';
           ALTER ROLE "{restricted}" SET idle_in_transaction_session_timeout = '5s'"#
    );
    let created = run(server_url, sql).await;
    created.with_context(|| format!("cannot create the logins for {database}"))?;
    Ok(ServiceDatabase {
        owner_url: url_as(server_url, database, &owner, &owner_password)?,
        service_url: url_as(server_url, database, &restricted, &service_password)?,
    })
}

/// Drops the logins of databases that were dropped, if they had any.
pub(crate) async fn drop_all(server_url: &str, databases: &Databases) -> anyhow::Result<()> {
    let logins =
        Service::ALL.map(|service| KINDS.map(|kind| login(&databases[service].name, kind)));
    let sql = format!(
        r#"DROP ROLE IF EXISTS "{}""#,
        logins.as_flattened().join(r#"", ""#)
    );
    run(server_url, sql).await.context("cannot drop the logins")
}

fn login(database: &str, kind: &str) -> String {
    format!("{database}_{kind}")
}

async fn run(server_url: &str, sql: String) -> sqlx::Result<()> {
    let mut server = PgConnection::connect(server_url).await?;
    sqlx::raw_sql(AssertSqlSafe(sql))
        .execute(&mut server)
        .await?;
    server.close().await
}
