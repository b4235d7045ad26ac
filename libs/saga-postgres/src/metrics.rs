//! The engine's metrics, on the process's global meter. Their names and units are only here.

use std::time::Duration;

use opentelemetry::{
    KeyValue, global,
    metrics::{Counter, Gauge, Histogram},
};
use tercet_saga::{Direction, Status};

use crate::store::Live;

/// From a saga without delays to one that waits half an hour for a participant.
const SECONDS: [f64; 13] = [
    0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 15.0, 60.0, 300.0, 1_800.0,
];

pub(crate) const BUSY: &str = "busy";
pub(crate) const BACKLOG: &str = "backlog";

/// Created with the engine: set the global meter provider first.
#[derive(Clone, Debug)]
pub(crate) struct Metrics {
    live: Gauge<i64>,
    oldest: Gauge<f64>,
    duration: Histogram<f64>,
    attempts: Counter<u64>,
    in_progress: Gauge<u64>,
    wait: Gauge<f64>,
    refused: Counter<u64>,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        let meter = global::meter("tercet-saga");
        let refused = meter
            .u64_counter("tercet.saga.refused")
            .with_description("New sagas that were not admitted, by reason")
            .build();
        // `rate` misses the first increase of a counter that was not exported before.
        for reason in [BUSY, BACKLOG] {
            refused.add(0, &[KeyValue::new("reason", reason)]);
        }
        Self {
            refused,
            in_progress: meter
                .u64_gauge("tercet.saga.in_progress")
                .with_description(
                    "Sagas of this engine that do not wait for something that is away",
                )
                .build(),
            wait: meter
                .f64_gauge("tercet.saga.wait")
                .with_unit("s")
                .with_description("Longest time for which a saga in progress has been at its step")
                .build(),
            live: meter
                .i64_gauge("tercet.sagas")
                .with_description(
                    "Live sagas by status; STUCK are those that an operator must act on, ASLEEP wait for a person",
                )
                .build(),
            oldest: meter
                .f64_gauge("tercet.saga.oldest_live")
                .with_unit("s")
                .with_description(
                    "Age of the oldest live saga that is neither stuck, asleep nor in a long wait, since its last delay",
                )
                .build(),
            duration: meter
                .f64_histogram("tercet.saga.duration")
                .with_unit("s")
                .with_boundaries(SECONDS.to_vec())
                .with_description("Time from the start of a saga to its end")
                .build(),
            attempts: meter
                .u64_counter("tercet.saga.step.attempts")
                .with_description("Commands sent, by how the send ended")
                .build(),
        }
    }

    pub(crate) fn live(&self, live: Live) {
        let kind = KeyValue::new("kind", live.kind);
        let counts = [
            ("RUNNING", live.running),
            ("COMPENSATING", live.compensating),
            ("STUCK", live.stuck),
            ("ASLEEP", live.asleep),
        ];
        for (status, count) in counts {
            self.live
                .record(count, &[kind.clone(), KeyValue::new("status", status)]);
        }
        self.oldest.record(live.oldest_seconds, &[kind]);
    }

    pub(crate) fn in_progress(&self, sagas: usize, longest_wait: Duration) {
        self.in_progress.record(sagas as u64, &[]);
        self.wait.record(longest_wait.as_secs_f64(), &[]);
    }

    pub(crate) fn refused(&self, reason: &'static str) {
        self.refused.add(1, &[KeyValue::new("reason", reason)]);
    }

    pub(crate) fn finished(&self, kind: &str, outcome: Status, age: Duration) {
        let labels = [
            KeyValue::new("kind", kind.to_owned()),
            KeyValue::new("outcome", outcome.as_str()),
        ];
        self.duration.record(age.as_secs_f64(), &labels);
    }

    pub(crate) fn sent(&self, step: &'static str, direction: Direction, result: &'static str) {
        let direction = KeyValue::new("direction", direction.as_str());
        let labels = [
            KeyValue::new("step", step),
            direction,
            KeyValue::new("result", result),
        ];
        self.attempts.add(1, &labels);
    }
}
