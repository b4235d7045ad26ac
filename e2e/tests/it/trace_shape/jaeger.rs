//! Reads traces from Jaeger's query API, as its web page does.

use std::collections::BTreeMap;

use serde_json::Value;
use tercet_testbed::local::LocalJaeger;

/// One span.
#[derive(Debug, Clone)]
pub(super) struct Span {
    pub(super) id: String,
    pub(super) parent: Option<String>,
    /// Linked spans: trace and span.
    pub(super) links: Vec<(String, String)>,
    pub(super) service: String,
    /// `server`, `client`, `producer`, `consumer` or `internal`.
    pub(super) kind: String,
    pub(super) name: String,
    pub(super) started_us: u64,
    pub(super) attributes: BTreeMap<String, String>,
    /// The service that created it.
    pub(super) resource: BTreeMap<String, String>,
}

/// The spans of one trace; empty until Jaeger has received any.
pub(super) async fn trace(jaeger: &LocalJaeger, id: &str) -> Vec<Span> {
    let url = format!("{}/api/traces/{id}", jaeger.query_url());
    ask(&url).await.into_iter().flatten().collect()
}

/// The newest traces that contain a span of this name from this service.
pub(super) async fn with_span(jaeger: &LocalJaeger, service: &str, name: &str) -> Vec<Vec<Span>> {
    let url = format!("{}/api/traces", jaeger.query_url());
    let query = [("service", service), ("operation", name), ("limit", "200")];
    let url = reqwest::Url::parse_with_params(&url, query).unwrap();
    ask(url.as_str()).await
}

pub(super) async fn ask(url: &str) -> Vec<Vec<Span>> {
    let answer: Value = reqwest::get(url).await.unwrap().json().await.unwrap();
    let traces = answer["data"].as_array().cloned().unwrap_or_default();
    traces.iter().map(spans).collect()
}

fn spans(trace: &Value) -> Vec<Span> {
    let spans = trace["spans"].as_array().unwrap().iter();
    spans.map(|span| read(trace, span)).collect()
}

fn read(trace: &Value, span: &Value) -> Span {
    let process = &trace["processes"][span["processID"].as_str().unwrap()];
    let reference = |it: &Value| {
        let id = |name: &str| it[name].as_str().unwrap().to_owned();
        (id("traceID"), id("spanID"))
    };
    let references = |kind: &str| {
        let all = span["references"].as_array().into_iter().flatten();
        let of_kind = all.filter(|it| it["refType"] == kind);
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
    let tags = tags.as_array().into_iter().flatten();
    tags.map(|tag| (tag["key"].as_str().unwrap().to_owned(), text(&tag["value"])))
        .collect()
}
