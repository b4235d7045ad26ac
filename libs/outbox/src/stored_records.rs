//! Stored events as the relay sends them, for operators.

use sqlx::{FromRow as _, PgConnection};

use crate::{
    Error, Record, RelayOptions,
    row::Row,
    select::{fetch, with_records},
};

macro_rules! stored {
    ($records:literal) => {
        concat!(
            r#"SELECT id, 0::smallint AS partition, 0 AS attempts, false AS is_retry,
                      NULL::bigint AS previous, NULL::bigint AS previous_id, aggregate_type, aggregate_id,
                      aggregate_version, event_id, topic, event_type, payload::text, headers::text, r.*,
                      to_char(created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"') AS created_at
                 FROM outbox_events AS e"#,
            $records,
            "WHERE aggregate_type = $1 AND aggregate_id = $2 ORDER BY aggregate_version LIMIT $3"
        )
    };
}

/// Returns the records of the first `limit` stored events of an aggregate, whether they are published or not.
pub async fn stored_records(
    conn: &mut PgConnection,
    options: &RelayOptions,
    (aggregate_type, aggregate_id): (&str, &str),
    limit: i64,
) -> Result<Vec<Record>, Error> {
    let query = |sql| {
        sqlx::query(sql)
            .bind(aggregate_type)
            .bind(aggregate_id)
            .bind(limit)
    };
    let rows = fetch(conn, &mut false, with_records!(stored), query).await?;
    rows.iter()
        .map(|row| Ok(Row::from_row(row)?.into_record(options)))
        .collect()
}
