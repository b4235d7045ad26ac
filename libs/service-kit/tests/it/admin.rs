//! The HTTP endpoints for supervisors and Prometheus.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use tercet_service_kit::admin_http::{self, Readiness, healthcheck};
use tercet_service_kit::server::bind;
use tercet_service_kit::shutdown::Shutdown;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const SOON: Duration = Duration::from_mins(1);

#[tokio::test]
#[expect(clippy::disallowed_methods, reason = "stops with the test")]
async fn readyz_reflects_checks_and_shutdown_while_healthz_stays_ok() {
    let (listener, addr) = bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let shutdown = Shutdown::new(Duration::from_secs(1));
    let readiness = Readiness::new(["database", "broker"]);
    let serving = tokio::spawn(admin_http::serve(
        listener,
        readiness.clone(),
        shutdown.clone(),
    ));

    let starting = get(addr, "/readyz").await;
    assert!(starting.starts_with("HTTP/1.1 503"), "{starting}");
    assert!(starting.contains(r#""name":"broker","ready":false,"reason":"starting""#));
    assert_eq!(healthcheck(addr).await, ExitCode::FAILURE);

    readiness.set("database", Ok(()));
    readiness.set("broker", Ok(()));
    assert!(get(addr, "/readyz").await.starts_with("HTTP/1.1 200"));
    assert_eq!(healthcheck(addr).await, ExitCode::SUCCESS);
    // A service on all interfaces is checked on the loopback.
    for all in ["0.0.0.0", "::"] {
        let unspecified = SocketAddr::new(all.parse().unwrap(), addr.port());
        assert_eq!(healthcheck(unspecified).await, ExitCode::SUCCESS, "{all}");
    }

    readiness.set("broker", Err("recreating Kafka producer".to_owned()));
    assert!(get(addr, "/readyz").await.contains("recreating"));
    assert!(get(addr, "/healthz").await.starts_with("HTTP/1.1 200"));
    let metrics = get(addr, "/metrics").await;
    assert!(
        metrics.contains("content-type: text/plain; version=0.0.4"),
        "{metrics}"
    );

    readiness.set("broker", Ok(()));
    shutdown.begin();
    tercet_testbed::eventually("not ready", SOON, async || {
        let response = get(addr, "/readyz").await;
        response.contains("shutting down").then_some(())
    })
    .await;
    assert!(get(addr, "/healthz").await.starts_with("HTTP/1.1 200"));

    let _idle = TcpStream::connect(addr).await.unwrap();
    shutdown.workers().cancel();
    let stopped = tokio::time::timeout(SOON, serving);
    stopped
        .await
        .expect("an idle connection delays the shutdown")
        .unwrap()
        .unwrap();
    assert_eq!(healthcheck(addr).await, ExitCode::FAILURE);
}

pub(crate) async fn get(addr: SocketAddr, path: &str) -> String {
    let mut stream = TcpStream::connect(addr).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}
