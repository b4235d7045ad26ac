//! Open challenges. A webhook, a poll or a repeated command only makes the payment due: its worker reads the intent.
//! Their events are not stored, because that read also follows without them.

use std::time::Duration;

use tercet_crash_point::durable;
use tercet_error_chain::chain;
use tercet_service_kit::owned;
use time::OffsetDateTime;
use tokio::time::sleep;

use super::{App, Error, Worker, check_payment::CheckError};
use crate::{
    domain::{HoldStage, PaymentId, ProcessorEvent},
    gateway::{CardProcessor, IntentId},
    store::{holds, payments},
};

/// One list serves all open challenges, and none is read while there is none.
const POLL_EVERY: Duration = Duration::from_secs(3);
/// An event may appear in the list after a newer one, or while a worker has its payment.
const OVERLAP: time::Duration = time::Duration::seconds(10);

impl App {
    /// The intent and the deadline of the payment's challenge, if that is open.
    pub(crate) async fn find_challenge(
        &self,
        id: PaymentId,
    ) -> Result<Option<(IntentId, OffsetDateTime)>, Error> {
        let pool = self.inner.pool.clone();
        let found = owned(async move { payments::find(&mut *pool.acquire().await?, id).await });
        let record = found.await??.ok_or(Error::PaymentNotFound(id))?;
        let is_wanted = record.payment.status.is_open() && !record.payment.must_be_undone();
        let hold = record
            .hold
            .filter(|hold| is_wanted && hold.stage == HoldStage::Challenged);
        let intent = record.payment.gateway_intent_id.map(IntentId);
        Ok(intent.zip(hold.map(|hold| hold.challenge_until)))
    }

    pub(super) async fn check_challenges(&self, events: &[ProcessorEvent]) -> Result<(), Error> {
        let ids: Vec<PaymentId> = events.iter().filter_map(|event| event.payment_id).collect();
        if ids.is_empty() {
            return Ok(());
        }
        let app = self.clone();
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            if durable("payment.challenge_due", holds::make_due(&mut conn, &ids)).await? {
                app.inner.queue.wake();
            }
            Ok(())
        })
        .await?
    }
}

impl<G: CardProcessor> Worker<G> {
    pub(super) async fn keep_polling_challenges(&self, at_least_every: Duration) {
        let mut newest = None;
        loop {
            sleep(POLL_EVERY.min(at_least_every)).await;
            // The other polling and the worker log an outage.
            if let Err(error) = self.poll_challenges(&mut newest).await {
                tracing::debug!(error = chain(&error), "polling challenges failed, retrying");
            }
        }
    }

    /// `newest` is the time of the newest event that was listed since no challenge was open.
    async fn poll_challenges(&self, newest: &mut Option<OffsetDateTime>) -> Result<(), CheckError> {
        let pool = self.app.inner.pool.clone();
        let read_at = owned(async move {
            Ok::<_, Error>(holds::challenge_read_at(&mut *pool.acquire().await?).await?)
        });
        let Some(read_at) = read_at.await.map_err(Error::from)?? else {
            *newest = None;
            return Ok(());
        };
        let since = newest.unwrap_or(read_at);
        let events = self.gateway.list_challenge_events(since - OVERLAP).await?;
        self.app.check_challenges(&events).await?;
        *newest = events
            .iter()
            .map(|event| event.created_at)
            .chain([since])
            .max();
        Ok(())
    }
}
