//! What the saga and its participants say to each other.

use std::fmt;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sqlx::PgTransaction;
use tracing::info;
use uuid::Uuid;

use crate::{crash::crash_point, outbox};

/// Rows and replies store these names, so add new ones and rename none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    Reserve,
    Charge,
    Ship,
    Invoice,
    Refund,
    Release,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// A participant's final answer. An error or a timeout is not an outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Succeeded,
    /// The step has had no effect, and never will.
    Refused(Reason),
}

/// Why an order turns back. `GetOrder` shows it to the customer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Reason {
    UnknownProduct,
    SoldOut,
    CardDeclined,
    ReservationExpired,
    /// The saga has given up a step that had no outcome.
    TimedOut,
    /// A newer participant has sent a reason that this program does not have.
    #[serde(other)]
    Other,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Reply {
    pub saga: Uuid,
    pub step: Step,
    pub outcome: Outcome,
}

impl Reply {
    pub const EVENT: &str = "Reply";

    /// Commits the step's work in `tx` together with this reply.
    pub async fn commit(self, mut tx: PgTransaction<'_>) -> Result<()> {
        // A saga waits for one step at a time, so its replies need no order, and
        // each is an aggregate of its own.
        let aggregate = Uuid::now_v7().to_string();
        let payload = serde_json::to_value(self)?;
        outbox::append(&mut tx, &aggregate, 1, Self::EVENT, &payload).await?;
        crash_point("reply.appended");

        tx.commit().await?;
        crash_point("reply.committed");
        let Self { saga, step, outcome } = self;
        info!(%saga, %step, ?outcome, "reply committed");
        Ok(())
    }
}
