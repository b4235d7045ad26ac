#![doc = include_str!("../README.md")]
#![warn(missing_docs)]

mod names;
mod sockets;

use std::{
    io,
    pin::pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use sqlx::{PgPool, pool::PoolConnection, postgres::PgConnectOptions};
use tokio::time::timeout;

use crate::names::{Name, lock, parse_address};

/// The limit is awaited in parts. A process that was suspended for longer than the limit loses one part when
/// it continues, and finds the server's answer in the next.
const PARTS: u32 = 10;

static MATCHES_BY_PORT: AtomicBool = AtomicBool::new(false);

/// From now on, every [`Liveness`] of this process recognises a server that has a host name by its port alone. That
/// needs no DNS and misses no connection, but also closes connections to other hosts with that port. Call it from a
/// program's `main`, never from a library.
pub fn match_servers_by_port() {
    MATCHES_BY_PORT.store(true, Ordering::Relaxed);
}

fn is_matched_by_port(host: &str) -> bool {
    MATCHES_BY_PORT.load(Ordering::Relaxed) && parse_address(host).is_none()
}

fn tcp_host(options: &PgConnectOptions) -> Option<&str> {
    let host = options.get_host();
    (options.get_socket().is_none() && !host.starts_with('/')).then_some(host)
}

/// Closes the connections of a pool whose server stopped answering. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Liveness {
    pool: PgPool,
    limit: Duration,
    /// Each host that the pool has had, because its connections outlast a change of its options.
    names: Arc<Mutex<Vec<Arc<Name>>>>,
}

impl Liveness {
    /// `limit` must be longer than any watched work can take while the server answers: the pool's acquire
    /// timeout plus the server's timeouts for all statements.
    pub fn new(pool: &PgPool, limit: Duration) -> Self {
        let liveness = Self {
            pool: pool.clone(),
            limit,
            names: Arc::default(),
        };
        liveness.track_host(&pool.connect_options());
        liveness
    }

    fn track_host(&self, options: &PgConnectOptions) {
        if let Some(host) = tcp_host(options).filter(|host| !is_matched_by_port(host)) {
            let mut names = lock(&self.names);
            if names.iter().all(|name| name.host != host) {
                names.push(Name::track(host));
            }
        }
    }

    fn shut_down_sockets(&self, options: &PgConnectOptions) -> io::Result<usize> {
        let port = options.get_port();
        if tcp_host(options).is_some_and(is_matched_by_port) {
            return sockets::shut_down(|peer| peer.port() == port);
        }
        self.track_host(options);
        let names = lock(&self.names).clone();
        let addresses: Vec<_> = names.iter().flat_map(|name| name.addresses()).collect();
        sockets::shut_down(|peer| {
            peer.port() == port && addresses.contains(&peer.ip().to_canonical())
        })
    }

    /// Awaits `work`, usually one transaction. If it takes longer than the limit, the connections to the
    /// server are [closed](Self::close_connections) and `work` continues with the error that it gets from its
    /// own one. `work` itself is never dropped halfway.
    ///
    /// Whether a COMMIT that got no answer took effect is unknown, as with every lost connection.
    pub async fn watch<T>(&self, work: impl Future<Output = T>) -> T {
        self.track_host(&self.pool.connect_options());
        let mut work = pin!(work);
        loop {
            for _ in 0..PARTS {
                if let Ok(output) = timeout(self.limit / PARTS, &mut work).await {
                    return output;
                }
            }
            self.close_connections();
        }
    }

    /// Closes all TCP connections of this process to the pool's server and returns their number. Everything that
    /// waits for an answer on one of them gets an I/O error, and the pool opens new ones when it needs them.
    ///
    /// The server is recognised by its port and by the addresses that its name has resolved to. If the name's first
    /// lookup has not ended, this call blocks for up to a second.
    ///
    /// Unix sockets are not closed: their server cannot disappear without closing them.
    pub fn close_connections(&self) -> usize {
        let options = self.pool.connect_options();
        let server = format!("{}:{}", options.get_host(), options.get_port());
        let closed = self.shut_down_sockets(&options);
        // sqlx would hand out the idle ones once more.
        for _ in 0..self.pool.num_idle() {
            drop(self.pool.try_acquire().map(PoolConnection::detach));
        }
        match closed {
            Ok(connections) => {
                tracing::warn!(
                    server,
                    connections,
                    "database unresponsive: connections closed"
                );
                connections
            }
            Err(error) => {
                tracing::error!(server, %error, "database unresponsive: cannot find its connections");
                0
            }
        }
    }
}
