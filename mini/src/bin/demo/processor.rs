//! Just enough of a card processor for the demo. It has no faults, and no keys.

use std::{collections::HashMap, sync::Arc};

use anyhow::Result;
use axum::extract::{Form, Path, Query, State};
use axum::routing::{get, post};
use axum::{Json, Router, http::StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{net::TcpListener, sync::Mutex};
use uuid::Uuid;

pub const DECLINED_CARD: &str = "pm_card_chargeDeclined";

const OPEN: &str = "requires_confirmation";

type Intents = State<Arc<Mutex<HashMap<Uuid, Value>>>>;
type Answer = Result<Json<Value>, StatusCode>;

#[derive(Deserialize)]
struct NewIntent {
    amount: i64,
    payment_method: String,
}

#[derive(Deserialize)]
struct OfIntent {
    payment_intent: Uuid,
}

/// Returns its URL.
pub async fn start() -> Result<String> {
    let routes = Router::new()
        .route("/payment_intents", post(create))
        .route("/payment_intents/{id}", get(read))
        .route("/payment_intents/{id}/{action}", post(decide))
        .route("/refunds", post(refund).get(list_refunds))
        .with_state(Arc::default());

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(axum::serve(listener, routes).into_future());
    Ok(url)
}

async fn create(intents: Intents, Form(new): Form<NewIntent>) -> Json<Value> {
    let id = Uuid::now_v7();
    let intent = json!({
        "id": id,
        "status": OPEN,
        "card": new.payment_method,
        "amount_received": new.amount,
        "refunds": [],
    });
    intents.lock().await.insert(id, intent.clone());
    Json(intent)
}

async fn read(intents: Intents, Path(id): Path<Uuid>) -> Answer {
    intents.lock().await.get(&id).cloned().map(Json).ok_or(StatusCode::NOT_FOUND)
}

async fn decide(
    intents: Intents,
    Path((id, action)): Path<(Uuid, String)>,
) -> Answer {
    let mut intents = intents.lock().await;
    let intent = intents.get_mut(&id).ok_or(StatusCode::NOT_FOUND)?;

    intent["status"] = match action.as_str() {
        "cancel" if intent["status"] != "succeeded" => json!("canceled"),
        "confirm" if intent["status"] != OPEN => intent["status"].take(),
        "confirm" if intent["card"] != DECLINED_CARD => json!("succeeded"),
        "confirm" => json!("requires_payment_method"),
        _ => return Err(StatusCode::BAD_REQUEST),
    };
    Ok(Json(intent.clone()))
}

async fn refund(intents: Intents, Form(of): Form<OfIntent>) -> Answer {
    let mut intents = intents.lock().await;
    let intent =
        intents.get_mut(&of.payment_intent).ok_or(StatusCode::NOT_FOUND)?;

    let refund =
        json!({ "status": "succeeded", "amount": intent["amount_received"] });
    intent["refunds"] = json!([refund]);
    Ok(Json(refund))
}

async fn list_refunds(intents: Intents, Query(of): Query<OfIntent>) -> Answer {
    let intent = read(intents, Path(of.payment_intent)).await?;
    Ok(Json(json!({ "data": intent["refunds"] })))
}
