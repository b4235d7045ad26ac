//! Errors of the store.

use std::error::Error;

use tercet_service_kit::database;

use super::order::{OrderId, OrderState};
use crate::layers::error::Error as Live;

pub type BoxError = Box<dyn Error + Send + Sync>;

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("a query on the order database failed")]
    Database(#[from] sqlx::Error),
    /// A column has a value that is unknown to this program.
    #[error("the row of {table} {id} is invalid")]
    Corrupt {
        table: &'static str,
        id: String,
        #[source]
        source: BoxError,
    },
    /// The order is not in the state that the change requires.
    #[error(
        "order {id} cannot become {}: {}",
        .wanted.as_str(),
        .state.map_or("it does not exist", OrderState::as_str)
    )]
    WrongState {
        id: OrderId,
        /// `None` if the order does not exist.
        state: Option<OrderState>,
        wanted: OrderState,
    },
}

impl StoreError {
    /// The same operation may succeed later.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Database(error) => database::is_transient(error),
            Self::Corrupt { .. } | Self::WrongState { .. } => false,
        }
    }
}

pub(super) fn released(error: Live) -> StoreError {
    let source = match error {
        Live::Corrupt { table, id, source } => return StoreError::Corrupt { table, id, source },
        Live::WrongState { id, state, wanted } => {
            return StoreError::WrongState { id, state, wanted };
        }
        Live::Unavailable(source) | Live::Internal(source) => source,
        other => other.into(),
    };
    StoreError::Database(
        source
            .downcast()
            .map_or_else(sqlx::Error::Decode, |error| *error),
    )
}
