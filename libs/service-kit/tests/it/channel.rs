//! Clients detect unreachable servers, and do not block a connection with too many calls.

use std::time::{Duration, Instant};

use tercet_service_kit::client::{self, is_connect_error};
use tercet_service_kit::server::Limits;
use tercet_testbed::local::free_port;
use tercet_testbed::network_proxy::NetworkProxy;
use tokio::task::JoinSet;
use tonic::Code;

use crate::echo::{Server, call, message, without_deadline};

const GRACE: Duration = Duration::from_secs(1);

#[tokio::test]
async fn only_a_call_that_was_not_sent_is_a_connect_error() {
    let channel = client::channel(&format!("http://127.0.0.1:{}", free_port())).unwrap();
    let status = call(&channel, "Echo", message("x")).await.unwrap_err();
    assert!(is_connect_error(&status), "{status:?}");

    let limits = Limits {
        deadline_max: Duration::from_millis(50),
        ..Limits::default()
    };
    let server = Server::start(limits, GRACE).await;
    let status = call(&server.channel(), "Sleep", message("9000")).await;
    assert!(!is_connect_error(&status.unwrap_err()));
}

#[tokio::test]
async fn requests_contain_their_deadline() {
    let request = client::request(String::new(), Duration::from_secs(7));
    let timeout = request.metadata().get("grpc-timeout").unwrap();
    assert_eq!(timeout, "7000000u");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_channel_completes_two_thousand_concurrent_calls() {
    let server = Server::start(without_deadline(), GRACE).await;
    let channel = server.channel();
    let text = "x".repeat(32 * 1024);
    let mut calls = JoinSet::new();
    for _ in 0..2000 {
        let (channel, request) = (channel.clone(), message(&text));
        calls.spawn(async move { call(&channel, "Echo", request).await.map(|it| it.len()) });
    }
    let all = tokio::time::timeout(Duration::from_mins(5), calls.join_all());
    for length in all.await.expect("the channel is blocked") {
        assert_eq!(length.unwrap(), text.len());
    }
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn an_unreachable_server_is_detected_and_the_channel_reconnects() {
    let server = Server::start(Limits::default(), GRACE).await;
    let proxy = NetworkProxy::to(server.addr.to_string()).await;
    let channel = client::channel(&format!("http://{}", proxy.address())).unwrap();
    call(&channel, "Echo", message("x")).await.unwrap();

    proxy.blackhole();
    let started = Instant::now();
    let status = call(&channel, "Echo", message("lost")).await.unwrap_err();
    // A ping every 10 s, with 5 s to answer. The kernel would wait for a quarter of an hour.
    let limit = Duration::from_mins(1);
    assert!(
        started.elapsed() < limit,
        "{:?}: {status:?}",
        started.elapsed()
    );
    assert!(
        matches!(
            status.code(),
            Code::Unavailable | Code::Unknown | Code::Internal
        ),
        "{status:?}"
    );
    assert!(
        !is_connect_error(&status),
        "it may have been sent: {status:?}"
    );

    proxy.restore();
    call(&channel, "Echo", message("again")).await.unwrap();
}
