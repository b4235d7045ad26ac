//! Keeps a service away from the topic and the consumer group of another installation on the same Kafka.
//!
//! `watcher` observes the database and Kafka, and `decision` says what follows. See docs/operate/staging.md.

mod decision;
mod watcher;

use sqlx::PgPool;
use tercet_connect::Variables;
pub use tercet_connect::kafka::Membership;
use tokio::{sync::watch, time::timeout};

pub(crate) use self::decision::{Decision, topic_refusal};
use self::{
    decision::{ANSWER_TIMEOUT, TAKE_OVER},
    watcher::{Permits, Watcher},
};
#[doc(hidden)]
pub use crate::compat::installation::{Entry, Group, Role};
use crate::{database::is_transient, startup::Startup};

/// The name of the task, and of the check in `/readyz`.
const CHECK: &str = "installation";

/// The topic and the group that a process wants to use, and what it knows about its database.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Claim {
    pub(crate) brokers: String,
    pub(crate) instance: String,
    pub(crate) identity: String,
    /// Where the service publishes.
    pub topic: String,
    /// The topic's last records do not matter.
    pub(crate) skips_topic: bool,
    /// The consumer group that only one installation may use. Default: none.
    pub group: Option<String>,
    /// The service has no consumer. It joins the group only so that a copy can see that it runs.
    pub needs_idle_member: bool,
    /// The database has worked under this prefix before, whatever its outbox shows.
    pub is_established: bool,
    /// The topic of the database's events, if that has another prefix.
    pub former_topic: Option<String>,
    /// Whether the database is known to be restored or copied. Default: never.
    pub is_marked: watch::Receiver<bool>,
}

impl Claim {
    /// For the process `instance`, whose database has this `identity` and publishes to `topic`.
    pub fn new(brokers: &str, instance: &str, identity: String, topic: String) -> Self {
        Self {
            brokers: brokers.to_owned(),
            instance: instance.to_owned(),
            identity,
            topic,
            skips_topic: false,
            group: None,
            needs_idle_member: false,
            is_established: false,
            former_topic: None,
            is_marked: watch::channel(false).1,
        }
    }
}

/// The value of `TERCET_TAKE_OVER_TOPICS`, or why it is invalid.
pub fn takes_over_topics() -> Result<bool, String> {
    let flag = Variables::from_env().flag(TAKE_OVER);
    flag.map(Option::unwrap_or_default)
        .map_err(|invalid| invalid.to_string())
}

/// Whether the outbox has an event that was published to `topic`.
pub async fn has_published(pool: &PgPool, topic: &str) -> sqlx::Result<bool> {
    // Not all events, because `topic` has no index. Also the oldest, because the latest may all be pending.
    let query = sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM ((SELECT id, topic FROM outbox_events ORDER BY id DESC LIMIT 1000) UNION ALL
                                     (SELECT id, topic FROM outbox_events ORDER BY id LIMIT 1000)) AS event
                         WHERE topic = $1 AND (SELECT true FROM outbox_pending WHERE id = event.id) IS NULL)",
    );
    query.bind(topic).fetch_one(pool).await
}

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
        let has_published = self.retry(|| has_published(pool, &claim.topic), is_transient);
        let has_published = has_published.await.unwrap_or(Some(true))?;
        claim.is_established |= has_published;
        claim.skips_topic = match takes_over_topics() {
            Ok(takes_over) => takes_over,
            Err(_) if claim.is_established => false,
            Err(invalid) => return Some(Err(invalid)),
        };
        let permits = Box::pin(self.watch_installation(pool, claim)).await?;
        Some(permits.map(|permits| {
            self.decision = permits.decision;
            permits.membership
        }))
    }

    pub(crate) async fn watch_installation(
        &mut self,
        pool: &PgPool,
        claim: Claim,
    ) -> Option<Result<Permits, String>> {
        let mut watcher = Watcher::new(self, pool, claim).await?;
        let mut permits = watcher.permits();
        let intake = self.shutdown.intake();
        watcher.apply();
        // Its error ends the process only if the start has continued.
        self.tasks.intake(CHECK, async move {
            intake
                .run_until_cancelled(watcher.run())
                .await
                .map_or(Ok(()), Err)
        });
        let decisions = &mut permits.decision;
        let decided = async {
            // Without Kafka the start continues, because orders do not need it.
            drop(timeout(ANSWER_TIMEOUT, permits.has_asked.wait_for(|it| *it)).await);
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
                _ => Ok(permits),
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
