//! Old orders are cancelled during an audit, one after each answer of the card processor. Nothing is wrong, and the
//! audit has no findings.

use std::time::Duration;

use futures::future::join_all;
use tercet_client::screen::TextStyle;
use tercet_inspect::audit;
use tercet_testbed::eventually;

use crate::fixture::{self, Fixture, SOON};

const SKU: &str = "E2E-MEANWHILE";
/// Older changes than this are judged.
const SETTLE: Duration = Duration::from_secs(1);

#[test]
#[ignore = "slow: make test-all"]
fn cancel_during_an_audit_is_not_a_finding() {
    fixture::run(async {
        let fixture = Fixture::start("meanwhile", |options| options).await;
        fixture.api.offer(SKU, 5).await;
        // For the lists of events, refunds, disputes and intents.
        let orders = join_all([(); 4].map(async |()| {
            let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
            fixture.api.ended(&order.order_id).await
        }));
        let orders = orders.await;
        fixture.published().await;
        is_old(&fixture).await;

        let mut sources = fixture.sources.clone();
        sources.gateway_url.clone_from(&fixture.stripe.url);
        let mut held = fixture.stripe.hold_answers().await;
        let (report, ()) = tokio::join!(audit::audit(&sources, SETTLE), async {
            for (calls, order) in orders.iter().enumerate() {
                let is_asked = async || (fixture.stripe.calls().len() > calls).then_some(());
                eventually("the audit waits for an answer", SOON, is_asked).await;
                fixture.api.cancel(&order.order_id).await.unwrap();
                fixture.api.ended(&order.order_id).await;
                drop(held);
                held = fixture.stripe.hold_answers().await;
            }
            drop(held);
        });
        let report = report.unwrap();
        assert!(report.clean, "{}", report.draw(TextStyle::PLAIN));
        fixture.close().await;
    });
}

/// By the clock that the audit uses.
async fn is_old(fixture: &Fixture) {
    eventually("the order is old", SOON, async || {
        let is_old: bool = sqlx::query_scalar(
            "SELECT bool_and(updated_at < now() - interval '1 second') FROM sagas",
        )
        .fetch_one(&fixture.pools.order)
        .await
        .ok()?;
        is_old.then_some(())
    })
    .await;
}
