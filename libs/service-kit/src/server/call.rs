use std::convert::Infallible;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::FutureExt;
use http::{HeaderMap, Request, Response};
use tercet_grpc_status::{Code, ErrorDomain, code_name};
use tercet_telemetry::metrics::definitions::{RPC_SERVER_CALL_DURATION, RPC_SHED};
use tercet_telemetry::propagation;
use tercet_telemetry::spans::{self, KeyValue};
use tokio::time::{Instant, timeout_at};
use tonic::{Status, body::Body};
use tower::{Layer, Service};
use tracing::{Instrument, Span};

use super::CurrentCall;
use super::admission::Admission;
use super::connection::Client;
use super::deadline::Deadline;
use super::in_flight::InFlight;
use super::limits::Limits;
use super::{errors, responses};
use crate::code;
use crate::database::DatabaseHealth;
use crate::work::{Board, wrote};

/// The name that the specification gives to unknown methods.
const OTHER: &str = "_OTHER";

/// Applied to every call except health checks and reflection.
#[derive(Debug, Clone)]
pub(super) struct CallLayer {
    pub(super) domain: ErrorDomain,
    pub(super) admission: Arc<Admission>,
    pub(super) limits: Limits,
    pub(super) in_flight: InFlight,
    pub(super) database: Option<DatabaseHealth>,
    pub(super) board: Board,
}

impl<S> Layer<S> for CallLayer {
    type Service = CallService<S>;

    fn layer(&self, inner: S) -> CallService<S> {
        CallService {
            inner,
            layer: self.clone(),
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct CallService<S> {
    inner: S,
    layer: CallLayer,
}

type ResponseFuture = Pin<Box<dyn Future<Output = Result<Response<Body>, Infallible>> + Send>>;

impl<S> Service<Request<Body>> for CallService<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S: Clone + Send + 'static,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = ResponseFuture;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> ResponseFuture {
        let method: Arc<str> = request.uri().path().trim_start_matches('/').into();
        // Health checks must be answered when the server is overloaded, and their streams have no end.
        if method.starts_with("grpc.health.") || method.starts_with("grpc.reflection.") {
            return Box::pin(self.inner.call(request));
        }
        let layer = &self.layer;
        let Some(keys) = layer.admission.fetch_keys(layer.domain, request.headers()) else {
            return self.begin(method, request);
        };
        // `poll_ready` was called on this one, not on its clone.
        let clone = self.clone();
        let mut ready = std::mem::replace(self, clone);
        Box::pin(async move {
            match keys.await {
                Ok(()) => ready.begin(method, request).await,
                Err(status) => Ok(refuse(&ready.layer.admission, &method, status)),
            }
        })
    }
}

impl<S> CallService<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    fn begin(&mut self, method: Arc<str>, mut request: Request<Body>) -> ResponseFuture {
        let CallLayer {
            domain,
            admission,
            limits,
            in_flight,
            database,
            board,
        } = self.layer.clone();
        let client: Client = request.extensions_mut().remove().unwrap_or_default();
        let caller = match admission.admit(domain, &method, request.headers(), &client) {
            Ok(caller) => caller.map(Arc::new),
            Err(status) => {
                let response = refuse(&admission, &method, status);
                return Box::pin(async move { Ok(response) });
            }
        };
        // For `Request::remote_addr`.
        request.extensions_mut().insert(client.tcp);
        let Some(call) = in_flight.begin() else {
            RPC_SHED.add(1, &[]);
            return Box::pin(async move { Ok(responses::overloaded(domain)) });
        };

        let deadline = Deadline::of(request.headers(), limits.deadline_max);
        if deadline.remaining().is_zero() {
            return Box::pin(async move { Ok(responses::expired_on_arrival(domain)) });
        }
        request.extensions_mut().insert(deadline);
        let span = span(&method, request.headers());

        let started = Instant::now();
        let work = AssertUnwindSafe(span.in_scope(|| self.inner.call(request))).catch_unwind();
        let respond = errors::track_logging(async move {
            let current = CurrentCall {
                caller,
                write: (!is_read(&method)).then(|| Arc::clone(&method)),
                deadline,
                database: database.clone(),
                _permit: call.permit(),
            };
            let work = timeout_at(deadline.respond_by(), current.run(work));
            let response = tokio::select! {
                biased; // no call begins while the database is unresponsive
                () = unresponsive(database) => responses::database_unresponsive(domain),
                result = work => match result {
                    Ok(Ok(Ok(response))) => responses::with_details(domain, response),
                    // Logged by the panic hook. Other calls on this connection continue.
                    Ok(Err(_panic)) => {
                        errors::set_logged();
                        responses::panicked(domain)
                    }
                    Err(_elapsed) => responses::deadline_exceeded(domain),
                },
            };
            record(&method, responses::code(response.headers()), started);
            Ok(responses::count_until_sent(response, call.response_begun()))
        });
        Box::pin(board.scope(respond).instrument(span))
    }
}

fn refuse(admission: &Admission, method: &str, status: Status) -> Response<Body> {
    let is_known = !admission.roles_of(method).is_empty();
    let method = if is_known { method } else { OTHER };
    record(method, status.code(), Instant::now());
    status.into_http()
}

/// Returns once the database is unresponsive. Never, if the server has none.
async fn unresponsive(database: Option<DatabaseHealth>) {
    match database {
        Some(database) => database.unresponsive().await,
        None => std::future::pending().await,
    }
}

/// Its fields are part of the call's log lines.
fn span(method: &str, headers: &HeaderMap) -> Span {
    let span = tracing::info_span!("rpc", otel.kind = "server", rpc.method = method);
    if is_read(method) {
        spans::mark_as_poll(&span);
    }
    propagation::set_parent_from_http(&span, headers);
    spans::describe(&span, |span| {
        span.update_name(method.to_owned());
        span.set_attribute(KeyValue::new("rpc.system.name", "grpc"));
    });
    span
}

/// By the usual names of methods that change nothing. Clients and consoles poll those.
fn is_read(method: &str) -> bool {
    let name = method.rsplit('/').next().unwrap_or_default();
    let verbs = ["BatchGet", "Find", "Get", "List", "Search", "Watch"];
    verbs.iter().any(|verb| name.starts_with(verb))
}

fn record(method: &str, code: Code, started: Instant) {
    let (name, elapsed) = (code_name(code), started.elapsed());
    // A client can call any number of unknown methods, and each would be a new time series.
    let metric_method = if code == Code::Unimplemented {
        OTHER
    } else {
        method
    };
    let labels = [("rpc_method", metric_method), ("rpc_status_code", name)];
    RPC_SERVER_CALL_DURATION.record(elapsed.as_secs_f64(), &labels);
    if code == Code::Ok && !is_read(method) {
        wrote(method);
    }

    let is_failure = match code {
        Code::Internal | Code::Unavailable if errors::is_logged() => true,
        Code::Unknown | Code::Internal | Code::DataLoss => {
            tracing::error!(code = name, ?elapsed, "call failed");
            true
        }
        Code::DeadlineExceeded | Code::Unavailable | Code::Unimplemented => {
            tracing::warn!(code = name, ?elapsed, "call failed");
            true
        }
        _ => {
            tracing::debug!(code = name, ?elapsed, "call finished");
            false
        }
    };
    code::record(&Span::current(), code, is_failure);
}
