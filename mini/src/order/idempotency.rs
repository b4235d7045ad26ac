//! Lets a client repeat a request whose response it did not get.

use anyhow::Result;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, from_value, to_value};
use sqlx::{PgPool, PgTransaction, query, query_scalar};

use crate::crash::crash_point;

#[derive(Debug)]
pub enum Keyed<T> {
    /// The same for a request and all its repeats.
    Response(T),
    /// The key belongs to a different request.
    KeyReused,
}

/// Commits the key, the work and its response together, unless the key is known.
pub async fn once<T: Serialize + DeserializeOwned>(
    db: &PgPool,
    scope: &str,
    key: &str,
    request: &Value,
    work: impl AsyncFnOnce(&mut PgTransaction<'_>) -> Result<T>,
) -> Result<Keyed<T>> {
    let mut tx = db.begin().await?;
    let sql = "INSERT INTO requests (scope, key, request) VALUES ($1, $2, $3)
               ON CONFLICT DO NOTHING";
    let claim = query(sql).bind(scope).bind(key).bind(request);
    let is_first = claim.execute(&mut *tx).await?.rows_affected() == 1;

    if is_first {
        let response = to_value(work(&mut tx).await?)?;
        crash_point("request.worked");

        let sql = "UPDATE requests SET response = $3 WHERE (scope, key) = ($1, $2)";
        query(sql).bind(scope).bind(key).bind(response).execute(&mut *tx).await?;
    }
    tx.commit().await?;
    crash_point("request.committed");

    let sql = "SELECT response FROM requests
                WHERE (scope, key) = ($1, $2) AND request = $3";
    let read = query_scalar(sql).bind(scope).bind(key).bind(request);
    Ok(match read.fetch_optional(db).await? {
        Some(response) => Keyed::Response(from_value(response)?),
        None => Keyed::KeyReused,
    })
}
