//! The card processor over https, and its key.

use tercet_harness::stack::Part::{Gateway, Payment};
use tercet_testbed::{eventually, local::free_port};

use super::files::{Files, WRONG};
use crate::{
    fixture::{self, Fixture, SOON, program},
    recover::scene::books,
};

#[test]
#[ignore = "slow: make test-all"]
fn certificates_and_key_work_or_are_named() {
    fixture::run(async {
        let (files, address) = (Files::new(), format!("127.0.0.1:{}", free_port()));
        let served = files.serve("foreign");
        let mut fixture = Fixture::start("https", |options| {
            options
                .with_variable(Gateway, "GATEWAY_TLS_ADDR", &address)
                .with_variable(Gateway, "GATEWAY_TLS_CERT_FILE", &served)
                .with_variable(Gateway, "GATEWAY_TLS_KEY_FILE", &served)
        })
        .await;
        files.write("stripe-key", "sk_expired_sesame");
        let mut variables = files.example("Card processor", &[("api.stripe.com", &address)]);
        variables.push(("PAYMENT_GATEWAY_KEY".into(), String::new()));
        variables.push(("PAYMENT_GATEWAY_CA_FILE".into(), files.pem("ca")));
        fixture.restart_with(Payment, &variables).await;
        for ((name, words), check) in WRONG.into_iter().zip(["CA_FILE", "URL", "URL"]) {
            files.serve(name);
            fixture
                .reports(Payment, &format!("{words} PAYMENT_GATEWAY_{check}"))
                .await;
        }
        files.serve("server");
        fixture
            .reports(Payment, "refused the API key; check PAYMENT_GATEWAY_KEY")
            .await;
        files.write("stripe-key", "sk_test_tercet");
        fixture.confirms_an_order().await;
        assert!(!fixture.log_of(Payment).contains("sesame"));

        // With the system's CAs.
        fixture
            .restart_with(Payment, &[("PAYMENT_GATEWAY_CA_FILE", "")])
            .await;
        fixture.reports(Payment, "is from an unknown CA").await;
        fixture
            .restart_with(Payment, &[("SSL_CERT_FILE", files.pem("ca"))])
            .await;
        fixture.confirms_an_order().await;

        // Its webhooks, too.
        let address = format!("127.0.0.1:{}", free_port());
        let variables = [
            ("PAYMENT_WEBHOOK_ADDR", &address),
            ("PAYMENT_WEBHOOK_TLS_CERT_FILE", &served),
            ("PAYMENT_WEBHOOK_TLS_KEY_FILE", &served),
        ];
        fixture.restart_with(Payment, &variables).await;
        fixture.confirms_an_order().await;
        let ca = reqwest::Certificate::from_pem(&std::fs::read(files.pem("ca")).unwrap());
        let client = reqwest::Client::builder().tls_certs_only(ca).no_proxy();
        let url = format!("https://{address}/webhooks/card-processor");
        let unsigned = client.build().unwrap().post(url).send().await.unwrap();
        assert_eq!(unsigned.status(), 400);
        fixture.close().await;
    });
}

#[test]
fn live_key_is_refused_for_the_simulator_at_both_ends() {
    fixture::run(async {
        let files = Files::new();
        let key_file = files.write("stripe-key", "sk_test_tercet");
        let mut fixture = Fixture::start("live-key", |options| options).await;
        let url = fixture.stack.url(Gateway);
        for key in ["sk_live_sesame", "rk_live_sesame"] {
            let mut service = tokio::process::Command::new(program("payment-service"));
            service
                .env("PAYMENT_GATEWAY_URL", &url)
                .env("PAYMENT_GATEWAY_KEY", key);
            let output = service.kill_on_drop(true).output().await.unwrap();
            let error = String::from_utf8(output.stderr).unwrap();
            assert_eq!(output.status.code(), Some(64), "{error}");
            assert!(
                error.contains("is a live key") && !error.contains("sesame"),
                "{error}"
            );

            let fetch = "reconcile --fetch --from 50h --until 1h";
            let (exit, output) = fixture.tercet(fetch, &[("PAYMENT_GATEWAY_KEY", key)]).await;
            assert!(exit != 0 && output.contains("is a live key"), "{output}");

            // This end also covers a simulator that has https.
            let create = reqwest::Client::new().post(format!("{url}/v1/payment_intents"));
            let form = [("amount", "1000"), ("currency", "eur")];
            let answer = create.bearer_auth(key).form(&form).send().await.unwrap();
            assert_eq!(answer.status(), 401);
        }

        let from_file = [
            ("PAYMENT_GATEWAY_KEY", ""),
            ("PAYMENT_GATEWAY_KEY_FILE", &key_file),
        ];
        fixture.restart_with(Payment, &from_file).await;
        fixture.is_healthy(Payment).await;
        files.write("stripe-key", "sk_live_sesame");
        fixture.reports(Payment, "is a live key").await;
        let order = fixture.api.place("pm_card_visa", &[("MUG-STONE", 1)]).await;
        eventually("the charge was not sent", SOON, async || {
            let attempt = sqlx::query("SELECT FROM gateway_attempts");
            attempt
                .fetch_optional(&fixture.pools.payment)
                .await
                .unwrap()
        })
        .await;
        assert!(books(&fixture).await.payments.is_empty());
        files.write("stripe-key", "sk_test_tercet");
        fixture.api.ended(&order.order_id).await;
        fixture.close().await;
    });
}
