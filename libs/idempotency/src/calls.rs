//! Calls that share a transaction, each with its own key and its own result.
//!
//! In a batch, one call may be new, another a repeat, and a third invalid. [`Calls`] keeps their results apart, so that
//! the use case is written for the new ones only:
//!
//! 1. [`Calls::begin`] claims the keys. A repeated call gets its stored response here.
//! 2. [`Calls::validate`] gives each invalid call its error, and releases its key.
//! 3. [`Calls::complete`] sends the work and the responses of the remaining calls in one statement.
//! 4. The caller commits, and returns [`Calls::into_results`].
//!
//! A crash before the commit leaves none of the keys and none of the work. After the commit, a client that repeats its
//! call gets the stored response in step 1.

use std::{fmt, time::Duration};

use sqlx::{PgConnection, types::time::OffsetDateTime};
use tercet_statements::{Results, Statement};

use crate::{
    Begin, Claim, Error,
    claim::{claim_all, complete_with},
    release_all,
};

/// A response that is stored with its key, and the errors that a key can cause.
pub trait StoredResponse: Sized {
    /// The error of a call.
    type Error: From<Error>;

    /// Returns the bytes to store with the key.
    fn to_stored(&self) -> Result<Vec<u8>, Self::Error>;

    /// Rebuilds the response from its stored bytes, for a repeated call.
    fn from_stored(stored: &[u8]) -> Result<Self, Self::Error>;

    /// Returns the error for a call whose key another call is using ([`Begin::InFlight`]).
    fn in_flight() -> Self::Error;

    /// Returns the error for a call whose key was used for another request ([`Begin::Mismatch`]).
    fn mismatch() -> Self::Error;
}

impl Begin {
    /// Returns the result of a call that must not do the work, or `None` if the key was free.
    pub fn into_result<R: StoredResponse>(self) -> Option<Result<R, R::Error>> {
        match self {
            Self::Fresh => None,
            Self::Replay(stored) => Some(R::from_stored(&stored)),
            Self::InFlight => Some(Err(R::in_flight())),
            Self::Mismatch => Some(Err(R::mismatch())),
        }
    }
}

/// Calls that share a transaction. A repeated or invalid one gets its result here, so that the work is written for
/// the [`fresh`](Self::fresh) ones only. Each method runs one statement for all of them.
pub struct Calls<'a, C, R: StoredResponse> {
    /// The calls without a result, each with its index in `results`.
    fresh: Vec<(usize, &'a C)>,
    results: Vec<Option<Result<R, R::Error>>>,
    claimed_at: Option<OffsetDateTime>,
}

impl<'a, C: AsRef<Claim>, R: StoredResponse> Calls<'a, C, R> {
    /// Claims the keys of `calls`, which must all differ. See [`begin_all`](crate::begin_all).
    pub async fn begin(
        conn: &mut PgConnection,
        calls: Vec<&'a C>,
        ttl: Duration,
    ) -> Result<Self, Error> {
        let claims: Vec<&Claim> = calls.iter().map(|call| (*call).as_ref()).collect();
        let (begun, claimed_at) = claim_all(conn, &claims, ttl).await?;
        let results: Vec<_> = begun.into_iter().map(Begin::into_result).collect();
        let calls = calls.into_iter().enumerate().zip(&results);
        let fresh = calls.filter_map(|(call, result)| result.is_none().then_some(call));
        Ok(Self {
            fresh: fresh.collect(),
            results,
            claimed_at,
        })
    }

    /// Returns the transaction's `now()`, for responses that contain the time of their work. Returns `None` if no call
    /// is fresh.
    pub fn claimed_at(&self) -> Option<OffsetDateTime> {
        self.claimed_at.filter(|_| !self.fresh.is_empty())
    }

    /// Returns the calls whose work is to be done, in their order. If there is none, run no further statement and roll
    /// back: a key that is in flight may have aborted the transaction.
    pub fn fresh(&self) -> impl Iterator<Item = &'a C> {
        self.fresh.iter().map(|(_, call)| *call)
    }

    /// Returns the value of `check` for each call that stays fresh. A call that fails it has that error as its
    /// result, and its key is released, so that a corrected request can use it.
    pub async fn validate<T>(
        &mut self,
        conn: &mut PgConnection,
        mut check: impl FnMut(&C) -> Result<T, R::Error>,
    ) -> Result<Vec<T>, Error> {
        let mut valid = Vec::new();
        let mut invalid = Vec::new();
        for (index, call) in std::mem::take(&mut self.fresh) {
            match check(call) {
                Ok(value) => {
                    valid.push(value);
                    self.fresh.push((index, call));
                }
                Err(error) => {
                    invalid.push(call.as_ref());
                    self.set_result(index, Err(error));
                }
            }
        }
        // If all are invalid, the rollback releases their keys.
        if !invalid.is_empty() && !valid.is_empty() {
            release_all(conn, &invalid).await?;
        }
        Ok(valid)
    }

    /// Stores one response for each fresh call, in their order, and sends the writes of `work` in the same statement.
    /// Returns its results. Commit afterwards.
    ///
    /// # Errors
    /// [`Error::NotClaimed`] if the numbers of responses and fresh calls differ.
    pub async fn complete(
        &mut self,
        conn: &mut PgConnection,
        work: Statement,
        responses: Vec<R>,
    ) -> Result<Results, R::Error> {
        if responses.len() != self.fresh.len() {
            return Err(Error::NotClaimed.into());
        }
        let bodies = responses.iter().map(R::to_stored);
        let bodies: Vec<Vec<u8>> = bodies.collect::<Result<_, _>>()?;
        let stored: Vec<(&Claim, &[u8])> = self
            .fresh()
            .zip(&bodies)
            .map(|(call, body)| (call.as_ref(), body.as_slice()))
            .collect();
        let written = complete_with(conn, work, &stored).await?;
        for ((index, _), response) in std::mem::take(&mut self.fresh).into_iter().zip(responses) {
            self.set_result(index, Ok(response));
        }
        Ok(written)
    }

    /// Returns the result of each call, in the order that [`begin`](Self::begin) got. A call that is still fresh gets
    /// the error [`StoredResponse::in_flight`].
    pub fn into_results(self) -> Vec<Result<R, R::Error>> {
        let results = self.results.into_iter();
        results
            .map(|result| result.unwrap_or_else(|| Err(R::in_flight())))
            .collect()
    }

    fn set_result(&mut self, index: usize, result: Result<R, R::Error>) {
        if let Some(slot) = self.results.get_mut(index) {
            *slot = Some(result);
        }
    }
}

impl<C, R: StoredResponse> fmt::Debug for Calls<'_, C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Calls")
            .field("calls", &self.results.len())
            .field("fresh", &self.fresh.len())
            .finish_non_exhaustive()
    }
}
