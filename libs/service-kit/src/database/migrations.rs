//! Migrates a schema while other instances use it, and checks that a schema supports this program.
//!
//! Each migration has a transaction of its own, and no lock or setting outlives it. So it also works through a
//! connection pooler in transaction mode.

use sqlx::migrate::{Migrate as _, MigrateError, Migration, Migrator};
use sqlx::postgres::{PgConnection, PgPool, PgTransaction};
use sqlx::{AssertSqlSafe, Connection as _, Executor as _};
use tercet_postgres_check::compatibility::{self, History, Schema, Tables};

use super::{Error, address, connect_once, disconnect, is_untranslatable};

/// What another migrator has committed during the wait for the lock must be visible. A backslash in a migration's string
/// is no escape.
const BEGIN: &str =
    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL standard_conforming_strings = on";
/// Takes the session's advisory locks again, for the transaction.
const RELOCK: &str =
    "SELECT pg_advisory_xact_lock(classid::bigint << 32 | objid::bigint) FROM pg_locks
    WHERE locktype = 'advisory' AND objsubid = 1 AND pid = pg_backend_pid()";
/// All statements on a table queue behind a migration that waits for it. This is far below the `lock_timeout` of the
/// services, and below `deadlock_timeout`, so the migration fails and not an order. That error is transient.
const LOCK_TIMEOUT: &str = "SET LOCAL lock_timeout = '200ms'";

/// Applies the migrations that are missing.
pub(super) async fn run(
    connection: &mut PgConnection,
    migrator: &Migrator,
    address: &str,
) -> Result<(), Error> {
    if !is_standard(migrator) {
        // With `run`, the compiler cannot prove that the callers' futures are `Send`.
        let result = migrator.run_direct(None, connection, false).await;
        return result.map_err(|error| failed(error, address));
    }
    run_in(connection, migrator, &Tables::default(), None, address).await
}

/// [`run`] with the history in `tables`, and with this `search_path`.
pub(super) async fn run_in(
    connection: &mut PgConnection,
    migrator: &Migrator,
    tables: &Tables,
    path: Option<&str>,
    address: &str,
) -> Result<(), Error> {
    let schema = apply_all(connection, migrator, tables, path).await;
    if let Some(schema) = schema.map_err(|error| failed(error, address))? {
        accept(schema, address)?;
    }
    Ok(())
}

/// For a program that does not migrate: the first of its migrations that the schema lacks.
///
/// A schema without a readable history is accepted: other tools may have applied the migrations.
///
/// # Errors
/// The schema does not support the program, or the database is unavailable.
pub(crate) async fn missing_migration(
    pool: &PgPool,
    migrator: &Migrator,
) -> Result<Option<i64>, Error> {
    if !is_standard(migrator) {
        return Ok(None);
    }
    let options = pool.connect_options();
    let mut connection = connect_once(&options).await?;
    let schema = read(&mut connection, migrator, &Tables::default()).await;
    disconnect(connection).await;
    let address = address(&options);
    match schema {
        Ok(None) => Ok(None),
        Ok(Some(Schema::Older(version))) => Ok(Some(version)),
        Ok(Some(schema)) => accept(schema, &address).map(|()| None),
        Err(source) => Err(Error::Connect { address, source }),
    }
}

/// Other migrators are left to sqlx, with its rules.
fn is_standard(migrator: &Migrator) -> bool {
    migrator.table_name == Migrator::DEFAULT.table_name
        && migrator.create_schemas.is_empty()
        && !migrator.ignore_missing
        && migrator.iter().next().is_some()
}

async fn apply_all(
    connection: &mut PgConnection,
    migrator: &Migrator,
    tables: &Tables,
    path: Option<&str>,
) -> Result<Option<Schema>, MigrateError> {
    let mut transaction = begin_locked(connection, path).await?;
    let table = &tables.migrations;
    transaction.ensure_migrations_table(table).await?;
    tables.prepare(&mut transaction).await?;
    transaction.commit().await?;
    loop {
        let mut transaction = begin_locked(connection, path).await?;
        let schema = read(&mut transaction, migrator, tables).await?;
        let is_next = |it: &&Migration| schema == Some(Schema::Older(it.version));
        let Some(next) = forward(migrator).find(is_next) else {
            transaction.rollback().await?;
            return Ok(schema);
        };
        tables
            .record(&mut transaction, next.version, next.sql.as_str())
            .await?;
        if next.no_tx {
            if let Some(path) = path {
                let set = AssertSqlSafe(format!("SET search_path = {path}"));
                transaction.execute(set).await?;
            }
            transaction.commit().await?;
            migrator
                .run_direct(Some(next.version), &mut *connection, false)
                .await?;
        } else {
            transaction.apply(table, next).await?;
            transaction.commit().await?;
        }
    }
}

/// Begins a transaction that excludes other migrators. sqlx's own lock belongs to the session, and its key is
/// private: so it is taken, taken again for the transaction, and released.
pub(super) async fn begin_locked<'a>(
    connection: &'a mut PgConnection,
    path: Option<&str>,
) -> Result<PgTransaction<'a>, MigrateError> {
    let mut transaction = connection.begin_with(BEGIN).await?;
    if let Some(path) = path {
        // An application's migrator has the same lock. A long wait would deadlock with its CREATE INDEX CONCURRENTLY.
        let set = format!("SET LOCAL search_path = {path}; {LOCK_TIMEOUT}");
        transaction.execute(AssertSqlSafe(set)).await?;
    }
    transaction.lock().await?;
    transaction.execute(RELOCK).await?;
    transaction.unlock().await?;
    transaction.execute(LOCK_TIMEOUT).await?;
    Ok(transaction)
}

async fn read(
    connection: &mut PgConnection,
    migrator: &Migrator,
    tables: &Tables,
) -> sqlx::Result<Option<Schema>> {
    let History::Applied(applied) = tables.applied(connection).await? else {
        return Ok(None);
    };
    let known: Vec<_> = forward(migrator)
        .map(|it| (it.version, &*it.checksum))
        .collect();
    let first = *tables.versions.start();
    Ok(Some(compatibility::compare_from(first, &applied, &known)))
}

fn forward(migrator: &Migrator) -> impl Iterator<Item = &Migration> {
    migrator
        .iter()
        .filter(|it| !it.migration_type.is_down_migration())
}

fn accept(schema: Schema, address: &str) -> Result<(), Error> {
    match schema {
        Schema::Unsupported(version) => {
            return Err(failed(MigrateError::VersionMissing(version), address));
        }
        Schema::Changed(version) => {
            return Err(failed(MigrateError::VersionMismatch(version), address));
        }
        Schema::Newer(version) => {
            tracing::info!(
                address,
                version,
                "schema is newer and supports this program"
            );
        }
        Schema::Same(version) => tracing::info!(address, version, "schema is up to date"),
        Schema::Older(_) => {}
    }
    Ok(())
}

pub(super) fn failed(error: MigrateError, address: &str) -> Error {
    let address = address.to_owned();
    match error {
        MigrateError::VersionMissing(version) => Error::SchemaNewer { address, version },
        source if is_untranslatable(&source) => {
            let reason = format!("{source}; the database needs the encoding UTF8");
            Error::Unusable { address, reason }
        }
        source => Error::Migrate { address, source },
    }
}
