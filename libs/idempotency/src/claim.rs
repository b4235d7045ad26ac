//! Claims idempotency keys and stores their responses, both in the transaction of the work.
//!
//! A client whose call timed out cannot know whether the work was done, so it repeats the call with the same key. The
//! work must not be done twice:
//!
//! 1. [`begin`] inserts the key. A concurrent call with the same key waits for this transaction.
//! 2. The service does the work.
//! 3. [`complete`] stores the response with the key, and the service commits.
//!
//! A crash before the commit removes the key with the work, so the repeated call does the work. After the commit, the
//! repeated call gets the stored response. No key is ever left claimed by a process that has crashed.

use std::{collections::HashSet, time::Duration};

use sqlx::{PgConnection, Row, types::time::OffsetDateTime};
use tercet_statements::{Results, Statement};

use crate::{Error, Key, RequestHash};

/// `SQLSTATE` of an exceeded `lock_timeout`.
const LOCK_NOT_AVAILABLE: &str = "55P03";

/// The `ttl` of a key that never expires. Delete such a key together with what its call has created.
pub const FOREVER: Duration = Duration::MAX;

/// An idempotency key with its scope, and the hash of the request that it was sent with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The tenant that owns the key. The same key of another tenant is another key.
    pub tenant: String,
    /// The method that is called. The same key for another method is another key.
    pub method: String,
    /// The caller's key.
    pub key: Key,
    /// The hash of the request. The same key with another hash is [`Begin::Mismatch`].
    pub fingerprint: RequestHash,
}

/// The result of [`begin`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Begin {
    /// This transaction has claimed the key: do the work, then call [`complete`].
    Fresh,
    /// The work is done: return this response, which [`complete`] stored.
    Replay(Vec<u8>),
    /// Another call with this key is in progress. Roll back the transaction. The caller may retry.
    InFlight,
    /// The key was used for another request.
    Mismatch,
}

/// Claims the key in the caller's transaction, which must be READ COMMITTED. An expired key is claimed
/// again, as if it were new. This one expires after `ttl`, and a repeat then does the work again. So pass [`FOREVER`]
/// unless that does no harm.
///
/// The insert waits for another transaction that has claimed the same key, at most for the session's
/// `lock_timeout`, and then returns [`Begin::InFlight`]. A statement that waited cannot see what the other
/// transaction committed. So if it inserts no row, a *second* statement reads the result.
pub async fn begin(conn: &mut PgConnection, claim: &Claim, ttl: Duration) -> Result<Begin, Error> {
    let begun = begin_all(conn, &[claim], ttl).await?.pop();
    Ok(begun.unwrap_or(Begin::InFlight))
}

/// Does what [`begin`] does for calls that share a transaction, with one statement for all keys that are free. Returns
/// the results in the same order. No two claims may have the same key.
///
/// # Errors
/// If several calls are claimed and one of them waits longer than the `lock_timeout`, that is an
/// [`Error::Database`]: PostgreSQL does not say which. Roll back, and begin each in a transaction of its own.
pub async fn begin_all(
    conn: &mut PgConnection,
    claims: &[&Claim],
    ttl: Duration,
) -> Result<Vec<Begin>, Error> {
    Ok(claim_all(conn, claims, ttl).await?.0)
}

/// [`begin_all`], and the transaction's `now()` if a key was free.
pub(crate) async fn claim_all(
    conn: &mut PgConnection,
    claims: &[&Claim],
    ttl: Duration,
) -> Result<(Vec<Begin>, Option<OffsetDateTime>), Error> {
    let columns = Columns::of(claims);
    // In the order of the keys, so that two batches never wait for each other.
    let claimed = sqlx::query_as(
        "INSERT INTO idempotency_keys AS k (tenant, method, key, request_hash, expires_at)
         SELECT tenant, method, key, request_hash, coalesce(now() + make_interval(secs => $5), 'infinity')
           FROM unnest($1::text[], $2::text[], $3::text[], $4::bytea[])
                AS claim (tenant, method, key, request_hash)
          ORDER BY tenant, method, key
         ON CONFLICT (tenant, method, key) DO UPDATE
            SET request_hash = excluded.request_hash, response = NULL,
                created_at = excluded.created_at, expires_at = excluded.expires_at
          WHERE k.expires_at < now()
         RETURNING tenant, method, key, now()",
    )
    .bind(columns.tenant)
    .bind(columns.method)
    .bind(columns.key)
    .bind(columns.request_hash)
    .bind((ttl != FOREVER).then_some(ttl.as_secs_f64()))
    .fetch_all(&mut *conn)
    .await;
    let claimed: Vec<(String, String, String, OffsetDateTime)> = match claimed {
        Ok(claimed) => claimed,
        Err(sqlx::Error::Database(error))
            if claims.len() == 1 && error.code().as_deref() == Some(LOCK_NOT_AVAILABLE) =>
        {
            return Ok((vec![Begin::InFlight], None));
        }
        Err(error) => return Err(error.into()),
    };
    let fresh: HashSet<(&str, &str, &str)> = claimed
        .iter()
        .map(|(tenant, method, key, _)| (tenant.as_str(), method.as_str(), key.as_str()))
        .collect();
    let mut begun = Vec::with_capacity(claims.len());
    for claim in claims {
        let key = (&*claim.tenant, &*claim.method, claim.key.as_str());
        begun.push(if fresh.contains(&key) {
            Begin::Fresh
        } else {
            read_claim(conn, claim).await?
        });
    }
    Ok((begun, claimed.first().map(|(.., now)| *now)))
}

/// The second statement. Its snapshot is taken after the wait, so it sees what was committed.
async fn read_claim(conn: &mut PgConnection, claim: &Claim) -> Result<Begin, Error> {
    let found = sqlx::query(
        "SELECT request_hash, response FROM idempotency_keys
          WHERE tenant = $1 AND method = $2 AND key = $3",
    )
    .bind(&claim.tenant)
    .bind(&claim.method)
    .bind(claim.key.as_str())
    .fetch_optional(conn)
    .await?;
    // It expired and was purged since the first statement. A retry claims it.
    let Some(row) = found else {
        return Ok(Begin::InFlight);
    };
    if row.try_get::<&[u8], _>("request_hash")? != claim.fingerprint.as_bytes() {
        return Ok(Begin::Mismatch);
    }
    let response = row.try_get::<Option<Vec<u8>>, _>("response")?;
    // No response: the claim was committed before `complete`, which is a mistake of the service.
    Ok(response.map_or(Begin::InFlight, Begin::Replay))
}

/// Stores the response in the transaction that claimed the key. Do not store transient failures: roll back
/// instead, which releases the key.
pub async fn complete(
    conn: &mut PgConnection,
    claim: &Claim,
    response: &[u8],
) -> Result<(), Error> {
    complete_all(conn, &[(claim, response)]).await
}

/// Stores the responses of calls that share a transaction with one statement, as [`complete`] does for one.
pub async fn complete_all(
    conn: &mut PgConnection,
    responses: &[(&Claim, &[u8])],
) -> Result<(), Error> {
    complete_with(conn, Statement::new(), responses).await?;
    Ok(())
}

/// The LIMIT is only for the planner. It then expects one row instead of ten, and looks up each key by the
/// index also in a plan that was made while the table was small.
const COMPLETE: &str = "idempotency_completed AS (
         UPDATE idempotency_keys AS k SET response = claim.response
           FROM (SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::bytea[], $5::bytea[])
                  LIMIT cardinality($1)) AS claim (tenant, method, key, request_hash, response)
          WHERE k.tenant = claim.tenant AND k.method = claim.method AND k.key = claim.key
            AND k.request_hash = claim.request_hash AND k.response IS NULL
         RETURNING 1
     )";

/// Adds the responses to `statement`, and sends it.
pub(crate) async fn complete_with(
    conn: &mut PgConnection,
    mut statement: Statement,
    responses: &[(&Claim, &[u8])],
) -> Result<Results, Error> {
    let claims: Vec<&Claim> = responses.iter().map(|(claim, _)| *claim).collect();
    let columns = Columns::of(&claims);
    let bodies: Vec<&[u8]> = responses.iter().map(|(_, response)| *response).collect();
    statement
        .with(COMPLETE)
        .bind(columns.tenant)
        .bind(columns.method)
        .bind(columns.key)
        .bind(columns.request_hash)
        .bind(bodies);
    let completed = statement.select::<i64>("(SELECT count(*) FROM idempotency_completed)");
    let results = statement.execute(conn).await?;
    if usize::try_from(results.get(completed)?) == Ok(responses.len()) {
        Ok(results)
    } else {
        Err(Error::NotClaimed)
    }
}

/// Releases keys that this transaction has claimed, for calls that fail while others in the transaction succeed.
/// If all fail, roll back instead.
pub async fn release_all(conn: &mut PgConnection, claims: &[&Claim]) -> Result<(), Error> {
    let columns = Columns::of(claims);
    // The LIMIT is for the planner, as above.
    sqlx::query(
        "DELETE FROM idempotency_keys AS k
          USING (SELECT * FROM unnest($1::text[], $2::text[], $3::text[]) LIMIT cardinality($1))
                AS claim (tenant, method, key)
          WHERE k.tenant = claim.tenant AND k.method = claim.method AND k.key = claim.key
            AND k.response IS NULL",
    )
    .bind(columns.tenant)
    .bind(columns.method)
    .bind(columns.key)
    .execute(conn)
    .await?;
    Ok(())
}

/// Claims as columns, for `unnest`.
struct Columns<'a> {
    tenant: Vec<&'a str>,
    method: Vec<&'a str>,
    key: Vec<&'a str>,
    request_hash: Vec<&'a [u8]>,
}

impl<'a> Columns<'a> {
    fn of(claims: &[&'a Claim]) -> Self {
        Self {
            tenant: claims.iter().map(|claim| claim.tenant.as_str()).collect(),
            method: claims.iter().map(|claim| claim.method.as_str()).collect(),
            key: claims.iter().map(|claim| claim.key.as_str()).collect(),
            request_hash: claims
                .iter()
                .map(|claim| claim.fingerprint.as_bytes())
                .collect(),
        }
    }
}
