//! Closes the connections of a [sqlx](https://docs.rs/sqlx) pool when its PostgreSQL server stops answering, so that
//! the process recovers without a restart.
//!
//! A host that loses its power, or a firewall that drops a connection, closes nothing: the connection is half-open, and
//! a transaction on it waits for an answer that never comes. libpq has keepalives and `tcp_user_timeout` for this; sqlx
//! 0.9 has neither, and gives no access to the socket. The kernel gives up after a quarter of an hour, or never if the
//! request had arrived. Dropping the waiting transaction does not help: sqlx then pings the connection before it takes
//! it back, without a timeout, and a `begin` dropped halfway leaves a transaction open for the next user.
//!
//! [`Liveness::watch`] awaits a transaction for longer than any can take. Then it shuts down this process's TCP
//! connections to that server. Every pending read ends with an I/O error, sqlx discards those connections, and the pool
//! opens new ones when they are needed.
//!
//! ```rust,no_run
//! use std::time::Duration;
//! use tercet_postgres_liveness::Liveness;
//!
//! async fn mark_paid() -> Result<(), sqlx::Error> {
//!     let pool = sqlx::PgPool::connect("postgres://app@db/shop").await?;
//!     let liveness = Liveness::new(&pool, Duration::from_secs(60));
//!
//!     let paid = liveness.watch(async {
//!         let mut tx = pool.begin().await?;
//!         sqlx::query("UPDATE orders SET status = 'PAID' WHERE id = 7").execute(&mut *tx).await?;
//!         tx.commit().await
//!     });
//!     paid.await?;        // sqlx::Error::Io after a minute without an answer; the next call gets a new connection
//!     Ok(())
//! }
//! ```
//!
//! # Why not a deadline
//!
//! If a connection is your own, put a deadline on the work and drop the connection; that is simpler, and needs no
//! library. It is not enough for a pool of sqlx 0.9. The pool pings every connection that is returned, in a task of its
//! own and without a timeout. If the host disappears during that ping, the connection keeps its permit in the pool, and
//! only closing its socket ends the wait.
//!
//! In ten outages each, a busy pool of three connections lost all its permits with a deadline alone. It lost up to two
//! with a timed ping in `after_release`, and up to one with `detach`.
//!
//! This library finds the sockets through `/dev/fd`, because sqlx does not expose them. Do not copy that for a client
//! that does.
//!
//! # Notes
//!
//! | | |
//! |---|---|
//! | The limit | Longer than the pool's `acquire_timeout` and the server's `statement_timeout` for all statements together. A statement that is still waiting then counts as lost. |
//! | A lost COMMIT | It may have taken effect. Retry with an idempotency key, as after any lost connection. |
//! | A server that was only frozen or paused | Within the limit nothing is lost. After it, the transactions roll back when the server continues, except for a COMMIT that it had received. |
//! | Which connections | All of this process to the server's address and port. Other pools and listeners on that server get an error for each of their connections, and reconnect, too. |
//! | A host name | A thread resolves it every 3 s while a `Liveness` exists, so create one with the pool and keep it. A former address counts for an hour, and then for as long as it has a connection, because DNS changes at a failover and may be down in an outage. A connection to an address that none of these lookups returned is not closed. |
//! | A program with one database | It can call [`match_servers_by_port`], as Tercet's services do. Then no name is resolved, and all connections to the server's port are closed, on any host. |
//! | Waiting for a connection | [`Liveness::watch`] does not bound it; the pool's `acquire_timeout` does. |
//! | Locks of the lost session | The server keeps them until it notices: set `idle_in_transaction_session_timeout` and `tcp_keepalives_idle` there. |
//! | Platforms | Linux and macOS. On Windows nothing is closed, and an error is logged. |
//!
//! An application that probes its database can call [`Liveness::close_connections`] as soon as the probe gets no
//! answer, instead of waiting for the limit.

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
