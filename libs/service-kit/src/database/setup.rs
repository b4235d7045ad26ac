//! For a service that shares its database, and must inspect it before it can migrate.

use secrecy::{ExposeSecret as _, SecretString};
use sqlx::migrate::{MigrateError, Migration, Migrator};
use sqlx::postgres::{PgConnectOptions, PgConnection, PgRow};
use sqlx::{AssertSqlSafe, Executor as _, FromRow};
use tercet_statements::is_option_refused;

use super::{Error, Tables, address, connect_once, disconnect, migrations, options};

/// One connection, for the time before the service's pool exists. Each `path` is a `search_path`, as SQL.
#[non_exhaustive]
pub struct Setup {
    connection: PgConnection,
    options: PgConnectOptions,
}

impl Setup {
    /// Connects. An error names `variable` as the source of `url`.
    pub async fn connect(url: &SecretString, variable: &str) -> Result<Self, Error> {
        let options = options(url.expose_secret(), "migrate")?;
        let connection = connect_once(&options).await;
        Ok(Self {
            connection: connection.map_err(|error| error.explained(variable))?,
            options,
        })
    }

    /// The one row of a query.
    pub async fn read<T>(&mut self, sql: &'static str, values: &[&str]) -> Result<T, Error>
    where
        T: for<'r> FromRow<'r, PgRow>,
    {
        let mut query = sqlx::query(sql);
        for value in values {
            query = query.bind(*value);
        }
        let row = query.fetch_one(&mut self.connection).await;
        row.and_then(|row| T::from_row(&row))
            .map_err(|error| self.failed(error.into()))
    }

    /// Runs the statements that a query returns, in a transaction that excludes other migrators.
    pub async fn run_generated(
        &mut self,
        path: Option<&str>,
        sql: &'static str,
        values: &[&str],
    ) -> Result<(), Error> {
        let result = run_generated(&mut self.connection, path, sql, values).await;
        result.map_err(|error| self.failed(error))
    }

    /// Like [`migrate`](super::migrate), with the history in `tables`.
    pub async fn migrate(
        &mut self,
        path: Option<&str>,
        tables: &Tables,
        scripts: Vec<Migration>,
    ) -> Result<(), Error> {
        // For a migration outside a transaction, which sqlx applies.
        let mut migrator = Migrator::with_migrations(scripts);
        migrator.dangerous_set_table_name(tables.migrations.clone());
        migrator.set_ignore_missing(true);
        let address = address(&self.options);
        migrations::run_in(&mut self.connection, &migrator, tables, path, &address).await
    }

    /// Whether a new connection gets `path` as a startup option. A connection pooler refuses or ignores it.
    pub async fn accepts_path(&mut self, path: &str) -> Result<bool, Error> {
        let options = self.options.clone().options([("search_path", path)]);
        let connection = match connect_once(&options).await {
            Ok(connection) => connection,
            Err(Error::Connect { source, .. }) if is_option_refused(&source) => return Ok(false),
            Err(error) => return Err(error),
        };
        let mut other = Self {
            connection,
            options,
        };
        let sql = "SELECT current_setting('search_path') = $1";
        let (is_set,): (bool,) = other.read(sql, &[path]).await?;
        other.close().await;
        Ok(is_set)
    }

    /// The error [`Error::Unusable`] for this database.
    pub fn unusable(&self, reason: String) -> Error {
        let address = address(&self.options);
        Error::Unusable { address, reason }
    }

    /// Closes the connection.
    pub async fn close(self) {
        disconnect(self.connection).await;
    }

    fn failed(&self, error: MigrateError) -> Error {
        migrations::failed(error, &address(&self.options))
    }
}

/// Without the password.
impl std::fmt::Debug for Setup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&address(&self.options))
    }
}

async fn run_generated(
    connection: &mut PgConnection,
    path: Option<&str>,
    sql: &'static str,
    values: &[&str],
) -> Result<(), MigrateError> {
    let mut transaction = migrations::begin_locked(connection, path).await?;
    let mut query = sqlx::query_scalar(sql);
    for value in values {
        query = query.bind(*value);
    }
    let statements: Vec<String> = query.fetch_all(&mut *transaction).await?;
    for statement in statements {
        transaction.execute(AssertSqlSafe(statement)).await?;
    }
    Ok(transaction.commit().await?)
}
