//! The limits of a server, checked in its HTTP/2 frames.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use tercet_service_kit::client::was_not_processed;
use tercet_service_kit::server::Limits;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::echo::{Server, call, message};

const GRACE: Duration = Duration::from_secs(1);
const SHORT: Duration = Duration::from_millis(200);
/// For the machine to be busy.
const SOON: Duration = Duration::from_mins(1);

/// Frame types in RFC 9113.
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
/// Settings in RFC 9113.
const MAX_CONCURRENT_STREAMS: u16 = 3;
const MAX_HEADER_LIST_SIZE: u16 = 6;

/// A client that sends the HTTP/2 preface and then nothing more.
struct IdleClient(TcpStream);

impl IdleClient {
    async fn connect(address: SocketAddr) -> Self {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
        stream.write_all(preface).await.unwrap();
        Self(stream)
    }

    /// The type and content of the next frame; `None` if the server has closed the connection.
    async fn frame(&mut self) -> Option<(u8, Vec<u8>)> {
        let mut head = [0; 9];
        self.0.read_exact(&mut head).await.ok()?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
        let mut content = vec![0; length.try_into().unwrap()];
        self.0.read_exact(&mut content).await.ok()?;
        Some((head[3], content))
    }

    /// Waits for a frame of that type.
    async fn wait_for(&mut self, wanted: u8) {
        let found = async { while self.frame().await.expect("connection closed").0 != wanted {} };
        tokio::time::timeout(SOON, found).await.expect("no frame");
    }
}

#[tokio::test]
async fn settings_contain_the_limits() {
    let server = Server::start(Limits::default(), GRACE).await;
    let (kind, content) = IdleClient::connect(server.addr)
        .await
        .frame()
        .await
        .unwrap();
    assert_eq!(kind, SETTINGS);
    let settings: Vec<(u16, u32)> = content
        .chunks(6)
        .map(|it| {
            let value = u32::from_be_bytes([it[2], it[3], it[4], it[5]]);
            (u16::from_be_bytes([it[0], it[1]]), value)
        })
        .collect();
    for expected in [
        (MAX_CONCURRENT_STREAMS, 256),
        (MAX_HEADER_LIST_SIZE, 65_536),
    ] {
        assert!(settings.contains(&expected), "{settings:?}");
    }
}

#[tokio::test]
async fn a_client_that_answers_no_ping_is_disconnected() {
    let limits = Limits {
        keepalive_interval: SHORT,
        keepalive_timeout: SHORT,
        ..Limits::default()
    };
    let server = Server::start(limits, GRACE).await;
    let mut client = IdleClient::connect(server.addr).await;
    client.wait_for(PING).await;
    let closed = async { while client.frame().await.is_some() {} };
    tokio::time::timeout(SOON, closed)
        .await
        .expect("still open");
}

#[tokio::test]
async fn old_connections_are_replaced_without_failed_calls() {
    let limits = Limits {
        connection_age_max: SHORT,
        ..Limits::default()
    };
    let server = Server::start(limits, GRACE).await;
    IdleClient::connect(server.addr)
        .await
        .wait_for(GOAWAY)
        .await;

    let channel = server.channel();
    let started = Instant::now();
    let (mut finished, mut not_processed) = (0, 0);
    let is_over = |finished| started.elapsed() > if finished > 0 { SHORT * 10 } else { SOON };
    while !is_over(finished) {
        match call(&channel, "Sleep", message("3")).await {
            Ok(_) => finished += 1,
            Err(status) if was_not_processed(&status) => not_processed += 1,
            Err(status) => panic!("failed after {finished} others: {status:?}"),
        }
    }
    // One call at a time: each connection can reject one at most.
    let connections = started.elapsed().as_millis() / SHORT.as_millis() + 1;
    assert!(
        finished > 0 && not_processed <= connections,
        "{finished} finished, {not_processed} not processed"
    );
}
