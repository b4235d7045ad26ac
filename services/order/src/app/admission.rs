//! Under overload, a new order is refused before anything is stored. A repeated call is not a new order.

use std::sync::Arc;

use sqlx::PgPool;
use tercet_batching::{Batch, Batcher, Job, Limits};
use tercet_idempotency::{Claim, Key, are_known};
use tercet_saga_postgres::Admission;
use tokio::sync::Semaphore;

use super::App;
use crate::error::Error;

/// Fewer than the server's default limit of calls in progress, which leaves room for reads, cancels and operators.
const LOOKUPS_MAX: usize = 192;

impl App {
    /// The permit of the order's saga. `None` for a repeat under overload, which starts no saga.
    pub(super) async fn admit(&self, claim: &Claim) -> Result<Option<Admission>, Error> {
        match self.engine.admit() {
            Ok(admission) => Ok(Some(admission)),
            Err(_) if self.repeats.contains(claim).await? => Ok(None),
            Err(overloaded) => Err(Error::Overloaded(overloaded)),
        }
    }
}

/// Looks up the keys of refused calls, with one statement for all that arrive together.
#[derive(Clone, Debug)]
pub(super) struct Repeats {
    lookups: Batcher<Lookup>,
    permits: Arc<Semaphore>,
}

impl Repeats {
    pub(super) fn new(pool: PgPool) -> Self {
        Self {
            lookups: Batcher::new(Lookup(pool), Limits::default()),
            permits: Arc::new(Semaphore::new(LOOKUPS_MAX)),
        }
    }

    /// `false` also if too many lookups wait already.
    async fn contains(&self, claim: &Claim) -> Result<bool, Error> {
        let Ok(_permit) = self.permits.try_acquire() else {
            return Ok(false);
        };
        Ok(self.lookups.submit(claim.clone()).await?)
    }
}

struct Lookup(PgPool);

impl Batch for Lookup {
    type Item = Claim;
    type Key = Key;
    type Output = bool;
    type Error = Error;

    fn key(&self, claim: &Claim) -> Key {
        claim.key.clone()
    }

    async fn run(&self, jobs: &[Job<Claim>]) -> Result<Vec<bool>, Error> {
        let claims: Vec<&Claim> = jobs.iter().map(|job| &job.item).collect();
        Ok(are_known(&mut *self.0.acquire().await?, &claims).await?)
    }
}
