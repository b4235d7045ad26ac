//! Reads traces from Jaeger's query API. `jaeger` is the URL of its web page.

use std::collections::{BTreeMap, BTreeSet};

use reqwest::Client;
use serde_json::Value;

/// One span.
#[derive(Debug, Clone)]
pub(crate) struct Span {
    pub(super) id: String,
    pub(super) parent: Option<String>,
    /// Linked spans: trace and span.
    pub(super) links: Vec<(String, String)>,
    pub(crate) service: String,
    /// `server`, `client`, `producer`, `consumer` or `internal`.
    pub(super) kind: String,
    pub(crate) name: String,
    pub(crate) started_us: u64,
    pub(crate) attributes: BTreeMap<String, String>,
    /// The service that created it.
    pub(super) resource: BTreeMap<String, String>,
}

/// The spans of one trace; empty until Jaeger has received any.
pub(super) async fn trace(jaeger: &str, id: &str) -> Vec<Span> {
    fetch(&Client::new(), jaeger, id).await
}

/// The newest traces that contain a span of this name from this service. An empty name stands for any.
pub(crate) async fn with_span(jaeger: &str, service: &str, name: &str) -> Vec<Vec<Span>> {
    let (found, http) = (search(jaeger, service, name, 200).await, Client::new());
    let scopes = list(&found["result"]["resourceSpans"]).flat_map(|it| list(&it["scopeSpans"]));
    let spans = scopes.flat_map(|it| list(&it["spans"]));
    let ids: BTreeSet<_> = spans.filter_map(|it| it["traceId"].as_str()).collect();
    let mut traces = Vec::new();
    for id in ids {
        traces.push(fetch(&http, jaeger, id).await);
    }
    traces
}

/// The same as OTLP. Jaeger 2.21 has no other search, and 2.13 takes only these spellings.
pub(super) async fn search(jaeger: &str, service: &str, name: &str, limit: u32) -> Value {
    let url = format!(
        "{jaeger}/api/v3/traces?query.service_name={service}&query.operation_name={name}&query.num_traces={limit}\
         &query.start_time_min=2000-01-01T00:00:00Z&query.start_time_max=2200-01-01T00:00:00Z"
    );
    reqwest::get(url).await.unwrap().json().await.unwrap()
}

async fn fetch(http: &Client, jaeger: &str, id: &str) -> Vec<Span> {
    let answer = http.get(format!("{jaeger}/api/traces/{id}")).send().await;
    let answer: Value = answer.unwrap().json().await.unwrap();
    let trace = &answer["data"][0];
    list(&trace["spans"]).map(|it| read(trace, it)).collect()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn read(trace: &Value, span: &Value) -> Span {
    let process = &trace["processes"][span["processID"].as_str().unwrap()];
    let reference = |it: &Value| {
        let id = |name: &str| it[name].as_str().unwrap().to_owned();
        (id("traceID"), id("spanID"))
    };
    let references = |kind: &str| {
        let of_kind = list(&span["references"]).filter(|it| it["refType"] == kind);
        of_kind.map(reference).collect::<Vec<_>>()
    };
    let attributes = tags(&span["tags"]);
    Span {
        id: span["spanID"].as_str().unwrap().to_owned(),
        parent: references("CHILD_OF").into_iter().next().map(|(_, id)| id),
        links: references("FOLLOWS_FROM"),
        service: process["serviceName"].as_str().unwrap().to_owned(),
        kind: attributes.get("span.kind").cloned().unwrap_or_default(),
        name: span["operationName"].as_str().unwrap().to_owned(),
        started_us: span["startTime"].as_u64().unwrap(),
        attributes,
        resource: tags(&process["tags"]),
    }
}

fn tags(tags: &Value) -> BTreeMap<String, String> {
    let text = |value: &Value| match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    list(tags)
        .map(|tag| (tag["key"].as_str().unwrap().to_owned(), text(&tag["value"])))
        .collect()
}
