//! The record of what operators did.

use sqlx::PgConnection;

use crate::{error::Error, intervention::Intervention};

pub(crate) async fn record_intervention(
    conn: &mut PgConnection,
    intervention: &Intervention,
) -> Result<(), Error> {
    sqlx::query(
        "INSERT INTO saga_interventions (saga_id, actor, action, reason, version)
         VALUES ($1, $2, $3, $4, $5)",
    )
    .bind(intervention.saga_id)
    .bind(&intervention.actor)
    .bind(intervention.action.as_str())
    .bind(&intervention.reason)
    .bind(intervention.expected_version)
    .execute(conn)
    .await?;
    Ok(())
}
