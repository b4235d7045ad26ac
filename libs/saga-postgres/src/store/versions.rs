//! The steps that a version stands for never change once it has run.

use sqlx::PgPool;
use tercet_crash_point::durable;
use tercet_saga::DefinitionId;

use crate::error::Error;

/// Stores the hash of a definition's steps, or compares it with the stored one.
pub(crate) async fn register(pool: &PgPool, definition: &DefinitionId) -> Result<(), Error> {
    let version = i32::try_from(definition.version).unwrap_or(i32::MAX);
    let mut conn = pool.acquire().await?;
    let insert = sqlx::query(
        "INSERT INTO saga_definitions (kind, version, hash) VALUES ($1, $2, $3)
             ON CONFLICT DO NOTHING",
    )
    .bind(&definition.kind)
    .bind(version)
    .bind(&definition.hash)
    .execute(&mut *conn);
    durable("saga.register", insert).await?;
    // A second statement: an insert that waited cannot see what the concurrent one committed.
    let stored: String =
        sqlx::query_scalar("SELECT hash FROM saga_definitions WHERE kind = $1 AND version = $2")
            .bind(&definition.kind)
            .bind(version)
            .fetch_one(&mut *conn)
            .await?;
    if stored == definition.hash {
        Ok(())
    } else {
        Err(Error::StepsChanged {
            kind: definition.kind.clone(),
            version: definition.version,
        })
    }
}
