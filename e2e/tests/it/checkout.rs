//! Orders of a customer who is present, and with the shop's total.

use serde_json::Value;
use tercet_client::call;
use tercet_contracts::order::v1::{self as pb, Order, adjustment::Kind};
use tercet_grpc_status::decode;
use tercet_harness::stack::Part;
use tercet_testbed::eventually;

use crate::{
    archive::scene::{archive, grow_old},
    fixture::{
        self, Fixture, SOON,
        checkout::{CHALLENGED, adjustment, free, request},
        program,
    },
};

const SKU: &str = "E2E-CHECKOUT";
const ONE: &[(&str, i64)] = &[(SKU, 1)];

async fn tercet(fixture: &Fixture, line: &str) -> String {
    let mut command = tokio::process::Command::new(program("tercet"));
    let output = command
        .args(line.split(' '))
        .envs(fixture.operator_variables())
        .output()
        .await
        .unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// By the card processor's own records; null if it has none.
async fn intent(fixture: &Fixture, payment_id: &str) -> Value {
    let books = reqwest::get(format!("{}/sim/books", fixture.sources.gateway_url)).await;
    let books: Value = books.unwrap().json().await.unwrap();
    let mut intents = books["intents"].as_array().unwrap().iter();
    intents
        .find(|it| it["payment_id"] == payment_id)
        .cloned()
        .unwrap_or_default()
}

/// Its reason if it is cancelled, the status of its intent, and the stock: on hand, and reserved.
async fn end(fixture: &Fixture, order: &Order) -> String {
    let reason = fixture.api.ended(&order.order_id).await.cancel_reason;
    let stock = sqlx::query_as("SELECT on_hand, reserved FROM stock WHERE sku = $1").bind(SKU);
    let stock: (i64, i64) = stock.fetch_one(&fixture.pools.inventory).await.unwrap();
    let intent = intent(fixture, &order.payment_id).await;
    format!(
        "{} {} {stock:?}",
        reason.map_or("CONFIRMED".to_owned(), |it| it.reason),
        intent["status"].as_str().unwrap_or("none")
    )
}

#[test]
fn challenge_ends_with_the_right_money_and_stock() {
    fixture::run(async {
        let fixture = Fixture::start("challenge", |it| {
            it.with_variable(Part::Gateway, "GATEWAY_WEBHOOK_FAULTS", "lose")
        })
        .await;
        fixture.api.offer(SKU, 10).await;
        let order = fixture.check_out(request(CHALLENGED, ONE)).await;
        assert_eq!(fixture.challenge(&order).await.redirect_url, "");
        fixture.audit().await;
        let why = tercet(&fixture, &format!("why {}", order.order_id)).await;
        assert!(
            why.contains("customer's 3-D Secure") && why.contains("RUNNING"),
            "{why}"
        );
        let outlasts =
            sqlx::query("SELECT FROM reservations WHERE expires_at > now() + interval '20 min'");
        outlasts.fetch_one(&fixture.pools.inventory).await.unwrap();

        // The client's word causes a check, and no more.
        let (service, order_id) = (fixture.api.order_service(), order.order_id.clone());
        let check = pb::CheckChallengeRequest {
            order_id,
            ..Default::default()
        };
        call!(service, order_service.check_challenge, check.clone())
            .await
            .unwrap();
        eventually("the intent is read", SOON, async || {
            let read =
                sqlx::query("SELECT FROM gateway_attempts WHERE operation = 'RETRIEVE_INTENT'");
            read.fetch_optional(&fixture.pools.payment).await.unwrap()
        })
        .await;
        let checked = call!(service, order_service.check_challenge, check).await;
        assert!(checked.unwrap().order.unwrap().challenge_required);
        fixture.authenticate(&order, "succeeded").await;
        assert_eq!(end(&fixture, &order).await, "CONFIRMED succeeded (9, 0)");
        fixture.api.cancel(&order.order_id).await.unwrap();
        assert_eq!(
            end(&fixture, &order).await,
            "CANCELLED_BY_CUSTOMER succeeded (10, 0)"
        );

        let order = fixture.check_out(request(CHALLENGED, ONE)).await;
        fixture.challenge(&order).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        assert_eq!(
            end(&fixture, &order).await,
            "CANCELLED_BY_CUSTOMER canceled (10, 0)"
        );

        for (card, reason) in [
            ("pm_card_chargeDeclined", "CARD_DECLINED"),
            ("pm_sim_capture_refused", "CAPTURE_REFUSED"),
        ] {
            let order = fixture.check_out(request(card, ONE)).await;
            assert_eq!(
                end(&fixture, &order).await,
                format!("{reason} canceled (10, 0)")
            );
        }
        assert_eq!(crate::settlement::agreed(&fixture).await, 2);
        fixture.close().await;
    });
}

#[test]
fn shops_total_and_reference_reach_the_processor_the_events_and_the_tools() {
    fixture::run(async {
        let fixture = Fixture::start("terms", |it| it).await;
        fixture.api.offer(SKU, 10).await;
        for (reference, is_present) in [("#1001", false), ("#1002", true)] {
            order_with_terms(&fixture, reference, is_present).await;
        }
        let refused = tercet(
            &fixture,
            &format!("order place --customer a --expect-total 1.00 {SKU}"),
        )
        .await;
        assert!(
            refused.contains("the total is 10.00 EUR, not 1.00 EUR"),
            "{refused}"
        );
        let mut quote = request("", ONE);
        quote.validate_only = true;
        assert_eq!(fixture.check_out(quote).await.total_minor, 1_000);

        let order = fixture.check_out(free(SKU, 1)).await;
        assert_eq!(end(&fixture, &order).await, "CONFIRMED none (9, 0)");
        let order = fixture.check_out(free(SKU, 1)).await;
        fixture.api.ended(&order.order_id).await;
        fixture.api.cancel(&order.order_id).await.unwrap();
        assert_eq!(
            end(&fixture, &order).await,
            "CANCELLED_BY_CUSTOMER none (9, 0)"
        );

        fixture.audit().await;
        grow_old(&fixture).await;
        archive(&fixture, "--yes").await.unwrap();
        let left = sqlx::query("SELECT FROM orders UNION ALL SELECT FROM order_references");
        assert!(
            left.fetch_all(&fixture.pools.order)
                .await
                .unwrap()
                .is_empty()
        );
        fixture.close().await;
    });
}

async fn order_with_terms(fixture: &Fixture, reference: &str, is_present: bool) {
    let mut request = request("pm_card_visa_of_ada", ONE);
    (request.customer_present, request.reference) = (is_present, reference.to_owned());
    "cus_ada".clone_into(&mut request.payment_customer);
    request.adjustments = vec![adjustment(Kind::Shipping, 490)];
    request.expected_total_minor = Some(1_000);
    let refused = decode(
        &fixture
            .check_out_under(reference, &request)
            .await
            .unwrap_err(),
    );
    assert_eq!(refused.metadata["total_minor"], "1490");
    assert_eq!(refused.metadata["unit_prices_minor"], format!("{SKU}=1000"));

    // The refusal has not spent the key.
    request.expected_total_minor = Some(1_490);
    let order = fixture.check_out_under(reference, &request).await.unwrap();
    assert_eq!(
        (&*order.lines[0].name, &order.adjustments),
        (SKU, &request.adjustments)
    );
    assert_eq!(
        fixture.check_out_under(reference, &request).await.unwrap(),
        order
    );
    request.customer_present = !is_present;
    let other = fixture
        .check_out_under(reference, &request)
        .await
        .unwrap_err();
    assert_eq!(decode(&other).reason, "IDEMPOTENCY_KEY_REUSED");

    fixture.api.ended(&order.order_id).await;
    let intent = intent(fixture, &order.payment_id).await;
    assert_eq!(intent["captured"], 1_490);
    assert_eq!(intent["reference"], reference);
    assert_eq!(intent["off_session"], !is_present);
    for command in ["why", "order list --reference"] {
        let found = tercet(fixture, &format!("{command} {reference}")).await;
        assert!(found.contains(&order.order_id), "{found}");
    }
    fixture.api.cancel(&order.order_id).await.unwrap();
    fixture.api.ended(&order.order_id).await;
    let events = sqlx::query("SELECT FROM outbox_events WHERE payload->>'reference' = $1");
    assert_eq!(
        events
            .bind(reference)
            .fetch_all(&fixture.pools.order)
            .await
            .unwrap()
            .len(),
        4
    );
}

#[test]
#[ignore = "slow: make test-all"]
fn largest_orders_fit_into_their_saga_and_into_pages() {
    fixture::run(async {
        let fixture = Fixture::start("largest", |it| it).await;
        let skus: Vec<_> = (0..50).map(|it| format!("{it:040}")).collect();
        for sku in &skus {
            fixture.api.offer(sku, 1).await;
        }
        let lines: Vec<_> = skus.iter().map(|it| (it.as_str(), 1_000_000)).collect();
        let mut request = request("", &lines);
        request.payment_method = "p".repeat(128);
        request.reference = "🫖".repeat(64);
        request.return_url = format!("https://{}", "a".repeat(492));
        request.adjustments = vec![adjustment(Kind::Discount, -333_000_000); 150];
        for it in &mut request.adjustments {
            it.name.clone_from(&request.reference);
        }
        for _ in 0..30 {
            fixture.check_out(request.clone()).await;
        }
        let listed = tercet(&fixture, "order list --limit 100").await;
        assert_eq!(listed.matches("500000.00 EUR").count(), 30, "{listed}");
        fixture.all_ended(SOON).await;
        fixture.close().await;
    });
}
