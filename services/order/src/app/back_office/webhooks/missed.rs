//! Reports events that were published and have not reached the consumer, for example because Kafka deleted them
//! first. A saga asks again for what it lacks, but nothing would ask for a webhook.

use std::{sync::atomic::Ordering, time::Duration};

use tercet_inbox::BoxError;
use tercet_inbox::Envelope;
use tercet_service_kit::{
    admin_http::Readiness,
    clock::{Clock as _, SystemClock},
    work::Rounds,
};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio_util::sync::CancellationToken;

use super::Webhooks;
use crate::store::back_office::webhooks::check::{self, Missed, TRANSIT_MAX};

const CHECK_EVERY: Duration = Duration::from_secs(5);

impl Webhooks {
    /// A new or rewound consumer reads days of the topic before it reaches the events that it lacks.
    pub(super) fn note_lag(&self, envelope: &Envelope) {
        let time = envelope.header("ce_time");
        let time = time.and_then(|it| OffsetDateTime::parse(it, &Rfc3339).ok());
        if time.is_some_and(|it| it < SystemClock.now() - TRANSIT_MAX) {
            self.is_catching_up.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) async fn report_missed(self, readiness: Readiness, shutdown: CancellationToken) {
        let report = async {
            let (mut rounds, mut former) = (Rounds::new("webhook-events", CHECK_EVERY), None);
            loop {
                let round = async {
                    match self.find_missed(&readiness).await? {
                        // Only if it is the same one, because another instance may be working through a backlog.
                        Some(Missed { id, since }) if former == Some(id) => {
                            return Err(BoxError::from(format!(
                                "an event has not reached the webhooks; after a change of TOPIC_PREFIX, run tercet \
                                 audit; if Kafka has lost it: tercet outbox republish --service order --since {since}"
                            )));
                        }
                        other => former = other.map(|it| it.id),
                    }
                    Ok(())
                };
                rounds.run(round).await;
            }
        };
        shutdown.run_until_cancelled(report).await;
    }

    async fn find_missed(&self, readiness: &Readiness) -> sqlx::Result<Option<Missed>> {
        let missed = check::advance(&self.pool).await?;
        let is_catching_up = self.is_catching_up.swap(false, Ordering::Relaxed);
        // The consumer's own check has the cause then.
        let is_stopped = readiness
            .failed_checks()
            .iter()
            .any(|it| it.starts_with("webhooks: "));
        Ok(missed.filter(|_| !is_catching_up && !is_stopped))
    }
}
