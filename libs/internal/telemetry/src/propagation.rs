//! Passes the trace context on, as W3C `traceparent` and `tracestate`.

use std::collections::BTreeMap;

use http::{HeaderMap, HeaderName, HeaderValue};
use opentelemetry::propagation::{Extractor, Injector};
use opentelemetry::trace::TraceContextExt;
use opentelemetry::{Context, global};
use tonic::metadata::MetadataMap;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;

const TRACEPARENT: &str = "traceparent";
const TRACESTATE: &str = "tracestate";
/// W3C asks every system to pass on this much.
const TRACESTATE_BYTES_MAX: usize = 512;
const LONG_ENTRY: usize = 128;

/// The context of the current span, to be stored in a row or sent with a message. Empty without a trace.
pub fn current_headers() -> BTreeMap<String, String> {
    headers_of(&Span::current().context())
}

/// Returns the context of the current span as one text, for a row that has only a column for `traceparent`.
///
/// A `tracestate` is appended as a further field. W3C allows that from version 01 on, so a reader that knows nothing of
/// this still finds the parent. Read it with [`stored_headers`].
pub fn current_stored() -> Option<String> {
    let mut headers = current_headers();
    let traceparent = headers.remove(TRACEPARENT)?;
    let state = headers.get(TRACESTATE).map(|state| shortened(state));
    let state = state.filter(|state| !state.is_empty());
    Some(match traceparent.strip_prefix("00-").zip(state) {
        Some((parent, state)) => format!("01-{parent}-{state}"),
        None => traceparent,
    })
}

/// Removes whole entries as W3C asks: first the long ones, and then from the end.
fn shortened(state: &str) -> String {
    let mut entries: Vec<&str> = state.split(',').collect();
    let mut bytes = state.len();
    while bytes > TRACESTATE_BYTES_MAX {
        let long = entries.iter().rposition(|entry| entry.len() > LONG_ENTRY);
        let removed = entries.remove(long.unwrap_or(entries.len() - 1));
        bytes = bytes.saturating_sub(removed.len() + 1);
    }
    entries.join(",")
}

/// Returns the headers for a `traceparent`, or for a text of [`current_stored`].
pub fn stored_headers(stored: &str) -> BTreeMap<String, String> {
    let fields: Vec<&str> = stored.splitn(5, '-').collect();
    match fields[..] {
        ["01", trace, span, flags, state] => [
            (TRACEPARENT.to_owned(), format!("00-{trace}-{span}-{flags}")),
            (TRACESTATE.to_owned(), state.to_owned()),
        ]
        .into(),
        _ => [(TRACEPARENT.to_owned(), stored.to_owned())].into(),
    }
}

pub(crate) fn headers_of(context: &Context) -> BTreeMap<String, String> {
    let mut headers = Headers(BTreeMap::new());
    global::get_text_map_propagator(|propagator| propagator.inject_context(context, &mut headers));
    headers.0
}

/// Makes `span` a child of the context in `headers`, if there is one. Call it before `span` is entered.
pub fn set_parent(span: &Span, headers: &BTreeMap<String, String>) {
    set_parent_context(span, &StoredHeaders(headers));
}

/// Links `span` to the context in `headers`. For batches, because each item has its own trace.
pub fn add_link(span: &Span, headers: &BTreeMap<String, String>) {
    let context = extract(&StoredHeaders(headers));
    let linked = context.span().span_context().clone();
    if linked.is_valid() {
        span.add_link(linked);
    }
}

/// Adds the current span's context to a request's metadata.
pub fn inject_metadata(metadata: &mut MetadataMap) {
    let mut headers = std::mem::take(metadata).into_headers();
    inject_http(&mut headers);
    *metadata = MetadataMap::from_headers(headers);
}

/// Adds the current span's context to the headers of an HTTP request.
pub fn inject_http(headers: &mut HeaderMap) {
    inject(&mut Http(headers));
}

/// Makes `span` a child of the context in an HTTP request's headers.
pub fn set_parent_from_http(span: &Span, headers: &HeaderMap) {
    let fields = headers.get_all(TRACESTATE).iter();
    let fields: Vec<&str> = fields.filter_map(|field| field.to_str().ok()).collect();
    set_parent_context(
        span,
        &ReceivedHttp {
            headers,
            state: fields.join(","),
        },
    );
}

fn inject(injector: &mut dyn Injector) {
    let context = Span::current().context();
    global::get_text_map_propagator(|propagator| propagator.inject_context(&context, injector));
}

fn extract(extractor: &dyn Extractor) -> Context {
    // Not the thread's current context, which would be returned if nothing was sent.
    let nothing = Context::new();
    global::get_text_map_propagator(|propagator| {
        propagator.extract_with_context(&nothing, extractor)
    })
}

fn set_parent_context(span: &Span, extractor: &dyn Extractor) {
    let parent = extract(extractor);
    if parent.span().span_context().is_valid() {
        // Fails only if tracing is off.
        let _ = span.set_parent(parent);
    }
}

struct Headers(BTreeMap<String, String>);

impl Injector for Headers {
    fn set(&mut self, key: &str, value: String) {
        // The propagator writes an empty tracestate, which means the same as none.
        if !value.is_empty() {
            self.0.insert(key.to_owned(), value);
        }
    }
}

struct StoredHeaders<'a>(&'a BTreeMap<String, String>);

impl Extractor for StoredHeaders<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    fn keys(&self) -> Vec<&str> {
        self.0.keys().map(String::as_str).collect()
    }
}

struct Http<'a>(&'a mut HeaderMap);

impl Injector for Http<'_> {
    fn set(&mut self, key: &str, value: String) {
        if value.is_empty() {
            return;
        }
        if let (Ok(name), Ok(value)) = (HeaderName::try_from(key), HeaderValue::try_from(value)) {
            self.0.insert(name, value);
        }
    }
}

struct ReceivedHttp<'a> {
    headers: &'a HeaderMap,
    /// All fields of `tracestate`. The propagator would read only the first.
    state: String,
}

impl Extractor for ReceivedHttp<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        if key == TRACESTATE {
            return Some(&self.state);
        }
        self.headers.get(key)?.to_str().ok()
    }

    fn keys(&self) -> Vec<&str> {
        self.headers.keys().map(HeaderName::as_str).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_tracestate_loses_its_long_entries_and_then_its_last_ones() {
        let entry = |key: char, bytes: usize| format!("{key}={}", "x".repeat(bytes - 2));
        let short = ['a', 'b', 'c', 'd', 'e', 'f'].map(|key| entry(key, 100));
        let state = format!("{},{}", entry('z', 129), short.join(","));
        assert_eq!(shortened(&state), short[..5].join(","));
        assert_eq!(shortened(&state[..432]), state[..432]);
    }
}
