//! During an outage, orders are accepted up to the backlog's limit. Then new ones are refused, and nothing else is.

use futures::future;
use tercet_contracts::order::v1::order::State;
use tercet_grpc_status::{Code, decode};
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::fixture::{self, Basket, FINISHES_WITHIN, Fixture, SOON, long_timings};

const SKU: &str = "E2E-OVERLOAD";
/// More than an engine has in progress, and more than retry in a second.
const BACKLOG_MAX: usize = 300;

#[test]
fn full_backlog_refuses_new_orders_only_and_drains_afterwards() {
    fixture::run(async {
        let mut fixture = Fixture::start("overload", |options| {
            let options = options.with_timings(long_timings());
            options.with_variable(
                Part::Order(0),
                "ORDER_BACKLOG_MAX",
                &BACKLOG_MAX.to_string(),
            )
        })
        .await;
        fixture.api.offer(SKU, 1_000).await;
        let confirmed = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        fixture.api.ended(&confirmed.order_id).await;
        fixture.stack.terminate(Part::Payment).await.unwrap();

        let (api, basket) = (&fixture.api, Basket::new("pm_card_visa", &[(SKU, 1)]));
        let (first, _) = api.place_under("first", &basket).await.unwrap();
        let others = (1..BACKLOG_MAX).map(|_| api.place("pm_card_visa", &[(SKU, 1)]));
        future::join_all(others).await;

        // The count of unfinished orders may lag by some seconds.
        let mut attempt = 0;
        let (key, refused) = eventually("an order is refused", SOON, async || {
            attempt += 1;
            let key = format!("late-{attempt}");
            let refused = api.place_under(&key, &basket).await.err()?;
            Some((key, refused))
        })
        .await;
        let problem = decode(&refused);
        assert_eq!(refused.code(), Code::ResourceExhausted);
        assert_eq!(problem.reason, "OVERLOADED");
        assert!(problem.retry_after.is_some(), "{problem:?}");
        let stored = sqlx::query_scalar("SELECT count(*) FROM idempotency_keys WHERE key = $1");
        let stored = stored.bind(&key).fetch_one(&fixture.pools.order).await;
        assert_eq!(stored.ok(), Some(0_i64));

        let (repeated, replayed) = api.place_under("first", &basket).await.unwrap();
        assert!(replayed && repeated.order_id == first.order_id);
        api.order(&first.order_id).await.unwrap();
        let cancelling = api.cancel(&confirmed.order_id).await.unwrap();
        assert_eq!(cancelling.state(), State::Cancelling);
        eventually("/readyz names the limit", SOON, async || {
            api.place_under(&key, &basket).await.unwrap_err();
            let (status, checks) = fixture.admin(Part::Order(0), "/readyz").await;
            (status == 200 && checks.contains("ORDER_BACKLOG_MAX")).then_some(())
        })
        .await;
        let backlog = [("reason", "backlog")];
        let counted = fixture.measured_as(Part::Order(0), "tercet_saga_refused_total", &backlog);
        assert!(counted.await.is_some_and(|it| it >= 2.0));

        fixture.stack.restart(Part::Payment).await.unwrap();
        fixture.all_ended(FINISHES_WITHIN).await;
        let first = fixture.api.order(&first.order_id).await.unwrap();
        assert_eq!(first.state(), State::Confirmed);
        let (_, replayed) = fixture.api.place_under(&key, &basket).await.unwrap();
        assert!(!replayed);
        fixture.all_ended(FINISHES_WITHIN).await;
        fixture.close().await;
    });
}
