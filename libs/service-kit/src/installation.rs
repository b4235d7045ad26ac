//! Keeps a service away from the topic and the consumer group of another installation on the same Kafka.
//!
//! `watcher` observes the database and Kafka, and `decision` says what follows. See docs/operate/staging.md.

mod decision;
mod enter;
mod watcher;

use sqlx::PgPool;
use tercet_connect::Variables;
pub use tercet_connect::kafka::Membership;
use tokio::sync::watch;

pub(crate) use self::decision::Decision;

const TAKE_OVER: &str = "TERCET_TAKE_OVER_TOPICS";
/// The name of the task, and of the check in `/readyz`.
const CHECK: &str = "installation";

/// The topic and the group that a process wants to use, and what it knows about its database.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Claim {
    /// The addresses of Kafka.
    pub brokers: String,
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
