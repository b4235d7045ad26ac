//! The check for another installation in two steps, as 0.1.10 had it. Now [`Startup::enter`].

use sqlx::PgPool;
use tokio_util::sync::CancellationToken;

use crate::{
    database::is_transient,
    installation::{Claim, has_published, takes_over_topics, topic_refusal},
    startup::Startup,
};

/// What is known about a database. It decides what happens if another installation is in the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// It has worked on this Kafka before. The service starts, and joins five minutes after the other one has left.
    Established,
    /// It has not. The service is refused.
    New,
    /// It is marked as restored, so it may be a copy. The service is refused.
    Restored,
}

/// A consumer group that only one installation may use.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Group {
    brokers: String,
    name: String,
    instance: String,
    role: Role,
    /// For a service without a consumer: it joins with this topic, only so that a copy can see that it runs.
    pub presence_topic: Option<String>,
}

impl Group {
    /// The group `name`, which the process `instance` wants to join.
    pub fn new(brokers: &str, name: String, instance: &str, role: Role) -> Self {
        Self {
            brokers: brokers.to_owned(),
            name,
            instance: instance.to_owned(),
            role,
            presence_topic: None,
        }
    }
}

/// How the consumers of a process join their groups.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Entry {
    /// Their `client.id`, which says where the database is.
    pub client_id: String,
    /// Cancelled when they may join.
    pub admitted: CancellationToken,
}

impl Startup {
    /// Checks that the database with this `identity` may publish to `topic`. `None` if the shutdown began first; an
    /// error is the reason to [`refuse`](Self::refuse).
    pub async fn claim_topic(
        &mut self,
        pool: &PgPool,
        brokers: &str,
        topic: &str,
        identity: &str,
    ) -> Option<Result<Role, String>> {
        let has_published = self.retry(|| has_published(pool, topic), is_transient);
        if has_published.await.unwrap_or(Some(true))? {
            return Some(Ok(Role::Established));
        }
        let begun = self.shutdown.begun();
        let latest = self.security.kafka.latest_installations(brokers, topic);
        let latest = begun.run_until_cancelled(latest).await?.unwrap_or_default();
        Some(match takes_over_topics() {
            _ if latest.iter().any(|it| it == identity) => Ok(Role::Established),
            _ if latest.is_empty() => Ok(Role::New),
            Ok(false) => Err(topic_refusal(topic)),
            other => other.and(Ok(Role::New)),
        })
    }

    /// Lists the group's members until none runs on another database. `None` and errors as for
    /// [`claim_topic`](Self::claim_topic).
    pub async fn enter_group(
        &mut self,
        pool: &PgPool,
        group: Group,
    ) -> Option<Result<Entry, String>> {
        let mut claim = Claim::new(
            &group.brokers,
            &group.instance,
            String::new(),
            String::new(),
        );
        claim.group = Some(group.name);
        claim.needs_idle_member = group.presence_topic.is_some();
        claim.topic = group.presence_topic.unwrap_or_default();
        claim.is_established = group.role == Role::Established;
        claim.skips_topic = true;
        let mark = tokio::sync::watch::Sender::new(group.role == Role::Restored);
        claim.is_marked = mark.subscribe();
        let mut membership = match self.watch_installation(pool, claim).await? {
            Ok(signals) => signals.membership,
            Err(reason) => return Some(Err(reason)),
        };
        let entry = Entry {
            client_id: membership.borrow().instance_id.clone(),
            admitted: CancellationToken::new(),
        };
        let (admitted, intake) = (entry.admitted.clone(), self.shutdown.intake());
        self.tasks.intake("admission", async move {
            if membership.wait_for(|it| it.may_join).await.is_ok() {
                // The caller's consumers cannot leave, and it does not report the end of its mark.
                mark.send_replace(false);
                admitted.cancel();
            }
            intake.cancelled().await;
        });
        Some(Ok(entry))
    }
}
