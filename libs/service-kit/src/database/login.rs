//! The service's database URL, which may be rotated.

use secrecy::{ExposeSecret as _, SecretString};
use sqlx::{PgPool, postgres::PgConnectOptions};
use tercet_connect::Secret;
use tercet_statements::solo::Isolation;
use tokio::sync::watch;

use super::{Error, PoolSettings, connect_with, options, session};

pub(crate) struct Login {
    /// The variable of the URL, for errors.
    pub(crate) variable: String,
    pub(crate) url: Secret,
    pub(crate) settings: PoolSettings,
    /// Replaces that of the role and the URL, for a service that shares them with an application.
    pub(crate) search_path: Option<String>,
    pub(crate) application: Option<ApplicationLogin>,
}

/// What follows the login for that application.
pub(crate) struct ApplicationLogin {
    /// Without the settings that the service requires.
    pub(crate) pool: PgPool,
    pub(crate) search_path: Option<String>,
    pub(crate) isolation: watch::Sender<Isolation>,
}

impl Login {
    pub(crate) async fn connect(&self) -> Result<PgPool, Error> {
        let options = self.options(&self.url.get(), self.search_path.as_deref())?;
        let pool = connect_with(options, &self.settings).await;
        pool.map_err(|error| error.explained(&self.variable))
    }

    fn options(
        &self,
        url: &SecretString,
        search_path: Option<&str>,
    ) -> Result<PgConnectOptions, Error> {
        let options = options(url.expose_secret(), &self.settings.application_name)?;
        Ok(match search_path {
            Some(path) => options.options([("search_path", path)]),
            None => options,
        })
    }

    /// Logs in with `url`. If that works, the pool uses it for new connections.
    pub(crate) async fn renew(&self, url: &SecretString, pool: &PgPool) -> Result<(), Error> {
        let options = self.options(url, self.search_path.as_deref())?;
        let session = session::negotiate(options).await;
        let session = session.map_err(|error| error.explained(&self.variable))?;
        pool.set_connect_options(session.options);
        if let Some(it) = &self.application {
            it.pool
                .set_connect_options(self.options(url, it.search_path.as_deref())?);
            it.isolation.send_replace(session.isolation);
        }
        Ok(())
    }
}
