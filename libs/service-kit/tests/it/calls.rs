//! Every call gets a deadline, counts towards a limit, and returns errors without internal details.

use std::time::{Duration, Instant};

use tercet_grpc_status::{Code, decode};
use tercet_service_kit::server::Limits;
use tercet_testbed::eventually;
use tonic::Status;
use tonic::transport::Channel;
use tonic_health::ServingStatus;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::echo::{self, Server, call, message, without_deadline};

const GRACE: Duration = Duration::from_secs(30);
/// How long a server accepts calls after the shutdown has begun.
const NOT_SERVING: Duration = Duration::from_millis(500);
const SOON: Duration = Duration::from_mins(1);

fn reason(status: &Status) -> (Code, String) {
    (status.code(), decode(status).reason)
}

#[tokio::test]
async fn a_missing_or_malformed_deadline_is_that_of_the_server() {
    let limits = Limits {
        deadline_max: Duration::from_millis(100),
        ..Limits::default()
    };
    let server = Server::start(limits, GRACE).await;
    let channel = server.channel();
    // The first is longer than the server allows. tonic would ignore the other two.
    for timeout in ["1H", "soon", "123456789S"] {
        let mut request = message("60000");
        request
            .metadata_mut()
            .insert("grpc-timeout", timeout.parse().unwrap());
        let status = call(&channel, "Sleep", request).await.unwrap_err();
        let expected = (Code::DeadlineExceeded, "DEADLINE_EXCEEDED".to_owned());
        assert_eq!(reason(&status), expected, "{timeout}: {status:?}");
    }
}

#[tokio::test]
async fn nested_calls_get_at_most_the_remaining_deadline() {
    let limits = Limits {
        deadline_max: Duration::from_mins(2),
        ..Limits::default()
    };
    let server = Server::start(limits, GRACE).await;
    let channel = server.channel();
    for (given, least, most) in [(40, 10_000_000, 39_980_000), (90, 50_000_000, 50_000_000)] {
        let mut request = message("");
        request.set_timeout(Duration::from_secs(given));
        let nested = call(&channel, "NestedTimeout", request).await.unwrap();
        let nested: u64 = nested.strip_suffix('u').unwrap().parse().unwrap();
        assert!((least..=most).contains(&nested), "{nested} of {given} s");
    }
}

#[tokio::test]
async fn a_panic_fails_only_its_own_call_and_reveals_nothing() {
    let server = Server::start(without_deadline(), GRACE).await;
    let channel = server.channel();
    let other = call(&channel, "Sleep", message("300"));
    let panicking = call(&channel, "Panic", message(""));
    let (other, panicked) = tokio::join!(other, panicking);
    assert_eq!(other.unwrap(), "300");
    let status = panicked.unwrap_err();
    assert_eq!(reason(&status), (Code::Internal, "INTERNAL".to_owned()));
    assert!(!format!("{status:?}").contains("secret"), "{status:?}");
}

#[tokio::test]
async fn an_unknown_method_is_rejected_with_a_reason() {
    let server = Server::start(without_deadline(), GRACE).await;
    let refused = call(&server.channel(), "Nothing", message("")).await;
    let expected = (Code::Unimplemented, "UNIMPLEMENTED".to_owned());
    assert_eq!(reason(&refused.unwrap_err()), expected);
}

#[tokio::test]
async fn an_overloaded_server_rejects_calls_but_answers_health_checks() {
    let limits = Limits {
        calls_max: 2,
        ..without_deadline()
    };
    let server = Server::start(limits, GRACE).await;
    let channel = server.channel();
    let blocked = || call(&channel, "Block", message("x"));
    let (one, two, rejected) = tokio::join!(blocked(), blocked(), async {
        let rejected = eventually("a call is rejected", SOON, async || {
            call(&channel, "Echo", message("x")).await.err()
        })
        .await;
        assert_eq!(health(&channel, echo::NAME).await, SERVING);
        server.release.cancel();
        rejected
    });
    one.unwrap();
    two.unwrap();
    let expected = (Code::ResourceExhausted, "OVERLOADED".to_owned());
    assert_eq!(reason(&rejected), expected);
    assert!(decode(&rejected).retry_after.is_some(), "{rejected:?}");
    // The calls no longer count.
    call(&channel, "Echo", message("x")).await.unwrap();
}

#[tokio::test]
async fn owned_work_counts_towards_the_limit_after_its_caller_has_gone() {
    let limits = Limits {
        calls_max: 1,
        ..without_deadline()
    };
    let server = Server::start(limits, GRACE).await;
    let channel = server.channel();
    call(&channel, "Echo", message("connected")).await.unwrap();
    let mut cancelled = Box::pin(call(&channel, "BlockOwned", message("x")));
    // Sent before the next calls.
    assert!(futures::poll!(&mut cancelled).is_pending());
    let assert_rejected = async || {
        let rejected = call(&channel, "Echo", message("x")).await.unwrap_err();
        assert_eq!(rejected.code(), Code::ResourceExhausted);
    };
    assert_rejected().await;
    drop(cancelled);
    assert_rejected().await;
    server.release.cancel();
    eventually("a call is accepted", SOON, async || {
        call(&channel, "Echo", message("x")).await.ok()
    })
    .await;
}

#[tokio::test]
async fn streams_do_not_count_towards_the_limit_but_delay_the_shutdown() {
    let limits = Limits {
        calls_max: 1,
        ..without_deadline()
    };
    let server = Server::start(limits, Duration::from_secs(1)).await;
    let channel = server.channel();
    let streams = (echo::watch(&channel).await, echo::watch(&channel).await);
    call(&channel, "Echo", message("x")).await.unwrap();

    server.shutdown.begin();
    let error = server.stopped.await.unwrap().unwrap_err().to_string();
    assert_eq!(error, "still running after the grace period of 1s: grpc");
    drop(streams);
}

#[tokio::test]
async fn shutdown_reports_not_serving_first_and_finishes_running_calls() {
    eventually("a call in time", SOON * 3, shut_down_gracefully).await;
}

/// `None` if the machine was so busy that the late call was not made in time.
async fn shut_down_gracefully() -> Option<()> {
    let server = Server::start(without_deadline(), GRACE).await;
    let channel = server.channel();
    for service in ["", echo::NAME] {
        assert_eq!(health(&channel, service).await, SERVING);
    }
    let running = call(&channel, "Block", message("running"));
    let shutdown = async {
        let begun = Instant::now();
        server.shutdown.begin();
        let status = eventually("the status changes", SOON, async || {
            let status = health(&channel, echo::NAME).await;
            (status != SERVING).then_some(status)
        })
        .await;
        // Still accepted: load balancers may not have seen the status yet.
        let late = call(&channel, "Echo", message("late")).await;
        server.release.cancel();
        (begun.elapsed() < NOT_SERVING).then(|| {
            assert_eq!(status, Some(ServingStatus::NotServing as i32));
            assert_eq!(late.unwrap(), "late");
        })
    };
    let (response, in_time) = tokio::join!(running, shutdown);
    assert_eq!(response.unwrap(), "running");
    server.stopped.await.unwrap().unwrap();
    in_time
}

const SERVING: Option<i32> = Some(ServingStatus::Serving as i32);

/// `None` if there is no response.
async fn health(channel: &Channel, service: &str) -> Option<i32> {
    let request = HealthCheckRequest {
        service: service.to_owned(),
    };
    let response = HealthClient::new(channel.clone()).check(request).await;
    Some(response.ok()?.into_inner().status)
}
