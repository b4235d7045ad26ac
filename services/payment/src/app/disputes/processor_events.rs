//! The processor's events: stored once, whether a webhook or polling brings them, and each a reason to check
//! one payment. Polling alone finds all of them; a webhook only saves time.

use std::time::Duration;

use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_service_kit::{
    owned,
    work::{Queue, Rounds, inherit, progressed, write_failed, wrote},
};
use tercet_telemetry::metrics::definitions::PAYMENT_PROCESSOR_EVENTS_LAG;
use tokio::{
    task::JoinSet,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;

use super::check_payment::CheckError;
use crate::{
    app::{Error, Worker, attempt::Attempt},
    domain::Status,
    gateway::{Gateway, IntentId},
    store::{
        disputes::processor_events::{self, Claimed},
        payments,
    },
};

/// Checks in progress at the same time. The processor limits the rate of calls, and charges come first.
const CHECKS_MAX: i64 = 8;
const CLAIM_EVERY: Duration = Duration::from_secs(1);
const FIRST_POLL_AFTER: Duration = Duration::from_secs(30);
/// An event may appear in the list after a newer one.
const POLL_OVERLAP: time::Duration = time::Duration::minutes(5);

/// How the processor's events are polled and kept.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EventOptions {
    pub poll_every: Duration,
    /// An event that is done is deleted at this age.
    pub keep: Duration,
}

impl<G: Gateway> Worker<G> {
    /// Polls, checks and purges until `shutdown`. What is interrupted is claimed again.
    pub(crate) async fn run_events(self, options: EventOptions, shutdown: CancellationToken) {
        let challenges = self.keep_polling_challenges(options.poll_every);
        let pool = &self.app.inner.pool;
        let events = Queue::new("processor_events", processor_events::OLDEST_DUE).watch(pool);
        let payments = Queue::new("payments", payments::OLDEST_DUE).watch(pool);
        let all = async {
            tokio::join!(
                self.keep_polling(options),
                self.keep_checking(),
                challenges,
                events,
                payments
            )
        };
        shutdown.run_until_cancelled(all).await;
    }

    async fn keep_polling(&self, options: EventOptions) {
        let mut polls = Rounds::new("processor-poll", options.poll_every);
        let mut purges = Rounds::new("processor-purge", options.poll_every);
        for rounds in [&mut polls, &mut purges] {
            rounds.next_in(FIRST_POLL_AFTER.min(options.poll_every));
        }
        let (mut polled_at, mut unpolled) = (Instant::now(), Duration::ZERO);
        PAYMENT_PROCESSOR_EVENTS_LAG.record(0.0, &[]);
        loop {
            tokio::select! {
                biased;
                () = polls.due() => {
                    if polls.run(self.poll_events()).await.is_some() {
                        polled_at = Instant::now();
                    }
                    unpolled = polled_at.elapsed();
                    purges.next_in(Duration::ZERO);
                }
                () = purges.due() => {}
            }
            if let Some(oldest) = purges.run(self.purge_events(options.keep)).await {
                PAYMENT_PROCESSOR_EVENTS_LAG.record(oldest.max(unpolled.as_secs_f64()), &[]);
            }
        }
    }

    async fn keep_checking(&self) {
        let mut rounds = Rounds::new("processor-checks", CLAIM_EVERY);
        loop {
            if rounds.run(self.check_due()).await.unwrap_or(0) == 0 {
                let _ = timeout(CLAIM_EVERY, self.app.inner.event_stored.notified()).await;
            }
            rounds.next_in(Duration::ZERO);
        }
    }

    /// Stores the events that the processor lists since the last poll of any instance.
    pub(crate) async fn poll_events(&self) -> Result<(), String> {
        let reader = self.app.clone();
        let app = self.app.clone();
        let poll = async {
            let cursor = owned(async move {
                let mut conn = reader.inner.pool.acquire().await?;
                Ok::<_, Error>(processor_events::cursor(&mut conn).await?)
            });
            let since = cursor.await.map_err(Error::from)?? - POLL_OVERLAP;
            let events = self.gateway.list_events(since).await?;
            let stored = owned(async move {
                let mut tx = app.inner.participant.begin(1).await?;
                let stored = processor_events::insert_polled(tx.conn(), &events).await;
                tx.commit("processor_event.poll", stored.map_err(Error::from))
                    .await?;
                app.inner.event_stored.notify_one();
                Ok::<_, Error>(())
            });
            Ok(stored.await.map_err(Error::from)??)
        };
        poll.await.map_err(|error: CheckError| chain(&error))
    }

    /// Deletes old events. Returns for how many seconds the oldest open one has had no check.
    pub(crate) async fn purge_events(&self, keep: Duration) -> Result<f64, Error> {
        let app = self.app.clone();
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            loop {
                let purge = processor_events::purge(&mut conn, keep);
                if !durable("processor_event.purge", purge).await? {
                    return Ok(processor_events::oldest_unchecked_seconds(&mut conn).await?);
                }
                progressed();
            }
        })
        .await?
    }

    /// Claims events that are due, checks their payments, and returns their number.
    pub(crate) async fn check_due(&self) -> Result<usize, Error> {
        let app = self.app.clone();
        let claimed = owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            let claim = processor_events::claim_due(&mut conn, CHECKS_MAX);
            Ok::<_, Error>(durable("processor_event.claim", claim).await?)
        });
        let mut checks = JoinSet::new();
        for event in claimed.await?? {
            let worker = self.clone();
            checks.spawn(inherit(async move { worker.handle_event(event).await }));
        }
        let count = checks.len();
        // A panic is logged by its hook, and its event is claimed again.
        while checks.join_next().await.is_some() {
            progressed();
        }
        Ok(count)
    }

    #[tracing::instrument(skip_all, fields(event = event.id, intent = event.intent_id))]
    async fn handle_event(&self, event: Claimed) {
        let handled = async {
            let is_done = self.check_event(&event).await?;
            let app = self.app.clone();
            let id = event.id.clone();
            let finished = owned(async move {
                let mut conn = app.inner.pool.acquire().await?;
                let finish = processor_events::finish(&mut conn, &id, is_done);
                Ok::<_, Error>(durable("processor_event.finish", finish).await?)
            });
            Ok(finished.await.map_err(Error::from)??)
        };
        match handled.await {
            Ok(()) => wrote("processor-event"),
            Err(CheckError::Outdated) => {}
            Err(error) => {
                write_failed("processor-event", &error);
                tracing::warn!(error = chain(&error), "payment not checked, will retry");
            }
        }
    }

    /// `false`: the check must be repeated later.
    async fn check_event(&self, event: &Claimed) -> Result<bool, CheckError> {
        let intent = IntentId(event.intent_id.clone());
        let id = match event.payment_id {
            Some(id) => Some(id),
            None => self.gateway.find_payment(&intent).await?,
        };
        // The account may have charges of other programs.
        let Some(id) = id else { return Ok(true) };
        let app = self.app.clone();
        let found = owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            Ok::<_, Error>(payments::find(&mut conn, id).await?)
        });
        let payment = found
            .await
            .map_err(Error::from)??
            .map(|record| record.payment);
        match payment {
            Some(payment)
                if matches!(payment.status, Status::Charging | Status::OutcomeUnknown) =>
            {
                Ok(false)
            }
            Some(payment)
                if payment.captured_minor > 0
                    && payment.gateway_intent_id.as_ref() == Some(&intent.0) =>
            {
                let mut attempt = Attempt::new(self.gateway.clone());
                let (_, found) = self.check(&mut attempt, &payment, &intent).await?;
                Ok(!found.must_repeat)
            }
            _ => {
                tracing::error!(tercet.payment.id = %id, "event is about a charge that is archived or not recorded");
                Ok(true)
            }
        }
    }
}
