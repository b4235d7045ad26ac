//! The two kinds of transactions in which the engine advances sagas.
//!
//! Usually sagas share one. A local step that is an application's code refuses that with [`Error::NotAlone`], and its
//! saga is then advanced again in a transaction of its own.

use std::time::Duration;

use sqlx::{Postgres, Transaction};
use tercet_crash_point::commit;
use tercet_statements::solo::is_conflict;

use super::advance::Transitions;
use crate::error::Error;

/// In a batch, one locked saga must not delay the others for long.
const LOCK_TIMEOUT: Duration = Duration::from_millis(50);
/// An application's code may keep a saga locked for minutes, and those that wait for it would take the whole pool.
const LOCK_TIMEOUT_BESIDE_APPLICATION: Duration = Duration::from_secs(1);

pub(crate) type Tx = Transaction<'static, Postgres>;

#[derive(Clone, Copy)]
pub(crate) enum Sharing {
    /// By this number of sagas, which may be one.
    Batch(usize),
    Alone,
}

impl Transitions {
    /// Runs `work`, and commits at the crash point `name` unless it has failed.
    pub(crate) async fn commit<T, F: Future<Output = (Result<T, Error>, Tx)>>(
        &self,
        name: &'static str,
        sharing: Sharing,
        work: &impl Fn(Tx) -> F,
    ) -> Result<T, Error> {
        let (callers, lock_timeout) = match (sharing, &self.solo) {
            (Sharing::Alone, Some(solo)) => {
                return Box::pin(solo.commit(name, work, |error: &Error| is_conflict(error))).await;
            }
            (Sharing::Alone, None) => (1, LOCK_TIMEOUT),
            (Sharing::Batch(1), Some(_)) => (2, LOCK_TIMEOUT_BESIDE_APPLICATION),
            (Sharing::Batch(sagas), _) => (sagas, LOCK_TIMEOUT),
        };
        let (result, tx) = work(self.batches.begin(callers, lock_timeout).await?).await;
        commit(name, tx, result).await
    }
}
