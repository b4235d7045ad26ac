//! One HTTP request as one gRPC call.

use std::sync::{Arc, OnceLock};

use axum::{
    Json,
    response::{
        IntoResponse as _, Response, Sse,
        sse::{Event, KeepAlive},
    },
};
use futures::{StreamExt as _, future, stream};
use http::{Method, StatusCode, header};
use hyper::body::{Bytes, Incoming};
use prost_reflect::{DynamicMessage, MessageDescriptor, prost::Message as _};
use tercet_grpc_status::{Code, Problem};
use tokio::sync::oneshot;
use tonic::{
    Status, Streaming,
    client::Grpc,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    metadata::MetadataMap,
    service::Routes,
};

use super::{
    guard::Guard,
    request,
    response::{Errors, ProtoJson},
    routes::{self, Route},
    spelling::Spelling,
};
use crate::{
    cross_site::header,
    server::{PERMISSION_DENIED, UNIMPLEMENTED, call::CallService, connection::Client},
};

/// The server's methods, behind the layer that all its calls pass.
pub(super) type Calls = CallService<Routes>;
type Request = http::Request<Incoming>;

const OPENAPI: &str = "/openapi.json";
/// The id with which a stream ends if it is complete. A browser's `EventSource` reconnects after every end, sends the
/// last id, and stops only at the status 204.
const END_ID: &str = "end";
/// Values of `Content-Encoding`. Some clients put a charset there, which does no harm.
const COMPRESSIONS: [&str; 6] = ["br", "compress", "deflate", "gzip", "x-gzip", "zstd"];

pub(super) struct Transcoder {
    pub(super) guard: Guard,
    pub(super) routes: Vec<Route>,
    pub(super) errors: Errors,
    pub(super) openapi: String,
}

impl Transcoder {
    pub(super) async fn answer(
        self: Arc<Self>,
        request: Request,
        client: Client,
        calls: Calls,
    ) -> Response {
        if let Err((status, message)) = self.guard.check(request.method(), request.headers()) {
            let domain = self.errors.domain;
            let problem = Problem::new(domain, Code::PermissionDenied, PERMISSION_DENIED, message);
            return self.errors.response(status, &problem.into_status());
        }
        // hyper leaves out the body of the response.
        let verb = Some(request.method()).filter(|verb| *verb != Method::HEAD);
        let (verb, path) = (verb.unwrap_or(&Method::GET), request.uri().path());
        if (verb, path) == (&Method::GET, OPENAPI) {
            return (
                [(header::CONTENT_TYPE, "application/json")],
                self.openapi.clone(),
            )
                .into_response();
        }
        let Some((route, parameters)) = routes::find(&self.routes, verb, path) else {
            return self.no_route(path);
        };
        let codings = request.headers().get_all(header::CONTENT_ENCODING).iter();
        let mut codings = codings.flat_map(|field| field.to_str().unwrap_or_default().split(','));
        if verb != Method::GET
            && codings.any(|coding| {
                COMPRESSIONS
                    .iter()
                    .any(|known| coding.trim().eq_ignore_ascii_case(known))
            })
        {
            return self.no_decoder();
        }
        let has_ended = header(request.headers(), "last-event-id") == END_ID;
        let (uri, body) = (request.uri().clone(), Arc::default());
        let answer = async {
            if has_ended && route.method.is_server_streaming() {
                return Ok(StatusCode::NO_CONTENT.into_response());
            }
            let call = self.call(route, parameters, request, &body, client, calls);
            Arc::clone(&self).respond(route, call.await?).await
        };
        let response = answer.await.unwrap_or_else(|error| {
            let query = uri.query().unwrap_or_default();
            let body = body.get().map_or(&[][..], |body| body);
            let spelling = Spelling::of(route, query, body);
            let status = self.errors.http_status(&error);
            self.errors.spelled_response(status, &error, &spelling)
        });
        // A response may have a secret.
        (
            [
                (header::CACHE_CONTROL, "no-store"),
                (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            ],
            response,
        )
            .into_response()
    }

    fn no_decoder(&self) -> Response {
        let message = "the body is compressed; send it without Content-Encoding";
        let error = Problem::new(
            self.errors.domain,
            Code::Unimplemented,
            UNIMPLEMENTED,
            message,
        );
        let response = self
            .errors
            .response(StatusCode::UNSUPPORTED_MEDIA_TYPE, &error.into_status());
        ([(header::ACCEPT_ENCODING, "identity")], response).into_response()
    }

    fn no_route(&self, path: &str) -> Response {
        let others = self.routes.iter().filter(|it| it.has_path(path));
        let mut allowed: Vec<_> = others.map(|it| it.verb.as_str()).collect();
        allowed.dedup();
        allowed.extend(allowed.contains(&"GET").then_some("HEAD"));
        let message = format!("there is no such route; GET {OPENAPI} lists them");
        let error = Problem::new(
            self.errors.domain,
            Code::Unimplemented,
            UNIMPLEMENTED,
            message,
        )
        .into_status();
        if allowed.is_empty() {
            return self.errors.response(StatusCode::NOT_FOUND, &error);
        }
        let response = self.errors.response(StatusCode::METHOD_NOT_ALLOWED, &error);
        ([(header::ALLOW, allowed.join(", "))], response).into_response()
    }

    /// The body is read within the call: only after its caller is admitted, and within its deadline. It is then
    /// left in `received`.
    async fn call(
        &self,
        route: &Route,
        mut parameters: Vec<(String, String)>,
        request: Request,
        received: &Arc<OnceLock<Bytes>>,
        client: Client,
        calls: Calls,
    ) -> Result<tonic::Response<Streaming<DynamicMessage>>, Status> {
        let ((mut head, body), method) = (request.into_parts(), &route.method);
        let query = head.uri.query().unwrap_or_default();
        parameters.extend(url::form_urlencoded::parse(query.as_bytes()).into_owned());
        let (report, mut unreadable) = oneshot::channel();
        let read = request::read(method.input(), parameters, body, Arc::clone(received));
        let message =
            stream::once(async { stream::iter(read.await.map_err(|it| report.send(it)).ok()) });
        let mut request = tonic::Request::new(message.flatten().boxed());
        head.headers.remove("grpc-encoding");
        *request.metadata_mut() = MetadataMap::from_headers(head.headers);
        request.extensions_mut().insert(client);
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let (path, mut grpc) = (path.parse().map_err(internal)?, Grpc::new(calls));
        let Ok(()) = grpc.ready().await;
        let called = grpc
            .streaming(request, path, Dynamic(method.output()))
            .await;
        // The server has only seen a call without a message.
        match unreadable.try_recv() {
            Ok(why) => Err(why.into_problem(self.errors.domain).into_status()),
            Err(_) => called,
        }
    }

    async fn respond(
        self: Arc<Self>,
        route: &Route,
        response: tonic::Response<Streaming<DynamicMessage>>,
    ) -> Result<Response, Status> {
        let (metadata, mut messages, _) = response.into_parts();
        let mut headers = metadata.into_headers();
        headers.remove(header::CONTENT_TYPE);
        if !route.method.is_server_streaming() {
            let message = messages
                .message()
                .await?
                .ok_or_else(|| internal("no response"))?;
            return Ok((headers, Json(ProtoJson(message))).into_response());
        }
        let events = messages.map(Some).chain(stream::iter([None]));
        let events = events.scan(false, move |has_failed, next| {
            future::ready(match next {
                Some(Ok(message)) => Some(Event::default().json_data(ProtoJson(message))),
                Some(Err(error)) => {
                    *has_failed = true;
                    let body = self.errors.body(self.errors.http_status(&error), &error);
                    Some(Event::default().event("error").json_data(body))
                }
                None => (!*has_failed).then(|| Ok(Event::default().id(END_ID))),
            })
        });
        let events = Sse::new(events).keep_alive(KeepAlive::new());
        // nginx would hold the events back.
        Ok((headers, [("x-accel-buffering", "no")], events).into_response())
    }
}

fn internal(error: impl std::fmt::Display) -> Status {
    Status::internal(error.to_string())
}

/// Protobuf for any request, and for responses of this type.
#[derive(Clone)]
struct Dynamic(MessageDescriptor);

impl Codec for Dynamic {
    type Encode = DynamicMessage;
    type Decode = DynamicMessage;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        self.clone()
    }

    fn decoder(&mut self) -> Self {
        self.clone()
    }
}

impl Encoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn encode(&mut self, message: DynamicMessage, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.encode(to).map_err(internal)
    }
}

impl Decoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<DynamicMessage>, Status> {
        DynamicMessage::decode(self.0.clone(), from)
            .map(Some)
            .map_err(internal)
    }
}
