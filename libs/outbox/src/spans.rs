//! Traces of batches: a `send` span is a child of its first message, and links to the trace of each other one.
//!
//! As traces of their own, the batches would outnumber the traces that people look for.

use std::collections::HashMap;

use opentelemetry::{
    Context, KeyValue,
    global::{self, BoxedTracer},
    trace::{SpanKind, Status, TraceContextExt, Tracer},
};

use crate::{PublishError, row::Row};

/// Created with the relay: set the global tracer provider before.
pub(crate) struct Spans {
    tracer: BoxedTracer,
}

/// Messages for one topic that are queued together. The span ends with the last delivery report.
pub(crate) struct Batch {
    topic: String,
    span: Context,
    messages: i64,
}

impl Spans {
    pub(crate) fn new() -> Self {
        Self {
            tracer: global::tracer("tercet-outbox"),
        }
    }

    /// Adds `row` to `batch`, or starts another batch if its topic differs. Keep the returned context until
    /// the row's delivery report.
    pub(crate) fn add(&self, batch: &mut Option<Batch>, row: &Row) -> Context {
        let batch = match batch {
            Some(batch) if batch.topic == row.topic => batch,
            other => other.insert(self.start(row)),
        };
        batch.messages += 1;
        let span = batch.span.span();
        // The first message is the parent. With a link to it as well, Jaeger would show the span without a parent.
        if span.is_recording() && batch.messages > 1 {
            let id = KeyValue::new("messaging.message.id", row.event_id.to_string());
            span.add_link(context_of(row).span().span_context().clone(), vec![id]);
        }
        batch.span.clone()
    }

    fn start(&self, first: &Row) -> Batch {
        let builder = self.tracer.span_builder("send").with_kind(SpanKind::Client);
        let span = builder.start_with_context(&self.tracer, &context_of(first));
        Batch {
            topic: first.topic.clone(),
            span: Context::new().with_span(span),
            messages: 0,
        }
    }
}

/// The trace context with which the message was written.
fn context_of(row: &Row) -> Context {
    let headers: HashMap<String, String> = row.headers.0.clone().into_iter().collect();
    global::get_text_map_propagator(|propagator| {
        propagator.extract_with_context(&Context::new(), &headers)
    })
}

impl Drop for Batch {
    /// All messages are queued, so their number is known.
    fn drop(&mut self) {
        let span = self.span.span();
        if span.is_recording() {
            let topic = std::mem::take(&mut self.topic);
            span.update_name(format!("send {topic}"));
            span.set_attributes([
                KeyValue::new("messaging.system", "kafka"),
                KeyValue::new("messaging.operation.name", "send"),
                KeyValue::new("messaging.operation.type", "send"),
                KeyValue::new("messaging.destination.name", topic),
                KeyValue::new("messaging.batch.message_count", self.messages),
            ]);
        }
    }
}

/// Marks the span as failed: one of its messages was not acknowledged.
pub(crate) fn set_failed(batch: &Context, error: &PublishError) {
    let span = batch.span();
    if span.is_recording() {
        span.set_attribute(KeyValue::new("error.type", error.kind()));
        span.set_status(Status::error(error.to_string()));
    }
}
