//! A program of its own, because `match_servers_by_port` applies to the whole process.
#![cfg(target_os = "linux")] // macOS has no 127.0.0.2

use std::{
    io::Write as _,
    net::{TcpListener, TcpStream},
    time::Duration,
};

use sqlx::{PgPool, postgres::PgConnectOptions};
use tercet_postgres_liveness::{Liveness, match_servers_by_port};

#[tokio::test]
async fn other_host_with_the_same_port_is_closed_only_on_request() {
    let servers = (0..100).find_map(|_| {
        let own = TcpListener::bind("127.0.0.1:0").ok()?;
        let port = own.local_addr().ok()?.port();
        Some((port, [own, TcpListener::bind(("127.0.0.2", port)).ok()?]))
    });
    let (port, servers) = servers.unwrap();
    let [mut own, mut other] = servers
        .each_ref()
        .map(|it| TcpStream::connect(it.local_addr().unwrap()).unwrap());
    let options = PgConnectOptions::new().host("localhost").port(port);
    let liveness = |options| Liveness::new(&PgPool::connect_lazy_with(options), Duration::MAX);
    assert_eq!(
        liveness(options.clone().socket("/none")).close_connections(),
        0
    );

    let liveness = liveness(options);
    // Each call waits a second for the first lookup.
    assert!((0..60).any(|_| liveness.close_connections() > 0));
    assert!(own.write(b"x").is_err());
    assert!(other.write(b"x").is_ok());

    match_servers_by_port();
    liveness.close_connections();
    assert!(other.write(b"x").is_err());
}
