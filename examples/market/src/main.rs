//! The marketplace's routes. They have no authentication.

mod saga;
mod shop;

use std::{env, sync::Arc};

use axum::{
    Json, Router,
    extract::{Path, State},
    http::StatusCode,
    routing::{post, put},
};
use tercet_sdk::{
    Config, Decided, ErrorKind, Outcome, Result, Running, Service, Uuid, Value, json,
};

use saga::{COOLING_OFF, LABEL, Order, RECEIPT, REVIEW, Sale};

type Sagas = State<Arc<Running>>;
type Response<T> = std::result::Result<T, StatusCode>;

#[tokio::main]
async fn main() -> Result {
    let config = Config::from_env("market")?;
    let _log = config.telemetry()?;
    let (http, url) = (reqwest::Client::new(), setting("PARTNERS_URL")?);
    let service = Service::new(config)
        .state(shop::Partners { http, url })
        .local_participant("shop", shop::service)
        .saga::<Sale>();
    if env::args().any(|argument| argument == "--check-deployment") {
        return match service.check_deployment().await?.gaps.first() {
            Some(gap) => Err(gap.to_string().into()),
            None => Ok(()),
        };
    }
    let sagas = Arc::new(service.start().await?);
    let routes = Router::new()
        .route("/sales/{id}", put(buy).get(show))
        .route("/sales/{id}/{decision}", post(decide))
        .with_state(Arc::clone(&sagas));
    let listener = tokio::net::TcpListener::bind(setting("HTTP_ADDR")?).await?;
    // Requests are served while the sagas stop. One that is cut off is repeated at another replica.
    tokio::select! {
        stopped = sagas.until_signal() => stopped,
        served = axum::serve(listener, routes) => Ok(served?),
    }
}

/// Starts a sale. The buyer chooses its id, and repeats the request until it gets a response.
async fn buy(
    State(sagas): Sagas,
    Path(id): Path<Uuid>,
    Json(order): Json<Order>,
) -> Response<StatusCode> {
    sagas.start_once::<Sale>(id, order).await.map_err(status)?;
    Ok(StatusCode::ACCEPTED)
}

/// Shows where a sale is, and its label as soon as it has one.
async fn show(State(sagas): Sagas, Path(id): Path<Uuid>) -> Response<Json<Value>> {
    let report = sagas.report(id).await.map_err(status)?;
    let (saga, label) = (report.saga, report.results.get(LABEL).map_err(status)?);
    Ok(Json(
        json!({ "status": saga.status, "step": saga.step, "label": label }),
    ))
}

/// Takes the decision of a reviewer or of the buyer. It may arrive twice, or before the sale waits for it.
async fn decide(
    State(sagas): Sagas,
    Path((id, decision)): Path<(Uuid, String)>,
) -> Response<StatusCode> {
    let (wait, outcome) = match decision.as_str() {
        "approve" => (REVIEW, Outcome::Done(())),
        "reject" => (
            REVIEW,
            Outcome::refused("REJECTED", "the review has failed"),
        ),
        "ship-now" => (COOLING_OFF, Outcome::Done(())),
        "withdraw" => (COOLING_OFF, Outcome::refused("WITHDRAWN", "by the buyer")),
        "received" => (RECEIPT, Outcome::Done(())),
        _ => return Err(StatusCode::NOT_FOUND),
    };
    match sagas.decide_step(id, wait, outcome).await.map_err(status)? {
        Decided::TooLate => Err(StatusCode::CONFLICT),
        _ => Ok(StatusCode::ACCEPTED),
    }
}

fn status(error: tercet_sdk::Error) -> StatusCode {
    match error.kind() {
        ErrorKind::Invalid => StatusCode::BAD_REQUEST,
        ErrorKind::NotFound => StatusCode::NOT_FOUND,
        ErrorKind::OtherData => StatusCode::CONFLICT,
        _ => {
            eprintln!("request failed: {error}");
            StatusCode::SERVICE_UNAVAILABLE
        }
    }
}

fn setting(name: &str) -> Result<String> {
    Ok(env::var(name).map_err(|_| format!("{name} must be set"))?)
}
