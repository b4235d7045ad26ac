//! Lists the members of a consumer group, and keeps a process without a consumer in such a list.

use std::{
    convert::identity,
    ops::ControlFlow,
    sync::mpsc::{self, RecvTimeoutError},
    time::{Duration, Instant},
};

use rdkafka::{
    ClientConfig,
    consumer::Consumer as _,
    error::{KafkaResult, RDKafkaErrorCode},
    groups::GroupInfo,
};

use super::{DEFAULT_SESSION_TIMEOUT, KafkaSettings, observer::Observer, tokens::POLL};

/// As long as librdkafka itself waits for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
const LIST_TIMEOUT: Duration = Duration::from_secs(3);
const REMOVAL_MARGIN: Duration = Duration::from_secs(4);
const POLL_EVERY: Duration = Duration::from_millis(500);

/// The result of [`KafkaSettings::members`] and [`KafkaSettings::last_publishers`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Members {
    /// Their ids. Empty also if the group or the topic does not exist, or if ACLs forbid it.
    Listed(Vec<String>),
    /// No broker responds.
    Unreachable,
    /// The cluster responds, but listing failed, for example because one of its brokers is down.
    Hidden,
    /// The cluster is librdkafka's mock, which cannot list groups.
    Embedded,
}

/// How a process takes part in its consumer groups at present.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Membership {
    /// Its `client.id`.
    pub client_id: String,
    /// Its `group.instance.id`.
    pub instance_id: String,
    /// Otherwise it stays out of its groups, or leaves them.
    pub may_join: bool,
    /// Its database may be a copy. So it commits no offset, and the original still gets every message.
    pub is_provisional: bool,
}

impl KafkaSettings {
    /// Lists the `client.id` of each member of `group` without joining it.
    pub async fn members(&self, brokers: &str, group: &str) -> Members {
        let config = self.observer_config(brokers, group);
        let group = group.to_owned();
        let members = self.query(config, None, move |observer, timeout| {
            let listed = observer.fetch_group_list(Some(&group), timeout).ok()?;
            let members = listed.groups().iter().flat_map(GroupInfo::members);
            Some(members.map(|it| it.client_id().to_owned()).collect())
        });
        members.await.map_or_else(identity, Members::Listed)
    }

    /// Connects, and then runs `query` with its time limit. A query about one `topic` needs only that one's metadata.
    /// The error says why there is no answer.
    pub(super) async fn query<T: Send + 'static>(
        &self,
        config: ClientConfig,
        topic: Option<String>,
        query: impl FnOnce(&Observer, Duration) -> Option<T> + Send + 'static,
    ) -> Result<T, Members> {
        let answer = self.observe(config, move |observer| {
            let began = Instant::now();
            observer
                .fetch_metadata(topic.as_deref(), CONNECT_TIMEOUT)
                .ok()?;
            // The query connects to further brokers, which are as slow as the first.
            let timeout = LIST_TIMEOUT + 4 * began.elapsed();
            let cluster = observer.client().fetch_cluster_id(timeout);
            if cluster.is_some_and(|id| id.starts_with("mockCluster")) {
                return Some(Err(Members::Embedded));
            }
            Some(query(observer, timeout).ok_or(Members::Hidden))
        });
        answer.await.unwrap_or(Err(Members::Unreachable))
    }

    /// The time after which a killed member is no longer listed: its session timeout and a margin.
    pub fn dead_member_gone(&self) -> Duration {
        self.session_timeout().unwrap_or(DEFAULT_SESSION_TIMEOUT) + REMOVAL_MARGIN
    }

    /// Stays a member of `group` until the sender is dropped, or until ACLs forbid the group or the topic. It gets
    /// partitions of `topic` and never reads them, so the group must have no real consumers.
    #[must_use = "the member leaves when the sender is dropped"]
    pub fn stay_in_group(
        &self,
        brokers: &str,
        group: &str,
        topic: &str,
        client_id: &str,
    ) -> mpsc::Sender<()> {
        let (sender, stop) = mpsc::channel();
        let member = IdleMember {
            kafka: self.clone(),
            brokers: brokers.to_owned(),
            group: group.to_owned(),
            topic: topic.to_owned(),
            client_id: client_id.to_owned(),
            stop,
        };
        let thread = std::thread::Builder::new().name("kafka-member".to_owned());
        if let Err(error) = thread.spawn(move || member.run()) {
            tracing::warn!(%error, group, "consumer group not joined: cannot start a thread");
        }
        sender
    }
}

struct IdleMember {
    kafka: KafkaSettings,
    brokers: String,
    group: String,
    topic: String,
    client_id: String,
    stop: mpsc::Receiver<()>,
}

impl IdleMember {
    fn run(&self) {
        loop {
            let next = self.run_client().unwrap_or_else(|error| {
                tracing::debug!(%error, "joining the consumer group failed, retrying");
                self.wait()
            });
            if next.is_break() {
                return;
            }
        }
    }

    /// Returns `Continue` if the client must be recreated.
    fn run_client(&self) -> KafkaResult<ControlFlow<()>> {
        let credentials = self.kafka.version();
        let observer = self.kafka.observer(&self.config())?;
        observer.subscribe(&[self.topic.as_str()])?;
        while self.kafka.version() == credentials {
            while let Some(Err(error)) = observer.poll(POLL) {
                if let Some(
                    RDKafkaErrorCode::GroupAuthorizationFailed
                    | RDKafkaErrorCode::TopicAuthorizationFailed,
                ) = error.rdkafka_error_code()
                {
                    tracing::info!(
                        group = self.group.as_str(),
                        topic = self.topic.as_str(),
                        "other installations cannot detect this one: allow Read on the group and the topic"
                    );
                    return Ok(ControlFlow::Break(()));
                }
            }
            if self.wait().is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Without `group.instance.id`, so that it cannot fence a member of the same name.
    fn config(&self) -> ClientConfig {
        let session = self.kafka.session_timeout();
        let session = session.unwrap_or(DEFAULT_SESSION_TIMEOUT);
        let mut config = self.kafka.observer_config(&self.brokers, &self.group);
        config
            .set("client.id", &self.client_id)
            // The timings below are the client's only in this protocol, and librdkafka will change its default.
            .set("group.protocol", "classic")
            .set("session.timeout.ms", session.as_millis().to_string())
            .set("heartbeat.interval.ms", "1500")
            // The client joins only once the topic exists.
            .set("topic.metadata.refresh.interval.ms", "5000")
            .set("socket.keepalive.enable", "true");
        config
    }

    /// Waits on the channel and not in `poll`, so that a process that shuts down leaves the group immediately.
    fn wait(&self) -> ControlFlow<()> {
        match self.stop.recv_timeout(POLL_EVERY) {
            Err(RecvTimeoutError::Disconnected) => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    }
}
