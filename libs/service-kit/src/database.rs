//! PostgreSQL: connection pool, migrations, transient errors.

mod health;
mod login;
mod migrations;
mod probe;
mod requirements;
mod session;
mod setup;

use std::time::Duration;

use include_dir::{Dir, File};
use sqlx::migrate::{MigrateError, Migration, MigrationType, Migrator};
use sqlx::postgres::{PgConnectOptions, PgConnection, PgPool, PgPoolOptions};
use sqlx::{ConnectOptions, Connection, SqlStr};
use tercet_connect::postgres;
pub use tercet_postgres_check::compatibility::Tables;
pub use tercet_statements::{begin_for, is_transient};

pub(crate) use health::DatabaseHealth;
pub(crate) use login::{ApplicationLogin, Login};
pub(crate) use migrations::missing_migration;
pub(crate) use probe::DatabaseProbe;
pub(crate) use requirements::{RequirementsCheck, runs_trials};
pub use setup::Setup;

/// The kernel would wait minutes for an unreachable host.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(3);
/// Limits how long a connection may stay on a server that a failover has demoted: it answers pings, but rejects
/// writes (25006).
const CONNECTION_LIFETIME: Duration = Duration::from_mins(5);
/// A connection that was idle for longer may be half-open. A ping before every use would cost a round trip.
const PING_AFTER_IDLE: Duration = Duration::from_secs(10);
/// sqlx sets no TCP keepalive, so the ping of a half-open connection would hang.
const PING_TIMEOUT: Duration = Duration::from_millis(500);

/// The settings of a connection pool.
#[derive(Debug, Clone)]
pub struct PoolSettings {
    /// Shown in `pg_stat_activity`.
    pub application_name: String,
    /// The maximum number of connections.
    pub connections_max: u32,
}

/// Whether a service migrates its schema at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum MigrateMode {
    /// Migrate, then run.
    #[default]
    Auto,
    /// Migrate, then exit.
    Only,
    /// Run without migrating; wait until the migrations are applied.
    Off,
}

/// Why the database cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Not a PostgreSQL URL. It is not shown, because it may contain a password.
    #[error("the database URL is not valid")]
    Url(#[source] sqlx::Error),
    /// The server does not respond, or refuses the connection.
    #[error("cannot connect to PostgreSQL at {address}")]
    Connect {
        /// Host, port and database.
        address: String,
        /// The last error.
        #[source]
        source: sqlx::Error,
    },
    /// A certificate, a credential or a setting of the session was refused.
    #[error("cannot connect to PostgreSQL at {address}: {reason}")]
    Refused {
        /// Host, port and database.
        address: String,
        /// The refusal, and the setting to check.
        reason: String,
    },
    /// A newer version has migrated the database, and its schema does not support this program.
    #[error(
        "the schema of {address} does not support this program: it needs migration {version}, \
         which this program does not have; run a newer version, or restore a backup from before that migration"
    )]
    SchemaNewer {
        /// Host, port and database.
        address: String,
        /// The migration that a program must have.
        version: i64,
    },
    /// A migration failed, or an applied one was changed afterwards.
    #[error("cannot migrate {address}")]
    Migrate {
        /// Host, port and database.
        address: String,
        /// The cause.
        #[source]
        source: MigrateError,
    },
    /// An administrator must change something first.
    #[error("cannot use {address}: {reason}")]
    Unusable {
        /// Host, port and database.
        address: String,
        /// The cause and the remedy.
        reason: String,
    },
}

impl Error {
    /// Names `variable` if a certificate or credential was refused.
    pub(crate) fn explained(self, variable: &str) -> Self {
        if let Self::Connect { address, source } = &self
            && let Some(reason) = postgres::refusal(source, variable)
        {
            return Self::Refused {
                address: address.clone(),
                reason,
            };
        }
        self
    }

    /// Whether a retry may help, because the server may become available. It does not help against a wrong
    /// password, a missing database or a failed migration.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Connect { source, .. }
            | Self::Migrate {
                source: MigrateError::Execute(source) | MigrateError::ExecuteMigration(source, _),
                ..
            } => is_outage(source),
            Self::Url(_)
            | Self::Refused { .. }
            | Self::Unusable { .. }
            | Self::SchemaNewer { .. }
            | Self::Migrate { .. } => false,
        }
    }
}

/// The server is unreachable, starting, out of connections, shutting down, or read-only as during a failover.
fn is_outage(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Io(_) | sqlx::Error::Protocol(_) => true,
        sqlx::Error::Database(database) => database.code().is_some_and(|code| {
            let outages = ["08", "25006", "40", "53", "55", "57", "58"];
            outages.iter().any(|it| code.starts_with(it))
        }),
        _ => false,
    }
}

/// Checks that a connection can be made, and returns a pool. Its transactions are READ COMMITTED whatever the
/// server's default is, and it stays below the connection limits of the role and the database.
///
/// # Errors
/// The URL is not valid, or no connection can be made.
pub async fn connect(url: &str, settings: &PoolSettings) -> Result<PgPool, Error> {
    connect_with(options(url, &settings.application_name)?, settings).await
}

async fn connect_with(options: PgConnectOptions, settings: &PoolSettings) -> Result<PgPool, Error> {
    // Not the pool's own: it would wait for a server that is down, without saying why.
    let session = session::negotiate(options).await?;
    Ok(PgPoolOptions::new()
        .max_connections(session.pool_size(settings.connections_max))
        .acquire_timeout(ACQUIRE_TIMEOUT)
        .max_lifetime(CONNECTION_LIFETIME)
        .test_before_acquire(false)
        .before_acquire(|connection, meta| {
            Box::pin(async move {
                if meta.idle_for < PING_AFTER_IDLE {
                    return Ok(true);
                }
                let ping = tokio::time::timeout(PING_TIMEOUT, connection.ping()).await;
                Ok(matches!(ping, Ok(Ok(()))))
            })
        })
        .connect_lazy_with(session.options))
}

/// Returns the migrations in a folder that is built into the program, each in a file `NNNN_description.sql`.
///
/// It reads the folder by the rules of `sqlx::migrate!`, without its cost: that macro compiles all of sqlx a second
/// time, for the build machine. So it ignores subfolders and files that do not end in `.sql`, takes `.up.sql` and
/// `.down.sql` for the halves of a reversible migration, and runs a file that begins with `-- no-transaction` outside
/// a transaction.
///
/// # Panics
/// A `.sql` file has another name, such as `0032-x.sql`, or is not UTF-8. The macro would fail the build for it.
#[expect(
    clippy::panic,
    reason = "the folder is part of the program, which must not run without one of its migrations"
)]
pub fn embedded_migrations(folder: &Dir<'static>) -> Migrator {
    let migrations = folder.files().filter_map(|file| {
        let name = file.path().file_name()?.to_string_lossy();
        // The case matters, as in sqlx.
        if !name.ends_with(MigrationType::Simple.suffix()) {
            return None;
        }
        match parse_migration(&name, file) {
            Ok(migration) => Some(migration),
            Err(problem) => panic!("cannot use the migration {name:?}: {problem}"),
        }
    });
    Migrator::with_migrations(migrations.collect())
}

/// Reads a `.sql` file as sqlx does. The error says what is wrong with the file.
fn parse_migration(name: &str, file: &'static File<'static>) -> Result<Migration, &'static str> {
    const BAD_NAME: &str = "name it NUMBER_DESCRIPTION.sql, such as 0001_create_orders.sql";
    let (version, rest) = name.split_once('_').ok_or(BAD_NAME)?;
    let version: i64 = version.parse().map_err(|_| BAD_NAME)?;
    let migration_type = MigrationType::from_filename(rest);
    let description = rest.trim_end_matches(migration_type.suffix());
    let sql = file.contents_utf8().ok_or("save it as UTF-8")?;
    Ok(Migration::new(
        version,
        description.replace('_', " ").into(),
        migration_type,
        SqlStr::from_static(sql),
        sql.starts_with("-- no-transaction"),
    ))
}

/// Migrates the schema on a separate connection, which is closed afterwards: so the process does not keep the owner's
/// permissions. A migration that would block a table for long fails with a [transient](Error::is_transient) error.
///
/// A newer schema is accepted if it [supports](tercet_postgres_check::compatibility) `migrator`.
///
/// With [`MigrateMode::Off`] it does nothing.
///
/// # Errors
/// No connection can be made, the schema does not support `migrator`, or a migration failed.
pub async fn migrate(url: &str, migrator: &Migrator, mode: MigrateMode) -> Result<(), Error> {
    if mode == MigrateMode::Off {
        return Ok(());
    }
    let options = options(url, "migrate")?;
    let mut connection = connect_once(&options).await?;
    let database = address(&options);
    tracing::info!(database, "applying missing migrations");
    let result = migrations::run(&mut connection, migrator, &database).await;
    // After a failure, too: a migration outside a transaction leaves its lock in the session.
    disconnect(connection).await;
    result
}

/// Makes one connection, or returns the reason why it cannot.
pub(crate) async fn connect_once(options: &PgConnectOptions) -> Result<PgConnection, Error> {
    let connected = tokio::time::timeout(CONNECT_TIMEOUT, options.connect()).await;
    let timed_out = |_elapsed| {
        let reason = format!("no answer within {CONNECT_TIMEOUT:?}");
        Err(std::io::Error::new(std::io::ErrorKind::TimedOut, reason).into())
    };
    connected
        .unwrap_or_else(timed_out)
        .map_err(|source| Error::Connect {
            address: address(options),
            source,
        })
}

async fn disconnect(connection: PgConnection) {
    if let Err(error) = connection.close().await {
        tracing::debug!(%error, "connection was not closed cleanly");
    }
}

fn options(url: &str, application_name: &str) -> Result<PgConnectOptions, Error> {
    let options = postgres::options(url).map_err(|error| Error::Url(sqlx::Error::config(error)))?;
    Ok(options.application_name(application_name))
}

/// Whether the database's encoding lacks a character.
pub(crate) fn is_untranslatable(error: &(dyn std::error::Error + 'static)) -> bool {
    crate::work::sqlstate(error).as_deref() == Some("22P05")
}

/// Without user and password, so that it can be logged.
fn address(options: &PgConnectOptions) -> String {
    let database = options.get_database().unwrap_or_default();
    format!("{}:{}/{database}", options.get_host(), options.get_port())
}
