//! A client that still sends while the server closes the connection gets every response.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use axum::body::Bytes;
use h2::client::{ResponseFuture, SendRequest};
use prost::Message as _;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::watch;

use crate::echo::{NAME, Server, without_deadline};

/// A connection whose reader can be stopped: what has arrived is kept until it continues.
struct SlowReader {
    stream: TcpStream,
    arrived: Vec<u8>,
    state: watch::Sender<State>,
}

#[derive(Default)]
struct State {
    is_stopped: bool,
    /// The server has closed its half.
    is_at_end: bool,
    writes: usize,
    reader: Option<Waker>,
}

impl AsyncRead for SlowReader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        while !this.state.borrow().is_at_end {
            let mut bytes = [0; 4096];
            let mut chunk = ReadBuf::new(&mut bytes);
            if Pin::new(&mut this.stream)
                .poll_read(context, &mut chunk)?
                .is_pending()
            {
                break;
            }
            this.arrived.extend(chunk.filled());
            let is_at_end = chunk.filled().is_empty();
            this.state.send_modify(|state| state.is_at_end = is_at_end);
        }
        let reader = context.waker().clone();
        this.state.send_if_modified(|state| {
            state.reader = Some(reader);
            false
        });
        let state = this.state.borrow();
        if state.is_stopped || this.arrived.is_empty() && !state.is_at_end {
            return Poll::Pending;
        }
        let length = this.arrived.len().min(buffer.remaining());
        buffer.put_slice(&this.arrived.drain(..length).collect::<Vec<_>>());
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for SlowReader {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(context, bytes));
        self.state.send_modify(|state| state.writes += 1);
        Poll::Ready(written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

fn send(client: &mut SendRequest<Bytes>, method: &str) -> ResponseFuture {
    let request = http::Request::post(format!("http://test/{NAME}/{method}"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body(())
        .unwrap();
    let message = "x".to_owned().encode_to_vec();
    let mut body = vec![0, 0, 0, 0, u8::try_from(message.len()).unwrap()];
    body.extend(message);
    let (response, mut stream) = client.send_request(request, false).unwrap();
    stream.send_data(body.into(), true).unwrap();
    response
}

#[tokio::test]
async fn responses_reach_a_client_that_still_sends_while_the_server_closes() {
    let server = Server::start(without_deadline(), Duration::from_mins(1)).await;
    let state = watch::Sender::<State>::default();
    let io = SlowReader {
        stream: TcpStream::connect(server.addr).await.unwrap(),
        arrived: Vec::new(),
        state: state.clone(),
    };
    let (mut client, connection) = h2::client::handshake(io).await.unwrap();
    let mut connections = tokio::task::JoinSet::new();
    connections.spawn(connection);
    let calls: Vec<_> = (0..8).map(|_| send(&mut client, "Block")).collect();
    let cancelled: Vec<_> = (0..4).map(|_| send(&mut client, "Block")).collect();
    // The server has received them, because it answers a later call.
    send(&mut client, "Echo").await.unwrap();

    let mut changes = state.subscribe();
    let writes = state.borrow().writes;
    server.shutdown.begin();
    // GOAWAY is acknowledged.
    changes
        .wait_for(|state| state.writes > writes)
        .await
        .unwrap();
    state.send_modify(|state| state.is_stopped = true);
    server.release.cancel();
    changes.wait_for(|state| state.is_at_end).await.unwrap();
    for call in cancelled {
        let writes = state.borrow().writes;
        drop(call);
        let written = changes.wait_for(|state| state.writes > writes);
        // Without an answer, the connection has failed: the assertions below say so.
        let _ = tokio::time::timeout(Duration::from_secs(1), written).await;
    }
    state.send_modify(|state| {
        state.is_stopped = false;
        state.reader.take().unwrap().wake();
    });
    for call in calls {
        assert_eq!(call.await.unwrap().status(), 200);
    }
    drop(client);
    server.stopped.await.unwrap().unwrap();
}
