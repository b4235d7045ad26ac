//! A service's own queries, combined with those of its outbox.

use std::collections::HashMap;

use sqlx::{AssertSqlSafe, FromRow, PgPool, Row as _, postgres::PgRow};
use tercet_contracts::admin::v1::AuditEntry;
use tercet_model::installation::{Installation, OWN_ID};
use tercet_outbox::Error;
use tercet_statements::fetch_unprepared;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::Queries;

pub(crate) struct AuditFilter {
    pub(crate) size: u32,
    pub(crate) before: Option<OffsetDateTime>,
    /// Empty means all.
    pub(crate) target: String,
    /// Empty means all.
    pub(crate) actor: String,
}

pub(crate) async fn figures(pool: PgPool, queries: Queries) -> Result<HashMap<String, f64>, Error> {
    let mut conn = pool.acquire().await?;
    let sql = format!(
        "SELECT key, value::float8 FROM ({}) AS own, json_each_text(to_json(own)) WHERE value IS NOT NULL",
        queries.figures
    );
    let own = sqlx::query_as(AssertSqlSafe(sql)).fetch_all(&mut *conn);
    let mut figures: HashMap<String, f64> = own.await?.into_iter().collect();
    if Installation::read(&mut conn).await?.is_restored {
        figures.insert("is_restored".to_owned(), 1.0);
    }
    let debezium = tercet_outbox::debezium::status(&mut conn).await?;
    let backlog = match debezium.backlog() {
        Some(unconfirmed) => unconfirmed,
        None => tercet_outbox::backlog(&mut conn).await?,
    };
    if debezium.is_debezium() || !debezium.slot.is_lost() {
        let megabytes = i32::try_from(debezium.lag_bytes() / 1_000_000).unwrap_or(i32::MAX);
        let slot = [
            ("slot_lag_megabytes", f64::from(megabytes)),
            ("slot_is_unlimited", f64::from(!debezium.is_wal_limited)),
        ];
        figures.extend(slot.map(|(name, value)| (name.to_owned(), value)));
    }
    #[expect(clippy::cast_precision_loss, reason = "counted up to 100,000")]
    let outbox = [
        ("outbox_pending", backlog.pending as f64),
        ("outbox_oldest_seconds", backlog.oldest_seconds),
        ("quarantined_events", backlog.quarantined as f64),
    ];
    figures.extend(outbox.map(|(name, value)| (name.to_owned(), value)));
    Ok(figures)
}

/// The kind and the id of what `id` belongs to.
pub(crate) async fn find_id(
    pool: PgPool,
    queries: Queries,
    id: String,
) -> Result<Option<(String, String)>, Error> {
    let mut conn = pool.acquire().await?;
    if id == OWN_ID {
        let identity = Installation::read(&mut conn).await?.id;
        return Ok(Some(("INSTALLATION".to_owned(), identity.to_string())));
    }
    let uuid = Uuid::try_parse(&id).ok();
    let sql = format!(
        "SELECT 'QUARANTINED_EVENT', event_id::text FROM outbox_pending JOIN outbox_events USING (id)
          WHERE quarantined_at IS NOT NULL AND event_id = $2
          UNION ALL SELECT resource, resource_id FROM ({}) AS own (resource, resource_id)
          WHERE resource IS NOT NULL LIMIT 1",
        queries.find_id
    );
    // Planned for its values, so that the parts for other forms of ids are left out.
    let find = sqlx::query(AssertSqlSafe(sql)).bind(id).bind(uuid);
    let found = fetch_unprepared(&mut conn, find).await?;
    let found = found.first().map(FromRow::from_row).transpose()?;
    let (None, Some(uuid)) = (&found, uuid) else {
        return Ok(found);
    };
    let event = tercet_outbox::find_event(&mut conn, uuid).await?;
    let order = event.and_then(|event| Some(event.payload.get("orderId")?.as_str()?.to_owned()));
    Ok(order.map(|order| ("ORDER".to_owned(), order)))
}

pub(crate) async fn audit_log(
    pool: PgPool,
    queries: Queries,
    filter: AuditFilter,
) -> Result<Vec<AuditEntry>, Error> {
    let sql = format!(
        "SELECT * FROM (
             SELECT decided_at, actor, CASE decision WHEN 'REQUEUED' THEN 'REQUEUE' ELSE 'DISCARD' END,
                    event_id::text, reason, coalesce(left(last_error, 500), '')
               FROM outbox_decisions
              UNION ALL ({})) AS log (at, actor, action, target, reason, detail)
          WHERE ($1::timestamptz IS NULL OR at < $1) AND $3 IN ('', actor)
            AND ($2 IN ('', target) OR strpos(target || detail, $5::uuid::text) > 0)
          ORDER BY at DESC FETCH FIRST $4 ROWS WITH TIES",
        queries.audit_log
    );
    let entry = |row: PgRow| {
        Ok(AuditEntry {
            time: Some(row.try_get::<OffsetDateTime, _>("at")?.into()),
            actor: row.try_get("actor")?,
            action: row.try_get("action")?,
            target: row.try_get("target")?,
            reason: row.try_get("reason")?,
            detail: row.try_get("detail")?,
        })
    };
    let entries = sqlx::query(AssertSqlSafe(sql))
        .bind(filter.before)
        .bind(&filter.target)
        .bind(filter.actor)
        .bind(i64::from(filter.size))
        .bind(Uuid::try_parse(&filter.target).ok());
    let mut conn = pool.acquire().await?;
    let rows = fetch_unprepared(&mut conn, entries).await?;
    Ok(rows.into_iter().map(entry).collect::<sqlx::Result<_>>()?)
}
