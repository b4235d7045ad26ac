//! Connections with settings of their own, also behind a connection pooler.

use std::{
    fmt::Write as _,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use sqlx::{
    PgPool, Postgres,
    pool::PoolConnection,
    postgres::{PgConnectOptions, PgPoolOptions},
};

use crate::acquire;

/// Names and values.
pub(crate) type Settings = &'static [(&'static str, &'static str)];

const HAS_SETTINGS: &str =
    "SELECT bool_and(source = 'client') FROM pg_settings WHERE name = ANY ($1)";

/// Connections beside a pool, with its present login, and with settings for their whole session. Cheap to clone.
///
/// The settings are startup options, because behind a connection pooler a `SET` would reach the queries of other
/// clients. A pooler drops such options or refuses them. The connections then work without, and
/// [`begin_sql`](Self::begin_sql) has the settings.
#[derive(Debug, Clone)]
pub struct SidePool {
    shared: PgPool,
    own: PgPool,
    settings: Settings,
    state: Arc<State>,
}

#[derive(Debug, Default)]
struct State {
    /// What the latest connection reported.
    has_settings: AtomicBool,
    is_refused: AtomicBool,
    /// What the own options were made from: those of the shared pool, and `is_refused`.
    login: Mutex<Option<(Arc<PgConnectOptions>, bool)>>,
}

impl SidePool {
    /// Connects when it is first used. The `after_connect` of `options` is replaced.
    pub fn new(shared: &PgPool, options: PgPoolOptions, settings: Settings) -> Self {
        let state = Arc::<State>::default();
        let reported = Arc::clone(&state);
        let options = options.after_connect(move |connection, _| {
            let reported = Arc::clone(&reported);
            Box::pin(async move {
                let names: Vec<&str> = settings.iter().map(|it| it.0).collect();
                let has_settings = sqlx::query_scalar(HAS_SETTINGS).bind(names);
                let has_settings: Option<bool> = has_settings.fetch_one(connection).await?;
                reported
                    .has_settings
                    .store(has_settings != Some(false), Relaxed);
                Ok(())
            })
        });
        let own = options.connect_lazy_with(PgConnectOptions::clone(&shared.connect_options()));
        Self {
            shared: shared.clone(),
            own,
            settings,
            state,
        }
    }

    /// One of its connections.
    pub async fn acquire(&self) -> sqlx::Result<PoolConnection<Postgres>> {
        match acquire(self.pool()).await {
            Err(error) if is_option_refused(&error) => {
                self.state.is_refused.store(true, Relaxed);
                acquire(self.pool()).await
            }
            other => other,
        }
    }

    /// For a function that takes a pool. Behind a pooler it works once [`acquire`](Self::acquire) has.
    pub fn pool(&self) -> &PgPool {
        let mut known = self
            .state
            .login
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        // The password may have been rotated.
        let (login, is_refused) = (
            self.shared.connect_options(),
            self.state.is_refused.load(Relaxed),
        );
        if !known
            .as_ref()
            .is_some_and(|it| Arc::ptr_eq(&it.0, &login) && it.1 == is_refused)
        {
            let mut options = PgConnectOptions::clone(&login);
            if !is_refused {
                options = options.options(self.settings.iter().copied());
            }
            self.own.set_connect_options(options);
            *known = Some((login, is_refused));
        }
        &self.own
    }

    /// Whether the latest connection has got the settings. If not, a pooler is in between.
    pub fn has_settings(&self) -> bool {
        self.state.has_settings.load(Relaxed)
    }

    /// `BEGIN`, with a `SET LOCAL` for each setting if the connections lack them.
    pub fn begin_sql(&self) -> String {
        begin_sql(if self.has_settings() {
            &[]
        } else {
            self.settings
        })
    }
}

pub(crate) fn begin_sql(settings: Settings) -> String {
    let mut sql = "BEGIN".to_owned();
    for (name, value) in settings {
        // Writing to a string cannot fail.
        let _ = write!(sql, "; SET LOCAL {name} = '{value}'");
    }
    sql
}

/// Whether a connection has failed because a pooler refuses its startup options. Only the text shows that: poolers
/// have different codes for it, and use the same ones for an outage.
pub fn is_option_refused(error: &sqlx::Error) -> bool {
    let words = ["startup parameter", "command-line options"];
    error
        .as_database_error()
        .is_some_and(|error| words.iter().any(|it| error.message().contains(it)))
}
