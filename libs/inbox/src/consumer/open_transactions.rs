//! The check for open transactions, for a reader that is no [`Consumer`](super::Consumer).

use rdkafka::TopicPartitionList;

use super::{
    health::withheld,
    offsets::NO_OFFSET,
    options::ConsumerOptions,
    watermarks::{WatermarkClient, offsets},
};
use crate::Error;

/// Finds a partition whose records a producer's open transaction hides from a reader.
#[derive(Debug)]
pub struct OpenTransactionCheck(WatermarkClient);

impl OpenTransactionCheck {
    /// Starts its thread, which has a Kafka client of its own.
    pub fn start(options: &ConsumerOptions) -> Result<Self, Error> {
        WatermarkClient::start(options).map(Self)
    }

    /// Asks about the reader's positions, without waiting. Returns the answer to an earlier call, if one has arrived.
    pub fn check(&self, positions: &TopicPartitionList) -> Option<Result<(), String>> {
        let mut read_to = offsets(positions);
        for element in positions.elements() {
            let partition = (element.topic().to_owned(), element.partition());
            read_to.entry(partition).or_insert(NO_OFFSET);
        }
        self.0.request(read_to);
        let watermarks = self.0.response()?;
        Some(withheld(&watermarks).map_or(Ok(()), |(_, reason)| Err(reason)))
    }
}
