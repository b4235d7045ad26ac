//! The relay's state.

use std::{sync::Arc, time::Duration};

use futures::{future::BoxFuture, stream::FuturesUnordered};
use sqlx::PgPool;
use tokio::{sync::watch, time::Instant};

use super::{
    health::{Health, Problems},
    inspection::Inspection,
    link::Link,
};
use crate::{
    Error, PublishError, Publisher, RelayOptions, Wake,
    leases::Leases,
    metrics::Metrics,
    pool::Sessions,
    resend::Notes,
    spans::Spans,
    worklist::{Sent, Worklist},
};

/// Publishes the events of one database's outbox. Create one per process. They share the work.
pub struct Relay<P> {
    pub(super) sessions: Sessions,
    pub(super) publisher: Arc<P>,
    pub(super) options: RelayOptions,
    pub(super) wake: Wake,
    pub(super) leases: Leases,
    pub(super) worklist: Worklist,
    pub(super) notes: Notes,
    pub(super) in_flight: FuturesUnordered<BoxFuture<'static, Report>>,
    pub(super) link: Link,
    pub(super) inspection: Inspection,
    pub(super) problems: Problems,
    pub(super) metrics: Metrics,
    pub(super) spans: Spans,
}

/// The delivery report of one record.
pub(super) struct Report {
    pub(super) sent: Sent,
    pub(super) partition: i16,
    pub(super) attempts: i32,
    pub(super) topic: String,
    pub(super) queued_at: Instant,
    pub(super) took: Duration,
    pub(super) result: Result<(), PublishError>,
}

impl<P: Publisher> Relay<P> {
    /// Creates a relay for the database of `pool`. It opens a few connections of its own, on which commits
    /// do not wait for the disk: a lost one only causes a duplicate.
    pub fn new(pool: &PgPool, publisher: P, options: RelayOptions) -> Result<(Self, Wake), Error> {
        let reserve = options.lease_reserve(publisher.delivery_timeout())?;
        let wake = Wake::default();
        let relay = Self {
            sessions: Sessions::new(pool),
            publisher: Arc::new(publisher),
            leases: Leases::new(options.owner.clone(), options.lease, reserve),
            wake: wake.clone(),
            metrics: Metrics::new(),
            spans: Spans::new(),
            worklist: Worklist::new(options.in_flight_max, Instant::now()),
            notes: Notes::default(),
            in_flight: FuturesUnordered::new(),
            link: Link::default(),
            inspection: Inspection::default(),
            problems: Problems::new(),
            options,
        };
        Ok((relay, wake))
    }

    /// Returns a receiver that always has the relay's current health.
    pub fn health(&self) -> watch::Receiver<Health> {
        self.problems.health.subscribe()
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
