//! A sleeping saga whose data cannot be read gets its reply.

use serde_json::Value;
use tercet_contracts::order::v1::order::State;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::fixture::{
    self, Fixture, SOON,
    checkout::{CHALLENGED, request},
};

const SKU: &str = "E2E-WHY-ROW";

#[test]
fn unreadable_saga_is_named_and_finishes_after_its_repair() {
    fixture::run(async {
        let fixture = Fixture::start("why-row", |options| options).await;
        fixture.api.offer(SKU, 10).await;
        let order = fixture.check_out(request(CHALLENGED, &[(SKU, 1)])).await;
        fixture.challenge(&order).await;
        let (id, pool) = (&order.order_id, &fixture.pools.order);
        let saga = async |arguments: &[&str]| fixture.saga_command(Part::Order(0), arguments).await;
        // It has the card and the return URL.
        assert_eq!(saga(&["show", id]).await.unwrap()["data"], Value::Null);

        let damage =
            "UPDATE sagas SET data = jsonb_build_object('moved', data) WHERE wait = 'ASLEEP'";
        eventually("the saga sleeps", SOON, async || {
            let damaged = sqlx::query(damage).execute(pool).await.unwrap();
            (damaged.rows_affected() == 1).then_some(())
        })
        .await;
        fixture.authenticate(&order, "succeeded").await;
        let words = ["because of CORRUPT_ROW", "missing field", "repair the row"];
        let answer = fixture.why_becomes(id, "STUCK", &words).await;
        answer.assert_never_says(&["CONSUMER_BEHIND", "records behind", "saga compensate"]);
        let stuck = saga(&["list", "--stuck", "--subject", id]).await.unwrap();
        assert_eq!(stuck[0]["stuck_reason"], "CORRUPT_ROW");
        let shown = saga(&["show", id]).await.unwrap();
        assert!(
            shown["stuck_cause"]
                .as_str()
                .unwrap()
                .contains("missing field"),
            "{shown}"
        );

        let repair = sqlx::query("UPDATE sagas SET data = data->'moved'");
        repair.execute(pool).await.unwrap();
        // It is refused if the saga has continued in the meantime.
        let retried = saga(&["retry", id, "--reason", "repaired"]).await;
        assert!(matches!(retried, Ok(_) | Err(4)), "{retried:?}");
        assert_eq!(fixture.api.ended(id).await.state(), State::Confirmed);
        fixture.close().await;
    });
}
