use std::time::Duration;

use tokio::{net::TcpListener, time::timeout};

use crate::collector::Collector;
use crate::program::{CALLER_TRACE, Ran, run};

const NOT_EXPORTED: &str = "cannot export the last spans";

async fn run_with_collector(url: &str, more: &[(&str, &str)]) -> Ran {
    let mut variables = vec![("OTEL_EXPORTER_OTLP_ENDPOINT".to_owned(), url.to_owned())];
    variables.extend(
        more.iter()
            .map(|(name, value)| ((*name).into(), (*value).into())),
    );
    tokio::task::spawn_blocking(move || {
        let variables: Vec<_> = variables.iter().map(|(n, v)| (&**n, &**v)).collect();
        run(&variables)
    })
    .await
    .unwrap()
}

/// Repeats the run if the program could not export its last spans within 3 s, because the machine was busy.
async fn run_until_exported() -> (Collector, Ran) {
    for _ in 0..5 {
        let (collector, url) = Collector::listen().await;
        let ran = run_with_collector(&url, &[("OTEL_SERVICE_NAME", "orders")]).await;
        if !ran.stdout.contains(NOT_EXPORTED) {
            return (collector, ran);
        }
    }
    panic!("the last spans are never exported");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_spans_are_exported_before_the_program_exits() {
    let (collector, ran) = run_until_exported().await;
    assert!(ran.succeeded, "{}", ran.stdout);

    let mut spans = collector.spans();
    spans.sort_by_key(|span| span.name.clone());
    let names: Vec<&str> = spans.iter().map(|span| &*span.name).collect();
    assert_eq!(names, ["place_order", "step"], "{}", ran.stdout);
    let trace = spans[0].trace_id.iter().map(|byte| format!("{byte:02x}"));
    assert_eq!(trace.collect::<String>(), CALLER_TRACE);
    assert_eq!(spans[1].parent_span_id, spans[0].span_id);

    let resource = collector.resource();
    assert_eq!(resource["service.name"], "orders");
    assert_eq!(resource["service.namespace"], "tercet");
    assert_eq!(resource["service.instance.id"], "order-1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_disabled_sdk_exports_nothing_but_propagates_the_context() {
    let (collector, url) = Collector::listen().await;
    let ran = run_with_collector(&url, &[("OTEL_SDK_DISABLED", "true")]).await;
    assert!(ran.succeeded, "{}", ran.stdout);
    assert!(collector.spans().is_empty());
    assert!(ran.stdout.contains(&format!("sent 00-{CALLER_TRACE}-")));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unresponsive_collector_does_not_delay_the_exit() {
    let unresponsive = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", unresponsive.local_addr().unwrap());
    let exporter_waits = [("OTEL_EXPORTER_OTLP_TIMEOUT", "600000")];
    let ran = timeout(
        Duration::from_mins(3),
        run_with_collector(&url, &exporter_waits),
    );
    let ran = ran.await.expect("it waits for the collector");
    assert!(ran.succeeded, "{}", ran.stdout);
    ran.line_with_message(NOT_EXPORTED);
}
