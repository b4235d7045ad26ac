//! A proxy before a participant has no route, and answers UNIMPLEMENTED to everything, as Envoy does.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use tercet_contracts::{
    order::v1::order::State,
    payment::v1::{ChargePaymentRequest, payment_service_client::PaymentServiceClient},
};
use tercet_harness::stack::Part;
use tercet_service_kit::client::Peer;
use tercet_testbed::{eventually, network_proxy::NetworkProxy};
use tokio::task::JoinSet;
use tokio_util::sync::{CancellationToken, DropGuard};
use tonic::{
    Code, Status,
    service::Routes,
    transport::{Server, server::TcpIncoming},
};

use crate::fixture::{self, Fixture, SOON};

const SKU: &str = "E2E-NO-ROUTE";

/// Returns its address. It closes its connections when the guard is dropped.
fn serve(routes: Routes, tasks: &mut JoinSet<()>) -> (String, DropGuard) {
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let (address, stop) = (incoming.local_addr().unwrap(), CancellationToken::new());
    let server = Server::builder().add_routes(routes);
    let server = server.serve_with_incoming_shutdown(incoming, stop.clone().cancelled_owned());
    tasks.spawn(async { server.await.unwrap() });
    (address.to_string(), stop.drop_guard())
}

#[test]
fn order_waits_until_the_proxy_has_its_route_again() {
    fixture::run(async {
        let (calls, mut tasks) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
        let counted = Arc::clone(&calls);
        let no_route = axum::Router::new().fallback(async move |uri: http::Uri| {
            counted.fetch_add(
                usize::from(uri.path().ends_with("/ChargePayment")),
                Ordering::Relaxed,
            );
            Status::unimplemented("").into_http::<axum::body::Body>()
        });
        let (address, without_route) = serve(no_route.into(), &mut tasks);
        let proxy = NetworkProxy::to(address).await;
        let url = format!("http://{}", proxy.address());
        let fixture = Fixture::start("no-route", |options| {
            options.with_variable(Part::Order(0), "ORDER_PAYMENT_URL", &url)
        })
        .await;
        fixture.api.offer(SKU, 1).await;
        let order = fixture.api.place("pm_card_visa", &[(SKU, 1)]).await;
        eventually("the charge is repeated", SOON, async || {
            (calls.load(Ordering::Relaxed) >= 3).then_some(())
        })
        .await;

        proxy.redirect_to(fixture.stack.url(Part::Payment).replace("http://", ""));
        drop(without_route);
        assert_eq!(
            fixture.api.ended(&order.order_id).await.state(),
            State::Confirmed
        );
        fixture.close().await;
    });
}

#[tokio::test]
async fn participant_that_lacks_the_rpc_is_no_outage() {
    let mut tasks = JoinSet::new();
    let only_health = Routes::new(tonic_health::server::health_reporter().1);
    let (address, _serving) = serve(only_health, &mut tasks);
    let peer = Peer::new("payment", &format!("http://{address}")).unwrap();
    let charge = async |channel| {
        let request = ChargePaymentRequest::default();
        PaymentServiceClient::new(channel)
            .charge_payment(request)
            .await
    };
    let answer = peer.call_idempotent(tracing::Span::none(), "charge", SOON, charge);
    assert_eq!(answer.await.unwrap_err().code(), Code::Unimplemented);
}
