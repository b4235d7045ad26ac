//! The step of a start that looks for another installation.

use futures::FutureExt as _;
use sqlx::PgPool;
use tokio::{sync::watch, time::timeout};

use super::{
    CHECK, Claim, Membership,
    decision::{ANSWER_TIMEOUT, Decision},
    has_published, takes_over_topics,
    watcher::{Signals, Watcher},
};
use crate::{database::is_transient, startup::Startup};

impl Startup {
    /// Looks for another installation, now and for as long as that matters. Call it before the relay starts, and give
    /// the result to the consumers. `None` if the shutdown began first; an error is the reason to
    /// [`refuse`](Self::refuse). A later refusal ends the process.
    pub async fn enter(
        &mut self,
        pool: &PgPool,
        mut claim: Claim,
    ) -> Option<Result<watch::Receiver<Membership>, String>> {
        // The relay reports an outbox that cannot be read.
        let has_published = self
            .retry(|| has_published(pool, &claim.topic), is_transient)
            .boxed();
        let has_published = has_published.await.unwrap_or(Some(true))?;
        claim.is_established |= has_published;
        claim.skips_topic = match takes_over_topics() {
            Ok(takes_over) => takes_over,
            Err(_) if claim.is_established => false,
            Err(invalid) => return Some(Err(invalid)),
        };
        let signals = Box::pin(self.watch_installation(pool, claim)).await?;
        Some(signals.map(|signals| {
            self.decision = signals.decision;
            signals.membership
        }))
    }

    pub(crate) async fn watch_installation(
        &mut self,
        pool: &PgPool,
        claim: Claim,
    ) -> Option<Result<Signals, String>> {
        let mut watcher = Watcher::new(self, pool, claim).await?;
        let mut signals = watcher.signals();
        let intake = self.shutdown.intake();
        watcher.apply();
        // Its error ends the process only if the start has continued.
        self.tasks.intake(CHECK, async move {
            intake
                .run_until_cancelled(watcher.run())
                .await
                .map_or(Ok(()), Err)
        });
        let decisions = &mut signals.decision;
        let decided = async {
            // Without Kafka the start continues, because orders do not need it.
            drop(timeout(ANSWER_TIMEOUT, signals.has_asked.wait_for(|it| *it)).await);
            drop(
                decisions
                    .wait_for(|it| !matches!(it, Decision::Wait(Some(_))))
                    .await,
            );
            Decision::clone(&decisions.borrow())
        };
        Some(
            match self.shutdown.begun().run_until_cancelled(decided).await? {
                Decision::Refuse(reason) => Err(reason),
                _ => Ok(signals),
            },
        )
    }

    /// Shows the reason in `/readyz`, and waits for the shutdown. The process does not exit, because each automatic
    /// restart would be another chance to take over while the other installation restarts.
    ///
    /// It closes its sessions. Tools would take them for those of another installation's instance with the same id.
    pub async fn refuse(&mut self, pool: &PgPool, reason: String) {
        self.checks.cancel();
        self.readiness().set(CHECK, Err(reason));
        let begun = self.shutdown.begun();
        begun.run_until_cancelled(pool.close()).await;
        begun.cancelled().await;
    }
}
