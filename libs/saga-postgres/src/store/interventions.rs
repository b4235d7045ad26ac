//! The record of what operators did.

use sqlx::PgConnection;
use uuid::Uuid;

use crate::error::Error;

/// Who wants to change which saga, and why.
pub(crate) struct Request {
    pub(crate) saga_id: Uuid,
    /// The version that the operator has seen.
    pub(crate) expected_version: i64,
    pub(crate) actor: String,
    pub(crate) reason: String,
}

pub(crate) async fn record_intervention(
    conn: &mut PgConnection,
    request: &Request,
    action: &str,
) -> Result<(), Error> {
    sqlx::query(
        "INSERT INTO saga_interventions (saga_id, actor, action, reason, version)
         VALUES ($1, $2, $3, $4, $5)",
    )
    .bind(request.saga_id)
    .bind(&request.actor)
    .bind(action)
    .bind(&request.reason)
    .bind(request.expected_version)
    .execute(conn)
    .await?;
    Ok(())
}
