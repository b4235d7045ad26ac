//! Whether a database has lost events when its server has changed. See docs/operate/recovery.md.
//!
//! A restart, a failover and the restore of a disk all give the database a server with another start time. Only then
//! is it compared with its topic, so nothing that others publish there can mark a database that stays where it is.

use sqlx::{Connection as _, PgConnection};
use time::OffsetDateTime;

/// The SQL condition that the service has checked the database on its present server. It is a part of the statements
/// that must not act on outdated rows, because a pool reconnects before the service notices the new server.
#[macro_export]
macro_rules! is_server_checked {
    () => {
        "(SELECT started_at = pg_postmaster_start_time() FROM installation_server)"
    };
}

crate::row! {
    /// The server that a database is on, and what is stored about it.
    #[derive(Debug, Clone, Copy)]
    pub struct Server {
        pub started_at: OffsetDateTime,
        pub is_checked: bool,
        /// When the change of the server was noticed. `None` once the comparison with the topic has ended.
        pub changed_at: Option<OffsetDateTime>,
        /// The database has lost no event up to this time.
        pub complete_until: OffsetDateTime,
        /// By the server's clock.
        pub now: OffsetDateTime,
    }
}

/// An event of this installation, as its record on the topic has it.
#[derive(Debug, Clone)]
pub struct Published {
    pub aggregate_type: String,
    pub aggregate_id: String,
    pub version: i64,
    pub written_at: OffsetDateTime,
}

impl Published {
    /// Reads it from a record's headers. `None` if the record is not one of an outbox.
    pub fn from_headers<'a>(header: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let format = time::format_description::well_known::Rfc3339;
        Some(Self {
            aggregate_type: header("ce_aggregatetype")?.to_owned(),
            aggregate_id: header("ce_subject")?.to_owned(),
            version: header("ce_aggregateversion")?.parse().ok()?,
            written_at: OffsetDateTime::parse(header("ce_time")?, &format).ok()?,
        })
    }
}

/// Returns the latest of these events that the outbox lacks, although it was neither deleted nor found to be lost before.
pub async fn latest_missing<'a>(
    connection: &mut PgConnection,
    events: &'a [Published],
) -> sqlx::Result<Option<&'a Published>> {
    fn column<'a, T>(events: &'a [Published], value: fn(&'a Published) -> T) -> Vec<T> {
        events.iter().map(value).collect()
    }
    // A mark moves `complete_until`, but what it has found stays missing until the recovery.
    let place = sqlx::query_scalar(
        "SELECT place::int - 1
           FROM unnest($1::text[], $2::text[], $3::bigint[], $4::timestamptz[])
                WITH ORDINALITY AS event (type, id, version, written_at, place)
          WHERE (SELECT event.written_at > complete_until OR marked_at IS NOT NULL FROM installation_server, installation)
            AND (SELECT true FROM outbox_events
                  WHERE aggregate_type = event.type AND aggregate_id = event.id AND aggregate_version = event.version) IS NULL
          ORDER BY written_at DESC LIMIT 1",
    );
    let place: Option<i32> = place
        .bind(column(events, |event| event.aggregate_type.as_str()))
        .bind(column(events, |event| event.aggregate_id.as_str()))
        .bind(column(events, |event| event.version))
        .bind(column(events, |event| event.written_at))
        .fetch_optional(connection)
        .await?;
    Ok(place.and_then(|place| events.get(usize::try_from(place).ok()?)))
}

/// Like [`latest_missing`], but not an event whose transaction is still running. Debezium publishes a commit that
/// waits for a synchronous standby. It fails on a standby, which may only be behind.
pub async fn latest_lost<'a>(
    connection: &mut PgConnection,
    events: &'a [Published],
) -> sqlx::Result<Option<&'a Published>> {
    if latest_missing(connection, events).await?.is_none() {
        return Ok(None);
    }
    let mut tx = connection.begin().await?;
    let wait = sqlx::raw_sql("SET LOCAL lock_timeout = '1s'; LOCK outbox_events IN SHARE MODE");
    wait.execute(&mut *tx).await?;
    let lost = latest_missing(&mut tx, events).await?;
    tx.rollback().await?;
    Ok(lost)
}

impl Server {
    pub async fn read(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let select = sqlx::query_as(
            "SELECT pg_postmaster_start_time() AS started_at, started_at = pg_postmaster_start_time() AS is_checked,
                    changed_at, complete_until, now()
               FROM installation_server",
        );
        select.fetch_one(connection).await
    }

    /// Lets the service work on this server. With `changed_at`, the comparison goes on.
    pub async fn set_checked(
        &self,
        connection: &mut PgConnection,
        changed_at: Option<OffsetDateTime>,
    ) -> sqlx::Result<()> {
        let update = sqlx::query(
            "UPDATE installation_server SET started_at = $1, changed_at = $2 WHERE $1 = pg_postmaster_start_time()",
        );
        let update = update.bind(self.started_at).bind(changed_at);
        update.execute(connection).await.map(drop)
    }

    /// Stores that the database has lost no event up to `time`. Returns whether that is new.
    pub async fn set_complete_until(
        &self,
        connection: &mut PgConnection,
        time: OffsetDateTime,
    ) -> sqlx::Result<bool> {
        let update = sqlx::query(
            "UPDATE installation_server SET complete_until = $2
              WHERE complete_until < $2 AND $1 = pg_postmaster_start_time()",
        );
        let updated = update.bind(self.started_at).bind(time).execute(connection);
        Ok(updated.await?.rows_affected() > 0)
    }
}

/// Whether the outbox has got an event since `time`.
pub async fn has_event_since(
    connection: &mut PgConnection,
    time: OffsetDateTime,
) -> sqlx::Result<bool> {
    let latest =
        sqlx::query_scalar("SELECT created_at > $1 FROM outbox_events ORDER BY id DESC LIMIT 1");
    let is_later = latest.bind(time).fetch_optional(connection).await?;
    Ok(is_later == Some(true))
}

/// Stores that the database must wait for the comparison, if its server has replayed WAL: after a promotion, a crash or
/// the restore of a running server's disk. Returns whether it must. A clean restart in the meantime does not end that.
pub async fn keep_waiting(connection: &mut PgConnection) -> sqlx::Result<bool> {
    let update = sqlx::query(
        "UPDATE installation_server SET started_at = '-infinity'
          WHERE started_at <> pg_postmaster_start_time() AND (started_at = '-infinity' OR pg_last_wal_replay_lsn() IS NOT NULL)",
    );
    Ok(update.execute(connection).await?.rows_affected() > 0)
}
