//! Partition leases: which relay publishes which events.
//!
//! Each instance of a service runs a relay. If all of them read the whole outbox, each would publish every event. So
//! the aggregates are divided into [`PARTITIONS`] partitions, and a relay publishes only those that it has leased.
//! Several times within the length of a lease, it runs one transaction:
//!
//! 1. It records that it is alive, and counts the relays to find its fair share.
//! 2. It renews its leases.
//! 3. It releases the partitions above its share, once none of their records is in flight.
//! 4. It claims free partitions up to its share, each under a new epoch.
//!
//! The leases of a relay that has crashed expire, and the others claim them in step 4. A relay that was only suspended
//! may still send an event after that. So leases only avoid duplicates. The order of publication is guaranteed by
//! `publish_order`, and `resend` repairs the effect of such a late copy.
//!
//! Rewriting every partition's row at each renewal would be most of what an idle service writes. So a relay that can
//! publish takes *standing* leases. Their rows name a much later end, and they last only while the relay's own row says
//! that it is alive. A relay of an earlier release does not know that rule, and waits for the later end. While nothing
//! changes, step 1 alone therefore renews all leases, in one statement.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use sqlx::{Connection as _, PgConnection, Row as _};
use tercet_crash_point::durable;
use tokio::time::Instant;

use crate::{
    Error, INSERT_PARTITIONS,
    resend::{self, CRASH_POINT},
    wake,
};

/// Fixed by the schema.
pub(crate) const PARTITIONS: usize = 32;

/// The end of a lease of `$2` seconds, which is a standing one if `$5`. That names six times its length, rounded to a full
/// second. The schema has no column for the kind, so the rounding tells it from a plain lease.
macro_rules! lease_end {
    () => {
        "CASE WHEN $5 THEN date_trunc('second', now() + make_interval(secs => $2 * 6 + 1))
              ELSE now() + make_interval(secs => $2) END"
    };
}

/// The partitions that this relay has leased, as of the last renewal.
#[derive(Debug)]
pub(crate) struct Leases {
    owner: String,
    length: Duration,
    /// How long before its end a lease is no longer used to queue records: the delivery timeout and a margin.
    reserve: Duration,
    owned: BTreeMap<i16, Lease>,
    /// To be released for another relay as soon as no record is in flight. Nothing more is queued.
    releasing: BTreeSet<i16>,
    relays: usize,
    /// Since when another relay can publish and this one cannot.
    cannot_publish_since: Option<Instant>,
}

#[derive(Debug, Clone, Copy)]
struct Lease {
    epoch: i64,
    /// By the monotonic clock, from *before* the renewal's transaction. So it is never later than the end
    /// that the database stores, even if the process is suspended in between.
    until: Instant,
}

impl Leases {
    pub(crate) fn new(owner: String, length: Duration, reserve: Duration) -> Self {
        Self {
            owner,
            length,
            reserve,
            owned: BTreeMap::new(),
            releasing: BTreeSet::new(),
            relays: 1,
            cannot_publish_since: None,
        }
    }

    /// Whether a record of this partition may be queued now.
    pub(crate) fn may_queue(&self, partition: i16) -> bool {
        self.owned
            .get_key_value(&partition)
            .as_ref()
            .is_some_and(self.is_usable())
    }

    /// The partitions whose records may be queued now.
    pub(crate) fn usable(&self) -> Vec<i16> {
        self.owned
            .iter()
            .filter(self.is_usable())
            .map(|it| *it.0)
            .collect()
    }

    fn is_usable(&self) -> impl Fn(&(&i16, &Lease)) -> bool {
        let needed_until = Instant::now() + self.reserve;
        move |(partition, lease)| needed_until < lease.until && !self.releasing.contains(partition)
    }

    /// The epoch of the lease on this partition, while it is held.
    pub(crate) fn epoch(&self, partition: i16) -> Option<i64> {
        self.owned.get(&partition).map(|lease| lease.epoch)
    }

    /// Whether another relay may have this partition by now.
    pub(crate) fn has_ended(&self, partition: i16) -> bool {
        let lease = self.owned.get(&partition);
        lease.is_none_or(|lease| lease.until <= Instant::now())
    }

    /// Whether no other relay is running.
    pub(crate) fn is_alone(&self) -> bool {
        self.relays <= 1
    }

    /// Whether partitions wait for their last records, to be released then.
    pub(crate) fn is_releasing(&self) -> bool {
        !self.releasing.is_empty()
    }

    /// Renews the leases, releases those above this relay's fair share, and claims free partitions up to it.
    /// Returns the partitions that were lost. Their queued records must be purged.
    ///
    /// A relay that cannot publish loses its share after another relay could for the length of a lease. Not
    /// earlier: relays notice an outage of the broker at different times. If no relay can publish, each
    /// keeps its partitions.
    ///
    /// `busy` returns whether a record of the partition is in flight.
    pub(crate) async fn renew(
        &mut self,
        conn: &mut PgConnection,
        can_publish: bool,
        busy: impl Fn(i16) -> bool,
    ) -> Result<Vec<i16>, Error> {
        // Before the transaction begins: the database counts the lease from there.
        let now = Instant::now();
        let until = now + self.length;
        if can_publish && self.extend_standing(conn, until).await? {
            return Ok(Vec::new());
        }
        let mut tx = conn.begin().await?;
        let alive_for = if can_publish {
            self.length
        } else {
            Duration::ZERO
        };
        let (other_relays, _) = self.register(&mut tx, alive_for).await?;
        let able_relays = other_relays + usize::from(can_publish);
        let is_worse = !can_publish && able_relays > 0;
        let cannot_publish_since = is_worse.then(|| self.cannot_publish_since.unwrap_or(now));
        let relays = able_relays + usize::from(!can_publish);
        let share = match cannot_publish_since {
            Some(since) if now - since >= self.length => 0,
            _ => PARTITIONS.div_ceil(relays.max(1)),
        };

        let mut owned: BTreeMap<i16, Lease> = self
            .renew_owned(&mut tx, can_publish)
            .await?
            .into_iter()
            .map(|(partition, epoch)| (partition, Lease { epoch, until }))
            .collect();
        let lost = self
            .owned
            .keys()
            .copied()
            .filter(|partition| !owned.contains_key(partition))
            .collect();

        let mut releasing: BTreeSet<i16> = owned.keys().copied().skip(share).collect();
        let idle: Vec<i16> = releasing
            .iter()
            .copied()
            .filter(|partition| !busy(*partition))
            .collect();
        self.release(&mut tx, &idle).await?;
        for partition in &idle {
            owned.remove(partition);
            releasing.remove(partition);
        }

        let wanted = share.saturating_sub(owned.len());
        let known: Vec<i16> = owned.keys().copied().collect();
        for (partition, epoch) in self.claim(&mut tx, wanted, &known, can_publish).await? {
            owned.insert(partition, Lease { epoch, until });
        }
        durable(CRASH_POINT, tx.commit()).await?;
        self.owned = owned;
        self.releasing = releasing;
        self.relays = relays;
        self.cannot_publish_since = cannot_publish_since;
        Ok(lost)
    }

    /// Step 1 alone. Returns whether that was enough: this relay has exactly its share, as standing leases.
    async fn extend_standing(
        &mut self,
        conn: &mut PgConnection,
        until: Instant,
    ) -> Result<bool, Error> {
        if self.owned.is_empty() || self.is_releasing() || self.cannot_publish_since.is_some() {
            return Ok(false);
        }
        let (others, standing) = durable(CRASH_POINT, self.register(conn, self.length)).await?;
        // The statement read the partitions before it had the lock on this relay's row. That is enough only if the row
        // has never expired, because no other relay can then have claimed them in between.
        let now = Instant::now();
        let was_alive = self.owned.values().all(|lease| now < lease.until);
        let is_enough = was_alive
            && standing == self.owned.len()
            && others + 1 == self.relays
            && standing == PARTITIONS.div_ceil(self.relays);
        if is_enough {
            for lease in self.owned.values_mut() {
                lease.until = until;
            }
        }
        Ok(is_enough)
    }

    /// Stores for how long this relay counts as able to publish. Returns the number of other such relays, and that of
    /// its own standing leases whose end is not near.
    ///
    /// The relay's sessions commit without waiting for the disk, but this transaction must: if a crash of the database
    /// lost a lease, two relays could have it.
    async fn register(
        &self,
        conn: &mut PgConnection,
        alive_for: Duration,
    ) -> Result<(usize, usize), Error> {
        let (partitions, epochs) = self.partitions_and_epochs();
        let counts: Vec<(i64, i64, String)> = sqlx::query_as(
            "WITH registered AS (
                 INSERT INTO outbox_relays (owner, alive_until) VALUES ($1, now() + make_interval(secs => $2))
                     ON CONFLICT (owner) DO UPDATE SET alive_until = excluded.alive_until),
             forgotten AS (
                 DELETE FROM outbox_relays
                  WHERE alive_until < now() - interval '1 hour' AND owner <> $1 AND owner NOT LIKE 'resend %')
             SELECT (SELECT count(*) FROM outbox_relays WHERE alive_until > now() AND owner <> $1),
                    (SELECT count(*) FROM outbox_partitions
                       JOIN unnest($3::smallint[], $4::bigint[]) AS mine (partition, epoch) USING (partition, epoch)
                      WHERE owner = $1 AND lease_until > now() + make_interval(secs => $2 * 2)),
                    set_config('synchronous_commit', 'on', true)",
        )
        .bind(&self.owner)
        .bind(alive_for.as_secs_f64())
        .bind(partitions)
        .bind(epochs)
        // Not `fetch_one`: outside a transaction, a failed commit is reported after the row.
        .fetch_all(conn)
        .await?;
        let (others, standing, _) = counts.first().ok_or(sqlx::Error::RowNotFound)?;
        Ok([others, standing]
            .map(|count| usize::try_from(*count).unwrap_or_default())
            .into())
    }

    /// Gives up this relay's share, but not its partitions yet. So no share is kept for it when another relay leaves
    /// at the same time.
    pub(crate) async fn give_up_share(&self, conn: &mut PgConnection) -> Result<(), Error> {
        self.unregister(conn, &[]).await
    }

    /// Releases all partitions, so that other relays do not wait for the leases to expire.
    pub(crate) async fn release_all(&mut self, conn: &mut PgConnection) -> Result<(), Error> {
        let all: Vec<i16> = self.owned.keys().copied().collect();
        self.unregister(conn, &all).await?;
        self.owned.clear();
        Ok(())
    }

    /// Removes this relay from those that share the partitions, and releases these.
    async fn unregister(&self, conn: &mut PgConnection, partitions: &[i16]) -> Result<(), Error> {
        let mut tx = conn.begin().await?;
        sqlx::query("DELETE FROM outbox_relays WHERE owner = $1")
            .bind(&self.owner)
            .execute(&mut *tx)
            .await?;
        self.release(&mut tx, partitions).await?;
        // Without that row, nothing would end a standing lease after a crash.
        self.renew_owned(&mut tx, false).await?;
        durable("outbox.give_back", tx.commit()).await?;
        Ok(())
    }

    /// Returns the leases that this relay still has. A standing one is written only when its end is near. One whose row
    /// has expired must be claimed again, with a new epoch.
    async fn renew_owned(
        &self,
        conn: &mut PgConnection,
        is_standing: bool,
    ) -> Result<Vec<(i16, i64)>, Error> {
        let (partitions, epochs) = self.partitions_and_epochs();
        let rows = sqlx::query(concat!(
            "WITH mine AS NOT MATERIALIZED (
                 SELECT * FROM unnest($3::smallint[], $4::bigint[]) AS mine (partition, epoch)),
             standing AS (
                 SELECT partition, epoch FROM outbox_partitions JOIN mine USING (partition, epoch)
                  WHERE owner = $1 AND $5 AND lease_until > now() + make_interval(secs => $2 * 2)),
             renewed AS (
                 UPDATE outbox_partitions AS o SET lease_until = ", lease_end!(), " FROM mine
                  WHERE o.partition = mine.partition AND o.epoch = mine.epoch AND o.owner = $1 AND o.lease_until > now()
                    AND o.partition NOT IN (SELECT partition FROM standing)
                 RETURNING o.partition, o.epoch)
             SELECT * FROM standing UNION ALL SELECT * FROM renewed",
        ))
        .bind(&self.owner)
        .bind(self.length.as_secs_f64())
        .bind(partitions)
        .bind(epochs)
        .bind(is_standing)
        .fetch_all(conn)
        .await?;
        pairs(&rows)
    }

    /// Claims free partitions. A lease with this relay's name that is not in `known` belonged to its last
    /// process, so it counts as free.
    ///
    /// The row of a relay that seems dead is locked first. If that relay is renewing just now, it has the lock, and
    /// keeps its leases. If it renews later, it waits for this commit, and finds them gone.
    async fn claim(
        &self,
        conn: &mut PgConnection,
        wanted: usize,
        known: &[i16],
        is_standing: bool,
    ) -> Result<Vec<(i16, i64)>, Error> {
        if wanted == 0 {
            return Ok(Vec::new());
        }
        let rows = sqlx::query(concat!(
            "WITH dead AS MATERIALIZED (
                 SELECT owner FROM outbox_relays
                  WHERE alive_until <= now() AND owner IN (
                        SELECT owner FROM outbox_partitions WHERE lease_until = date_trunc('second', lease_until))
                    FOR SHARE SKIP LOCKED),
             free AS MATERIALIZED (
                 SELECT partition, owner IS NULL AS was_released FROM outbox_partitions
                  WHERE (lease_until <= now() OR owner = $1 OR owner IN (SELECT owner FROM dead))
                    AND partition <> ALL ($3)
                  ORDER BY partition LIMIT $4 FOR UPDATE SKIP LOCKED)
             UPDATE outbox_partitions AS o
                SET owner = $1, lease_until = ", lease_end!(), ", epoch = epoch + 1
               FROM free WHERE o.partition = free.partition
            RETURNING o.partition, epoch, was_released",
        ))
        .bind(&self.owner)
        .bind(self.length.as_secs_f64())
        .bind(known)
        .bind(i64::try_from(wanted).unwrap_or(i64::MAX))
        .bind(is_standing)
        .fetch_all(&mut *conn)
        .await?;
        let mut taken = Vec::new();
        for row in &rows {
            if !row.try_get::<bool, _>("was_released")? {
                taken.push(row.try_get("partition")?);
            }
        }
        if !taken.is_empty() {
            resend::note_pending(conn, &taken).await?;
        }
        pairs(&rows)
    }

    async fn release(&self, conn: &mut PgConnection, partitions: &[i16]) -> Result<(), Error> {
        if partitions.is_empty() {
            return Ok(());
        }
        let epochs: Vec<i64> = partitions
            .iter()
            .map(|partition| self.epoch(*partition).unwrap_or_default())
            .collect();
        sqlx::query(
            "UPDATE outbox_partitions AS o SET owner = NULL, lease_until = '-infinity'
               FROM unnest($2::smallint[], $3::bigint[]) AS mine (partition, epoch)
              WHERE o.partition = mine.partition AND o.epoch = mine.epoch AND o.owner = $1",
        )
        .bind(&self.owner)
        .bind(partitions)
        .bind(epochs)
        .execute(&mut *conn)
        .await?;
        // Other relays claim them after the commit, and not only at their next renewal.
        sqlx::query("SELECT pg_notify($1, $2)")
            .bind(wake::CHANNEL)
            .bind(wake::RELEASED)
            .execute(conn)
            .await?;
        Ok(())
    }

    fn partitions_and_epochs(&self) -> (Vec<i16>, Vec<i64>) {
        self.owned
            .iter()
            .map(|(partition, lease)| (*partition, lease.epoch))
            .unzip()
    }
}

/// Shows that an idle relay's process uses the database, as a relay that wants no partitions. Behind a pooler, nothing
/// else tells an operator's command so.
pub(crate) async fn register_idle(conn: &mut PgConnection, owner: &str) -> sqlx::Result<()> {
    let register = sqlx::query(
        "WITH forgotten AS (DELETE FROM outbox_relays WHERE alive_until < now() - interval '1 hour' AND owner <> $1)
         INSERT INTO outbox_relays (owner, alive_until) SELECT $1, now()
          WHERE NOT EXISTS (SELECT FROM outbox_relays WHERE owner = $1 AND alive_until > now() - interval '0.75 s')
             ON CONFLICT (owner) DO UPDATE SET alive_until = greatest(outbox_relays.alive_until, now())",
    );
    durable(CRASH_POINT, register.bind(owner).execute(conn))
        .await
        .map(drop)
}

/// A test suite copies a schema without its rows, or empties all tables. Returns whether the partitions exist now.
pub(crate) async fn restore_partitions(conn: &mut PgConnection) -> Result<bool, Error> {
    let missing = "SELECT has_table_privilege('outbox_partitions', 'INSERT') FROM outbox_partitions HAVING count(*) < 32";
    let may_insert = sqlx::query_scalar(missing)
        .fetch_optional(&mut *conn)
        .await?;
    if may_insert == Some(true) {
        durable(CRASH_POINT, sqlx::query(INSERT_PARTITIONS).execute(conn)).await?;
    }
    Ok(may_insert != Some(false))
}

fn pairs(rows: &[sqlx::postgres::PgRow]) -> Result<Vec<(i16, i64)>, Error> {
    rows.iter()
        .map(|row| Ok((row.try_get("partition")?, row.try_get("epoch")?)))
        .collect()
}

#[cfg(test)]
mod tests;
