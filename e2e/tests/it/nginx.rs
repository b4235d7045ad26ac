//! nginx answers in place of a service, in each form that it has.

use std::time::Duration;

use tercet_client::{failure::Exit, remote::Remote};
use tercet_contracts::{
    order::v1::order::State,
    payment::v1::{ChargePaymentRequest, payment_service_client::PaymentServiceClient},
};
use tercet_harness::stack::Part;
use tercet_saga_postgres::{SendError, protocol::client};
use tercet_service_kit::client::Peer;
use tercet_testbed::{
    eventually,
    local::{LocalNginx, free_port},
    network_proxy::NetworkProxy,
};

use crate::fixture::{self, Fixture, SOON};

const SKU: &str = "E2E-NGINX";
const NO_VARIABLES: &[(&str, &str)] = &[];

/// What nginx does, and how `tercet` exits then.
const ANSWERS: [(&str, Exit); 17] = [
    ("return 404;", Exit::Unreachable),
    ("return 502;", Exit::Unreachable),
    ("return 504;", Exit::Unreachable),
    ("return 400;", Exit::Unreachable),
    ("return 429;", Exit::Unreachable),
    ("return 444;", Exit::Unreachable),
    ("return 301 https://shop.example;", Exit::Unreachable),
    ("return 200 '<html>maintenance</html>';", Exit::Unreachable),
    ("return 503 no;", Exit::Unreachable),
    ("add_header grpc-status 14; return 204;", Exit::Unreachable),
    ("add_header grpc-status 12; return 204;", Exit::Unreachable),
    ("add_header grpc-status 13; return 204;", Exit::Unreachable),
    ("add_header grpc-status 2; return 204;", Exit::Unreachable),
    ("add_header grpc-status 8; return 204;", Exit::Unreachable),
    ("return 401;", Exit::Refused),
    ("return 403;", Exit::Refused),
    ("return 431 '<html>too large</html>';", Exit::Failed),
];

async fn charge(peer: &Peer) -> SendError {
    let charge = async |channel| {
        let request = ChargePaymentRequest::default();
        PaymentServiceClient::new(channel)
            .charge_payment(request)
            .await
    };
    let answer = client::call(peer, tracing::Span::none(), "charge", charge);
    answer.await.unwrap_err()
}

async fn open_breaker(peer: &Peer) {
    eventually("the breaker opens", SOON, async || {
        let error = charge(peer).await.to_string();
        error.find("circuit breaker is open")
    })
    .await;
}

#[tokio::test]
#[ignore = "needs nginx: make test-all"]
async fn each_answer_of_nginx_is_an_outage() {
    for (answer, exit) in ANSWERS {
        let nginx = LocalNginx::start("http2", answer).await.unwrap();
        let peer = Peer::new("payment", &nginx.url()).unwrap();
        let error = charge(&peer).await;
        assert!(
            matches!(error, SendError::CannotConnect(_)),
            "{answer} {error:?}"
        );
        let is_refused = peer.refusal().borrow().is_err();
        assert_eq!(is_refused, exit != Exit::Unreachable, "{answer}");
        if exit == Exit::Unreachable {
            open_breaker(&peer).await;
        }

        let remote = Remote::new("payment-service", &nginx.url(), Duration::from_mins(1)).unwrap();
        let called = remote
            .payment_service()
            .charge_payment(ChargePaymentRequest::default())
            .await;
        let failure = remote.failure("ChargePayment", &called.unwrap_err());
        assert_eq!(failure.exit, exit, "{answer} {failure:?}");
        assert!(!failure.advice.concat().contains("https://"), "{failure:?}");
    }
}

#[tokio::test]
#[ignore = "needs nginx: make test-all"]
async fn nginx_without_http2_is_an_outage() {
    let nginx = LocalNginx::start("", "return 404;").await.unwrap();
    let error = charge(&Peer::new("payment", &nginx.url()).unwrap()).await;
    assert!(matches!(error, SendError::CannotConnect(_)), "{error:?}");
}

#[test]
#[ignore = "needs nginx: make test-all"]
fn order_waits_for_a_service_behind_nginx_and_spends_no_attempt() {
    fixture::run(async {
        let upstream = NetworkProxy::to(format!("127.0.0.1:{}", free_port())).await;
        let pass = format!(
            "if ($uri ~ Health) {{ return 404; }} grpc_pass {};",
            upstream.address()
        );
        let nginx = LocalNginx::start("http2", &pass).await.unwrap();
        let fixture = Fixture::start("nginx", |options| {
            options.with_variable(Part::Order(0), "ORDER_PAYMENT_URL", &nginx.url())
        })
        .await;
        fixture.api.offer(SKU, 1).await;
        let order_id = fixture
            .api
            .place("pm_card_visa", &[(SKU, 1)])
            .await
            .order_id;
        eventually("why names the way to the service", SOON, async || {
            let (_, output) = fixture
                .tercet(&format!("why {order_id} --json"), NO_VARIABLES)
                .await;
            output.find("ORDER_PAYMENT_URL")
        })
        .await;
        let attempts = sqlx::query_scalar::<_, i32>("SELECT attempt FROM sagas");
        assert_eq!(attempts.fetch_one(&fixture.pools.order).await.unwrap(), 0);
        let variables = [("TERCET_ORDER_URL", &*nginx.url())];
        let (exit, output) = fixture.tercet("order list", &variables).await;
        assert!(exit == 5 && output.contains("HTTP 502"), "{exit}: {output}");

        let peer = Peer::new("payment", &nginx.url()).unwrap();
        open_breaker(&peer).await;
        upstream.redirect_to(fixture.stack.url(Part::Payment).replace("http://", ""));
        eventually(
            "the breaker closes without a route for its probe",
            SOON,
            async || matches!(charge(&peer).await, SendError::Rejected(_)).then_some(()),
        )
        .await;
        assert_eq!(fixture.api.ended(&order_id).await.state(), State::Confirmed);
        fixture.close().await;
    });
}
