//! Calls with an idempotency key: the response is stored with the key and returned for every repeat.
//!
//! A key never expires, because a client may repeat its call at any time. The database deletes it with its order.

use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use tercet_idempotency::{
    Claim, FOREVER, Fingerprint, Flight, Key, RequestHash, StoredResponse, are_known, begin,
    complete,
};
use tercet_service_kit::access::Caller;
use tercet_statements::acquire;

use super::App;
use crate::{domain::Order, error::Error};

/// The scope of all keys if authentication is off. Otherwise each caller has its own. A trigger of migration 34
/// recognises a `PlaceOrder` that is repeated in another scope.
const TENANT: &str = "default";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Response {
    pub(crate) order: Order,
    /// An earlier call with this key did the work.
    pub(crate) is_replayed: bool,
}

/// The SQL function `idempotency_order_id` reads the order's id from the beginning of this JSON.
#[derive(Serialize, Deserialize)]
struct Stored<O> {
    order: O,
    stage: String,
}

impl Response {
    pub(super) fn new(order: Order) -> Self {
        Self {
            order,
            is_replayed: false,
        }
    }
}

impl StoredResponse for Response {
    type Error = Error;

    fn to_stored(&self) -> Result<Vec<u8>, Error> {
        let order = &self.order;
        let stage = order.stage.clone();
        Ok(serde_json::to_vec(&Stored { order, stage })?)
    }

    fn from_stored(stored: &[u8]) -> Result<Self, Error> {
        let Stored::<Order> { order, stage } = serde_json::from_slice(stored)?;
        Ok(Self {
            order: Order { stage, ..order },
            is_replayed: true,
        })
    }

    fn in_flight() -> Error {
        Error::KeyInFlight
    }

    fn mismatch() -> Error {
        Error::KeyReused
    }
}

pub(super) fn new_claim(method: &str, key: Key, fingerprint: RequestHash) -> Claim {
    Claim {
        tenant: Caller::current().map_or_else(
            || TENANT.to_owned(),
            |caller| format!("caller:{}", caller.name()),
        ),
        method: method.to_owned(),
        key,
        fingerprint,
    }
}

/// Claims the key in the caller's transaction, or returns the response of the call that has it.
pub(super) async fn claim_or_replay(
    conn: &mut PgConnection,
    claim: &Claim,
) -> Result<Option<Response>, Error> {
    begin(conn, claim, FOREVER).await?.into_result().transpose()
}

/// Stores the response in the transaction that did the work.
pub(super) async fn store_response(
    conn: &mut PgConnection,
    claim: &Claim,
    order: Order,
) -> Result<Response, Error> {
    let response = Response::new(order);
    complete(conn, claim, &response.to_stored()?).await?;
    Ok(response)
}

impl App {
    /// Whether the caller has used this key for the method.
    pub(crate) async fn has_key(&self, method: &str, key: Key) -> Result<bool, Error> {
        let claim = new_claim(method, key, Fingerprint::new().finish());
        self.run_to_completion(|app| async move {
            let known = are_known(&mut *acquire(&app.pool).await?, &[&claim]).await?;
            Ok(known == [true])
        })
        .await
    }

    /// Runs `work` to its end for one of the concurrent calls with this key in this process; the others get its
    /// response. They also share `KeyInFlight`: otherwise each would wait in turn for the other instance
    /// that has the key.
    pub(super) async fn once<F>(
        &self,
        claim: &Claim,
        work: impl FnOnce(Self) -> F,
    ) -> Result<Response, Error>
    where
        F: Future<Output = Result<Response, Error>> + Send + 'static,
    {
        let flight = self.flights.run(claim, || async {
            match self.run_to_completion(work).await {
                Err(Error::KeyInFlight) => Ok(None),
                Ok(response) if response.is_replayed => self.with_row(response).await.map(Some),
                done => done.map(Some),
            }
        });
        match flight.await {
            Flight::Led(done) => done?.ok_or(Error::KeyInFlight),
            Flight::Followed(Some(response)) => Ok(Response {
                is_replayed: true,
                ..response
            }),
            Flight::Followed(None) => Err(Error::KeyInFlight),
            Flight::Mismatch => Err(Error::KeyReused),
        }
    }

    /// Adds what a stored response leaves out. Its state stays the one that the first call has returned.
    async fn with_row(&self, mut response: Response) -> Result<Response, Error> {
        let row = match self.get_order(response.order.id).await {
            // The order was archived after its key was read.
            Err(Error::OrderNotFound(_)) => return Ok(response),
            row => row?,
        };
        let stored = response.order;
        response.order = Order {
            state: stored.state,
            stage: stored.stage,
            cancel_reason: stored.cancel_reason,
            cancel_saga_id: stored.cancel_saga_id,
            version: stored.version,
            updated_at: stored.updated_at,
            ..row
        };
        Ok(response)
    }
}
