//! Keeps a service away from the topic and the consumer group of another installation on the same Kafka.
//!
//! Refusing the live installation would be worse than missing a second one. So a service starts if the answer is
//! unknown, and one that is [`Established`](Role::Established) always starts.

mod gate;

use std::time::Duration;

use sqlx::PgPool;
use tercet_connect::{
    Variables,
    kafka::{KafkaSettings, Members, Place, Verdict},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use self::gate::{Gate, Seen, State};
use crate::{admin_http::Readiness, database::is_transient, startup::Startup};

/// The name of the task, and of the check in `/readyz`.
const CHECK: &str = "installation";
const TAKE_OVER: &str = "TERCET_TAKE_OVER_TOPICS";
const LIST_EVERY: Duration = Duration::from_secs(1);
/// How long a start waits for the first list of members.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
const PLACE_TIMEOUT: Duration = Duration::from_secs(5);
/// Not all events, because `topic` has no index. Not only the last, because an outbox may serve other topics too.
const HAS_PUBLISHED: &str =
    "SELECT $1 IN (SELECT topic FROM outbox_events ORDER BY id DESC LIMIT 1000)";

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

    fn refusal(&self, instance: &str) -> String {
        format!(
            "another installation uses the group {}: {instance} runs on another database. Set another TOPIC_PREFIX; \
             on a copy, run tercet detach. If this database replaces that one, stop that instance and restart this one",
            self.name
        )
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
    /// Checks that the database with this `identity` may publish to `topic`. That also finds an installation which is
    /// stopped. `None` if the shutdown began first; an error is the reason to [`refuse`](Self::refuse).
    pub async fn claim_topic(
        &mut self,
        pool: &PgPool,
        brokers: &str,
        topic: &str,
        identity: &str,
    ) -> Option<Result<Role, String>> {
        // The relay reports an outbox that cannot be read.
        let has_published = self
            .retry(|| has_published(pool, topic), is_transient)
            .await;
        if has_published.unwrap_or(Some(true))? {
            return Some(Ok(Role::Established));
        }
        let begun = self.shutdown.begun();
        let latest = self.security.kafka.latest_installations(brokers, topic);
        let latest = begun.run_until_cancelled(latest).await?.unwrap_or_default();
        // The outbox of an idle service may be purged.
        if latest.iter().any(|it| it == identity) {
            return Some(Ok(Role::Established));
        }
        if latest.is_empty() {
            return Some(Ok(Role::New));
        }
        Some(match Variables::from_env().flag(TAKE_OVER) {
            Ok(Some(true)) => Ok(Role::New),
            Ok(_) => Err(format!(
                "the topic {topic} has events of another installation. Set another TOPIC_PREFIX. If that \
                 installation is gone for good, set {TAKE_OVER}=true"
            )),
            Err(invalid) => Err(invalid.to_string()),
        })
    }

    /// Lists the group's members until none runs on another database. Without Kafka the start continues, and only the
    /// consumers wait. `None` if the shutdown began first; an error is the reason to [`refuse`](Self::refuse).
    pub async fn enter_group(
        &mut self,
        pool: &PgPool,
        group: Group,
    ) -> Option<Result<Entry, String>> {
        let mut entry = Entry {
            client_id: group.instance.clone(),
            admitted: CancellationToken::new(),
        };
        match self.retry(|| read_place(pool), is_transient).await {
            Ok(place) => entry.client_id = place?.client_id(&group.instance),
            Err(error) => {
                tracing::warn!(%error, "cannot identify the database: a second installation is not detected");
                entry.admitted.cancel();
                return Some(Ok(entry));
            }
        }
        let (sender, states) = watch::channel(State::Unanswered);
        let watcher = Watcher {
            group: group.clone(),
            entry: entry.clone(),
            pool: pool.clone(),
            kafka: self.security.kafka.clone(),
            readiness: self.readiness(),
            states: sender,
        };
        let intake = self.shutdown.intake();
        self.tasks.intake(CHECK, async move {
            // A refusal ends the process only if its start has continued.
            let _membership = intake
                .run_until_cancelled(watcher.run())
                .await
                .transpose()?;
            intake.cancelled().await;
            Ok::<(), String>(())
        });
        if group.role == Role::Established {
            return Some(Ok(entry));
        }
        let begun = self.shutdown.begun();
        Some(match begun.run_until_cancelled(decision(states)).await? {
            State::Refused(rival) => Err(group.refusal(&rival)),
            _ => Ok(entry),
        })
    }

    /// Shows the reason in `/readyz`, and waits for the shutdown. The process does not exit, because each automatic
    /// restart would be another chance to take over while the other installation restarts.
    ///
    /// It closes its sessions. Tools would take them for those of a rival with the same instance id.
    pub async fn refuse(&mut self, pool: &PgPool, reason: String) {
        self.checks.cancel();
        self.readiness().set(CHECK, Err(reason));
        let begun = self.shutdown.begun();
        begun.run_until_cancelled(pool.close()).await;
        begun.cancelled().await;
    }
}

/// The first answer, or what follows if that is a rival.
async fn decision(mut states: watch::Receiver<State>) -> State {
    let answer = states.wait_for(|it| *it != State::Unanswered);
    drop(timeout(FIRST_ANSWER_TIMEOUT, answer).await);
    drop(states.wait_for(|it| !matches!(it, State::Rival(_))).await);
    State::clone(&states.borrow())
}

async fn has_published(pool: &PgPool, topic: &str) -> sqlx::Result<bool> {
    let query = sqlx::query_scalar(HAS_PUBLISHED).bind(topic);
    query.fetch_one(pool).await
}

async fn read_place(pool: &PgPool) -> sqlx::Result<Place> {
    let mut connection = pool.acquire().await?;
    Place::read(&mut connection).await
}

struct Watcher {
    group: Group,
    entry: Entry,
    pool: PgPool,
    kafka: KafkaSettings,
    readiness: Readiness,
    states: watch::Sender<State>,
}

impl Watcher {
    /// Ends with the admission or the refusal. Returns the membership for [`Group::presence_topic`].
    async fn run(self) -> Result<Option<std::sync::mpsc::Sender<()>>, String> {
        let Group { brokers, name, .. } = &self.group;
        let mut gate = Gate::new(self.group.role, 2 * self.kafka.dead_member_gone());
        loop {
            let members = self.kafka.members(brokers, name).await;
            let seen = self.judge(&members).await;
            let state = gate.next(seen, Instant::now());
            self.publish(&state);
            match state {
                State::Refused(rival) => return Err(self.group.refusal(&rival)),
                State::Admitted => {
                    self.entry.admitted.cancel();
                    let topic = self.group.presence_topic.as_deref();
                    let topic = topic.filter(|_| members != Members::Embedded);
                    let client_id = &self.entry.client_id;
                    return Ok(
                        topic.map(|it| self.kafka.stay_in_group(brokers, name, it, client_id))
                    );
                }
                _ => sleep(LIST_EVERY).await,
            }
        }
    }

    async fn judge(&self, members: &Members) -> Seen {
        let members = match members {
            Members::Listed(members) if !members.is_empty() => members,
            Members::Listed(_) | Members::Embedded => return Seen::NoRival,
            Members::Unreachable => return Seen::NoKafka,
            _ => return Seen::Hidden,
        };
        // After the list, so that the sessions include those of a member that has just started.
        let Ok(Ok(place)) = timeout(PLACE_TIMEOUT, read_place(&self.pool)).await else {
            return Seen::NoDatabase;
        };
        let is_marked = self.group.role == Role::Restored;
        match place.judge(members, &self.group.instance, is_marked) {
            Verdict::Rival(instance) => Seen::Rival(instance),
            _ => Seen::NoRival,
        }
    }

    /// The check first, so that it cannot replace the required one of [`Startup::refuse`].
    fn publish(&self, state: &State) {
        if let State::Rival(rival) = state {
            let reason = self.group.refusal(rival);
            self.readiness.set_optional(CHECK, Err(reason));
        } else if *state == State::Admitted && matches!(*self.states.borrow(), State::Rival(_)) {
            self.readiness.set_optional(CHECK, Ok(()));
        }
        self.states.send_replace(state.clone());
    }
}
