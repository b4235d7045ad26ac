//! The database's part of the startup: wait for it, migrate it, and keep checking it.

use std::error::Error;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable};
use futures::FutureExt as _;
use secrecy::{ExposeSecret, SecretString};
use sqlx::PgPool;
use sqlx::migrate::Migrator;
use tercet_connect::{Secret, Variables};
use tercet_error_chain::chain;
use tercet_postgres_check::{Requirements, Trial};
use tercet_statements::solo::Isolation;
use tokio::{sync::watch, time::sleep};

use super::{ANY_PREFIX, CHECK_PAUSE, DATABASE, GRPC, Startup};
use crate::admin_http::Readiness;
use crate::database::{
    self, ApplicationLogin, DatabaseHealth, DatabaseProbe, Login, MigrateMode, PoolSettings,
    RequirementsCheck,
};
use crate::shutdown::Shutdown;

const RETRY_PAUSE_MIN: Duration = Duration::from_millis(100);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(2);

/// How a service connects to its database.
#[derive(Debug, Clone)]
pub struct Database {
    /// The URL with the restricted role.
    pub url: SecretString,
    /// The URL with the owner's role, for migrations only.
    pub migrate_url: SecretString,
    /// Whether to migrate the schema.
    pub migrate: MigrateMode,
    /// The settings of the service's pool.
    pub pool: PoolSettings,
}

/// The database of a service that runs inside an application.
#[derive(Debug)]
#[non_exhaustive]
pub struct SharedDatabase {
    /// For the service, with READ COMMITTED.
    pub pool: PgPool,
    /// With the database's own settings. It is `pool` if they are the same.
    pub application: PgPool,
    /// The database's default, as of the latest login.
    pub isolation: watch::Receiver<Isolation>,
}

impl Startup {
    /// Lets [`database`](Self::database) also check, now and every few seconds, that the service can work on it: that
    /// it has what the migrations create and grant, and that these writes succeed. See [`tercet_postgres_check`].
    #[must_use]
    pub fn with_trials(mut self, trials: impl IntoIterator<Item = Trial>) -> Self {
        self.trials = Some(trials.into_iter().collect());
        self
    }

    /// Waits until the database is available and migrated, and returns the service's pool. `None` if the process was
    /// asked to shut down first.
    ///
    /// While the service runs, calls are answered with `UNAVAILABLE` as long as the database is unresponsive.
    ///
    /// # Errors
    /// The database is available, but cannot be used, and waiting would not help.
    pub async fn database(
        &mut self,
        database: &Database,
        migrator: &Migrator,
    ) -> Result<Option<PgPool>, database::Error> {
        let login = self.login(&database.url, database.pool.clone());
        let open = || async {
            migrate(database, migrator, self.prefix).await?;
            login.connect().await
        };
        let Some(pool) = wait_for(open, &self.readiness, &self.shutdown).await? else {
            return Ok(None);
        };
        if database.migrate == MigrateMode::Off && !self.wait_migrated(&pool, migrator).await? {
            return Ok(None);
        }
        let health = DatabaseHealth::new(&pool);
        if let Some(trials) = self.trials.take() {
            let migrations = migrator.iter().map(|it| it.sql.as_str());
            let check = RequirementsCheck {
                requirements: Requirements::new(migrations, trials).runs_trials(self.runs_trials),
                pool: pool.clone(),
                health: health.clone(),
                readiness: self.readiness(),
            };
            let begun = self.shutdown.begun();
            if begun.run_until_cancelled(check.run()).await.is_none() {
                return Ok(None);
            }
            self.spawn_check(check.repeat());
        }
        self.watch_database(&pool, login, health);
        Ok(Some(pool))
    }

    /// Repeats `step` while the database is unavailable. `None` if the process was asked to shut down first.
    ///
    /// # Errors
    /// An error that is not [transient](database::Error::is_transient).
    pub fn wait_for_database<T, F: Future<Output = Result<T, database::Error>>, S: Fn() -> F>(
        &self,
        step: S,
    ) -> impl Future<Output = Result<Option<T>, database::Error>> + use<T, F, S> {
        let (readiness, shutdown) = (self.readiness(), self.shutdown.clone());
        async move { wait_for(step, &readiness, &shutdown).await }
    }

    /// Like [`database`](Self::database), after a [`Setup`](database::Setup) has migrated it. The pool connects with
    /// `search_path`.
    ///
    /// # Errors
    /// The database is available, but refuses the connection.
    pub async fn migrated_database(
        &mut self,
        url: &SecretString,
        settings: PoolSettings,
        search_path: Option<String>,
    ) -> Result<Option<PgPool>, database::Error> {
        let mut login = self.login(url, settings);
        login.search_path = search_path;
        let pool = wait_for(|| login.connect(), &self.readiness, &self.shutdown).await?;
        if let Some(pool) = &pool {
            self.watch_database(pool, login, DatabaseHealth::new(pool));
        }
        Ok(pool)
    }

    /// Like [`migrated_database`](Self::migrated_database), inside an application. `search_paths` are the service's and
    /// the application's. If `url` is from the file `{variable}_FILE`, both pools follow its rotation.
    ///
    /// # Errors
    /// The database is available, but refuses the connection.
    pub async fn shared_database(
        &mut self,
        variable: String,
        url: &SecretString,
        settings: PoolSettings,
        search_paths: Option<(String, String)>,
    ) -> Result<Option<SharedDatabase>, database::Error> {
        let (search_path, application_path) = search_paths.unzip();
        let secret = Secret::of_setting(&Variables::from_env(), &variable, url);
        let mut login = Login {
            variable,
            url: secret,
            settings,
            search_path,
            application: None,
        };
        let Some(pool) = self.wait_for_database(|| login.connect()).boxed().await? else {
            return Ok(None);
        };
        let mut application = pool
            .options()
            .clone()
            .connect_lazy_with((*pool.connect_options()).clone());
        let (sender, isolation) = watch::channel(Isolation::ReadCommitted);
        login.application = Some(ApplicationLogin {
            pool: application.clone(),
            search_path: application_path,
            isolation: sender,
        });
        let renewed = self
            .wait_for_database(|| async { login.renew(&login.url.get(), &pool).await })
            .boxed()
            .await?;
        if login.search_path.is_none() && *isolation.borrow() == Isolation::ReadCommitted {
            application = pool.clone();
        }
        self.watch_database(&pool, login, DatabaseHealth::new(&pool));
        Ok(renewed.map(|()| SharedDatabase {
            pool,
            application,
            isolation,
        }))
    }

    fn login(&self, url: &SecretString, settings: PoolSettings) -> Login {
        let variable = format!("{}_DATABASE_URL", self.prefix);
        Login {
            url: Secret::of_setting(&Variables::from_env(), &variable, url),
            variable,
            settings,
            search_path: None,
            application: None,
        }
    }

    fn watch_database(&mut self, pool: &PgPool, login: Login, health: DatabaseHealth) {
        self.readiness.set(DATABASE, health.fault());
        let probe = DatabaseProbe::new(pool.clone(), login, health.clone());
        self.watch(DATABASE, probe);
        self.database = Some(health);
    }

    /// Waits until another process has applied the migrations. False if this one was asked to shut down first.
    async fn wait_migrated(
        &self,
        pool: &PgPool,
        migrator: &Migrator,
    ) -> Result<bool, database::Error> {
        let (find, begun) = (
            || database::missing_migration(pool, migrator),
            self.shutdown.begun(),
        );
        while let Some(missing) = wait_for(find, &self.readiness, &self.shutdown).await? {
            let Some(version) = missing else {
                return Ok(true);
            };
            let reason = format!(
                "the schema lacks migration {version}; run the service with --migrate=only"
            );
            self.readiness.set(DATABASE, Err(reason));
            begun.run_until_cancelled(sleep(CHECK_PAUSE)).await;
        }
        Ok(false)
    }

    /// Repeats a step of the startup that uses the database, until it succeeds. `/readyz` shows its last error. `None`
    /// if the process was asked to shut down first.
    ///
    /// # Errors
    /// An error that is not transient, while no fault of the database is known that may have caused it.
    // The compiler cannot prove that a future is `Send` if it awaits this one or `wait_for_database` without a box.
    pub fn retry<T, E: Error, F: Future<Output = Result<T, E>>, S: FnMut() -> F>(
        &self,
        step: S,
        is_transient: fn(&E) -> bool,
    ) -> impl Future<Output = Result<Option<T>, E>> + use<T, E, F, S> {
        let (health, readiness) = (self.database.clone(), self.readiness());
        let has_fault = move || health.as_ref().is_some_and(|it| it.fault().is_err());
        let step = step
            .retry(pauses())
            .when(move |error| is_transient(error) || has_fault())
            .notify(move |error, _pause| {
                readiness.set(GRPC, Err(format!("starting: {}", chain(error))));
            });
        let begun = self.shutdown.begun();
        async move { begun.run_until_cancelled(step).await.transpose() }
    }
}

/// For [`MigrateMode::Only`]: binds no addresses, so that it can run beside the service.
///
/// # Errors
/// The database is available, but the migrations fail.
pub async fn migrate_only(
    database: &Database,
    migrator: &Migrator,
    shutdown: &Shutdown,
) -> Result<(), database::Error> {
    let migrated = || migrate(database, migrator, ANY_PREFIX);
    wait_for(migrated, &Readiness::new([]), shutdown).await?;
    Ok(())
}

async fn migrate(
    database: &Database,
    migrator: &Migrator,
    prefix: &str,
) -> Result<(), database::Error> {
    let url = database.migrate_url.expose_secret();
    database::migrate(url, migrator, database.migrate)
        .await
        .map_err(|error| error.explained(&format!("{prefix}_MIGRATE_URL")))
}

/// Retries until it succeeds, the process is asked to shut down (`None`), or a retry would not help.
async fn wait_for<T, F>(
    open: impl Fn() -> F,
    readiness: &Readiness,
    shutdown: &Shutdown,
) -> Result<Option<T>, database::Error>
where
    F: Future<Output = Result<T, database::Error>>,
{
    let opening = open
        .retry(pauses())
        .when(database::Error::is_transient)
        .notify(|error, _pause| readiness.set(DATABASE, Err(chain(error))));
    let begun = shutdown.begun();
    begun.run_until_cancelled(opening).await.transpose()
}

fn pauses() -> ExponentialBuilder {
    ExponentialBuilder::new()
        .with_min_delay(RETRY_PAUSE_MIN)
        .with_max_delay(RETRY_PAUSE_MAX)
        .with_jitter()
        .without_max_times()
}
