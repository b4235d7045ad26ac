//! The relay's state.

use std::{sync::Arc, time::Duration};

use futures::{future::BoxFuture, stream::FuturesUnordered};
use sqlx::{PgPool, Postgres, pool::PoolConnection};
use tercet_connect::kafka::LogLimit;
use tokio::{sync::watch, time::Instant};

use super::{health::Health, read::Scan};
use crate::{
    Error, PublishError, Publisher, RelayOptions, Wake,
    debezium::watch::Activation,
    leases::Leases,
    metrics::Metrics,
    pending::{Failure, Positions, Unblocked},
    pool::own_pool,
    publish_order::AggregateQueues,
    retries::Retries,
    row::Aggregate,
    scan_start::ScanStart,
    spans::Spans,
};

/// After this time without an error, the broker counts as available.
const BROKER_ERROR_LASTS: Duration = Duration::from_secs(10);

/// Publishes the events of one database's outbox. Create one per process. They share the work.
pub struct Relay<P> {
    pub(super) pool: PgPool,
    /// Only its options are used.
    pub(super) service_pool: PgPool,
    /// See [`session`](Self::session).
    pub(super) session: Option<PoolConnection<Postgres>>,
    pub(super) publisher: Arc<P>,
    pub(super) options: RelayOptions,
    pub(super) wake: Wake,
    pub(super) leases: Leases,
    pub(super) metrics: Metrics,
    pub(super) spans: Spans,
    pub(super) health: watch::Sender<Health>,
    pub(super) queues: AggregateQueues,
    /// Aggregates with blocked events that are not marked in the table yet. They are not scanned, because they
    /// could fill a read and hide the events after them.
    pub(super) blocked: Positions,
    /// Aggregates whose marked events can be read now.
    pub(super) unblocked: Vec<Unblocked>,
    /// Whether rows may be marked. If this is wrongly false, they wait for the check for needless marks.
    pub(super) has_marks: bool,
    /// Where the check for needless marks continues.
    pub(super) check_from: Aggregate,
    pub(super) unfinished_scan: Option<Scan>,
    pub(super) scan_start: ScanStart,
    pub(super) in_flight: FuturesUnordered<BoxFuture<'static, Report>>,
    /// Acknowledged events and failed attempts that are not stored yet.
    pub(super) published: Vec<i64>,
    pub(super) failures: Vec<Failure>,
    pub(super) retries: Retries,
    /// The producer must be recreated before anything is sent.
    pub(super) producer_failed: bool,
    pub(super) database_error: Option<String>,
    pub(super) broker_error: Option<(String, Instant)>,
    pub(super) unavailable: LogLimit,
    /// Why the broker cannot be reached, which is also checked while nothing is published.
    pub(super) connection_error: watch::Sender<Option<String>>,
    pub(super) activation: watch::Receiver<Activation>,
}

/// The delivery report of one record.
pub(super) struct Report {
    pub(super) id: i64,
    pub(super) partition: i16,
    pub(super) attempts: i32,
    pub(super) is_retry: bool,
    pub(super) aggregate: Aggregate,
    pub(super) topic: String,
    pub(super) seconds: f64,
    pub(super) result: Result<(), PublishError>,
}

impl<P: Publisher> Relay<P> {
    /// Creates a relay for the database of `pool`. It opens a few connections of its own, on which commits
    /// do not wait for the disk: a lost one only causes a duplicate.
    pub fn new(pool: &PgPool, publisher: P, options: RelayOptions) -> Result<(Self, Wake), Error> {
        let reserve = options.lease_reserve(publisher.delivery_timeout())?;
        let wake = Wake::default();
        let relay = Self {
            pool: own_pool(pool),
            service_pool: pool.clone(),
            session: None,
            publisher: Arc::new(publisher),
            leases: Leases::new(options.owner.clone(), options.lease, reserve),
            wake: wake.clone(),
            metrics: Metrics::new(),
            spans: Spans::new(),
            health: watch::Sender::new(Health::NotReady("starting".to_owned())),
            queues: AggregateQueues::default(),
            blocked: Positions::new(),
            unblocked: Vec::new(),
            has_marks: true,
            check_from: Aggregate::default(),
            unfinished_scan: None,
            scan_start: ScanStart::new(Instant::now()),
            in_flight: FuturesUnordered::new(),
            published: Vec::new(),
            failures: Vec::new(),
            retries: Retries::new(options.in_flight_max),
            producer_failed: false,
            database_error: Some("starting".to_owned()),
            broker_error: None,
            unavailable: LogLimit::default(),
            connection_error: watch::Sender::new(None),
            activation: watch::channel(Activation::default()).1,
            options,
        };
        Ok((relay, wake))
    }

    /// The relay's health, now and later.
    pub fn health(&self) -> watch::Receiver<Health> {
        self.health.subscribe()
    }

    /// The connection for all statements that run one after the other. The caller puts it back into the
    /// field and not into the pool, which would test it with a round trip for each statement. After an
    /// error it is dropped and closed: it may lead to a demoted server that still responds.
    pub(super) async fn session(&mut self) -> Result<PoolConnection<Postgres>, Error> {
        if let Some(session) = self.session.take() {
            return Ok(session);
        }
        let mut session = self.pool.acquire().await?;
        session.close_on_drop();
        Ok(session)
    }

    /// How many more events may be read.
    pub(super) fn room(&self) -> usize {
        self.options
            .in_flight_max
            .saturating_sub(self.queues.len() + self.published.len())
    }

    pub(super) fn publish_health(&mut self) {
        // An outage causes new errors all the time, unless there is nothing to publish.
        self.broker_error
            .take_if(|(_, at)| at.elapsed() > BROKER_ERROR_LASTS);
        let reason = match (&self.database_error, &self.broker_error) {
            (Some(error), _) => Some(error.clone()),
            (None, Some((error, _))) => {
                // A delivery only times out; the connection's error has the cause.
                let cause = self.connection_error.borrow();
                Some(format!(
                    "publishing failed: {}",
                    cause.as_ref().unwrap_or(error)
                ))
            }
            (None, None) if self.producer_failed => Some("recreating Kafka producer".to_owned()),
            (None, None) => self.connection_error.borrow().clone(),
        };
        let reason = reason.or_else(|| self.activation.borrow().problem.clone());
        let now = reason.map_or(Health::Ready, Health::NotReady);
        self.health
            .send_if_modified(|health| std::mem::replace(health, now.clone()) != now);
    }
}

impl<P: std::fmt::Debug> std::fmt::Debug for Relay<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Relay")
            .field("owner", &self.options.owner)
            .field("publisher", &self.publisher)
            .field("in_flight", &self.in_flight.len())
            .finish_non_exhaustive()
    }
}
