//! Marks a database whose server has changed, if its topic has events that its outbox lacks.

use std::time::Duration;

use futures::{FutureExt as _, future::BoxFuture};
use sqlx::{Connection as _, PgConnection, PgPool};
use tercet_connect::kafka::{KafkaSettings, RecordHeaders};
use tercet_crash_point::durable;
use tercet_model::{
    installation::{HEADER, Installation},
    outbox::used_topic,
    server::{Published, Server, has_event_since, keep_waiting, latest_lost},
};
use time::OffsetDateTime;
use tokio::time::{Instant, timeout};

pub(crate) const CRASH_POINT: &str = "installation.pause";
/// Orders do not need Kafka, so after a clean restart a database waits no longer than this for its answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long one round waits for it.
const ROUND_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause between two comparisons.
const COMPARE_EVERY: Duration = Duration::from_secs(5);
/// A relay of the former server may still deliver its last events after the change.
const LATE_EVENTS_WITHIN: Duration = Duration::from_secs(30);
/// No transaction takes longer, so an event that is older is committed or never will be.
const TRANSACTION_MAX: Duration = Duration::from_mins(1);

/// Compares until the database has an event of its own on the new server. Until then it may be the snapshot of an idle
/// shop, which only its original's next event shows.
pub(crate) struct LostEvents {
    kafka: KafkaSettings,
    brokers: String,
    topic: String,
    identity: String,
    /// As for [`Installation::pause_if_restored`].
    pause: &'static str,
    comparison: Option<Comparison>,
}

struct Comparison {
    /// The server's start time.
    server: OffsetDateTime,
    changed_at: OffsetDateTime,
    began: Instant,
    next_read: Instant,
    reading: Option<BoxFuture<'static, Option<Vec<RecordHeaders>>>>,
}

/// How far the database on its present server is trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    /// The service does not reserve, expire or resume anything yet.
    Unchecked,
    /// It works, and the comparison goes on.
    Comparing,
    /// The database has lost nothing, or has the mark.
    Ended,
}

/// Why a round has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Database(#[from] sqlx::Error),
    #[error(
        "PostgreSQL has failed over, crashed or been restored, and only Kafka can show whether it has lost sales; \
         not every partition of {0} can be read; see tercet explain recovery"
    )]
    Unreadable(String),
}

impl LostEvents {
    pub(crate) fn new(
        kafka: KafkaSettings,
        (brokers, topic): (&str, &str),
        identity: String,
        pause: &'static str,
    ) -> Self {
        Self {
            kafka,
            brokers: brokers.to_owned(),
            topic: topic.to_owned(),
            identity,
            pause,
            comparison: None,
        }
    }

    /// Takes the next step, and waits about a second at most.
    pub(crate) async fn round(&mut self, pool: &PgPool) -> Result<Progress, Error> {
        let mut connection = pool.acquire().await?;
        let server = Server::read(&mut connection).await?;
        if server.is_checked && server.changed_at.is_none() {
            self.comparison = None;
            // So what a copy has published long ago cannot mark this database at its next restart.
            let committed = server.now - TRANSACTION_MAX;
            if server.complete_until < committed - TRANSACTION_MAX {
                let advance = server.set_complete_until(&mut connection, committed);
                durable(CRASH_POINT, advance).await?;
            }
            return Ok(Progress::Ended);
        }
        if Installation::read(&mut connection).await?.is_restored {
            return save(self.pause, &mut connection, &server, None).await;
        }
        // A copy under a new prefix is compared with its original's topic.
        let topic = used_topic(&mut connection, &self.topic).await?;
        let topic = topic.unwrap_or_else(|| self.topic.clone());
        drop(connection);
        let (changed_at, began, events) = self.read(&server, &topic).await;
        let connection = &mut *pool.acquire().await?;
        let Some(events) = events else {
            if server.is_checked {
                return Ok(Progress::Comparing);
            }
            let must_wait = durable(CRASH_POINT, keep_waiting(connection)).await?;
            if began.elapsed() < ANSWER_TIMEOUT {
                return Ok(Progress::Unchecked);
            }
            if must_wait {
                return Err(Error::Unreadable(topic));
            }
            tracing::warn!("PostgreSQL restarted, continuing unchecked until Kafka answers");
            return save(self.pause, connection, &server, Some(changed_at)).await;
        };
        if let Some(lost) = latest_lost(connection, &events).await? {
            return mark(self.pause, connection, &server, lost).await;
        }
        let is_proven = server.now > changed_at + LATE_EVENTS_WITHIN
            && has_event_since(connection, changed_at).await?;
        if server.is_checked && !is_proven {
            return Ok(Progress::Comparing);
        }
        let changed_at = (!is_proven).then_some(changed_at);
        save(self.pause, connection, &server, changed_at).await
    }

    /// Returns when the change was noticed, by the server's clock and by ours, and this installation's events around
    /// that time, if Kafka has answered in this round.
    async fn read(
        &mut self,
        server: &Server,
        topic: &str,
    ) -> (OffsetDateTime, Instant, Option<Vec<Published>>) {
        self.comparison
            .take_if(|former| former.server != server.started_at);
        let stored = server.changed_at.filter(|_| server.is_checked);
        let comparison = self.comparison.get_or_insert_with(|| Comparison {
            server: server.started_at,
            changed_at: stored.unwrap_or(server.now),
            began: Instant::now(),
            next_read: Instant::now(),
            reading: None,
        });
        let changed_at = comparison.changed_at;
        let is_due = !server.is_checked || comparison.next_read <= Instant::now();
        if comparison.reading.is_none() && is_due {
            let (kafka, brokers) = (self.kafka.clone(), self.brokers.clone());
            let topic = topic.to_owned();
            let read = async move {
                kafka
                    .headers_around(&brokers, &topic, changed_at.into())
                    .await
            };
            comparison.reading = Some(read.boxed());
        }
        let mut records = None;
        if let Some(reading) = &mut comparison.reading
            && let Ok(answer) = timeout(ROUND_TIMEOUT, reading).await
        {
            (comparison.reading, records) = (None, answer);
            comparison.next_read = Instant::now() + COMPARE_EVERY;
        }
        let own_event = |headers: &RecordHeaders| {
            let header = |name: &str| headers.get(name).map(String::as_str);
            Published::from_headers(header).filter(|_| header(HEADER) == Some(&self.identity))
        };
        let events = records.map(|records| records.iter().filter_map(own_event).collect());
        (changed_at, comparison.began, events)
    }
}

async fn mark(
    pause: &'static str,
    connection: &mut PgConnection,
    server: &Server,
    lost: &Published,
) -> Result<Progress, Error> {
    let mut tx = connection.begin().await?;
    // Another instance may have been first, and a recovery may even have ended since.
    let lock = sqlx::query("SELECT FROM installation FOR UPDATE");
    lock.execute(&mut *tx).await?;
    let is_marked = Installation::read(&mut tx).await?.is_restored;
    let is_first = !is_marked && server.set_complete_until(&mut tx, lost.written_at).await?;
    if is_first {
        Installation::set_restored(&mut tx, true).await?;
    }
    let progress = save(pause, &mut tx, server, None).await?;
    durable(CRASH_POINT, tx.commit()).await?;
    if is_first {
        let format = time::format_description::well_known::Rfc3339;
        tracing::error!(
            aggregate_id = lost.aggregate_id,
            version = lost.version,
            since = server.complete_until.format(&format).ok(),
            "database marked as restored: its topic has events that its outbox lacks"
        );
    }
    Ok(progress)
}

/// Pauses the work of a marked database in the transaction that ends the wait for the check.
async fn save(
    pause: &'static str,
    connection: &mut PgConnection,
    server: &Server,
    changed_at: Option<OffsetDateTime>,
) -> Result<Progress, Error> {
    let mut tx = connection.begin().await?;
    Installation::pause_if_restored(&mut tx, pause).await?;
    server.set_checked(&mut tx, changed_at).await?;
    durable(CRASH_POINT, tx.commit()).await?;
    Ok(changed_at.map_or(Progress::Ended, |_| Progress::Comparing))
}
