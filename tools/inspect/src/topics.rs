//! The topics: their names, their partitions and replicas, and how a deployment creates them.

use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use backon::{BackoffBuilder as _, ExponentialBuilder};
use rdkafka::{
    admin::{AdminClient, AdminOptions, NewTopic, ResourceSpecifier, TopicReplication},
    client::DefaultClientContext,
    config::RDKafkaLogLevel,
    consumer::Consumer as _,
    error::{KafkaError, KafkaResult},
    metadata::Metadata,
    types::RDKafkaErrorCode,
};
use tercet_client::service::Service;
use tercet_connect::kafka::KafkaSettings;
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

use crate::{
    connect::{self, ANSWER_WITHIN},
    health::advertised,
};

/// Partitions of a new topic. librdkafka sends one request for each partition, so more of them cost CPU time.
pub const DEFAULT_PARTITIONS: i32 = 3;

/// Partitions of the embedded broker's topics.
pub const PARTITIONS: i32 = 12;

/// The start of the embedded broker's cluster ID.
pub const EMBEDDED_CLUSTER_ID: &str = "mockCluster";

pub(crate) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
const CREATE_WITHIN: Duration = Duration::from_mins(4);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(5);
/// The advertised name of a broker that has just started may not resolve for some seconds.
const UNREACHABLE_ATTEMPTS_MAX: u32 = 5;
const OPERATION_TIMEOUT: Duration = Duration::from_secs(10);
/// As a number of replicas.
const CLUSTER_DEFAULT: i32 = -1;

type Admin = AdminClient<DefaultClientContext>;

/// How new topics are laid out. `None`: the safe value for the number of brokers, and at least the cluster's default.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Layout {
    pub partitions: i32,
    pub replicas: Option<i16>,
    pub min_insync_replicas: Option<i16>,
}

impl Layout {
    pub fn new(partitions: i32) -> Self {
        Self {
            partitions,
            replicas: None,
            min_insync_replicas: None,
        }
    }

    /// Replicas and `min.insync.replicas`. Two copies come before availability: an outbox waits for Kafka, but it
    /// does not send an acknowledged event again.
    pub(crate) fn replication(self, brokers: usize) -> (i16, i16) {
        let usual = i16::try_from(brokers).map_or(3, |it| it.clamp(1, 3));
        let enough = usual.max(self.min_insync_replicas.unwrap_or(1));
        let replicas = self.replicas.unwrap_or(enough);
        (
            replicas,
            self.min_insync_replicas.unwrap_or(replicas.min(2)),
        )
    }
}

/// The topic of each service under `prefix`.
pub fn names(prefix: &str) -> [String; Service::ALL.len()] {
    Service::ALL.map(|service| service.topic(prefix))
}

/// The service whose events are on a topic.
pub(crate) fn service_of(topic: &str) -> Option<Service> {
    let mut services = Service::ALL.into_iter();
    services.find(|service| topic.ends_with(&service.topic("")))
}

/// Creates the topics on a real Kafka, with safe replication. One that exists stays as it is.
pub async fn create_missing(brokers: &str, prefix: &str, partitions: i32) -> anyhow::Result<()> {
    create_missing_as(brokers, prefix, Layout::new(partitions), CREATE_WITHIN).await
}

/// The same with any layout. It waits for a Kafka that is still starting, and for enough brokers, at most `within`.
pub async fn create_missing_as(
    brokers: &str,
    prefix: &str,
    layout: Layout,
    within: Duration,
) -> anyhow::Result<()> {
    let kafka = connect::kafka_settings(brokers)?;
    let pauses = ExponentialBuilder::default().with_max_delay(RETRY_PAUSE_MAX);
    let mut pauses = pauses.with_jitter().without_max_times().build();
    let mut last = anyhow!("no answer");
    let attempts = async {
        let mut unreachable = 0;
        loop {
            match create_once(&kafka, brokers, prefix, layout).await {
                Err(error) if !is_permanent(&error) => last = error,
                result => return result,
            }
            unreachable += u32::from(advertised::split_error(&last.to_string()).is_some());
            if unreachable == UNREACHABLE_ATTEMPTS_MAX {
                bail!("Kafka at {last}");
            }
            sleep(pauses.next().unwrap_or(RETRY_PAUSE_MAX)).await;
        }
    };
    let result = timeout(within, attempts).await;
    result.unwrap_or_else(|_| {
        let seconds = within.as_secs();
        Err(anyhow!(
            "Kafka at {brokers} did not create the topics within {seconds} s: {last:#}"
        ))
    })
}

/// Deletes the topics, if they exist.
pub async fn delete(brokers: &str, prefix: &str) -> anyhow::Result<()> {
    let admin = connect::kafka_settings(brokers)?.admin(brokers).await?;
    let names = names(prefix);
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    for result in admin.delete_topics(&names, &options()).await? {
        match result {
            Ok(_) | Err((_, RDKafkaErrorCode::UnknownTopicOrPartition)) => {}
            Err((topic, code)) => bail!("cannot delete {topic}: {code}"),
        }
    }
    Ok(())
}

async fn create_once(
    kafka: &KafkaSettings,
    brokers: &str,
    prefix: &str,
    layout: Layout,
) -> anyhow::Result<()> {
    let cluster = Cluster::query(kafka, brokers, OPERATION_TIMEOUT).await?;
    let addresses = advertised::addresses(&cluster.metadata);
    let reached = advertised::reach(brokers, &addresses, ANSWER_WITHIN).await;
    reached.map_err(anyhow::Error::msg)?;
    let (count, names) = (addresses.len(), names(prefix));
    let admin = kafka.admin(brokers).await?;
    let what = |topic: &str, replicas: &dyn std::fmt::Display| {
        format!("cannot create {topic} (replicas: {replicas}, running brokers: {count})")
    };
    let defaults = Defaults::query(&admin, &cluster.metadata).await?;
    for name in &names {
        let mut layout = layout;
        if layout.replicas.is_none() {
            // Only the controller has the default that counts, and no client can read it there.
            let checked = validate(&admin, name, CLUSTER_DEFAULT).await;
            checked.with_context(|| what(name, &"the cluster's default"))?;
            let (usual, _) = layout.replication(count_registered(&admin, name).await?);
            layout.replicas = Some(usual.max(defaults.replicas));
        }
        let (replicas, mut in_sync) = layout.replication(count);
        if layout.min_insync_replicas.is_none() {
            in_sync = in_sync.max(defaults.in_sync.min(replicas));
        }
        let in_sync = in_sync.to_string();
        let topic = NewTopic::new(
            name,
            layout.partitions,
            TopicReplication::Fixed(replicas.into()),
        );
        let created =
            request_topic(&admin, topic.set(MIN_INSYNC_REPLICAS, &in_sync), options()).await;
        created.with_context(|| what(name, &replicas))?;
    }
    Ok(())
}

/// A topic that exists is no error.
async fn request_topic(
    admin: &Admin,
    topic: NewTopic<'_>,
    options: AdminOptions,
) -> KafkaResult<()> {
    match admin.create_topics([&topic], &options).await?.pop() {
        None | Some(Ok(_) | Err((_, RDKafkaErrorCode::TopicAlreadyExists))) => Ok(()),
        Some(Err((_, code))) => Err(KafkaError::AdminOp(code)),
    }
}

/// Asks whether Kafka would create the topic with so many replicas.
async fn validate(admin: &Admin, name: &str, replicas: i32) -> KafkaResult<()> {
    let topic = NewTopic::new(name, 1, TopicReplication::Fixed(replicas));
    match request_topic(admin, topic, options().validate_only(true)).await {
        // A policy may refuse this request for another reason than the number of brokers.
        Err(KafkaError::AdminOp(RDKafkaErrorCode::PolicyViolation)) => Ok(()),
        result => result,
    }
}

/// The cluster's brokers, up to three. The metadata lacks those that are down.
async fn count_registered(admin: &Admin, name: &str) -> KafkaResult<usize> {
    for brokers in [3_u8, 2] {
        match validate(admin, name, brokers.into()).await {
            Err(KafkaError::AdminOp(RDKafkaErrorCode::InvalidReplicationFactor)) => {}
            result => return result.map(|()| brokers.into()),
        }
    }
    Ok(1)
}

/// A broker's defaults for new topics. Each is 1 if the Kafka user may not read it.
struct Defaults {
    replicas: i16,
    in_sync: i16,
}

impl Defaults {
    async fn query(admin: &Admin, metadata: &Metadata) -> anyhow::Result<Self> {
        let broker = metadata.brokers().first().context("no broker is running")?;
        let broker = [ResourceSpecifier::Broker(broker.id())];
        let config = admin.describe_configs(&broker, &options()).await?.pop();
        let config = config.and_then(Result::ok);
        let value = |name| config.as_ref()?.get(name)?.value.as_ref()?.parse().ok();
        Ok(Self {
            replicas: value("default.replication.factor").unwrap_or(1),
            in_sync: value(MIN_INSYNC_REPLICAS).unwrap_or(1),
        })
    }
}

fn is_permanent(error: &anyhow::Error) -> bool {
    matches!(
        error.downcast_ref(),
        Some(KafkaError::AdminOp(
            RDKafkaErrorCode::TopicAuthorizationFailed
                | RDKafkaErrorCode::ClusterAuthorizationFailed
                | RDKafkaErrorCode::PolicyViolation
                | RDKafkaErrorCode::InvalidConfig
                | RDKafkaErrorCode::InvalidTopic
        ))
    )
}

/// What a Kafka says about itself.
pub(crate) struct Cluster {
    /// The running brokers, and the topics that this Kafka user may see.
    pub(crate) metadata: Metadata,
    pub(crate) is_embedded: bool,
}

impl Cluster {
    pub(crate) async fn query(
        kafka: &KafkaSettings,
        brokers: &str,
        within: Duration,
    ) -> anyhow::Result<Self> {
        let (kafka, mut config) = (kafka.clone(), kafka.client_config(brokers));
        config.set_log_level(RDKafkaLogLevel::Emerg);
        let (sender, answer) = oneshot::channel();
        // Not a task of the runtime, which would wait for it at exit.
        std::thread::spawn(move || {
            let cluster = kafka.consumer(&config).and_then(|consumer| {
                let metadata = consumer.fetch_metadata(None, within)?;
                let id = consumer.client().fetch_cluster_id(within);
                Ok(Self {
                    metadata,
                    is_embedded: id.is_some_and(|it| it.starts_with(EMBEDDED_CLUSTER_ID)),
                })
            });
            let _ = sender.send(cluster);
        });
        Ok(answer.await??)
    }
}

fn options() -> AdminOptions {
    AdminOptions::new()
        .operation_timeout(Some(OPERATION_TIMEOUT))
        .request_timeout(Some(OPERATION_TIMEOUT))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_replication_keeps_two_copies_where_it_can() {
        for (brokers, replicas, min_insync_replicas, expected) in [
            (1, None, None, (1, 1)),
            (2, None, None, (2, 2)),
            (3, None, None, (3, 2)),
            (9, None, None, (3, 2)),
            (3, Some(1), None, (1, 1)),
            (1, Some(3), None, (3, 2)),
            (1, None, Some(2), (2, 2)),
            (5, Some(5), Some(3), (5, 3)),
        ] {
            let layout = Layout {
                partitions: 1,
                replicas,
                min_insync_replicas,
            };
            assert_eq!(layout.replication(brokers), expected, "{layout:?}");
        }
    }

    #[test]
    fn topics_are_named_after_their_service() {
        assert_eq!(
            names("tercet")[..3],
            [
                "tercet.order.events.v1",
                "tercet.payment.events.v1",
                "tercet.inventory.events.v1"
            ]
        );
        assert_eq!(
            names("a.b").map(|it| service_of(&it)),
            Service::ALL.map(Some)
        );
    }
}
