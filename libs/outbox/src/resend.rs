//! Makes each key end with its newest record, also after a late copy of an older one.
//!
//! A record that was sent and not acknowledged may still be in a kernel or in a proxy, and Kafka does not fence a
//! producer without transactions. So it can arrive after later versions. On a compacted topic it would then stay the
//! key's value, also after a tombstone.
//!
//! 1. A relay *notes* such events: those that are pending when it takes a partition that was not released, those that
//!    it publishes after a failed attempt, and those whose report comes after its lease has ended. It also notes
//!    an operator's copy that a new event has overtaken.
//! 2. After each of [`WAITS`], the partition's owner publishes the newest event of their aggregates again, unless that
//!    is the noted event itself.
//!
//! A note is a row of `outbox_relays`, named `resend PARTITION BLOCK WAIT`, so every existing outbox can store it. It
//! covers a block of row numbers, which bounds the notes of a backlog. Its time is in the past, so it never counts as a
//! relay: the note is due when it is 30 minutes old.

use std::{collections::BTreeSet, time::Duration};

use sqlx::PgConnection;
use tercet_crash_point::durable;

use crate::{Error, by_index, republish::Batch};

/// Of a change of a lease or of its notes, whether it is one statement or a transaction.
pub(crate) const CRASH_POINT: &str = "outbox.lease";
/// In seconds. The first ends a short outage's effect soon. The second is after Linux has given up a connection, which
/// by default takes 925 s.
const WAITS: [i32; 2] = [60, 1_200];
/// The row numbers that one note covers.
const BLOCK: i64 = 256;
/// The notes that are settled together.
const NOTES_MAX: i64 = 64;

/// Stores the notes for the rows of `noted (partition, block)`. A repeat postpones a note.
macro_rules! insert_notes {
    () => {
        " INSERT INTO outbox_relays (owner, alive_until)
          SELECT concat_ws(' ', 'resend', partition, block, wait), now() + make_interval(mins => -30, secs => wait)
            FROM noted, unnest($1::int[]) AS wait ORDER BY 1
              ON CONFLICT (owner) DO UPDATE SET alive_until = excluded.alive_until"
    };
}

/// The notes that are not stored yet.
#[derive(Debug, Default)]
pub(crate) struct Notes(BTreeSet<(i16, i64)>);

impl Notes {
    /// A copy of the event with this row number may still arrive.
    pub(crate) fn add(&mut self, partition: i16, id: i64) {
        self.0.insert((partition, id / BLOCK));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Call it before the events' pending rows are deleted. After a crash in between, the takeover notes them.
    pub(crate) async fn store(&mut self, conn: &mut PgConnection) -> Result<(), Error> {
        let (partitions, blocks): (Vec<i16>, Vec<i64>) = self.0.iter().copied().unzip();
        let insert = sqlx::query(concat!(
            "WITH noted (partition, block) AS (SELECT * FROM unnest($2::smallint[], $3::bigint[]))",
            insert_notes!()
        ));
        durable(
            CRASH_POINT,
            insert
                .bind(WAITS)
                .bind(partitions)
                .bind(blocks)
                .execute(conn),
        )
        .await?;
        self.0.clear();
        Ok(())
    }
}

/// Notes the events that the former owners of these partitions may have sent. An aggregate's first event is enough.
pub(crate) async fn note_pending(conn: &mut PgConnection, partitions: &[i16]) -> Result<(), Error> {
    // One lookup in the index for each block, so that a large backlog does not delay the takeover.
    let insert = sqlx::query(concat!(
        "WITH RECURSIVE found (partition, block) AS (
             SELECT partition, -1::bigint FROM unnest($2::smallint[]) AS partition
             UNION ALL
             SELECT found.partition, next.id / $3 FROM found, LATERAL (
                    SELECT id FROM outbox_pending AS p
                     WHERE p.partition = found.partition AND id >= (found.block + 1) * $3
                       AND NOT held AND quarantined_at IS NULL
                     ORDER BY p.partition, id LIMIT 1) AS next
         ), noted AS (SELECT * FROM found WHERE block >= 0)",
        insert_notes!()
    ));
    insert
        .bind(WAITS)
        .bind(partitions)
        .bind(BLOCK)
        .execute(conn)
        .await?;
    Ok(())
}

/// Notes that are due.
pub(crate) struct Due(Vec<String>);

impl Due {
    /// Returns some of the due notes of these partitions, if there are any.
    pub(crate) async fn find(
        conn: &mut PgConnection,
        partitions: &[i16],
    ) -> Result<Option<Self>, Error> {
        let find = sqlx::query_scalar(
            "SELECT owner FROM outbox_relays
              WHERE alive_until <= now() - interval '30 minutes' AND owner ~ '^resend [0-9]+ [0-9]+ [0-9]+$'
                AND split_part(owner, ' ', 2) = ANY ($1::smallint[]::text[]) LIMIT $2",
        );
        let notes: Vec<String> = find
            .bind(partitions)
            .bind(NOTES_MAX)
            .fetch_all(conn)
            .await?;
        Ok((!notes.is_empty()).then_some(Self(notes)))
    }

    /// Makes the newest events pending again, and deletes the notes. An aggregate with a pending event needs no copy.
    ///
    /// Only the partitions' owner may call it, and must send nothing meanwhile: a newer event would precede the copy.
    pub(crate) async fn settle(self, conn: &mut PgConnection, keep: Duration) -> Result<(), Error> {
        // Not an event that a purge may be deleting: a pending row without its event would block the aggregate.
        let newest = sqlx::query_as(
            "SELECT DISTINCT newest.id FROM unnest($1::text[]) AS note,
                    LATERAL (SELECT aggregate_type, aggregate_id, topic, min(aggregate_version) AS version
                               FROM outbox_events
                              WHERE id >= split_part(note, ' ', 3)::bigint * $2
                                AND id < (split_part(note, ' ', 3)::bigint + 1) * $2
                                AND outbox_partition(aggregate_id) = split_part(note, ' ', 2)::smallint
                              GROUP BY aggregate_type, aggregate_id, topic) AS noted,
                    LATERAL (SELECT id, created_at FROM outbox_events AS e
                              WHERE (e.aggregate_type, e.aggregate_id) = (noted.aggregate_type, noted.aggregate_id)
                                AND e.aggregate_version > noted.version AND e.topic = noted.topic
                              ORDER BY e.aggregate_version DESC LIMIT 1) AS newest
              WHERE newest.created_at > now() + make_interval(mins => 1, secs => -$3::float8)",
        );
        let newest = newest.bind(&self.0).bind(BLOCK).bind(keep.as_secs_f64());
        let newest: Vec<(i64,)> = by_index::fetch(conn, newest).await?;
        let mut batch = Batch::new(newest.into_iter().map(|(id,)| id).collect());
        batch.queue(conn, None).await?;
        let delete = sqlx::query(
            "DELETE FROM outbox_relays WHERE owner = ANY ($1) AND alive_until <= now() - interval '30 minutes'",
        );
        durable(CRASH_POINT, delete.bind(&self.0).execute(conn)).await?;
        Ok(())
    }
}
