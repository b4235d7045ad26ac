//! A signup creates a contact at a third party, waits for an approval, gets a workspace, and sends mails.

mod office;
mod saga;
mod v1;

use std::{env, sync::Arc, time::Duration};

use axum::{
    Router,
    extract::{Path, Query, State},
    http::{HeaderMap, StatusCode},
    routing::post,
};
use serde::Deserialize;
use tercet_sdk::{Config, Decided, Error, ErrorKind, Outcome, Outside, Result, Running};
use tercet_sdk::{Service, Status, Uuid};

use office::Crm;
use saga::{ASK, Onboarding, Signup};

struct App {
    signups: Running,
    office: Running,
}

#[derive(Deserialize)]
struct Options {
    company: Option<String>,
}

type Response<T> = std::result::Result<T, (StatusCode, String)>;

fn failed(error: &Error) -> (StatusCode, String) {
    let status = match error.kind() {
        ErrorKind::Invalid => StatusCode::BAD_REQUEST,
        ErrorKind::NotFound => StatusCode::NOT_FOUND,
        ErrorKind::OtherData | ErrorKind::SubjectBusy => StatusCode::CONFLICT,
        ErrorKind::Overloaded | ErrorKind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    };
    (status, error.to_string())
}

/// Starts the saga of a signup. Its subject is made from the client's idempotency key, or else from the email address,
/// so a repeated request sends no second mail.
async fn sign_up(
    State(app): State<Arc<App>>,
    Query(Options { company }): Query<Options>,
    headers: HeaderMap,
    email: String,
) -> Response<String> {
    let key = headers.get("idempotency-key").filter(|key| !key.is_empty());
    let key = key.map_or(email.as_bytes(), |key| key.as_bytes());
    let id = Uuid::new_v5(&Uuid::NAMESPACE_URL, key);
    let (signups, signup) = (&app.signups, Signup { email, company });
    let started = match signups.start_once::<Onboarding>(id, signup.clone()).await {
        // It may repeat a request to version 1, whose data is no struct.
        Err(error) if error.kind() == ErrorKind::OtherData => {
            signups.start_once::<v1::Onboarding>(id, signup.email).await
        }
        started => started,
    };
    Ok(started.map_err(|error| failed(&error))?.saga_id.to_string())
}

/// Approves or rejects a signup. The webhook may arrive twice, or before the saga has asked for the approval.
async fn webhook(
    State(app): State<Arc<App>>,
    Path((id, verdict)): Path<(Uuid, String)>,
) -> Response<StatusCode> {
    let outcome = match &*verdict {
        "approve" => Outcome::Done(()),
        "reject" => Outcome::refused("REJECTED", "the signup was rejected"),
        _ => return Err((StatusCode::BAD_REQUEST, "use approve or reject".into())),
    };
    let saga = app.signups.saga(id).await.map_err(|error| failed(&error))?;
    let decided = match saga.definition_version {
        1 => v1::decide(&app.office, saga.saga_id, outcome).await,
        _ => {
            app.office
                .decide_saga_step(saga.saga_id, ASK, outcome)
                .await
        }
    };
    match decided.map_err(|error| failed(&error))? {
        Decided::Applied => Ok(StatusCode::OK),
        Decided::Kept if saga.status() == Status::Running => Ok(StatusCode::ACCEPTED),
        _ => Err((StatusCode::CONFLICT, "it does not wait".into())),
    }
}

/// Fails if this program could not continue the live sagas. It only reads their database.
async fn check(signups: Service, crm: &Crm) -> Result {
    // The office is deployed with this program. As a local participant, its handlers are checked too.
    let whole = signups.local_participant("office", |config| office::service(config, crm));
    let gaps = whole.check_deployment().await?.gaps;
    if gaps.is_empty() {
        return Ok(());
    }
    let lines: Vec<_> = gaps.iter().map(ToString::to_string).collect();
    Err(lines.join("\n").into())
}

#[expect(clippy::disallowed_methods, reason = "a program's own settings")]
fn setting(name: &str) -> Result<String> {
    Ok(env::var(name).map_err(|_| format!("{name} must be set"))?)
}

#[tokio::main]
async fn main() -> Result {
    let config = Config::from_env("signups")?;
    let _log = config.telemetry()?;
    let crm = Crm {
        url: setting("CRM_URL")?,
        client: reqwest::Client::new(),
        calls: Outside::new().timeout(Duration::from_secs(setting("CRM_TIMEOUT")?.parse()?)),
    };
    let signups = Service::new(config)
        .participant("workspaces", setting("WORKSPACES_URL")?)
        .saga::<v1::Onboarding>()
        .saga::<Onboarding>();
    if env::args().any(|argument| argument == "--check") {
        return check(signups, &crm).await;
    }

    let office = office::service(Config::from_env("office")?, &crm);
    let office = office.start().await?;
    let signups = signups.participant("office", office.url()).start().await?;
    let app = Arc::new(App { signups, office });
    let routes = Router::new()
        .route("/signups", post(sign_up))
        .route("/signups/{id}/{verdict}", post(webhook))
        .with_state(Arc::clone(&app));
    let listener = tokio::net::TcpListener::bind(setting("HTTP_ADDR")?).await?;
    // Requests are served while the sagas stop. The office stops last, because they call it.
    tokio::select! {
        stopped = app.signups.until_signal() => stopped?,
        served = axum::serve(listener, routes) => served?,
    }
    app.office.shut_down().await
}
