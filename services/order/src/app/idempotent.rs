//! Calls with an idempotency key: the response is stored with the key and returned for every repeat.

use std::time::Duration;

use sqlx::PgConnection;
use tercet_idempotency::{
    Begin, Claim, Flight, Key, RequestHash, SingleFlight, begin, begin_all, complete, complete_all,
};
use tercet_service_kit::access::Caller;

use super::{Error, Snapshot};

/// The scope of all keys if authentication is off. Otherwise each caller has its own.
const TENANT: &str = "default";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    pub snapshot: Snapshot,
    /// An earlier call with this key did the work.
    pub replayed: bool,
}

/// The response of an earlier call. `None`: the key was free; the caller must do the work.
pub(super) type Claimed = Result<Option<Response>, Error>;

pub(super) fn new_claim(method: &str, key: Key, fingerprint: RequestHash) -> Claim {
    Claim {
        tenant: Caller::current()
            .map_or_else(|| TENANT.to_owned(), |it| format!("caller:{}", it.name())),
        method: method.to_owned(),
        key,
        fingerprint,
    }
}

/// Claims the key in the caller's transaction, or returns the response of the call that has it.
pub(super) async fn claim_or_replay(
    conn: &mut PgConnection,
    claim: &Claim,
    ttl: Duration,
) -> Claimed {
    replay(begin(conn, claim, ttl).await?)
}

/// [`claim_or_replay`] for calls that share a transaction.
pub(super) async fn claim_or_replay_all(
    conn: &mut PgConnection,
    claims: &[&Claim],
    ttl: Duration,
) -> Result<Vec<Claimed>, Error> {
    let begun = begin_all(conn, claims, ttl).await?;
    Ok(begun.into_iter().map(replay).collect())
}

fn replay(begun: Begin) -> Claimed {
    match begun {
        Begin::Fresh => Ok(None),
        Begin::Replay(stored) => Ok(Some(Response {
            snapshot: serde_json::from_slice(&stored)?,
            replayed: true,
        })),
        Begin::InFlight => Err(Error::KeyInFlight),
        Begin::Mismatch => Err(Error::KeyReused),
    }
}

/// Stores the response in the transaction that did the work.
pub(super) async fn store_response(
    conn: &mut PgConnection,
    claim: &Claim,
    snapshot: Snapshot,
) -> Result<Response, Error> {
    complete(conn, claim, &serde_json::to_vec(&snapshot)?).await?;
    Ok(Response {
        snapshot,
        replayed: false,
    })
}

/// [`store_response`] for calls that share a transaction.
pub(super) async fn store_responses(
    conn: &mut PgConnection,
    claims: &[&Claim],
    snapshots: Vec<Snapshot>,
) -> Result<Vec<Response>, Error> {
    let bodies: Vec<Vec<u8>> = snapshots
        .iter()
        .map(serde_json::to_vec)
        .collect::<Result<_, _>>()?;
    let bodies = bodies.iter().map(Vec::as_slice);
    let responses: Vec<(&Claim, &[u8])> = claims.iter().copied().zip(bodies).collect();
    complete_all(conn, &responses).await?;
    let response = |snapshot| Response {
        snapshot,
        replayed: false,
    };
    Ok(snapshots.into_iter().map(response).collect())
}

/// Runs `work` for one of the concurrent calls with this key in this process; the others get its
/// response. They also share `KeyInFlight`: otherwise each would wait in turn for the other instance
/// that has the key.
pub(super) async fn run_once<F>(
    flights: &SingleFlight<Option<Response>>,
    claim: &Claim,
    work: impl FnOnce() -> F,
) -> Result<Response, Error>
where
    F: Future<Output = Result<Response, Error>>,
{
    let flight = flights.run(claim, || async {
        match work().await {
            Err(Error::KeyInFlight) => Ok(None),
            done => done.map(Some),
        }
    });
    match flight.await {
        Flight::Led(done) => done?.ok_or(Error::KeyInFlight),
        Flight::Followed(Some(response)) => Ok(Response {
            replayed: true,
            ..response
        }),
        Flight::Followed(None) => Err(Error::KeyInFlight),
        Flight::Mismatch => Err(Error::KeyReused),
    }
}
