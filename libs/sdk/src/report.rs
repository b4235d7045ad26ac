//! How a saga has ended.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde_json::Value;
use sqlx::PgPool;
use tercet_saga::Failure;
use tercet_saga_postgres::admin::{self, SagaView};

use crate::{action::typed, command::Results, error::Result};

/// A saga that is finished or stuck: see [`Running::finished_report`](crate::Running::finished_report).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// Its ids and its status.
    pub saga: SagaView,
    /// Why it was compensated: for a refusal, the handler's reason and message.
    pub failure: Option<Failure>,
    /// If it is stuck: the reason and its text, such as the message of a refusal after the pivot.
    pub stuck_cause: Option<String>,
    /// By step, the last error of its handler or its undo.
    pub last_errors: BTreeMap<String, String>,
    data: Value,
    /// Of its steps.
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

    /// The saga's data.
    ///
    /// # Errors
    /// It is no `T`.
    pub fn data<T: DeserializeOwned>(&self) -> Result<T> {
        Ok(T::deserialize(&self.data)?)
    }

    /// The result of the step with this name, also if it was undone since. `None` if it has returned none.
    ///
    /// # Errors
    /// It is no `T`.
    pub fn result<T: DeserializeOwned>(&self, step: &str) -> Result<Option<T>> {
        typed(self.results.0.get(step))
    }
}
