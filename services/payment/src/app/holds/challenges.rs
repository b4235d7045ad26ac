//! Open challenges. A webhook, a poll or a repeated command only makes the payment due: its worker reads the intent.
//! Their events are not stored, because that read also follows without them.
//!
//! One poll serves all open challenges and all instances, and there is none while no challenge is open.

use std::time::Duration;

use tercet_crash_point::durable;
use tercet_service_kit::{owned, work::Rounds};
use tercet_statements::acquire;
use time::OffsetDateTime;

use crate::{
    app::{App, Error, Worker, disputes::check_payment::CheckError},
    domain::{HoldStage, PaymentId, ProcessorEvent, backoff},
    gateway::{Gateway, IntentId},
    store::{
        holds::{self, OpenChallenges},
        payments,
    },
};

/// An event may appear in the list after a newer one, or while a worker has its payment.
const OVERLAP: time::Duration = time::Duration::seconds(10);

impl App {
    /// The intent and the deadline of the payment's challenge, if that is open.
    pub(crate) async fn find_challenge(
        &self,
        id: PaymentId,
    ) -> Result<Option<(IntentId, OffsetDateTime)>, Error> {
        let pool = self.inner.pool.clone();
        let found = owned(async move { payments::find(&mut *acquire(&pool).await?, id).await });
        let record = found.await??.ok_or(Error::PaymentNotFound(id))?;
        let is_wanted = record.payment.status.is_open() && !record.payment.must_be_undone();
        let hold = record
            .hold
            .filter(|hold| is_wanted && hold.stage == HoldStage::Challenged);
        let intent = record.payment.gateway_intent_id.map(IntentId);
        Ok(intent.zip(hold.map(|hold| hold.challenge_until)))
    }

    pub(crate) async fn check_challenges(&self, events: &[ProcessorEvent]) -> Result<(), Error> {
        let ids: Vec<PaymentId> = events.iter().filter_map(|event| event.payment_id).collect();
        if ids.is_empty() {
            return Ok(());
        }
        let app = self.clone();
        owned(async move {
            let mut conn = acquire(&app.inner.pool).await?;
            if durable("payment.challenge_due", holds::make_due(&mut conn, &ids)).await? {
                app.inner.queue.wake();
            }
            Ok(())
        })
        .await?
    }
}

impl<G: Gateway> Worker<G> {
    pub(in crate::app) async fn keep_polling_challenges(&self, at_least_every: Duration) {
        let every = backoff::CHALLENGE_POLL_MIN.min(at_least_every);
        let mut rounds = Rounds::new("challenge-poll", every);
        rounds.next_in(every);
        let mut newest = None;
        let mut due_after = at_least_every;
        loop {
            let polled = rounds
                .run(self.poll_challenges(&mut newest, due_after))
                .await;
            // A failed poll stays due. Otherwise the next round would succeed without asking, and hide the failure.
            due_after = if polled.is_some() {
                at_least_every
            } else {
                Duration::ZERO
            };
        }
    }

    /// `newest` is the time of the newest event that this instance has listed.
    async fn poll_challenges(
        &self,
        newest: &mut Option<OffsetDateTime>,
        at_least_every: Duration,
    ) -> Result<(), CheckError> {
        let pool = self.app.inner.pool.clone();
        let due = owned(async move {
            let mut conn = acquire(&pool).await?;
            let open = holds::open_challenges(&mut conn).await?;
            let Some(open) = open.filter(|open| is_due(open, at_least_every)) else {
                return Ok::<_, Error>(None);
            };
            let begin = holds::begin_poll(&mut conn, open.polled_at);
            let has_begun = durable("payment.challenge_poll", begin).await?;
            Ok(has_begun.then_some(open.read_at))
        });
        let Some(read_at) = due.await.map_err(Error::from)?? else {
            return Ok(());
        };
        let since = newest.map_or(read_at, |newest| newest.max(read_at));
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

fn is_due(open: &OpenChallenges, at_least_every: Duration) -> bool {
    let age = Duration::try_from(open.polled_at - open.created_at).unwrap_or_default();
    // A poll in the future was made before the clock was set back.
    let waited = (open.now - open.polled_at).unsigned_abs();
    waited >= backoff::while_challenged(age).min(at_least_every)
}
