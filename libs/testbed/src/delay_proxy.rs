//! A TCP proxy on the loopback that makes PostgreSQL seem far away.
//!
//! It uses threads, because Tokio's timers are up to a millisecond late.

use std::{
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, mpsc},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, anyhow};
use tokio_util::sync::CancellationToken;
use url::Url;

const DEFAULT_PORT: u16 = 5432;
const CHUNK_BYTES: usize = 16 * 1024;
/// Then the client has to wait, as it does for a full TCP window.
const CHUNKS_IN_FLIGHT_MAX: usize = 256;
const LATE_MAX: Duration = Duration::from_millis(2);

/// Accepts connections until it is dropped.
#[derive(Debug)]
pub struct DelayProxy {
    address: SocketAddr,
    stop: CancellationToken,
}

impl DelayProxy {
    /// Starts a proxy to the server of `url`, and changes `url` to go through it.
    pub fn insert(url: &mut String, delay: Duration) -> anyhow::Result<Self> {
        Self::start(url, delay, Duration::ZERO)
    }

    /// The same with a link of this speed for the server's answers. All connections share it.
    pub fn insert_link(
        url: &mut String,
        delay: Duration,
        kilobits_per_second: u32,
    ) -> anyhow::Result<Self> {
        Self::start(url, delay, Duration::from_millis(8) / kilobits_per_second)
    }

    fn start(url: &mut String, delay: Duration, per_byte: Duration) -> anyhow::Result<Self> {
        let link = Arc::new(Link {
            delay,
            per_byte,
            free_at: Mutex::new(Instant::now()),
        });
        let mut parsed = Url::parse(url).context("cannot parse the PostgreSQL URL")?;
        let host = parsed
            .host_str()
            .context("the PostgreSQL URL has no host")?;
        let server = format!("{host}:{}", parsed.port().unwrap_or(DEFAULT_PORT));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let (address, stop) = (listener.local_addr()?, CancellationToken::new());
        let changed = parsed
            .set_ip_host(address.ip())
            .and(parsed.set_port(Some(address.port())));
        changed.map_err(|()| anyhow!("cannot change the address in the PostgreSQL URL"))?;
        *url = parsed.into();
        let stopped = stop.clone();
        thread::spawn(move || {
            for client in listener.incoming().take_while(|_| !stopped.is_cancelled()) {
                let (server, link) = (server.clone(), Arc::clone(&link));
                // After an error the connection is closed, which the client reports.
                thread::spawn(move || forward(&client?, &TcpStream::connect(server)?, &link));
            }
        });
        Ok(Self { address, stop })
    }
}

impl Drop for DelayProxy {
    fn drop(&mut self) {
        self.stop.cancel();
        // Wakes the thread that accepts.
        let _ = TcpStream::connect(self.address);
    }
}

struct Link {
    delay: Duration,
    per_byte: Duration,
    free_at: Mutex<Instant>,
}

impl Link {
    fn copy(&self, mut from: &TcpStream, mut to: &TcpStream) -> io::Result<()> {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let length @ 1.. = from.read(&mut buffer)? {
            let mut free_at = self.free_at.lock().unwrap();
            // A thread that wakes late catches up, so that the link has its full speed.
            if free_at.elapsed() > LATE_MAX {
                *free_at = Instant::now();
            }
            *free_at += self.per_byte * u32::try_from(length).unwrap_or(u32::MAX);
            let left = free_at.saturating_duration_since(Instant::now());
            drop(free_at);
            thread::sleep(left);
            to.write_all(buffer.get(..length).unwrap_or_default())?;
        }
        Ok(())
    }
}

/// The requests get the whole delay. Each is delayed from its own arrival, so pipelined ones wait only once.
fn forward(mut client: &TcpStream, mut server: &TcpStream, link: &Link) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (sender, chunks) = mpsc::sync_channel::<(Instant, Vec<u8>)>(CHUNKS_IN_FLIGHT_MAX);
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut buffer = vec![0; CHUNK_BYTES];
            while let Ok(length @ 1..) = client.read(&mut buffer) {
                let chunk = buffer.get(..length).unwrap_or_default().to_vec();
                if sender.send((Instant::now() + link.delay, chunk)).is_err() {
                    break;
                }
            }
        });
        scope.spawn(move || {
            let _ = link.copy(server, client);
            client.shutdown(Shutdown::Both)
        });
        let _ = chunks.into_iter().try_for_each(|(due, chunk)| {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            server.write_all(&chunk)
        });
        server.shutdown(Shutdown::Write)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trip_takes_at_least_the_delay() {
        let echo = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let mut url = format!("postgres://me@{}/shop", echo.local_addr().unwrap());
        thread::spawn(move || {
            let (stream, _) = echo.accept().unwrap();
            io::copy(&mut &stream, &mut &stream).unwrap();
        });
        let delay = Duration::from_millis(30);
        let proxy = DelayProxy::insert(&mut url, delay).unwrap();
        assert_eq!(url, format!("postgres://me@{}/shop", proxy.address));

        let (mut client, started) = (TcpStream::connect(proxy.address).unwrap(), Instant::now());
        client.write_all(b"ping").unwrap();
        client.shutdown(Shutdown::Write).unwrap();
        assert_eq!(io::read_to_string(client).unwrap(), "ping");
        assert!(started.elapsed() >= delay);
    }
}
