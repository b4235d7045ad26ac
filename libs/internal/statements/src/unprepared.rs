//! Queries that are planned for their values.

use sqlx::{
    Connection as _, PgConnection, Postgres,
    postgres::{PgArguments, PgRow},
    query::Query,
};

/// Runs a query as the unnamed statement, which PostgreSQL plans for its values each time.
///
/// sqlx parses and executes that statement in two round trips. A connection pooler may send them to different
/// sessions, where the second would fail or run another client's statement. So both are in a transaction, or in a
/// savepoint if sqlx has begun one. As with every transaction, do not drop this future while it begins.
pub async fn fetch_unprepared(
    connection: &mut PgConnection,
    query: Query<'_, Postgres, PgArguments>,
) -> sqlx::Result<Vec<PgRow>> {
    let mut transaction = connection.begin().await?;
    let rows = query.persistent(false).fetch_all(&mut *transaction).await?;
    transaction.commit().await?;
    Ok(rows)
}
