//! gRPC over HTTP/2 without a client library, which would refuse to send most of these calls, end
//! calls at their own deadline, and hide the headers.

use std::net::SocketAddr;

use h2::client::{Builder, SendRequest};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Version};
use prost::{Message, bytes::Bytes};
use tokio::{net::TcpStream, task::JoinSet};
use tonic::{Code, Status};

/// The limit that clients accept at least: Java's default. They treat a longer response as an
/// error.
const ANSWER_HEADERS_MAX: u32 = 8 * 1024;

/// One call as sent over the network.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    /// `tercet.order.v1.OrderService/PlaceOrder`.
    pub(crate) method: String,
    pub(crate) headers: Vec<(HeaderName, HeaderValue)>,
    /// The message with its gRPC prefix, or whatever replaces it.
    pub(crate) body: Bytes,
}

/// A connection to one service.
pub(crate) struct Wire {
    sender: SendRequest<Bytes>,
    /// Closed when dropped.
    _connection: JoinSet<()>,
}

impl Wire {
    pub(crate) async fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let mut builder = Builder::new();
        builder.max_header_list_size(ANSWER_HEADERS_MAX);
        let (sender, connection) = builder.handshake(stream).await.unwrap();
        let mut running = JoinSet::new();
        running.spawn(async move {
            // Its calls report how the connection ended.
            let _ = connection.await;
        });
        Self {
            sender,
            _connection: running,
        }
    }

    /// The response's messages, each with its prefix, or the error.
    pub(crate) async fn call(&self, call: Call) -> Result<Bytes, Status> {
        let broken = |error: h2::Error| Status::unknown(format!("HTTP/2: {error}"));
        let mut sender = self.sender.clone().ready().await.map_err(broken)?;
        let (answer, mut sending) = sender.send_request(call.head(), false).map_err(broken)?;
        // A server may respond and close before it has read everything: the response still counts.
        let _ = sending.send_data(call.body, true);

        let (head, mut body) = answer.await.map_err(broken)?.into_parts();
        if !head.status.is_success() {
            return Err(Status::unknown(format!("HTTP {}", head.status)));
        }
        check_status(&head.headers)?;
        let mut messages = Vec::new();
        while let Some(chunk) = body.data().await {
            let chunk = chunk.map_err(broken)?;
            let _ = body.flow_control().release_capacity(chunk.len());
            messages.extend_from_slice(&chunk);
        }
        let trailers = body.trailers().await.map_err(broken)?;
        check_status(&trailers.unwrap_or_default())?;
        Ok(messages.into())
    }
}

impl Call {
    fn head(&self) -> Request<()> {
        let mut request = Request::post(format!("http://tercet.test/{}", self.method))
            .version(Version::HTTP_2)
            .body(())
            .unwrap();
        let headers = request.headers_mut();
        headers.insert("content-type", HeaderValue::from_static("application/grpc"));
        headers.insert("te", HeaderValue::from_static("trailers"));
        for (name, value) in &self.headers {
            headers.append(name, value.clone());
        }
        request
    }
}

/// The error in headers or trailers, if there is one.
fn check_status(headers: &HeaderMap) -> Result<(), Status> {
    match Status::from_header_map(headers) {
        Some(status) if status.code() != Code::Ok => Err(status),
        _ => Ok(()),
    }
}

/// The message as gRPC frames it: uncompressed, after its length.
pub(crate) fn framed(message: &[u8]) -> Bytes {
    let length = u32::try_from(message.len()).unwrap();
    [&[0], &length.to_be_bytes()[..], message].concat().into()
}

/// The first message of a response.
pub(crate) fn read<M: Message + Default>(answer: &[u8]) -> M {
    M::decode(&answer[5..]).unwrap()
}
