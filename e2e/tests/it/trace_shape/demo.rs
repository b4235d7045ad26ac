//! What a reader of `tercet demo --jaeger` finds in Jaeger.

use std::collections::BTreeSet;

use tercet_testbed::{eventually, local::built};

use super::{
    CUSTOMERS_CALL, CUSTOMERS_TRACE,
    jaeger::{self, Span},
};
use crate::{
    demo_keep::Demo,
    fixture::{self, SOON},
};

#[test]
#[ignore = "needs jaeger: make test-all"]
#[expect(
    clippy::disallowed_methods,
    reason = "the demo takes Jaeger from the PATH"
)]
fn demo_keeps_the_trace_of_every_order_and_of_no_poll() {
    let mut path = std::env::var("PATH").unwrap();
    if let Some(jaeger) = built("jaeger") {
        path = format!("{}:{path}", jaeger.parent().unwrap().display());
    }
    fixture::run(async {
        let demo = Demo::start_with("--jaeger", &[("PATH", path)]);
        let printed = demo.printed().await;
        let page = printed.lines().find_map(|it| it.strip_prefix("Traces:"));
        let (url, _) = page.expect(&printed).trim().split_once("/search?").unwrap();

        // One of the thirteen orders is sold out, and never reaches payment-service.
        let traces = eventually("twelve orders with all services", SOON, async || {
            let traces = jaeger::with_span(url, "order-service", "").await;
            let whole = traces.iter().filter(|spans| {
                let services: BTreeSet<_> = spans.iter().map(|span| &span.service).collect();
                services.len() == 4 && spans.iter().any(|span| is_call(span, "PlaceOrder"))
            });
            (whole.count() == 12).then_some(traces)
        })
        .await;

        let roots = || traces.iter().flatten().filter(|span| span.parent.is_none());
        let changes = [
            "PlaceOrder",
            "CancelOrder",
            "ClaimOrder",
            "ReportShipment",
            "ReturnLines",
        ];
        for root in roots() {
            assert!(changes.iter().any(|it| is_call(root, it)), "{root:?}");
        }
        for method in ["CancelOrder", "ReturnLines"] {
            let mut links = roots()
                .filter(|span| is_call(span, method))
                .flat_map(|span| &span.links);
            let (_, linked) = links.next().expect(method);
            assert!(roots().any(|span| span.id == *linked && is_call(span, "PlaceOrder")));
        }

        // A poll would begin with the call of the processor, or with the processor's side of it.
        for (service, kind) in [("payment-service", "client"), ("gateway-sim", "server")] {
            let traces = jaeger::with_span(url, service, "").await;
            assert!(!traces.is_empty(), "{service}");
            for root in traces.iter().flatten().filter(|span| span.parent.is_none()) {
                assert!(root.service != service || root.kind != kind, "{root:?}");
            }
        }
        read_stays_in_its_callers_trace(&printed, url).await;
    });
}

async fn read_stays_in_its_callers_trace(printed: &str, url: &str) {
    let products = printed.lines().find_map(|it| it.strip_prefix("HTTP/JSON:"));
    let read = reqwest::Client::new().get(products.expect(printed).trim());
    read.header("traceparent", CUSTOMERS_CALL)
        .send()
        .await
        .unwrap();
    eventually("the read in its caller's trace", SOON, async || {
        let mut spans = jaeger::trace(url, CUSTOMERS_TRACE).await.into_iter();
        spans.find(|span| is_call(span, "ListProducts"))
    })
    .await;
}

fn is_call(span: &Span, method: &str) -> bool {
    span.name.strip_prefix("tercet.order.v1.OrderService/") == Some(method)
}
