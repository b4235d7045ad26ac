//! Builds the service from the released settings.

use std::io;

use tercet_saga::DefinitionError;
use tercet_service_kit::{database, shutdown::Shutdown, startup::Application};

use super::{app, settings::Settings};
use crate::startup::{self, StartError as Live};

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("cannot use the database")]
    Database(#[from] database::Error),
    #[error("cannot listen")]
    Listen(#[from] io::Error),
    #[error("{setting} is not a URL")]
    Url {
        setting: &'static str,
        #[source]
        source: tonic::transport::Error,
    },
    #[error("cannot create the outbox relay")]
    Outbox(#[from] tercet_outbox::Error),
    #[error("invalid saga definition or timing")]
    Saga(#[from] DefinitionError),
    #[error("cannot start the saga engine")]
    Sagas(#[from] tercet_saga_postgres::Error),
    #[error("cannot insert the demo products")]
    Seed(#[from] app::Error),
}

/// Binds the addresses, waits for the database and starts all tasks. `None` after `--migrate=only`, or if
/// the shutdown began first.
pub async fn build(
    settings: &Settings,
    shutdown: Shutdown,
) -> Result<Option<Application>, StartError> {
    let settings = settings.to_live().map_err(io::Error::other)?;
    startup::build(&settings, shutdown)
        .await
        .map_err(|error| match error {
            Live::Database(error) => error.into(),
            Live::Listen(error) => error.into(),
            Live::Outbox(error) => error.into(),
            Live::Saga(error) => error.into(),
            Live::Sagas(error) => error.into(),
            Live::Seed(error) => StartError::Seed(error.into()),
            other => io::Error::other(other).into(),
        })
}
