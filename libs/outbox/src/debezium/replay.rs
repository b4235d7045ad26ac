//! Writes the unconfirmed events to the log again when a process starts.
//!
//! The slot may have been replaced while no process was watching. PostgreSQL does not show that, and the new slot's
//! position would confirm events that it never had.

use std::ops::RangeInclusive;

use sqlx::PgConnection;
use time::OffsetDateTime;

use super::{Mode, SlotState, Status};
use crate::{
    Error,
    republish::{Batch, next_batch_after},
};

/// The events that one poll reads.
const BATCH: u32 = 2_000;

#[derive(Debug, Default)]
pub(super) struct Replay {
    /// The confirmed row number at the beginning, and those that are still to be read.
    rows: Option<(i64, RangeInclusive<i64>)>,
    /// Events that were read, and are to be written with the later ones of their aggregates.
    firsts: Vec<i64>,
    is_done: bool,
}

impl Replay {
    /// Writes the next batch. Returns whether the confirmation may follow the slot.
    pub(super) async fn advance(
        &mut self,
        conn: &mut PgConnection,
        status: &Status,
        wanted: Option<Mode>,
    ) -> Result<bool, Error> {
        let Some(confirmed_id) = status.confirmed_id.filter(|_| !status.has_gap) else {
            // The relay or an operator publishes them. Without a slot's name, there is no status.
            self.is_done |= !status.slot.name.is_empty();
            return Ok(true);
        };
        // The confirmation records a lost slot as a gap.
        if self.is_done || status.slot.is_lost() {
            return Ok(true);
        }
        let unconfirmed = (confirmed_id, confirmed_id + 1..=status.last_id);
        let (after, rows) = self.rows.get_or_insert(unconfirmed);
        // A slot without a position is still being created. The switch to the relay queues these events itself.
        let is_read = status.slot.state == SlotState::Active && status.slot.confirmed.is_some();
        if !is_read || wanted == Some(Mode::Relay) {
            return Ok(false);
        }
        if self.firsts.is_empty() {
            let next = next_batch_after(
                conn,
                OffsetDateTime::UNIX_EPOCH,
                *after,
                rows.clone(),
                BATCH,
            );
            let Some((last, firsts)) = next.await? else {
                self.is_done = true;
                return Ok(true);
            };
            *rows = last + 1..=*rows.end();
            self.firsts = firsts;
        }
        // A copy, so that a poll that fails repeats them.
        let mut batch = Batch::new(self.firsts.clone());
        batch.queue(conn, None).await?;
        self.firsts = batch.busy;
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use tercet_testbed::postgres::TestDatabase;

    use super::*;

    /// Each of three aggregates has confirmed events, and unconfirmed ones in both batches.
    const EVENTS: &str = "
        INSERT INTO outbox_events (event_id, aggregate_type, aggregate_id, aggregate_version, topic, event_type,
                                   payload, created_at)
        SELECT md5(n::text)::uuid, 'order', CASE WHEN n < 2050 THEN n % 3 ELSE n END, n, 'orders', 'a', '{}', now()
          FROM generate_series(1, 2100) AS n;
        INSERT INTO outbox_decisions (event_id, decision, actor, reason, stand_in_id)
        VALUES (md5('20')::uuid, 'DISCARDED', 'ann', 'too large', gen_random_uuid())";

    /// The trigger is disabled, so what it would write to the log stays pending.
    #[tokio::test]
    async fn each_unconfirmed_event_is_replayed_once_before_confirming() {
        let database = TestDatabase::from_sql("replay", &[crate::SCHEMA, EVENTS]).await;
        let mut conn = database.pool().acquire().await.unwrap();
        let mut status = Status {
            confirmed_id: Some(10),
            last_id: 2100,
            ..Status::default()
        };
        (status.slot.state, status.slot.confirmed) = (SlotState::Active, Some(1));
        let (mut replay, mut written) = (Replay::default(), Vec::new());
        while !replay.advance(&mut conn, &status, None).await.unwrap() {
            let take = sqlx::query_scalar::<_, i64>("DELETE FROM outbox_pending RETURNING id");
            written.extend(take.fetch_all(&mut *conn).await.unwrap());
        }
        written.sort_unstable();
        assert_eq!(written, (11..20).chain(21..=2100).collect::<Vec<i64>>());
    }
}
