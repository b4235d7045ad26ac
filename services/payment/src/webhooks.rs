//! `POST /webhooks/card-processor`, on a listener of its own: it is the only part of the service that the
//! internet reaches. It checks the signature, and passes the event to `inbox.rs`.

use std::{io, time::Duration};

use axum::{
    Router,
    body::to_bytes,
    extract::{Request, State},
    http::StatusCode,
    routing::post,
};
use secrecy::ExposeSecret as _;
use tercet_connect::{Secret, tls::ServerTls};
use tercet_error_chain::chain;
use tercet_service_kit::{
    clock::{Clock as _, SystemClock},
    server::http_listener,
    work::{Board, call_failed, wrote},
};
use tercet_telemetry::metrics::definitions::PAYMENT_WEBHOOKS;
use tokio::{net::TcpListener, time::timeout};
use tokio_util::sync::CancellationToken;

use crate::{
    app::App,
    gateway::{InvalidWebhook, read_webhook},
};

/// The largest events that we read, those of disputes with their evidence, have some 150 KB.
const BODY_BYTES_MAX: usize = 512 * 1024;
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// The receiver of the card processor's webhooks.
#[derive(Debug)]
pub(crate) struct Webhooks {
    pub listener: TcpListener,
    pub tls: Option<ServerTls>,
    /// One or more, separated by commas or white space.
    pub secrets: Secret,
}

impl Webhooks {
    /// Serves until `shutdown`. Nothing is drained: the processor repeats a webhook that got no answer.
    pub(crate) async fn serve(self, app: App, shutdown: CancellationToken) -> io::Result<()> {
        let router = Router::new()
            .route("/webhooks/card-processor", post(handle))
            .with_state((app, self.secrets, Board::current()));
        let serving = axum::serve(http_listener(self.listener, self.tls)?, router)
            .with_graceful_shutdown(shutdown.clone().cancelled_owned());
        let served = shutdown.run_until_cancelled(serving.into_future()).await;
        served.unwrap_or(Ok(()))
    }
}

async fn handle(
    State((app, secrets, board)): State<(App, Secret, Board)>,
    request: Request,
) -> (StatusCode, String) {
    // axum spawns a task for each connection, which does not have the service's board.
    let (result, status, text) = match board.scope(receive(&app, &secrets, request)).await {
        Ok(result) => (result, StatusCode::OK, result.to_owned()),
        Err(rejection) => rejection,
    };
    PAYMENT_WEBHOOKS.add(1, &[("result", result)]);
    (status, text + "\n")
}

/// The result for the metric. A rejection also has a status and a text; it is not logged, as anyone can send one.
async fn receive(
    app: &App,
    secrets: &Secret,
    request: Request,
) -> Result<&'static str, (&'static str, StatusCode, String)> {
    let (head, body) = request.into_parts();
    let body = match timeout(BODY_TIMEOUT, to_bytes(body, BODY_BYTES_MAX)).await {
        Ok(Ok(body)) => body,
        Ok(Err(_)) => {
            let text = format!("the body is incomplete or has more than {BODY_BYTES_MAX} bytes");
            return Err(("invalid_body", StatusCode::PAYLOAD_TOO_LARGE, text));
        }
        Err(_) => {
            let text = "the body did not arrive in time".to_owned();
            return Err(("invalid_body", StatusCode::REQUEST_TIMEOUT, text));
        }
    };
    let signature = head.headers.get("stripe-signature");
    let signature = signature
        .and_then(|header| header.to_str().ok())
        .unwrap_or_default();
    let secrets = secrets.get();
    let now = SystemClock.now();
    let event = read_webhook(signature, &body, secrets.expose_secret(), now).map_err(|error| {
        let result = match error {
            InvalidWebhook::Signature => "invalid_signature",
            InvalidWebhook::Age => "too_old",
            InvalidWebhook::Body => "invalid_body",
        };
        (result, StatusCode::BAD_REQUEST, error.to_string())
    })?;
    let Some(event) = event else {
        return Ok("ignored");
    };
    match app.receive_event(event).await {
        Ok(is_new) => {
            wrote("processor-webhook");
            Ok(if is_new { "accepted" } else { "duplicate" })
        }
        Err(error) => {
            call_failed("processor-webhook", &error);
            tracing::warn!(error = chain(&error), "webhook not stored");
            let text = "the event was not stored; send it again".to_owned();
            Err(("unavailable", StatusCode::SERVICE_UNAVAILABLE, text))
        }
    }
}
