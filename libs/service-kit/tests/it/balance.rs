//! A peer with several instances.

use std::collections::BTreeSet;
use std::future::ready;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::join_all;
use tercet_service_kit::admin_http::Readiness;
use tercet_service_kit::client::{self, Peer, was_not_processed};
use tercet_service_kit::server::GrpcServer;
use tercet_service_kit::shutdown::Shutdown;
use tercet_service_kit::startup::Startup;
use tercet_service_kit::work::Board;
use tercet_testbed::eventually;
use tercet_testbed::network_proxy::NetworkProxy;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::{Code, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};
use tracing::Span;

use crate::echo::{DOMAIN, Echo, call, message};
use crate::startup::{SOON, address};

/// Longer than a test.
const NEVER: Duration = Duration::from_hours(1);
/// More than open a circuit breaker.
const CALLS: usize = 30;

/// Runs until dropped.
struct Instance {
    address: SocketAddr,
    readiness: Readiness,
    _running: JoinSet<()>,
}

async fn start<const N: usize>() -> [Instance; N] {
    let start = async |_| {
        let startup = Startup::begin(address(), address(), Shutdown::new(SOON));
        let startup = startup.await.unwrap();
        // Without a database, whose slow answer would make an instance unready.
        let readiness = startup.readiness();
        readiness.set("database", Ok(()));
        let grpc = GrpcServer::new(DOMAIN).service(Echo::default());
        let application = startup.serve(grpc).unwrap();
        let (address, mut running) = (application.grpc_addr, JoinSet::new());
        running.spawn(async { application.run().await.unwrap() });
        Instance {
            address,
            readiness,
            _running: running,
        }
    };
    let instances = join_all((0..N).map(start)).await;
    instances.try_into().ok().unwrap()
}

fn peer(addresses: &[SocketAddr]) -> Peer {
    let urls: Vec<_> = addresses.iter().map(|it| format!("http://{it}")).collect();
    Peer::new("echo", &urls.join(", ")).unwrap()
}

fn follow(peer: &Peer) -> JoinSet<()> {
    let (peer, mut following) = (peer.clone(), JoinSet::new());
    following.spawn(async move { peer.follow_instances().await });
    following
}

async fn send(peer: &Peer, method: &'static str) -> Result<String, Status> {
    let send = |channel| async move { call(&channel, method, message("")).await };
    (peer.call_idempotent(Span::none(), method, NEVER, send)).await
}

/// The instances that answer a burst of calls. None of the calls may fail.
async fn answering(peer: &Peer) -> Vec<SocketAddr> {
    let answers = join_all((0..CALLS).map(|_| send(peer, "Address"))).await;
    let address = |answer: Result<String, Status>| answer.unwrap().parse().unwrap();
    answers.into_iter().map(address).collect()
}

async fn calls_reach(peer: &Peer, instances: &[&Instance]) {
    let expected: BTreeSet<_> = instances.iter().map(|it| it.address).collect();
    let what = format!("calls reach exactly {expected:?}");
    eventually(&what, SOON, async || {
        (BTreeSet::from_iter(answering(peer).await) == expected).then_some(())
    })
    .await;
}

#[tokio::test]
async fn calls_are_spread_evenly_over_several_urls() {
    let instances = start::<3>().await;
    let addresses = instances.each_ref().map(|it| it.address);
    let answers = answering(&peer(&addresses)).await;
    let share = |address| answers.iter().filter(|it| **it == address).count();
    assert_eq!(addresses.map(share), [CALLS / 3; 3]);
}

#[tokio::test]
async fn dead_instances_fail_no_call_and_open_no_circuit_breaker() {
    let [alive] = start().await;
    let peer = peer(&[address(), alive.address, address()]);
    for _ in 0..2 {
        assert_eq!(answering(&peer).await, [alive.address; CALLS]);
    }
}

#[tokio::test]
async fn circuit_breaker_opens_when_all_instances_are_dead() {
    let peer = peer(&[address(), address()]);
    let mut last = Status::ok("");
    for _ in 0..CALLS {
        last = send(&peer, "Address").await.unwrap_err();
        assert!(was_not_processed(&last), "{last:?}");
        if !client::is_connect_error(&last) {
            break;
        }
    }
    assert!(last.message().contains("circuit breaker"), "{last:?}");
}

#[tokio::test]
async fn instance_gets_no_calls_while_it_is_not_ready() {
    let [a, b] = start().await;
    let peer = peer(&[a.address, b.address]);
    let _following = follow(&peer);
    calls_reach(&peer, &[&a, &b]).await;
    a.readiness.set("disk", Err("full".to_owned()));
    calls_reach(&peer, &[&b]).await;
    b.readiness.set("disk", Err("full".to_owned()));
    calls_reach(&peer, &[&a, &b]).await;
    a.readiness.set("disk", Ok(()));
    calls_reach(&peer, &[&a]).await;
}

#[tokio::test]
async fn calls_on_an_unresponsive_instance_move_to_another() {
    let [a, b] = start().await;
    let proxy = NetworkProxy::to(a.address.to_string()).await;
    let peer = peer(&[proxy.address(), b.address]);
    let _following = follow(&peer);
    // On a busy machine a health check may time out before the pause, and then that instance gets no call.
    eventually("a call is repeated", SOON, async || {
        calls_reach(&peer, &[&a, &b]).await;
        proxy.pause();
        let attempts = AtomicUsize::new(0);
        let counted = |channel| {
            attempts.fetch_add(1, Ordering::Relaxed);
            async move { call(&channel, "Address", message("")).await }
        };
        // Without being abandoned, a call would hang until the connection's ping fails, 15 s later.
        let limit = Duration::from_secs(9);
        let calls =
            (0..CALLS).map(|_| peer.call_idempotent(Span::none(), "Address", limit, counted));
        for answer in join_all(calls).await {
            assert_eq!(answer.unwrap(), b.address.to_string());
        }
        proxy.restore();
        (attempts.into_inner() > CALLS).then_some(())
    })
    .await;
    calls_reach(&peer, &[&a, &b]).await;
}

#[tokio::test]
async fn call_that_may_have_been_processed_is_reported_so() {
    let [alive] = start().await;
    let peer = peer(&[alive.address, address()]);
    let status = send(&peer, "Unavailable").await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable);
    assert!(!was_not_processed(&status), "{status:?}");
}

#[tokio::test]
async fn addresses_of_a_name_are_followed_and_kept_while_dns_fails() {
    let [a, b, c] = start().await;
    let peer = Peer::new("echo", "http://echo.invalid:1").unwrap();
    let records = watch::Sender::new(Some(vec![a.address]));
    let lookups = watch::Sender::new(0);
    let lookup = |host: String, port| {
        assert_eq!((host.as_str(), port), ("echo.invalid", 1));
        lookups.send_modify(|count| *count += 1);
        ready((records.borrow().clone()).ok_or_else(|| io::Error::other("NXDOMAIN")))
    };
    let publish = async |addresses| {
        records.send_replace(addresses);
        lookups.subscribe().changed().await.unwrap();
    };
    let test = async {
        calls_reach(&peer, &[&a]).await;
        publish(Some(vec![c.address, a.address, b.address])).await;
        calls_reach(&peer, &[&a, &b, &c]).await;
        publish(Some(vec![b.address, c.address])).await;
        calls_reach(&peer, &[&b, &c]).await;
        for no_records in [None, Some(Vec::new())] {
            publish(no_records).await;
            calls_reach(&peer, &[&b, &c]).await;
        }
    };
    tokio::select! {
        biased; // the first lookup comes before the first call
        () = peer.follow_instances_with(lookup) => panic!("it never returns"),
        () = test => {}
    }
}

#[tokio::test]
async fn failing_lookup_is_reported_only_after_the_first_answer() {
    let peer = Peer::new("echo", "http://echo.invalid:1").unwrap();
    let (board, lookups) = (Board::default(), AtomicUsize::new(0));
    let lookup = |_, _| {
        if lookups.fetch_add(1, Ordering::Relaxed) != 1 {
            return ready(Err(io::Error::other("NXDOMAIN")));
        }
        assert!(board.entries().is_empty());
        ready(Ok(Vec::new()))
    };
    let named = eventually("the lookup is named", SOON, async || {
        (0..15).find_map(|_| board.tick().err())
    });
    tokio::select! {
        () = board.clone().scope(peer.follow_instances_with(lookup)) => panic!("it never returns"),
        reason = named => assert_eq!(reason, "dns-lookup: echo.invalid: NXDOMAIN"),
    }
}

#[tokio::test]
async fn localhost_and_ip_addresses_are_not_looked_up() {
    let [a] = start().await;
    for host in ["localhost", "127.0.0.1"] {
        let peer = Peer::new("echo", &format!("http://{host}:{}", a.address.port())).unwrap();
        let lookups = AtomicUsize::new(0);
        let lookup = |_, _| {
            lookups.fetch_add(1, Ordering::Relaxed);
            ready(Ok(Vec::new()))
        };
        tokio::select! {
            biased;
            () = peer.follow_instances_with(lookup) => panic!("it never returns"),
            answers = answering(&peer) => assert_eq!(answers, [a.address; CALLS]),
        }
        assert_eq!(lookups.into_inner(), 0);
    }
}

#[tokio::test]
async fn grpc_health_follows_the_required_readiness_checks() {
    let [instance] = start().await;
    let channel = client::channel(&format!("http://{}", instance.address)).unwrap();
    let mut client = HealthClient::new(channel);
    let statuses = client.watch(HealthCheckRequest::default()).await;
    let mut statuses = statuses.unwrap().into_inner();
    let mut becomes = async |status| {
        let change =
            async { while statuses.message().await.unwrap().unwrap().status() != status {} };
        tokio::time::timeout(SOON, change).await.unwrap();
    };
    becomes(ServingStatus::Serving).await;
    let readiness = &instance.readiness;
    readiness.set_optional("broker", Err("down".to_owned()));
    readiness.set("disk", Err("full".to_owned()));
    becomes(ServingStatus::NotServing).await;
    readiness.set("disk", Ok(()));
    becomes(ServingStatus::Serving).await;
}
