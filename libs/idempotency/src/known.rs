//! Tells repeats from new calls, for a service that refuses new work.

use sqlx::PgConnection;

use crate::{Claim, Error};

/// Returns whether each of these keys is stored and has not expired, in their order. Writes and locks nothing.
pub async fn are_known(conn: &mut PgConnection, claims: &[&Claim]) -> Result<Vec<bool>, Error> {
    let column = |of: fn(&Claim) -> &str| claims.iter().map(|claim| of(claim)).collect::<Vec<_>>();
    let known = sqlx::query_scalar(
        "SELECT coalesce((SELECT expires_at >= now() FROM idempotency_keys AS k
                           WHERE k.tenant = claim.tenant AND k.method = claim.method AND k.key = claim.key), false)
           FROM unnest($1::text[], $2::text[], $3::text[]) WITH ORDINALITY AS claim (tenant, method, key, ordinal)
          ORDER BY ordinal",
    )
    .bind(column(|claim| &claim.tenant))
    .bind(column(|claim| &claim.method))
    .bind(column(|claim| claim.key.as_str()))
    .fetch_all(conn)
    .await?;
    Ok(known)
}
