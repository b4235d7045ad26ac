//! Why the service does not start.

use tercet_connect::Invalid;
use tercet_saga::DefinitionError;
use tercet_service_kit::database;

use crate::error::Error;

#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    #[error("cannot use the database")]
    Database(#[from] database::Error),
    #[error("cannot listen")]
    Listen(#[from] std::io::Error),
    #[error("cannot create the outbox relay")]
    Outbox(#[from] tercet_outbox::Error),
    #[error("invalid saga definition or timing")]
    Saga(#[from] DefinitionError),
    #[error("cannot start the saga engine")]
    Sagas(#[from] tercet_saga_postgres::Error),
    #[error("cannot insert the demo products")]
    Seed(#[source] Error),
    #[error("cannot register the webhooks")]
    Webhooks(#[source] Error),
    #[error(transparent)]
    Setting(#[from] Invalid),
}
