//! What a shop with a Stripe account meets: the Payment Element's tokens, the limit on reads, and `make stripe-check`.

use serde_json::Value;
use tercet_client::call;
use tercet_contracts::order::v1::{self as pb, Order};
use tercet_harness::stack::Part;
use tercet_testbed::eventually;
use tokio::process::Command;

use crate::{
    fixture::{
        self, Fixture, SOON,
        checkout::{CHALLENGED, request},
        print_line, program,
    },
    recover::scene::books,
};

const SKU: &str = "E2E-STRIPE";
const ONE: &[(&str, i64)] = &[(SKU, 1)];

async fn token(fixture: &Fixture, card: &str) -> String {
    let form = [("payment_method", card)];
    let token = fixture.post_to_processor("v1/test_helpers/confirmation_tokens", &form);
    token.await["id"].as_str().unwrap().to_owned()
}

async fn pay(fixture: &Fixture, card: &str, is_present: bool) -> Order {
    let mut order = request("", ONE);
    (order.payment_method, order.customer_present) = (card.to_owned(), is_present);
    fixture.check_out(order).await
}

/// Why it was cancelled, and what the card processor has captured.
async fn end(fixture: &Fixture, order: &Order) -> (String, i64) {
    let reason = fixture.api.ended(&order.order_id).await.cancel_reason;
    let records = books(fixture).await;
    let captured = records.of(order.payment_id.parse().unwrap()).captured();
    (reason.unwrap_or_default().reason, captured)
}

#[test]
fn confirmation_token_pays_once_and_an_older_token_is_refused() {
    fixture::run(async {
        let fixture = Fixture::start("tokens", |options| options).await;
        fixture.api.offer(SKU, 20).await;
        let paid = (String::new(), 1_000);
        for is_present in [true, false] {
            let ends =
                async |card: &str| end(&fixture, &pay(&fixture, card, is_present).await).await;
            let visa = token(&fixture, "pm_card_visa").await;
            assert_eq!(ends(&visa).await, paid);
            assert_eq!(ends(&visa).await, ("INVALID_REQUEST_ERROR".to_owned(), 0));
            assert_eq!(
                ends("ctoken_unknown").await,
                ("RESOURCE_MISSING".to_owned(), 0)
            );
            let declined = token(&fixture, "pm_card_chargeDeclined").await;
            assert_eq!(ends(&declined).await, ("CARD_DECLINED".to_owned(), 0));
            // The confirm is repeated: under its key, and under the next one.
            for card in [
                "pm_sim_confirm_acts_then_times_out",
                "pm_sim_500_stored_once",
            ] {
                let of_stripe_js_9 = token(&fixture, card).await;
                let of_stripe_js_10 = format!("{of_stripe_js_9}.allowed");
                assert_eq!(ends(&of_stripe_js_9).await, paid, "{card}");
                assert_eq!(ends(&of_stripe_js_10).await, paid, "{card}");
            }
            let saved = token(&fixture, "pm_card_visa_of_ada").await;
            assert_eq!(ends(&format!("cus_ada:{saved}")).await, paid);
        }
        let challenged = pay(&fixture, &token(&fixture, CHALLENGED).await, true).await;
        fixture.challenge(&challenged).await;
        fixture.authenticate(&challenged, "succeeded").await;
        assert_eq!(end(&fixture, &challenged).await, paid);

        let older = request("tok_visa", ONE);
        let refusal = fixture.check_out_under("older", &older).await.unwrap_err();
        assert!(
            refusal.message().contains("createConfirmationToken"),
            "{refusal}"
        );
        fixture.close().await;
    });
}

async fn calls_of(fixture: &Fixture, endpoint: &str) -> u64 {
    let calls = reqwest::get(format!("{}/sim/calls", fixture.sources.gateway_url)).await;
    let calls: Value = calls.unwrap().json().await.unwrap();
    calls["endpoints"][endpoint]["calls"].as_u64().unwrap_or(0)
}

#[test]
fn client_cannot_spend_the_accounts_reads() {
    fixture::run(async {
        let fixture = Fixture::start("reads", |options| {
            // A read that times out would be repeated.
            options.with_variable(Part::Payment, "PAYMENT_GATEWAY_TIMEOUT_MS", "30000")
        })
        .await;
        fixture.api.offer(SKU, 10).await;
        let order = pay(&fixture, CHALLENGED, true).await;
        let (service, order_id) = (fixture.api.order_service(), order.order_id.clone());
        let check = pb::CheckChallengeRequest {
            order_id,
            ..Default::default()
        };
        let is_idle = "SELECT FROM payments WHERE next_attempt_at > now() + interval '1 minute'";
        let asks = async || -> i64 {
            let asks =
                sqlx::query_scalar("SELECT version FROM sagas").fetch_one(&fixture.pools.order);
            asks.await.unwrap()
        };
        for _ in 0..30 {
            assert_ne!(fixture.challenge(&order).await.client_secret, "");
            let before = asks().await;
            eventually(
                "the saga has asked, and the payment is idle",
                SOON,
                async || {
                    let checked = call!(service, order_service.check_challenge, check.clone());
                    checked.await.ok()?;
                    let idle = sqlx::query(is_idle).fetch_optional(&fixture.pools.payment);
                    idle.await.unwrap()?;
                    (asks().await > before).then_some(())
                },
            )
            .await;
        }
        let reads = calls_of(&fixture, "GET /v1/payment_intents/{id}").await;
        assert!((2..=15).contains(&reads), "{reads} reads");

        fixture.authenticate(&order, "succeeded").await;
        assert_eq!(end(&fixture, &order).await, (String::new(), 1_000));
        fixture.close().await;
    });
}

async fn stripe_check(fixture: &Fixture, key: &str) -> (bool, String) {
    let mut command = Command::new(program("stripe-check"));
    command.env("PAYMENT_GATEWAY_URL", &fixture.stripe.url);
    let output = command.env("PAYMENT_GATEWAY_KEY", key).output();
    let output = output.await.unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(!text.contains(key), "{text}");
    (output.status.success(), text)
}

#[test]
#[ignore = "slow: make test-all"]
fn stripe_check_holds_for_the_simulator_and_refuses_a_live_key() {
    fixture::run(async {
        let fixture = Fixture::start("stripe-check", |options| options).await;
        for key in ["sk_live_1", "rk_live_1", "pk_test_1"] {
            let (has_passed, text) = stripe_check(&fixture, key).await;
            assert!(!has_passed && text.contains("nothing was sent"), "{text}");
        }
        assert!(fixture.stripe.calls().is_empty());

        // The orders are in euros, which is not the currency of this account.
        let (has_passed, text) = stripe_check(&fixture, "sk_test_us_1").await;
        print_line(&text);
        assert!(has_passed && !text.contains("DID NOT HOLD"), "{text}");
        let calls = fixture.stripe.calls();
        let mut paths = calls.iter().map(|call| call.uri.path());
        assert!(paths.all(|path| !path.starts_with("/sim")));
        fixture.remove().await;
    });
}
