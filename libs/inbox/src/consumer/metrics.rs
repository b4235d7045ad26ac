//! The consumer's metrics, under the process's global meter. All names and units are here.

use opentelemetry::{
    KeyValue, global,
    metrics::{Counter, Gauge, Histogram, UpDownCounter},
};

const SECONDS: [f64; 12] = [
    0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0,
];

/// Created with the consumer: set the global meter provider before.
#[derive(Debug)]
pub(crate) struct Metrics {
    consumer: KeyValue,
    group: KeyValue,
    consumed: Counter<u64>,
    attempt_duration: Histogram<f64>,
    messages: Counter<u64>,
    failures: Counter<u64>,
    parked: Counter<u64>,
    dead_letters: Gauge<i64>,
    rebuilds: Counter<u64>,
    blocking: UpDownCounter<i64>,
    lag: Gauge<i64>,
    process_duration: Histogram<f64>,
}

impl Metrics {
    pub(crate) fn new(consumer: &str) -> Self {
        let meter = global::meter("tercet-inbox");
        let metrics = Self {
            consumer: KeyValue::new("consumer", consumer.to_owned()),
            group: KeyValue::new("messaging.consumer.group.name", consumer.to_owned()),
            consumed: meter
                .u64_counter("messaging.client.consumed.messages")
                .with_description("Messages passed to the handler, without retries")
                .build(),
            attempt_duration: meter
                .f64_histogram("messaging.process.duration")
                .with_unit("s")
                .with_boundaries(SECONDS.to_vec())
                .with_description("One attempt of the handler, also a failed one")
                .build(),
            messages: meter
                .u64_counter("tercet.inbox.messages")
                .with_description("Processed messages, by result")
                .build(),
            failures: meter
                .u64_counter("tercet.inbox.failures")
                .with_description("Failed attempts that are retried")
                .build(),
            parked: meter
                .u64_counter("tercet.inbox.parked")
                .with_description("Messages moved to dead letters")
                .build(),
            dead_letters: meter
                .i64_gauge("tercet.dead_letters")
                .with_description("Dead letters that were not redriven, up to 100000")
                .build(),
            rebuilds: meter
                .u64_counter("tercet.inbox.rebuilds")
                .with_description("Times that the Kafka client was recreated")
                .build(),
            blocking: meter
                .i64_up_down_counter("tercet.inbox.held_messages")
                .with_description(
                    "Failed messages that block their partition until a retry succeeds",
                )
                .build(),
            lag: meter
                .i64_gauge("tercet.inbox.lag")
                .with_description("Unread messages on the assigned partitions")
                .build(),
            process_duration: meter
                .f64_histogram("tercet.inbox.process.duration")
                .with_unit("s")
                .with_boundaries(SECONDS.to_vec())
                .with_description("One attempt of the handler")
                .build(),
        };
        metrics.blocked(0); // exported from the start
        metrics
    }

    pub(crate) fn consumed(&self, topic: &str) {
        self.consumed.add(1, &self.messaging_labels(topic));
    }

    pub(crate) fn attempted(&self, topic: &str, seconds: f64, error: Option<&'static str>) {
        let mut labels = self.messaging_labels(topic);
        labels.extend(error.map(|kind| KeyValue::new("error.type", kind)));
        self.attempt_duration.record(seconds, &labels);
    }

    fn messaging_labels(&self, topic: &str) -> Vec<KeyValue> {
        vec![
            KeyValue::new("messaging.system", "kafka"),
            KeyValue::new("messaging.operation.name", "process"),
            KeyValue::new("messaging.destination.name", topic.to_owned()),
            self.group.clone(),
        ]
    }

    pub(crate) fn handled(&self, result: &'static str, seconds: f64) {
        self.messages
            .add(1, &[self.consumer.clone(), KeyValue::new("result", result)]);
        self.process_duration
            .record(seconds, std::slice::from_ref(&self.consumer));
    }

    pub(crate) fn failed(&self) {
        self.failures.add(1, std::slice::from_ref(&self.consumer));
    }

    pub(crate) fn moved_to_dead_letters(&self) {
        self.parked.add(1, std::slice::from_ref(&self.consumer));
    }

    pub(crate) fn dead_letters(&self, messages: i64) {
        self.dead_letters
            .record(messages, std::slice::from_ref(&self.consumer));
    }

    pub(crate) fn recreated(&self) {
        self.rebuilds.add(1, std::slice::from_ref(&self.consumer));
    }

    pub(crate) fn blocked(&self, change: i64) {
        self.blocking
            .add(change, std::slice::from_ref(&self.consumer));
    }

    pub(crate) fn lag(&self, messages: i64) {
        self.lag
            .record(messages, std::slice::from_ref(&self.consumer));
    }
}
