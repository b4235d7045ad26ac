//! Runs an operator's statement on the caller's connection, with a plan that does not depend on statistics.

use sqlx::{
    Connection as _, FromRow, PgConnection, Postgres,
    postgres::{PgArguments, PgRow},
    query::QueryAs,
};
use tercet_crash_point::durable;

const CRASH_POINT: &str = "outbox.operator";

/// Sets the settings `$2` to the values `$1`, or turns them off, until the transaction ends. Returns the former ones.
const SET: &str = "
    SELECT current_setting(name), set_config(name, coalesce(value, '0'), true)
      FROM unnest($2::text[], $1::text[]) AS it (name, value)";
const PLANNER: &[&str] = &["enable_seqscan", "enable_bitmapscan", "enable_sort", "jit"];

/// Each table is read by the index that has the order which `query` asks for. A queue is usually analyzed while it is
/// empty, so the planner would otherwise expect no cost from reading all of it for each row.
pub(crate) async fn fetch<T>(
    conn: &mut PgConnection,
    query: QueryAs<'_, Postgres, T, PgArguments>,
) -> sqlx::Result<Vec<T>>
where
    T: for<'r> FromRow<'r, PgRow> + Send + Unpin,
{
    fetch_with(conn, PLANNER, query).await
}

/// The same for a statement that grows with the table. Under the role's timeout it would fail at every attempt.
pub(crate) async fn fetch_long<T>(
    conn: &mut PgConnection,
    query: QueryAs<'_, Postgres, T, PgArguments>,
) -> sqlx::Result<Vec<T>>
where
    T: for<'r> FromRow<'r, PgRow> + Send + Unpin,
{
    fetch_with(conn, &[PLANNER, &["statement_timeout"]].concat(), query).await
}

async fn fetch_with<T>(
    conn: &mut PgConnection,
    settings: &[&str],
    query: QueryAs<'_, Postgres, T, PgArguments>,
) -> sqlx::Result<Vec<T>>
where
    T: for<'r> FromRow<'r, PgRow> + Send + Unpin,
{
    let mut tx = conn.begin().await?;
    let set = sqlx::query_scalar(SET)
        .bind(Vec::<String>::new())
        .bind(settings);
    let former: Vec<String> = set.fetch_all(&mut *tx).await?;
    let rows = query.fetch_all(&mut *tx).await?;
    // Inside a transaction of the caller, the settings would outlast this savepoint.
    sqlx::query(SET)
        .bind(former)
        .bind(settings)
        .execute(&mut *tx)
        .await?;
    durable(CRASH_POINT, tx.commit()).await?;
    Ok(rows)
}
