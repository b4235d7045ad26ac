//! The service's database URL, which may be rotated.

use secrecy::{ExposeSecret as _, SecretString};
use sqlx::PgPool;
use tercet_connect::Secret;

use super::{Error, PoolSettings, connect, options, session};

pub(crate) struct Login {
    /// The variable of the URL, for errors.
    pub(crate) variable: String,
    pub(crate) url: Secret,
    pub(crate) settings: PoolSettings,
}

impl Login {
    pub(crate) async fn connect(&self) -> Result<PgPool, Error> {
        let pool = connect(self.url.get().expose_secret(), &self.settings).await;
        pool.map_err(|error| error.explained(&self.variable))
    }

    /// Logs in with `url`. If that works, the pool uses it for new connections.
    pub(super) async fn renew(&self, url: &SecretString, pool: &PgPool) -> Result<(), Error> {
        let options = options(url.expose_secret(), &self.settings.application_name)?;
        let session = session::negotiate(options).await;
        pool.set_connect_options(
            session
                .map_err(|error| error.explained(&self.variable))?
                .options,
        );
        Ok(())
    }
}
