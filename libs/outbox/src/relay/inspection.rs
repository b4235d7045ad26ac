//! Judges the relay by its tables. All its statements can succeed while it publishes nothing.

use sqlx::PgConnection;
use tercet_work::hidden_rows;

use crate::{Error, leases, row::Aggregate};

/// They are 5 s apart.
const UNCHANGED_MAX: u32 = 6;
const TABLES: [&str; 5] = [
    "outbox_events",
    "outbox_pending",
    "outbox_partitions",
    "outbox_relays",
    "outbox_records",
];

/// The oldest event that should be on its way, and why it may not be. A rejected one that waits for its next attempt
/// has the quarantine instead. A relay without partitions looks at all.
const OLDEST: &str = "
    SELECT p.id, CASE WHEN (SELECT id FROM outbox_events WHERE id = p.id) IS NULL THEN 'its row in outbox_events is missing'
                      WHEN last_error IS NOT NULL THEN last_error
                      WHEN next_attempt_at > now() THEN 'the clock of the database was set back'
                      WHEN $1 = '{}' THEN 'this relay has no lease, or renewing one takes too long'
                      ELSE 'the database may be too slow' END
      FROM generate_series(0, 31) AS mine, LATERAL (
           SELECT * FROM outbox_pending
            WHERE (partition, id) >= (mine::smallint, 0) AND partition <= mine::smallint
              AND NOT held AND quarantined_at IS NULL ORDER BY partition, id LIMIT 1) AS p
     WHERE ($1 = '{}' OR mine = ANY ($1)) AND (attempts = 0 OR next_attempt_at <= now()) ORDER BY p.id LIMIT 1";

#[derive(Default)]
pub(super) struct Inspection {
    /// Where the check for needless flags continues.
    pub(super) flags_from: Aggregate,
    /// The oldest event, and in how many further inspections it was the same.
    oldest: Option<(i64, u32)>,
}

impl Inspection {
    /// Returns why events are not published, or may not be.
    pub(super) async fn run(
        &mut self,
        conn: &mut PgConnection,
        partitions: &[i16],
    ) -> Result<Option<String>, Error> {
        if let Some(cause) = hidden_rows(&mut *conn, &TABLES).await? {
            return Ok(Some(cause));
        }
        if partitions.len() < leases::PARTITIONS && !leases::restore_partitions(conn).await? {
            return Ok(Some(Error::PartitionsMissing.to_string()));
        }
        let oldest = sqlx::query_as(OLDEST)
            .bind(partitions)
            .fetch_optional(conn)
            .await?;
        let before = self.oldest.take();
        let Some::<(i64, String)>((id, why)) = oldest else {
            return Ok(None);
        };
        let unchanged = before
            .filter(|it| it.0 == id)
            .map_or(0, |it| it.1.saturating_add(1));
        self.oldest = Some((id, unchanged));
        Ok((unchanged >= UNCHANGED_MAX)
            .then(|| format!("row {id} of outbox_pending is not published: {why}")))
    }

    /// After an outage the failed events take turns, so the oldest one may wait while all is well.
    pub(super) fn retry_succeeded(&mut self) {
        self.oldest = None;
    }
}
