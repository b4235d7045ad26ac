//! Kafka: whether it answers, whether the topics exist, and how far order-service has read them.

use std::{collections::BTreeMap, time::Duration};

use rdkafka::{
    TopicPartitionList, consumer::Consumer as _, error::KafkaResult, groups::GroupInfo,
    metadata::MetadataTopic, topic_partition_list::Offset,
};
use tercet_client::service::Service;
use tercet_connect::kafka::{KafkaConsumer, Place};
use tokio::{
    sync::mpsc,
    time::{Instant, timeout_at},
};

use super::{advertised, connect};
use crate::{
    endpoints::Endpoints,
    topics::{self, service_of},
};

/// The group is awaited for this time, and for so many times as long as the topics took.
const GROUP_WITHIN_MIN: Duration = Duration::from_millis(750);
const GROUP_FACTOR: u32 = 6;

/// A Kafka that answers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Broker {
    /// Partitions by topic; 0: the topic does not exist.
    pub topics: BTreeMap<String, usize>,
    /// Order-service's consumer group.
    pub group: Option<Group>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Group {
    pub name: String,
    /// `Stable`, `Empty`, `PreparingRebalance`, …; empty if the broker did not say.
    pub state: String,
    /// The clients in it.
    pub members: Vec<String>,
    /// Records that it has not committed, by topic.
    pub lag: BTreeMap<String, i64>,
}

/// Sends all queries; together they take at most `within`.
pub(super) async fn query(endpoints: &Endpoints, within: Duration) -> Result<Broker, String> {
    let began = Instant::now();
    let until = began + within;
    let brokers = endpoints.brokers.clone();
    // First, because librdkafka keeps trying where nothing listens.
    connect(&brokers, within).await?;
    let prefix = &endpoints.topic_prefix;
    let names = topics::names(prefix);
    let group = tercet_model::installation::group_name(prefix, "order");
    let (answers, mut received) = mpsc::channel(2);
    let addresses = brokers.clone();
    // A thread that is never joined: librdkafka may block beyond every timeout.
    let thread = std::thread::Builder::new().name("kafka-query".to_owned());
    let thread = thread.spawn(move || {
        let done = Client::new(&addresses, &group, within, until)
            .and_then(|client| Ok(client.query(&names, group, &answers)?));
        if let Err(error) = done {
            let _ = answers.blocking_send(Err(error));
        }
    });
    thread.map_err(|error| error.to_string())?;
    let (broker, addresses) = match timeout_at(until, received.recv()).await {
        Ok(Some(answer)) => answer.map_err(|error| format!("{brokers}: {error}"))?,
        Ok(None) => return Err("the Kafka client failed".to_owned()),
        Err(_) => {
            let within = within.as_millis();
            return Err(format!(
                "{brokers} accepts connections and does not answer within {within} ms"
            ));
        }
    };
    // Half of the time, so that the caller's timeout does not hide the cause.
    let left = until.saturating_duration_since(Instant::now());
    advertised::reach(&brokers, &addresses, left / 2).await?;
    // The group matters less: a broker may be up and not know its coordinator yet, or never.
    let until = until.min(began + GROUP_WITHIN_MIN + GROUP_FACTOR * began.elapsed());
    let with_group = timeout_at(until, received.recv()).await;
    let with_group = with_group.ok().flatten().and_then(Result::ok);
    Ok(with_group.map_or(broker, |(it, _)| it))
}

/// Each with the advertised addresses.
type Answers = mpsc::Sender<anyhow::Result<(Broker, Vec<String>)>>;

struct Client {
    consumer: KafkaConsumer,
    until: Instant,
}

impl Client {
    fn new(brokers: &str, group: &str, within: Duration, until: Instant) -> anyhow::Result<Self> {
        let consumer = crate::connect::kafka_consumer(brokers, group, |config| {
            config
                .set("socket.timeout.ms", within.as_millis().to_string())
                // Records behind a producer's open transaction are unread too.
                .set("isolation.level", "read_uncommitted")
                .set_log_level(rdkafka::config::RDKafkaLogLevel::Emerg);
        })?;
        Ok(Self { consumer, until })
    }

    fn time_left(&self) -> Duration {
        // librdkafka takes 0 for "do not wait", which is an error of its own kind.
        let left = self.until.saturating_duration_since(Instant::now());
        left.max(Duration::from_millis(1))
    }

    /// Sends the topics as soon as they are known, and then the same with the group.
    fn query(&self, names: &[String], group: String, answers: &Answers) -> KafkaResult<()> {
        let metadata = self.consumer.fetch_metadata(None, self.time_left())?;
        let partitions = |name: &String| {
            let topic = metadata.topics().iter().find(|it| it.name() == name);
            topic.map_or(0, |topic| topic.partitions().len())
        };
        let topics = names.iter().map(|name| (name.clone(), partitions(name)));
        let mut broker = Broker {
            topics: topics.collect(),
            group: None,
        };
        let addresses = advertised::addresses(&metadata);
        // The receiver may have given up.
        let _ = answers.blocking_send(Ok((broker.clone(), addresses.clone())));
        // Order-service reads the events of the others, not its own.
        let read = metadata.topics().iter().filter(|topic| {
            let is_own = service_of(topic.name()) == Some(Service::Order);
            broker.topics.contains_key(topic.name()) && !is_own
        });
        broker.group = self.group(group, read);
        let _ = answers.blocking_send(Ok((broker, addresses)));
        Ok(())
    }

    fn group<'a>(
        &self,
        name: String,
        topics: impl Iterator<Item = &'a MetadataTopic>,
    ) -> Option<Group> {
        let mut partitions = TopicPartitionList::new();
        for topic in topics {
            for partition in topic.partitions() {
                partitions.add_partition(topic.name(), partition.id());
            }
        }
        let lag = self.lag(partitions)?;
        let list = self
            .consumer
            .fetch_group_list(Some(&name), self.time_left());
        let list = list.ok();
        let groups = list.as_ref().map(|list| list.groups().iter());
        let known = groups.and_then(|mut groups| groups.find(|group| group.name() == name));
        let members = known.into_iter().flat_map(GroupInfo::members);
        let members = members.map(|member| Place::instance_of(member.client_id()).to_owned());
        Some(Group {
            state: match (known, &list) {
                (Some(group), _) => group.state().to_owned(),
                // Kafka's own name for a group that it does not know.
                (None, Some(_)) => "Dead".to_owned(),
                (None, None) => String::new(),
            },
            members: members.filter(|id| !id.is_empty()).collect(),
            name,
            lag,
        })
    }

    fn lag(&self, mut partitions: TopicPartitionList) -> Option<BTreeMap<String, i64>> {
        let committed = self
            .consumer
            .committed_offsets(partitions.clone(), self.time_left());
        let committed = committed.ok()?;
        partitions.set_all_offsets(Offset::End).ok()?;
        let ends = self
            .consumer
            .offsets_for_times(partitions, self.time_left())
            .ok()?;
        let mut lag = BTreeMap::new();
        for end in ends.elements() {
            let Offset::Offset(last) = end.offset() else {
                continue;
            };
            let read = committed.find_partition(end.topic(), end.partition());
            let read = read.and_then(|read| read.offset().to_raw()).unwrap_or(0);
            *lag.entry(end.topic().to_owned()).or_insert(0) += (last - read.max(0)).max(0);
        }
        Some(lag)
    }
}

#[cfg(test)]
mod tests {
    use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr};
    use tercet_testbed::kafka::mock_cluster;

    use super::*;

    /// A Kafka that has just started and that no group has joined yet: a query about a group waits.
    #[tokio::test]
    async fn topics_are_known_before_the_group_has_a_coordinator() {
        const LONG: Duration = Duration::from_mins(1);
        let cluster = mock_cluster(1);
        let topic = "t.payment.events.v1";
        cluster.create_topic(topic, 3, 1).unwrap();
        let not_yet = [RDKafkaRespErr::RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE; 1_000];
        cluster.request_errors(RDKafkaApiKey::FindCoordinator, &not_yet);

        let (brokers, names) = (cluster.bootstrap_servers(), [topic.to_owned()]);
        let (answers, mut received) = mpsc::channel(2);
        std::thread::spawn(move || {
            let client = Client::new(&brokers, "g", LONG, Instant::now() + LONG).unwrap();
            client.query(&names, "g".to_owned(), &answers)
        });
        let first = tokio::time::timeout(LONG / 3, received.recv()).await;
        let (broker, _) = first.expect("it waits for the group").unwrap().unwrap();
        assert_eq!((broker.topics[topic], broker.group), (3, None));
    }
}
