//! Just enough of a card processor with Stripe's API, with its records in memory.
//!
//! Unlike Stripe, it pays every refund that has a new idempotency key, so that a
//! double refund would show.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use anyhow::Result;
use axum::extract::{Form, Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use listings::{service, shutdown, trace};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::{sync::Mutex, time::sleep};
use tracing::info;

const VISA: &str = "pm_card_visa";
const DECLINED: &str = "pm_card_chargeDeclined";
/// This card is charged immediately, but the answer comes late.
const SLOW: &str = "pm_card_slow";
const DELAY: Duration = Duration::from_secs(6);

const OPEN: &str = "requires_confirmation";
const SUCCEEDED: &str = "succeeded";

type Intents = State<Arc<Mutex<BTreeMap<String, Intent>>>>;
type Failure = (StatusCode, Json<Value>);
type Answer = Result<Json<Value>, Failure>;

#[derive(Serialize)]
struct Intent {
    id: String,
    status: &'static str,
    card: String,
    amount: i64,
    amount_received: i64,
    refunds: Vec<Refund>,
}

#[derive(Serialize, PartialEq)]
struct Refund {
    key: String,
    status: &'static str,
    amount: i64,
}

#[derive(Deserialize)]
struct NewIntent {
    amount: i64,
    payment_method: String,
}

#[derive(Deserialize)]
struct OfIntent {
    payment_intent: String,
}

#[tokio::main]
async fn main() -> Result<()> {
    trace::init("processor")?;
    shutdown::on_signal()?;
    let routes = Router::new()
        .route("/payment_intents", post(create).get(list))
        .route("/payment_intents/{id}", get(read))
        .route("/payment_intents/{id}/confirm", post(confirm))
        .route("/payment_intents/{id}/cancel", post(cancel))
        .route("/refunds", post(refund).get(list_refunds))
        .with_state(Arc::default());

    let listener = service::listen("127.0.0.1:7100".to_owned()).await?;
    let server = axum::serve(listener, routes);
    Ok(server.with_graceful_shutdown(shutdown::requested()).await?)
}

async fn create(
    intents: Intents,
    headers: HeaderMap,
    Form(NewIntent { amount, payment_method: card }): Form<NewIntent>,
) -> Answer {
    if ![VISA, DECLINED, SLOW].contains(&card.as_str()) {
        let message = format!("the cards are {VISA}, {DECLINED} and {SLOW}");
        return Err(failure(StatusCode::BAD_REQUEST, &message));
    }

    // The id follows from the key, so a repeated call finds the same intent.
    let id = format!("pi_{}", key(&headers)?);
    let mut intents = intents.lock().await;
    let intent = intents.entry(id.clone()).or_insert(Intent {
        id,
        status: OPEN,
        card,
        amount,
        amount_received: 0,
        refunds: Vec::new(),
    });
    Ok(Json(json!(intent)))
}

async fn list(intents: Intents) -> Json<Value> {
    Json(json!({ "data": intents.lock().await.values().collect::<Vec<_>>() }))
}

async fn read(intents: Intents, Path(id): Path<String>) -> Answer {
    Ok(Json(json!(intents.lock().await.get(&id).ok_or_else(not_found)?)))
}

async fn confirm(intents: Intents, Path(id): Path<String>) -> Answer {
    let mut intents = intents.lock().await;
    let intent = intents.get_mut(&id).ok_or_else(not_found)?;
    let is_slow = intent.status == OPEN && intent.card == SLOW;

    if intent.status == OPEN && intent.card == DECLINED {
        intent.status = "requires_payment_method";
        info!(intent = id, "card declined");
    } else if intent.status == OPEN {
        (intent.status, intent.amount_received) = (SUCCEEDED, intent.amount);
        info!(intent = id, cents = intent.amount, "card charged");
    }

    let answer = Json(json!(intent));
    drop(intents);
    if is_slow {
        sleep(DELAY).await;
    }
    Ok(answer)
}

async fn cancel(intents: Intents, Path(id): Path<String>) -> Answer {
    let mut intents = intents.lock().await;
    let intent = intents.get_mut(&id).ok_or_else(not_found)?;
    if intent.status == SUCCEEDED {
        return Err(failure(StatusCode::BAD_REQUEST, "the card is charged"));
    }
    intent.status = "canceled";
    Ok(Json(json!(intent)))
}

async fn refund(
    intents: Intents,
    headers: HeaderMap,
    Form(of): Form<OfIntent>,
) -> Answer {
    let mut intents = intents.lock().await;
    let intent = intents.get_mut(&of.payment_intent).ok_or_else(not_found)?;

    let (key, amount) = (key(&headers)?, intent.amount_received);
    let refund = Refund { key, status: SUCCEEDED, amount };
    let answer = Json(json!(refund));
    if !intent.refunds.contains(&refund) {
        info!(key = refund.key, cents = amount, "card refunded");
        intent.refunds.push(refund);
    }
    Ok(answer)
}

async fn list_refunds(intents: Intents, Query(of): Query<OfIntent>) -> Answer {
    let intent = read(intents, Path(of.payment_intent)).await?;
    Ok(Json(json!({ "data": intent["refunds"] })))
}

fn key(headers: &HeaderMap) -> Result<String, Failure> {
    let key = headers.get("Idempotency-Key").and_then(|value| value.to_str().ok());
    let missing = || failure(StatusCode::BAD_REQUEST, "set Idempotency-Key");
    key.map(str::to_owned).ok_or_else(missing)
}

fn not_found() -> Failure {
    failure(StatusCode::NOT_FOUND, "there is no such intent")
}

fn failure(status: StatusCode, message: &str) -> Failure {
    (status, Json(json!({ "error": { "message": message } })))
}
