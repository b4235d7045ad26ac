//! A saga with its data and its results.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde_json::Value;
use sqlx::PgPool;
use tercet_saga::Failure;
use tercet_saga_postgres::admin::{self, SagaView};

use crate::{command::Results, error::Result};

/// A report on a live or finished saga, from [`Running::report`](crate::Running::report).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// The saga's ids, its status and its present step.
    pub saga: SagaView,
    /// Why the saga compensated, if it did. After a refusal, this has the handler's reason and message.
    pub failure: Option<Failure>,
    /// Why the saga is stuck, if it is: the reason and its text, such as the message of a refusal after the pivot.
    pub stuck_cause: Option<String>,
    /// The last error of each step's handler or undo, by the step's name.
    pub last_errors: BTreeMap<String, String>,
    data: Value,
    /// The results of the saga's steps.
    pub results: Results,
}

impl Report {
    pub(crate) async fn read(pool: &PgPool, saga: SagaView) -> Result<Self> {
        let details = admin::details(&mut *pool.acquire().await?, saga.saga_id).await?;
        Ok(Self {
            saga,
            failure: details.failure,
            stuck_cause: details.stuck_cause,
            last_errors: details.last_errors,
            data: details.data,
            results: Results(details.results),
        })
    }

    /// Returns the saga's data.
    ///
    /// # Errors
    /// Fails if the data cannot be read as a `T`.
    pub fn data<T: DeserializeOwned>(&self) -> Result<T> {
        Ok(T::deserialize(&self.data)?)
    }
}
