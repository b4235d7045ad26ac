//! Fetches the partitions' end offsets, with a client and a thread of their own.
//!
//! On the consumer's connection each request would wait behind a long poll for messages. On the polling
//! thread all messages would wait for the response.

use std::{
    collections::HashMap,
    sync::mpsc,
    time::{Duration, Instant},
};

use rdkafka::{
    ClientConfig, Offset, TopicPartitionList, consumer::Consumer as _, error::KafkaResult,
};
use tercet_connect::kafka::{KafkaConsumer, KafkaSettings, Tokens};

use super::{
    offsets::{NO_OFFSET, TopicPartition},
    options::ConsumerOptions,
    stall_detector::Progress,
};
use crate::Error;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// By partition, the offset up to which it was read.
pub(crate) type Positions = HashMap<TopicPartition, i64>;

/// The same partitions with their end offsets.
pub(crate) type Watermarks = HashMap<TopicPartition, Progress>;

/// Its thread stops when this value is dropped.
#[derive(Debug)]
pub(crate) struct WatermarkClient {
    requests: mpsc::SyncSender<Positions>,
    responses: mpsc::Receiver<Watermarks>,
}

impl WatermarkClient {
    pub(crate) fn start(options: &ConsumerOptions) -> Result<Self, Error> {
        let mut config = options.kafka.client_config(&options.brokers);
        config
            // It never joins the group. It reads the group's offsets.
            .set("group.id", &options.group)
            .set("client.id", format!("{}-watermarks", options.instance_id))
            .set("enable.auto.commit", "false")
            .set("allow.auto.create.topics", "false");
        let kafka = options.kafka.clone();
        let mut transactions = OpenTransactions {
            kafka: kafka.clone(),
            config: config.clone(),
            client: None,
            // Some producers commit only every few seconds. It is found before the partition counts as stalled.
            after: options.stalled_after / 2,
            unread_since: HashMap::new(),
        };
        // Otherwise a partition would seem to end at its first open transaction.
        config.set("isolation.level", "read_uncommitted");
        let (requests, requested) = mpsc::sync_channel::<Positions>(1);
        let (fetched, responses) = mpsc::channel();
        std::thread::Builder::new()
            .name("inbox-watermarks".to_owned())
            .spawn(move || {
                let client = match kafka.consumer(&config) {
                    Ok(client) => client,
                    Err(error) => return tracing::warn!(%error, "stall detection disabled"),
                };
                while let Ok(positions) = requested.recv() {
                    Tokens::renew(&client);
                    let fetched_now = fetch(&client, &positions);
                    match fetched_now.and_then(|watermarks| transactions.mark(watermarks)) {
                        Ok(watermarks) => drop(fetched.send(watermarks)),
                        // An unreachable broker is not a stalled client.
                        Err(error) => tracing::debug!(%error, "cannot fetch end offsets"),
                    }
                }
            })
            .map_err(Error::Thread)?;
        Ok(Self {
            requests,
            responses,
        })
    }

    /// Requests the end offsets of these partitions, unless a request is waiting already.
    pub(crate) fn request(&self, positions: Positions) {
        let _ = self.requests.try_send(positions);
    }

    /// The latest response since the last call.
    pub(crate) fn response(&self) -> Option<Watermarks> {
        self.responses.try_iter().last()
    }
}

/// Finds the partitions that wait for a producer's transaction.
struct OpenTransactions {
    kafka: KafkaSettings,
    config: ClientConfig,
    /// It sees only what is committed, as the consumer does. It exists only while a partition stands still.
    client: Option<KafkaConsumer>,
    after: Duration,
    /// The offset of each partition with unread messages, and since when it is there.
    unread_since: HashMap<TopicPartition, (i64, Instant)>,
}

impl OpenTransactions {
    fn mark(&mut self, mut watermarks: Watermarks) -> KafkaResult<Watermarks> {
        let unread = watermarks
            .iter()
            .filter(|(_, progress)| progress.end > progress.read_to);
        let since = unread.map(|(partition, progress)| {
            let known = self.unread_since.get(partition).copied();
            let known = known.filter(|(offset, _since)| *offset == progress.read_to);
            (
                partition.clone(),
                known.unwrap_or((progress.read_to, Instant::now())),
            )
        });
        self.unread_since = since.collect();
        let still = (self.unread_since.iter())
            .filter(|(_, (_offset, since))| since.elapsed() >= self.after);
        let still = list(still.map(|(partition, _)| partition), Offset::End)?;
        let client = match self.client.take() {
            _ if still.count() == 0 => return Ok(watermarks),
            Some(client) => client,
            None => self.kafka.consumer(&self.config)?,
        };
        let client = self.client.insert(client);
        Tokens::renew(client);
        for (partition, committed_end) in
            offsets(&client.offsets_for_times(still, REQUEST_TIMEOUT)?)
        {
            if let Some(progress) = watermarks.get_mut(&partition) {
                progress.is_withheld = committed_end <= progress.read_to;
            }
        }
        Ok(watermarks)
    }
}

/// At most three requests, however many partitions there are.
fn fetch(client: &KafkaConsumer, positions: &Positions) -> KafkaResult<Watermarks> {
    let unread = positions
        .iter()
        .filter(|(_, read_to)| **read_to == NO_OFFSET);
    let unread: Vec<&TopicPartition> = unread.map(|(partition, _)| partition).collect();
    let mut first = HashMap::new();
    if !unread.is_empty() {
        let beginnings = list(unread.iter().copied(), Offset::Beginning)?;
        first = offsets(&client.offsets_for_times(beginnings, REQUEST_TIMEOUT)?);
        let committed = list(unread, Offset::Invalid)?;
        if let Ok(committed) = client.committed_offsets(committed, REQUEST_TIMEOUT) {
            for (partition, offset) in offsets(&committed) {
                // Retention may have deleted more than was committed.
                let first = first.entry(partition).or_insert(offset);
                *first = offset.max(*first);
            }
        }
    }
    if positions.is_empty() {
        return Ok(Watermarks::new());
    }
    // `offsets_for_times` takes the end as a special timestamp.
    let ends = list(positions.keys(), Offset::End)?;
    let ends = offsets(&client.offsets_for_times(ends, REQUEST_TIMEOUT)?);
    let watermarks = ends.into_iter().filter_map(|(partition, end)| {
        let read_to = match *positions.get(&partition)? {
            NO_OFFSET => *first.get(&partition)?,
            read_to => read_to,
        };
        Some((
            partition,
            Progress {
                read_to,
                end,
                is_withheld: false,
            },
        ))
    });
    Ok(watermarks.collect())
}

fn list<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
    offset: Offset,
) -> KafkaResult<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    for (topic, partition) in partitions {
        list.add_partition_offset(topic, *partition, offset)?;
    }
    Ok(list)
}

/// The partitions for which the broker returned an offset.
pub(crate) fn offsets(list: &TopicPartitionList) -> HashMap<TopicPartition, i64> {
    let elements = list.elements();
    let offsets = elements.iter().filter_map(|element| {
        let offset = element.offset().to_raw().filter(|offset| *offset >= 0)?;
        Some(((element.topic().to_owned(), element.partition()), offset))
    });
    offsets.collect()
}
