//! Failures that have private data at hand, at the most verbose log level. The fixture searches for the canaries.

use serde_json::Value;
use tercet_harness::stack::{Part, StackOptions};

use crate::fixture::{self, Fixture, canaries::CUSTOMER};

const SKU: &str = "E2E-LOGS";

#[test]
fn failed_call_is_logged_once_and_without_private_data() {
    fixture::run(async {
        let fixture = Fixture::start("logs", log_everything).await;
        fixture.api.offer(SKU, 5).await;
        fail_two_calls(&fixture, SKU).await;
        let log = std::fs::read_to_string(fixture.stack.log(Part::Order(0))).unwrap();
        let lines = log
            .lines()
            .filter(|line| line.contains("OrderService/PlaceOrder"));
        let failures: Vec<Value> = lines
            .filter_map(|line| serde_json::from_str(line).ok())
            .filter(|line: &Value| line["level"] == "WARN" || line["level"] == "ERROR")
            // sqlx reports slow statements on a busy machine.
            .filter(|line| line["target"].as_str().unwrap().starts_with("tercet"))
            .collect();
        let messages: Vec<_> = failures.iter().map(|line| &line["message"]).collect();
        assert_eq!(
            messages,
            ["internal error", "call rejected: dependency unavailable"]
        );
        for line in failures {
            assert!(
                line["error"].is_string() && line["trace_id"].is_string(),
                "{line}"
            );
        }

        for card in ["pm_card_visa", "pm_card_chargeDeclined", "pm_card_unknown"] {
            let order = fixture.api.place(card, &[(SKU, 1)]).await;
            fixture.api.ended(&order.order_id).await;
            fixture.api.cancel(&order.order_id).await.unwrap();
        }
        fixture.all_ended(fixture::FINISHES_WITHIN).await;
        fixture.close().await;
    });
}

fn log_everything(options: StackOptions) -> StackOptions {
    let parts = [
        Part::Order(0),
        Part::Payment,
        Part::Inventory,
        Part::Gateway,
    ];
    parts.into_iter().fold(options, |options, part| {
        options.with_variable(part, "RUST_LOG", "trace")
    })
}

/// The database rejects two orders: one permanently, with the whole row in its error, and one temporarily.
pub(super) async fn fail_two_calls(fixture: &Fixture, sku: &str) {
    let sql = async |statement| {
        sqlx::raw_sql(statement)
            .execute(&fixture.pools.order)
            .await
            .unwrap()
    };
    for (constraint, status) in [
        (
            "ALTER TABLE orders ADD CONSTRAINT broken CHECK (false) NOT VALID",
            "INTERNAL",
        ),
        (
            "ALTER TABLE orders ADD CONSTRAINT broken CHECK (current_setting('unset') = '') NOT VALID",
            "UNAVAILABLE",
        ),
    ] {
        sql(constraint).await;
        let place = format!("order place --customer {CUSTOMER} {sku}=1");
        let (_, output) = fixture.tercet(&place, &[("NO_COLOR", "1")]).await;
        assert!(output.contains(status), "{output}");
        sql("ALTER TABLE orders DROP CONSTRAINT broken").await;
    }
}
