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
        for (name, value) in [
            ("traceparent", CUSTOMERS_CALL),
            ("tracestate", STATE),
            ("baggage", "user=ann"),
        ] {
            request.metadata_mut().insert(name, value.parse().unwrap());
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
                assert_eq!(
                    headers.get("tracestate").map(String::as_str),
                    Some(STATE),
                    "{headers:?}"
                );
                assert!(!headers.contains_key("baggage"));
            }
        }
        fixture.close().await;
    });
}
