//! Accepted connections, with or without TLS, that are closed without losing a response.
//!
//! If a socket is closed before everything in it was read, the kernel resets the connection, and a client that
//! writes again may lose responses that it has not read yet. A client can always have something on its way, such as
//! a call that it sent before it got GOAWAY. So the server closes its half, and reads until the client has closed
//! the other.

use std::{
    io::{IoSlice, Result},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use tercet_connect::tls::ServerTls;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, ReadBuf, copy, sink},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_util::{either::Either, task::TaskTracker};
use tonic::transport::server::{Connected, TcpConnectInfo};
use webpki::EndEntityCert;

/// For clients that do not close their half. Others need a round trip.
const CLIENT_CLOSES_WITHIN: Duration = Duration::from_secs(2);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

type Stream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

/// The other end of a connection.
#[derive(Debug, Clone)]
pub(super) struct Client {
    pub(super) tcp: TcpConnectInfo,
    /// The DNS and URI names in its verified certificate.
    pub(super) certificate_names: Arc<[String]>,
}

impl Default for Client {
    fn default() -> Self {
        let tcp = TcpConnectInfo {
            local_addr: None,
            remote_addr: None,
        };
        Self {
            tcp,
            certificate_names: Arc::default(),
        }
    }
}

/// An accepted connection. When hyper drops it, a task waits for the client to close it.
#[derive(Debug)]
pub(super) struct Connection {
    /// `None` once dropped.
    stream: Option<Stream>,
    client: Client,
    closing: TaskTracker,
}

impl Connection {
    /// `None` if the TLS handshake fails.
    pub(super) async fn accept(
        socket: TcpStream,
        tls: Option<ServerTls>,
        closing: TaskTracker,
    ) -> Option<Self> {
        let mut tcp = socket.connect_info();
        // A listener on `[::]` reports an IPv4 client as `::ffff:10.1.2.3`.
        for address in tcp.remote_addr.iter_mut().chain(&mut tcp.local_addr) {
            address.set_ip(address.ip().to_canonical());
        }
        let client = Client {
            tcp,
            ..Client::default()
        };
        let mut connection = Self {
            stream: None,
            client,
            closing,
        };
        let Some(tls) = tls else {
            connection.stream = Some(Either::Left(socket));
            return Some(connection);
        };
        let handshake = TlsAcceptor::from(tls.config())
            .accept(socket)
            .into_fallible();
        match timeout(HANDSHAKE_TIMEOUT, handshake).await.ok()? {
            Ok(stream) => {
                connection.client.certificate_names =
                    certificate_names(&stream).unwrap_or_default();
                connection.stream = Some(Either::Right(Box::new(stream)));
                Some(connection)
            }
            Err((error, socket)) => {
                tracing::debug!(%error, client = ?connection.client.tcp.remote_addr, "TLS handshake failed");
                // Closed like any other, so that the client can read the reason.
                connection.stream = Some(Either::Left(socket));
                drop(connection);
                None
            }
        }
    }

    fn stream(&mut self) -> Result<Pin<&mut Stream>> {
        let stream = self.stream.as_mut().map(Pin::new);
        stream.ok_or_else(|| std::io::ErrorKind::NotConnected.into())
    }
}

fn certificate_names(stream: &TlsStream<TcpStream>) -> Option<Arc<[String]>> {
    let certificate = stream.get_ref().1.peer_certificates()?.first()?;
    let certificate = EndEntityCert::try_from(certificate).ok()?;
    let names = certificate
        .valid_dns_names()
        .chain(certificate.valid_uri_names());
    Some(names.map(str::to_owned).collect())
}

impl Drop for Connection {
    fn drop(&mut self) {
        let Some(mut stream) = self.stream.take() else {
            return;
        };
        let close = async move {
            stream.shutdown().await?;
            copy(&mut stream, &mut sink()).await
        };
        self.closing.spawn(timeout(CLIENT_CLOSES_WITHIN, close));
    }
}

impl Connected for Connection {
    type ConnectInfo = Client;

    fn connect_info(&self) -> Client {
        self.client.clone()
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<Result<()>> {
        self.stream()?.poll_read(context, buffer)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<Result<usize>> {
        self.stream()?.poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<Result<usize>> {
        self.stream()?.poll_write_vectored(context, bytes)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream
            .as_ref()
            .is_some_and(AsyncWrite::is_write_vectored)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        self.stream()?.poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        self.stream()?.poll_shutdown(context)
    }
}
