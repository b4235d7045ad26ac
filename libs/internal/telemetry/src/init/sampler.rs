//! Decides which traces are exported.

use opentelemetry::{
    Context, KeyValue,
    trace::{Link, SpanKind, TraceContextExt as _, TraceId},
};
use opentelemetry_sdk::trace::{Sampler, SamplingResult, ShouldSample};

use crate::spans::Poll;

/// OpenTelemetry's default, `parentbased_always_on`, except that a poll begins no trace.
#[derive(Debug, Clone)]
pub(super) struct WithoutPolls;

impl ShouldSample for WithoutPolls {
    fn should_sample(
        &self,
        parent: Option<&Context>,
        trace_id: TraceId,
        name: &str,
        kind: &SpanKind,
        attributes: &[KeyValue],
        links: &[Link],
    ) -> SamplingResult {
        let is_sampled = match parent {
            Some(parent) if parent.has_active_span() => parent.span().span_context().is_sampled(),
            Some(parent) => parent.get::<Poll>().is_none(),
            None => true,
        };
        let sampler = if is_sampled {
            Sampler::AlwaysOn
        } else {
            Sampler::AlwaysOff
        };
        sampler.should_sample(parent, trace_id, name, kind, attributes, links)
    }
}
