//! An order with a challenge is one trace too, and its secret is stored nowhere.

use tercet_harness::stack::Part;
use tercet_order_model::Service;
use tercet_testbed::{eventually, kafka, local::LocalJaeger};

use super::{
    SKU,
    jaeger::{search, with_span},
    traced,
};
use crate::{
    archive::scene::tables,
    fixture::{self, Fixture, SOON, checkout},
};

#[test]
#[ignore = "needs jaeger: make test-all"]
fn challenge_stays_in_its_trace_and_its_secret_is_stored_nowhere() {
    fixture::run(async {
        let jaeger = LocalJaeger::start().await.unwrap();
        // The secret passes through reads, which by default have no trace.
        let with_reads = |options| {
            traced(options, jaeger.otlp_url()).with_variable(
                Part::Order(0),
                "OTEL_TRACES_SAMPLER",
                "parentbased_always_on",
            )
        };
        let fixture = Fixture::start("trace-hold", with_reads).await;
        fixture.api.offer(SKU, 10).await;
        for result in ["failed", "succeeded"] {
            let mut request = checkout::request(checkout::CHALLENGED, &[(SKU, 1)]);
            request.return_url = "https://shop.example/paid".to_owned();
            let order = fixture.check_out(request).await;
            let it = fixture.challenge(&order).await;
            assert!(it.client_secret.contains("_secret_") && it.redirect_url.contains("_secret_"));
            fixture.authenticate(&order, result).await;
            fixture.api.ended(&order.order_id).await;
        }
        eventually("one trace has all steps", SOON, async || {
            let trace = with_span(jaeger.query_url(), "order-service", "confirm_order")
                .await
                .pop()?;
            let has = |name: &&str| trace.iter().any(|it| it.name.ends_with(name));
            [
                "PlaceOrder",
                "HoldPayment",
                "/confirm",
                "{id}",
                "CapturePayment",
                "/capture",
            ]
            .iter()
            .all(has)
            .then_some(())
        })
        .await;

        fixture.published().await;
        let mut stored = Vec::<String>::new();
        for service in Service::ALL {
            let pool = &fixture.pools[service];
            for table in tables(pool).await {
                let rows = sqlx::AssertSqlSafe(format!("SELECT it::text FROM {table} it"));
                stored.append(&mut sqlx::query_scalar(rows).fetch_all(pool).await.unwrap());
            }

            let spans = eventually("its spans are exported", SOON, async || {
                let found = search(jaeger.query_url(), service.facts().program, "", 5000).await;
                found.get("result").map(ToString::to_string)
            });
            stored.push(spans.await);
            let topic = sqlx::query_scalar("SELECT min(topic) FROM outbox_events");
            let topic: String = topic.fetch_one(pool).await.unwrap();
            for it in kafka::read_all(&topic).await {
                stored.push(format!(
                    "{:?} {}",
                    it.headers,
                    String::from_utf8_lossy(&it.payload)
                ));
            }
        }
        let has = |text| stored.iter().any(|it| it.contains(text));
        assert!(has("GetPaymentChallenge") && has("shop.example") && has("ce_specversion"));
        // The second is the same in a `bytea`.
        assert!(!has("_secret_") && !has("5f7365637265745f"));
        // This searches the logs.
        fixture.close().await;
    });
}
