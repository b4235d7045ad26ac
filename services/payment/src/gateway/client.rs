//! One HTTP call to the processor: limited in time and size, without redirects, and traced.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use reqwest::{Client, Request, RequestBuilder, StatusCode, Url, header, redirect};
use secrecy::{ExposeSecret, SecretString};
use tercet_connect::{
    Invalid, Reloading, Secret, Variables, http,
    tls::{ClientTls, Names},
};
pub(crate) use tercet_payment_model::API_VERSION;
use tercet_payment_model::{Permission, check_key_for};
use tercet_service_kit::breaker::{Breaker, Permit};
use tercet_telemetry::{
    propagation,
    spans::{self, KeyValue},
};
use tracing::Instrument as _;

use super::{
    disputes::events::is_id,
    notes::note,
    pace::{Pace, Scope},
    permissions::Permissions,
    port::{Failure, FailureCause},
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Several times the largest expected answer, a page of a hundred objects.
const BODY_BYTES_MAX: usize = 1024 * 1024;
/// The longest time for which the circuit breaker stays open. After an outage, charges wait for at most
/// this time more.
const OPEN_MAX: Duration = Duration::from_secs(5);
const KEY: &str = "PAYMENT_GATEWAY_KEY";
/// Stripe requires the content type of a form even for a POST without fields.
pub(super) const NO_FIELDS: [(&str, &str); 0] = [];
/// No intent has this ID, so a write to it has no effect.
const NO_INTENT: &str = "pi_tercet_probe";
const TLS: Names<'static> = Names {
    address: "PAYMENT_GATEWAY_URL",
    ca: "PAYMENT_GATEWAY_CA_FILE",
    certificate: "PAYMENT_GATEWAY_CLIENT_CERT_FILE",
    key: "PAYMENT_GATEWAY_CLIENT_KEY_FILE",
};

/// The settings of the gateway are not valid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidGateway {
    #[error("cannot create the HTTP client")]
    Client(#[from] reqwest::Error),
}

/// Calls the processor at one URL.
#[derive(Debug, Clone)]
pub(super) struct HttpClient {
    client: Reloading<Client>,
    base: Url,
    key: Secret,
    /// Whether the last call with the key was answered with another status than 401.
    is_key_accepted: Arc<AtomicBool>,
    permissions: Permissions,
    timeout: Duration,
    breaker: Breaker,
    pub(super) pace: Arc<Pace>,
}

/// A complete answer with any status.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: StatusCode,
    pub(super) retry_after: Option<Duration>,
    /// A 500 that is stored under the request's idempotency key.
    pub(super) is_stored_error: bool,
    /// It is the answer to an earlier request, and the object may have changed since.
    pub(super) is_replayed: bool,
    /// The rate limit that refused the call.
    limited: Option<Scope>,
    request_id: Option<String>,
    pub(super) body: Vec<u8>,
}

/// Why there is no complete answer.
enum CallError {
    Http(reqwest::Error),
    BodyTooLong,
    /// The circuit breaker is open for so long.
    BreakerOpen(Duration),
}

impl HttpClient {
    /// `timeout` limits each call from its start to the end of its answer.
    pub(super) fn new(
        base: &str,
        key: &SecretString,
        timeout: Duration,
        variables: &Variables,
    ) -> Result<Self, Invalid> {
        let base = Url::parse(base).ok().filter(|url| !url.cannot_be_a_base());
        let base =
            base.ok_or_else(|| Invalid::new(TLS.address, "must be an http:// or https:// URL"))?;
        let tls = ClientTls::read(variables, TLS)?;
        let url = base.clone();
        let configure = move |builder: reqwest::ClientBuilder| {
            builder
                .timeout(timeout)
                .connect_timeout(CONNECT_TIMEOUT.min(timeout))
                // A charge must not be sent to another server than the configured one.
                .redirect(redirect::Policy::none())
                // Another crate may enable these features, and a small compressed answer can be huge.
                .no_gzip()
                .no_brotli()
                .no_deflate()
                .no_zstd()
        };
        let client = Reloading::new(tls.files(), move || http::client(&url, &tls, configure))?;
        let key = Secret::of_setting(variables, KEY, key);
        check_key_for(base.as_str(), key.get().expose_secret())
            .map_err(|rule| Invalid::new(KEY, rule))?;
        Ok(Self {
            client,
            base,
            permissions: Permissions::new(key.get()),
            key,
            is_key_accepted: Arc::default(),
            timeout,
            breaker: Breaker::new("card-processor", OPEN_MAX),
            pace: Arc::default(),
        })
    }

    pub(super) fn post(&self, path: &[&str]) -> Result<RequestBuilder, Failure> {
        Ok(self.client.get().post(self.url(path)?))
    }

    pub(super) fn get(&self, path: &[&str]) -> Result<RequestBuilder, Failure> {
        Ok(self.client.get().get(self.url(path)?))
    }

    /// Each element of `path` is escaped, so that an ID stays one segment.
    fn url(&self, path: &[&str]) -> Result<Url, Failure> {
        let mut url = self.base.clone();
        match url.path_segments_mut() {
            Ok(mut segments) => {
                segments.pop_if_empty().push("v1").extend(path);
            }
            Err(()) => {
                return Err(Failure::Unknown {
                    cause: FailureCause::NotSent,
                    detail: "the gateway's URL has no path".to_owned(),
                });
            }
        }
        Ok(url)
    }

    /// The key's file may have changed since the start.
    fn checked_key(&self) -> Result<Arc<SecretString>, Failure> {
        let key = self.key.get();
        match check_key_for(self.base.as_str(), key.expose_secret()) {
            Ok(()) => Ok(key),
            Err(rule) => Err(Failure::Unknown {
                cause: FailureCause::NotSent,
                detail: format!("{KEY} {rule}"),
            }),
        }
    }

    /// `call` names the span: the method, and the path without IDs.
    pub(super) async fn send(
        &self,
        call: &'static str,
        request: RequestBuilder,
    ) -> Result<Answer, Failure> {
        let request = request.header("stripe-version", API_VERSION);
        let request = request
            .bearer_auth(self.checked_key()?.expose_secret())
            .build();
        let request = request.map_err(|error| CallError::Http(error).into_failure())?;
        let span = tracing::info_span!("gateway", otel.kind = "client");
        // A call for a payment is in that payment's trace. The others poll for events.
        spans::mark_as_poll(&span);
        spans::describe(&span, |span| {
            let url = request.url();
            span.update_name(call);
            span.set_attribute(KeyValue::new(
                "http.request.method",
                request.method().to_string(),
            ));
            span.set_attribute(KeyValue::new("url.full", url.to_string()));
            span.set_attributes(spans::server(
                url.host_str().unwrap_or_default(),
                url.port_or_known_default().unwrap_or_default(),
            ));
        });
        let answer = self.exchange(call, request).instrument(span.clone()).await;
        let request_id = answer
            .as_ref()
            .ok()
            .and_then(|answer| answer.request_id.clone());
        note(|notes| notes.request_id = request_id);
        if let Ok(answer) = &answer {
            self.permissions
                .record(call, answer.status, &answer.body, Instant::now());
        }
        match &answer {
            Ok(answer) => spans::answered(&span, answer.status),
            Err(error) => spans::failed(&span, error.describe().1),
        }
        answer.map_err(CallError::into_failure)
    }

    async fn exchange(
        &self,
        call: &'static str,
        mut request: Request,
    ) -> Result<Answer, CallError> {
        match self.breaker.permit(self.timeout) {
            Permit::Allow => {}
            Permit::Probe => self.send_probe().await?,
            Permit::Reject(wait) => return Err(CallError::BreakerOpen(wait)),
        }
        propagation::inject_http(request.headers_mut());
        let sent = self.pace.turn(call).await;
        let answer = self.execute(request).await?;
        if let Some(scope) = answer.limited {
            self.pace.slow_down(call, sent, scope);
        }
        self.is_key_accepted
            .store(answer.status != StatusCode::UNAUTHORIZED, Ordering::Relaxed);
        Ok(answer)
    }

    /// Checks whether the processor answers, and accepts the key for every call. Stripe limits the number of reads, so
    /// the key is tried only until it was accepted.
    pub(super) async fn probe(&self) -> Result<(), String> {
        self.checked_key().map_err(|failure| failure.to_string())?;
        self.send_probe()
            .await
            .map_err(|error| error.into_failure().to_string())?;
        if !self.is_key_accepted.load(Ordering::Relaxed) {
            let list = async {
                self.send(
                    "GET /v1/refunds",
                    self.get(&["refunds"])?.query(&[("limit", "1")]),
                )
                .await
            };
            if list.await.map_err(|failure| failure.to_string())?.status == StatusCode::UNAUTHORIZED
            {
                return Err(format!(
                    "the card processor refused the API key; check {KEY}"
                ));
            }
        }
        for permission in self.permissions.take_due(self.key.get(), Instant::now()) {
            // `send` records the answer. Without one, the permission stays as it was.
            let _ = self.probe_permission(permission).await;
        }
        match self.permissions.missing().as_slice() {
            [] => Ok(()),
            missing => Err(format!(
                "the API key lacks a permission; in the card processor's Dashboard, grant the key of {KEY} {}",
                missing.join(" and ")
            )),
        }
    }

    /// A call without an effect. The processor checks the permission before it looks for the object.
    async fn probe_permission(&self, permission: Permission) -> Result<Answer, Failure> {
        let list = |path| Ok::<_, Failure>(self.get(&[path])?.query(&[("limit", "1")]));
        let (call, request) = match permission {
            Permission::WriteIntents => (
                "POST /v1/payment_intents/{id}/cancel",
                (self.post(&["payment_intents", NO_INTENT, "cancel"])?).form(&NO_FIELDS),
            ),
            Permission::WriteRefunds => (
                "POST /v1/refunds",
                (self.post(&["refunds"])?).form(&[("payment_intent", NO_INTENT)]),
            ),
            Permission::ReadDisputes => ("GET /v1/disputes", list("disputes")?),
            Permission::ReadEvents => ("GET /v1/events", list("events")?),
        };
        self.send(call, request).await
    }

    /// Any answer is good: there is no other call without an effect.
    async fn send_probe(&self) -> Result<(), CallError> {
        let request = self.client.get().head(self.base.clone()).build();
        let answer = self.execute(request.map_err(CallError::Http)?).await;
        answer.map(drop)
    }

    /// Sends the request, and reports to the circuit breaker whether the processor works.
    async fn execute(&self, request: Request) -> Result<Answer, CallError> {
        let answer = self.read_answer(request).await;
        match &answer {
            // It says nothing about the processor's present state.
            Ok(answer) if answer.is_stored_error => {}
            Ok(answer) if answer.status.is_server_error() => self.breaker.record_failure(),
            Err(CallError::Http(_)) => self.breaker.record_failure(),
            Ok(_) | Err(_) => self.breaker.record_success(),
        }
        answer
    }

    async fn read_answer(&self, request: Request) -> Result<Answer, CallError> {
        let mut response = self
            .client
            .get()
            .execute(request)
            .await
            .map_err(CallError::Http)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(CallError::Http)? {
            if body.len() + chunk.len() > BODY_BYTES_MAX {
                return Err(CallError::BodyTooLong);
            }
            body.extend_from_slice(&chunk);
        }
        let header = |name| response.headers().get(name)?.to_str().ok();
        let status = response.status();
        let request_id = header("request-id");
        let is_replayed = header("idempotent-replayed") == Some("true");
        Ok(Answer {
            status,
            is_replayed,
            is_stored_error: status.is_server_error() && is_replayed,
            request_id: request_id.filter(|id| is_id(id, "req_")).map(str::to_owned),
            limited: Scope::of(status, response.headers(), &body),
            retry_after: retry_after(response.headers()),
            body,
        })
    }
}

#[expect(clippy::disallowed_methods, reason = "for a date in the header")]
fn retry_after(headers: &header::HeaderMap) -> Option<Duration> {
    http::retry_after(headers, std::time::SystemTime::now())
}

impl CallError {
    /// Without the text of the HTTP error, which contains the URL.
    fn describe(&self) -> (FailureCause, &'static str) {
        match self {
            Self::Http(error) if error.is_connect() => (FailureCause::NotSent, "cannot connect"),
            Self::Http(error) if error.is_timeout() => {
                (FailureCause::TimedOut, "no answer in time")
            }
            Self::Http(_) => (FailureCause::TimedOut, "the connection broke"),
            Self::BodyTooLong => (FailureCause::Inconclusive, "the answer is too long"),
            Self::BreakerOpen(wait) => (
                FailureCause::Busy { retry_after: *wait },
                "not sent: circuit breaker open",
            ),
        }
    }

    fn into_failure(self) -> Failure {
        let (cause, detail) = self.describe();
        let tls = match &self {
            Self::Http(error) => TLS.explain(error),
            _ => None,
        };
        Failure::Unknown {
            cause,
            detail: tls.unwrap_or_else(|| detail.to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_may_be_a_date() {
        let date = "Fri, 01 Jan 2100 00:00:00 GMT".parse().unwrap();
        let headers = [(header::RETRY_AFTER, date)].into_iter().collect();
        assert!(retry_after(&headers) > Some(Duration::from_hours(24)));
    }
}
