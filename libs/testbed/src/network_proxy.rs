//! A TCP proxy that can fail like a network.

use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::eventually;
use crate::local::free_port;

const PORT_FREED_WITHIN: Duration = Duration::from_secs(30);

/// An address that forwards to a server, until a fault is injected. Closed when dropped.
#[derive(Debug)]
pub struct NetworkProxy {
    address: SocketAddr,
    state: watch::Sender<State>,
    _serving: JoinSet<()>,
}

#[derive(Debug, Clone)]
struct State {
    server: String,
    traffic: Traffic,
    round_trip: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Traffic {
    Forwarded,
    Paused,
    Dropped,
    Refused,
}

impl NetworkProxy {
    /// Forwards to `server`, a `host:port`.
    pub async fn to(server: impl Into<String>) -> Self {
        // Reserved for this process, so that it can be bound again after `cut`.
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()));
        let listener = TcpListener::bind(address).await.unwrap();
        let state = watch::Sender::new(State {
            server: server.into(),
            traffic: Traffic::Forwarded,
            round_trip: Duration::ZERO,
        });
        let mut serving = JoinSet::new();
        serving.spawn(serve(listener, state.subscribe()));
        Self {
            address,
            state,
            _serving: serving,
        }
    }

    /// Where clients connect.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Closes all connections and refuses new ones, like a server that was stopped.
    pub fn cut(&self) {
        self.set(Traffic::Refused);
    }

    /// Drops all traffic and closes nothing, like a host that lost its power. Connections that exist now, or
    /// are made until [`restore`](Self::restore), stay half-open permanently.
    pub fn blackhole(&self) {
        self.set(Traffic::Dropped);
    }

    /// Holds all traffic back until [`restore`](Self::restore), which delivers it, like a paused `PgBouncer`.
    pub fn pause(&self) {
        self.set(Traffic::Paused);
    }

    /// Ends the fault.
    pub fn restore(&self) {
        self.set(Traffic::Forwarded);
    }

    /// Forwards new connections to another server; existing ones keep theirs.
    pub fn redirect_to(&self, server: impl Into<String>) {
        self.state.send_modify(|state| state.server = server.into());
    }

    /// Adds this time to each round trip of new connections, like a distant network.
    pub fn delay(&self, round_trip: Duration) {
        self.state
            .send_modify(|state| state.round_trip = round_trip);
    }

    fn set(&self, traffic: Traffic) {
        self.state.send_modify(|state| state.traffic = traffic);
    }
}

async fn serve(listener: TcpListener, mut state: watch::Receiver<State>) {
    let address = listener.local_addr().unwrap();
    let mut listener = Some(listener);
    loop {
        let open = match listener.take() {
            Some(listener) => listener,
            None => listen_again(address).await,
        };
        tokio::select! {
            () = accept(open, state.clone()) => {}
            _ = traffic(&mut state, |it| it == Traffic::Refused) => {}
        }
        traffic(&mut state, |it| it != Traffic::Refused).await;
    }
}

/// The closed listener may live on for a moment: a process that another thread is just starting has a copy of every
/// socket, until it executes its program.
async fn listen_again(address: SocketAddr) -> TcpListener {
    let listen = async move || TcpListener::bind(address).await.ok();
    eventually("the proxy's port is free again", PORT_FREED_WITHIN, listen).await
}

async fn accept(listener: TcpListener, state: watch::Receiver<State>) {
    let mut connections = JoinSet::new(); // closed with the listener
    while let Ok((client, _)) = listener.accept().await {
        connections.spawn(forward(client, state.clone()));
    }
}

async fn forward(mut client: TcpStream, mut state: watch::Receiver<State>) {
    let server = state.borrow().server.clone();
    let Ok(mut server) = TcpStream::connect(server).await else {
        return;
    };
    let one_way = state.borrow().round_trip / 2;
    let mut forwarding = pin!(async {
        if one_way.is_zero() {
            return copy_bidirectional(&mut client, &mut server).await.map(drop);
        }
        let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
        let requests = copy_delayed(from_client, to_server, one_way);
        tokio::try_join!(requests, copy_delayed(from_server, to_client, one_way)).map(drop)
    });
    loop {
        let fault = tokio::select! {
            biased;
            fault = traffic(&mut state, |it| it != Traffic::Forwarded) => fault,
            _ = &mut forwarding => return,
        };
        if fault != Traffic::Paused {
            std::future::pending::<()>().await; // both ends stay open
        }
        traffic(&mut state, |it| it != Traffic::Paused).await;
    }
}

/// Reads on while earlier bytes wait, so that the delay does not limit the throughput.
async fn copy_delayed(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    delay: Duration,
) -> std::io::Result<()> {
    let (sender, mut in_flight) = mpsc::channel(1024);
    let read = async move {
        loop {
            let mut bytes = Vec::with_capacity(16 * 1024);
            let has_ended = from.read_buf(&mut bytes).await? == 0;
            if has_ended || sender.send((Instant::now() + delay, bytes)).await.is_err() {
                return Ok(());
            }
        }
    };
    let write = async {
        while let Some((due, bytes)) = in_flight.recv().await {
            sleep_until(due).await;
            to.write_all(&bytes).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(drop)
}

/// Waits for traffic of that kind.
async fn traffic(state: &mut watch::Receiver<State>, is: fn(Traffic) -> bool) -> Traffic {
    if let Ok(state) = state.wait_for(|state| is(state.traffic)).await {
        return state.traffic;
    }
    std::future::pending().await // the proxy was dropped, and this task will be
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn restored_proxy_waits_for_its_port() {
        let proxy = NetworkProxy::to(format!("127.0.0.1:{}", free_port())).await;
        let address = proxy.address();
        proxy.cut();
        let copy_in_a_child = listen_again(address).await;
        proxy.restore();
        tokio::task::yield_now().await; // the proxy finds its port in use
        drop(copy_in_a_child);
        eventually("the proxy listens", PORT_FREED_WITHIN, async || {
            TcpStream::connect(address).await.ok()
        })
        .await;
    }
}
