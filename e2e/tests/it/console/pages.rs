//! Every page and every action in Chromium, with hostile texts, and with services that are down.

use std::collections::BTreeMap;

use clap::Parser as _;
use serde_json::{Value, json};
use tercet_client::settings::Arguments;
use tercet_contracts::order::v1::Order;
use tercet_harness::stack::Part;
use tercet_operator::commands::Command;
use tercet_testbed::eventually;

use super::{Console, browser, counts, for_an_outage, stuck_orders};
use crate::fixture::{self, Basket, Fixture, NEVER};

pub(super) const HOSTILE: &str =
    r#"</td><img src=x onerror=alert(1)>"'<script>alert(2)</script>{{7*7}}$(false)\"#;
const ACTOR: &str = "Zoë <b>O'Hara";
const KEY: &str = "cart/7+8&9";

/// A job with a rate of 1 never processes an item, so the browser can always cancel it.
const HOLD_SLOW_JOBS: &str = "
    CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN NEW.next_item_at = now() + interval '1 day'; RETURN NEW; END $$;
    CREATE TRIGGER hold BEFORE UPDATE ON bulk_jobs FOR EACH ROW WHEN (NEW.items_per_second = 1) EXECUTE FUNCTION hold()";

#[test]
#[ignore = "needs browser: make test-all"]
fn every_page_and_action_works_in_chromium() {
    let browser = browser();
    fixture::run(async {
        let mut fixture = Fixture::start("console", for_an_outage).await;
        let mut scene = scene(&mut fixture).await;
        let console = Console::start(&fixture, &[]).await;

        let commands = console.browse(&browser, "pages.js", scene.clone()).await;
        assert!(
            commands.iter().any(|it| it.contains("onerror")),
            "{commands:?}"
        );
        for command in &commands {
            assert_parses(command);
        }
        assert_audit_log(&fixture).await;

        fixture.stack.kill9(Part::Payment).await.unwrap();
        let ready = fixture.stack.directory().join("ready");
        scene["ready"] = json!(ready);
        let stop = async {
            eventually("the overview is open", NEVER, async || {
                ready.exists().then_some(())
            })
            .await;
            fixture.stack.kill9(Part::Order(0)).await.unwrap();
        };
        tokio::join!(console.browse(&browser, "outage.js", scene), stop);
        drop(console);
        // Not audited: a saga was closed while its money was open.
        fixture.remove().await;
    });
}

pub(super) async fn scene(fixture: &mut Fixture) -> Value {
    let stuck = stuck_orders(fixture, 5).await;
    let (api, pools, tea) = (&fixture.api, &fixture.pools, [("TEA-GREEN-100G", 1)]);
    let mut basket = Basket::new("pm_card_visa", &tea);
    HOSTILE.clone_into(&mut basket.customer_id);
    basket.traceparent = Some("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");

    let confirmed = eventually("the order is placed", NEVER, async || {
        api.place_under(KEY, &basket).await.ok()
    });
    let confirmed = api.ended(&confirmed.await.0.order_id).await;
    let cancellable = self::confirmed(fixture).await;
    let declined = api
        .ended(&api.place("pm_card_chargeDeclined", &tea).await.order_id)
        .await;
    let (owed, disputed) = (failed_refund(fixture).await, disputed(fixture).await);
    let pending = pending_refund(fixture).await;
    let waiting = [
        api.place("pm_sim_confirm_acts_untold", &tea).await,
        api.place("pm_sim_confirm_acts_untold", &tea).await,
    ];
    counts(
        &pools.payment,
        "SELECT count(*) FROM payments WHERE status = 'OUTCOME_UNKNOWN'",
        2,
    )
    .await;
    counts(
        &pools.order,
        "SELECT count(*) FROM order_history WHERE event_type = 'OrderConfirmed'",
        5,
    )
    .await;

    add_hostile_rows(fixture, &stuck[0]).await;
    let quarantined = fixture.quarantine_event(&pools.payment, HOSTILE).await;
    fixture.quarantine_event(&pools.inventory, HOSTILE).await;

    let ids_of = |orders: &[Order]| {
        orders
            .iter()
            .map(|it| it.order_id.clone())
            .collect::<Vec<_>>()
    };
    json!({
        "hostile": HOSTILE, "actor": ACTOR, "reason": HOSTILE,
        "stuck": ids_of(&stuck), "waiting": ids_of(&waiting),
        "confirmed": confirmed.order_id, "cancellable": cancellable.order_id, "declined": declined.payment_id,
        "owed": owed.payment_id, "disputed": disputed.payment_id, "pending": pending.payment_id,
        "ids": searches(fixture, &confirmed, quarantined).await,
    })
}

/// One stuck reason, a webhook of an endpoint that is gone, and three dead letters.
async fn add_hostile_rows(fixture: &Fixture, stuck: &Order) {
    // Otherwise the next refusal would replace the hostile reason.
    let keep_reason = "CREATE TRIGGER keep BEFORE UPDATE ON sagas FOR EACH ROW
                           WHEN (OLD.stuck_reason LIKE '</td>%' AND NEW.stuck_reason IS NOT NULL) EXECUTE FUNCTION keep()";
    let keep = "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS
                    $$ BEGIN NEW.stuck_reason = OLD.stuck_reason; RETURN NEW; END $$";
    for sql in [HOLD_SLOW_JOBS, keep, keep_reason] {
        sqlx::raw_sql(sql)
            .execute(&fixture.pools.order)
            .await
            .unwrap();
    }
    let hostile_rows = "
        WITH saga AS (UPDATE sagas SET stuck_reason = $1 WHERE id = $2::uuid RETURNING subject_id),
             webhook AS (INSERT INTO webhook_deliveries (endpoint, order_id, event_id, event_type, body, next_attempt_at, error)
                         SELECT 'gone', subject_id, gen_random_uuid(), 'OrderPlaced', '', NULL, $1 FROM saga)
        INSERT INTO dead_letters (consumer, topic, partition, kafka_offset, key, payload, headers, error)
        SELECT 'order-service', 'events', 0, number, $1, convert_to($1, 'UTF8'), jsonb_build_object($1, $1), $1
          FROM generate_series(1, 3) AS number";
    sqlx::query(hostile_rows)
        .bind(HOSTILE)
        .bind(&stuck.saga_id)
        .execute(&fixture.pools.order)
        .await
        .unwrap();
}

async fn confirmed(fixture: &Fixture) -> Order {
    let order = fixture
        .api
        .place("pm_card_visa", &[("TEA-GREEN-100G", 1)])
        .await;
    fixture.api.ended(&order.order_id).await
}

async fn failed_refund(fixture: &Fixture) -> Order {
    let order = confirmed(fixture).await;
    fixture.refund_part(&order, 100).await;
    fixture.fail_refunds(&order).await;
    fixture.shows_failed_refund(&order, true).await
}

async fn pending_refund(fixture: &Fixture) -> Order {
    let (api, tea) = (&fixture.api, [("TEA-GREEN-100G", 1)]);
    let order = api.place("pm_sim_refund_held", &tea).await;
    let order = api.ended(&order.order_id).await;
    let refund = [
        "payment",
        "refund",
        &order.payment_id,
        "8.90",
        "--reason",
        "returned",
    ];
    let mut command = tokio::process::Command::new(fixture::program("tercet"));
    let output = command.args(refund).envs(fixture.service_urls()).output();
    assert!(output.await.unwrap().status.success());
    let pending = "SELECT count(*) FROM refunds WHERE pending_reason = 'INSUFFICIENT_FUNDS'";
    counts(&fixture.pools.payment, pending, 1).await;
    order
}

async fn disputed(fixture: &Fixture) -> Order {
    let order = confirmed(fixture).await;
    fixture.dispute(&order, "needs_response").await;
    order
}

/// Each kind of id, and a text of the page that it leads to.
async fn searches(fixture: &Fixture, order: &Order, quarantined: String) -> Vec<(String, String)> {
    let of_payment = "SELECT event_id::text, gateway_intent_id FROM outbox_events, payments
                       WHERE aggregate_id = $1 AND payment_id = $1::uuid";
    let of_payment = sqlx::query_as(of_payment).bind(&order.payment_id);
    let (event, intent): (String, String) =
        of_payment.fetch_one(&fixture.pools.payment).await.unwrap();
    let to_order = [
        format!("sagas/{}", order.saga_id),
        format!("{}:charge-payment:forward", order.saga_id),
        order.reservation_id.clone(),
        "0af7651916cd43dd8448eb211c80319c".to_owned(),
        event,
        KEY.to_owned(),
    ];
    let mut searches = to_order
        .map(|id| (id, format!("Order id\n{}", order.order_id)))
        .to_vec();
    searches.extend([
        (intent, format!("Payment id\n{}", order.payment_id)),
        (
            "MUG-STONE".to_owned(),
            "Earlier changes of this SKU".to_owned(),
        ),
        ("2".to_owned(), "Dead letter 2".to_owned()),
        (quarantined.clone(), quarantined),
    ]);
    searches
}

#[derive(Debug, clap::Subcommand)]
enum AnyCommand {
    #[command(flatten)]
    Operator(Box<Command>),
    #[command(subcommand)]
    Webhook(Box<tercet_operator::Webhook>),
}

/// A shell splits it into words, and `tercet` accepts them.
pub(super) fn assert_parses(command: &str) {
    let script = format!("tercet() {{ printf '%s\\n' tercet \"$@\"; }}; {command}");
    let output = std::process::Command::new("sh")
        .args(["-c", &script])
        .output()
        .unwrap();
    let words = String::from_utf8(output.stdout).unwrap();
    assert_eq!(
        words.contains(HOSTILE),
        command.contains("onerror"),
        "{command}"
    );
    if let Err(error) = Arguments::<AnyCommand>::try_parse_from(words.lines()) {
        panic!("{command}: {error}");
    }
}

/// Each action has its rows, once, with the operator's name and reason.
async fn assert_audit_log(fixture: &Fixture) {
    let mut command = tokio::process::Command::new(fixture::program("tercet"));
    command
        .args(["audit-log", "--json", "--actor", ACTOR])
        .envs(fixture.service_urls());
    let entries: Vec<Value> =
        serde_json::from_slice(&command.output().await.unwrap().stdout).unwrap();
    let mut counts = BTreeMap::new();
    for entry in &entries {
        assert!(
            entry["reason"].as_str().unwrap().starts_with(HOSTILE),
            "{entry}"
        );
        *counts.entry(entry["action"].as_str().unwrap()).or_insert(0) += 1;
    }
    let expected = [
        ("ADJUST_STOCK", 1),
        ("CANCEL_BULK_JOB", 1),
        ("CANCEL_ORDER", 1),
        ("CLAIM_ORDER", 1),
        ("CLOSE_AS_UNDONE", 1),
        ("CREATE_PRODUCT", 1),
        ("DISCARD", 1),
        ("DOUBT", 1),
        ("REBUILD_HISTORY", 1),
        ("REDRIVE", 3),
        ("REFUND_PART", 1),
        ("RELEASE_CLAIM", 1),
        ("REPAYMENT", 1),
        ("REPORT_SHIPMENT", 1),
        ("REQUEUE", 1),
        ("RESTORE_PRODUCT", 1),
        ("RETIRE_PRODUCT", 1),
        ("RETRY", 4),
        ("RETURN_LINES", 1),
        ("SHARD_STOCK", 1),
        ("START_BULK_JOB", 4),
        ("TURN_BACK", 2),
        ("UPDATE_PRODUCT", 2),
    ];
    assert_eq!(counts, expected.into());
}
