//! A saga passes its caller's `tracestate` on, through its row and each participant.

use tercet_order_model::Service;
use tercet_testbed::kafka;

use super::{CUSTOMERS_CALL, CUSTOMERS_TRACE, SKU};
use crate::fixture::{self, Basket, Fixture};

const STATE: &str = "vendor=a-b-c,other=1";

#[test]
fn every_event_of_an_order_has_the_tracestate_of_its_caller() {
    fixture::run(async {
        let fixture = Fixture::start("tracestate", |options| options).await;
        fixture.api.offer(SKU, 1).await;
        let service = fixture.api.order_service();
        let basket = Basket::new("pm_card_visa", &[(SKU, 1)]);
        let mut request = service.keyed(basket.request(), "key").unwrap();
        let (first, second) = STATE.split_once(',').unwrap();
        let too_long = format!("a={0},b={0}", "x".repeat(250));
        for (name, value) in [
            ("traceparent", CUSTOMERS_CALL),
            ("tracestate", first),
            ("tracestate", &too_long),
            ("tracestate", second),
            ("baggage", "user=ann"),
        ] {
            request.metadata_mut().append(name, value.parse().unwrap());
        }
        let placed = service.order_service().place_order(request).await.unwrap();
        let order_id = placed.into_inner().order.unwrap().order_id;
        fixture.api.ended(&order_id).await;
        fixture.published().await;
        for service in Service::ALL {
            let mut records = kafka::read_all(&service.topic(fixture.stack.topic_prefix())).await;
            records.retain(|record| String::from_utf8_lossy(&record.payload).contains(&order_id));
            assert!(!records.is_empty(), "{service}");
            for headers in records.iter().map(|record| &record.headers) {
                assert!(headers["traceparent"].starts_with(&format!("00-{CUSTOMERS_TRACE}-")));
                let state = headers["tracestate"].split(',');
                let short: Vec<_> = state.filter(|entry| entry.len() < 250).collect();
                assert_eq!(short.join(","), STATE, "{headers:?}");
                assert!(!headers.contains_key("baggage"));
            }
        }
        fixture.close().await;
    });
}
