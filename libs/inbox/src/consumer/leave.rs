//! Leaves the consumer group, so that its other members need not wait for the session timeout.
//!
//! A static member sends no `LeaveGroup` request when it is closed (KIP-345). It sends one when it unsubscribes.

use std::time::{Duration, Instant};

use rdkafka::{
    TopicPartitionList,
    consumer::{BaseConsumer, Consumer as _},
    error::KafkaResult,
};

use super::assignment::Context;

/// The client unsubscribes only after a rebalance in progress, and a crashed member delays that.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(20);
/// The client sends the request shortly after it has given up its partitions, and does not report it. If it is
/// closed before, it sends none.
const POLLS_AFTER_REVOKE: u32 = 5;

/// Call it after the last offsets were committed. Messages that still arrive are left to the next owner.
pub(super) fn leave_group(consumer: &BaseConsumer<Context>) {
    consumer.unsubscribe();
    let is_empty = |list: KafkaResult<TopicPartitionList>| {
        list.is_ok_and(|partitions| partitions.count() == 0)
    };
    let deadline = Instant::now() + LEAVE_TIMEOUT;
    let mut polls_left = POLLS_AFTER_REVOKE;
    while polls_left > 0 {
        if Instant::now() >= deadline {
            tracing::warn!("consumer group not left: partitions move after the session timeout");
            return;
        }
        drop(consumer.poll(POLL));
        if is_empty(consumer.subscription()) && is_empty(consumer.assignment()) {
            polls_left -= 1;
        }
    }
}
