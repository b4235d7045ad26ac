//! The number of shards over which the stock of a hot SKU is distributed.

/// A number of shards, 1 to [`ShardCount::MAX`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ShardCount(i16);

/// The number of shards is out of range.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("must be 1 to {}", ShardCount::MAX)]
pub(crate) struct InvalidShardCount;

impl ShardCount {
    /// More shards than concurrent buyers bring nothing.
    pub(crate) const MAX: i16 = 64;

    pub(crate) fn parse(number: i32) -> Result<Self, InvalidShardCount> {
        i16::try_from(number)
            .ok()
            .filter(|count| (1..=Self::MAX).contains(count))
            .map(Self)
            .ok_or(InvalidShardCount)
    }

    pub(crate) const fn get(self) -> i16 {
        self.0
    }
}
