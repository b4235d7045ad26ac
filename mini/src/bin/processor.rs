//! Just enough of a card processor with Stripe's API.
//!
//! Unlike Stripe, it pays every refund that has a new idempotency key, so that a
//! double refund would show.

use std::io::{BufRead, BufReader, Write};
use std::{collections::BTreeMap, env, fs::File, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use axum::extract::{Form, Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use mini::{service, shutdown, trace};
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

type Shared = State<Arc<Mutex<Records>>>;
type Failure = (StatusCode, Json<Value>);
type Answer = Result<Json<Value>, Failure>;

#[derive(Clone, Serialize, Deserialize)]
struct Intent {
    id: String,
    status: String,
    card: String,
    amount: i64,
    amount_received: i64,
    refunds: Vec<Refund>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Refund {
    key: String,
    status: String,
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

#[derive(Default)]
struct Records {
    intents: BTreeMap<String, Intent>,
    /// It has a line of JSON for each change, so that a restart forgets no charge.
    file: Option<File>,
}

impl Records {
    fn open() -> Result<Self> {
        let mut records = Self::default();
        let Ok(path) = env::var("RECORDS_FILE") else { return Ok(records) };
        let file = File::options().create(true).read(true).append(true).open(&path);
        let file =
            file.with_context(|| format!("cannot open RECORDS_FILE {path}"))?;

        for line in BufReader::new(&file).lines() {
            let intent: Intent =
                serde_json::from_str(&line?).context(path.clone())?;
            records.intents.insert(intent.id.clone(), intent);
        }
        records.file = Some(file);
        Ok(records)
    }

    fn get(&self, id: &str) -> Result<Intent, Failure> {
        let missing = || failure(StatusCode::NOT_FOUND, "there is no such intent");
        self.intents.get(id).cloned().ok_or_else(missing)
    }

    fn save(&mut self, intent: Intent) -> Answer {
        let json = json!(intent);
        if let Some(file) = &mut self.file
            && let Err(error) = file.write_all(format!("{json}\n").as_bytes())
        {
            return Err(failure(
                StatusCode::SERVICE_UNAVAILABLE,
                &error.to_string(),
            ));
        }
        self.intents.insert(intent.id.clone(), intent);
        Ok(Json(json))
    }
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
        .with_state(Arc::new(Mutex::new(Records::open()?)));

    let listener = service::listen("127.0.0.1:7100".to_owned()).await?;
    let server = axum::serve(listener, routes);
    Ok(server.with_graceful_shutdown(shutdown::requested()).await?)
}

async fn create(
    records: Shared,
    headers: HeaderMap,
    Form(NewIntent { amount, payment_method: card }): Form<NewIntent>,
) -> Answer {
    if ![VISA, DECLINED, SLOW].contains(&card.as_str()) {
        let message = format!("the cards are {VISA}, {DECLINED} and {SLOW}");
        return Err(failure(StatusCode::BAD_REQUEST, &message));
    }

    // The id follows from the key, so a repeated call finds the same intent.
    let id = format!("pi_{}", key(&headers)?);
    let mut records = records.lock().await;
    let intent = records.get(&id).unwrap_or(Intent {
        id,
        status: OPEN.to_owned(),
        card,
        amount,
        amount_received: 0,
        refunds: Vec::new(),
    });
    records.save(intent)
}

async fn list(records: Shared) -> Json<Value> {
    let records = records.lock().await;
    Json(json!({ "data": records.intents.values().collect::<Vec<_>>() }))
}

async fn read(records: Shared, Path(id): Path<String>) -> Answer {
    Ok(Json(json!(records.lock().await.get(&id)?)))
}

async fn confirm(records: Shared, Path(id): Path<String>) -> Answer {
    let mut records = records.lock().await;
    let mut intent = records.get(&id)?;
    let is_slow = intent.status == OPEN && intent.card == SLOW;

    if intent.status == OPEN && intent.card == DECLINED {
        intent.status = "requires_payment_method".into();
        info!(intent = id, "card declined");
    } else if intent.status == OPEN {
        (intent.status, intent.amount_received) = (SUCCEEDED.into(), intent.amount);
        info!(intent = id, cents = intent.amount, "card charged");
    }

    let answer = records.save(intent);
    drop(records);
    if is_slow {
        sleep(DELAY).await;
    }
    answer
}

async fn cancel(records: Shared, Path(id): Path<String>) -> Answer {
    let mut records = records.lock().await;
    let intent = records.get(&id)?;
    if intent.status == SUCCEEDED {
        return Err(failure(StatusCode::BAD_REQUEST, "the card is charged"));
    }
    records.save(Intent { status: "canceled".into(), ..intent })
}

async fn refund(
    records: Shared,
    headers: HeaderMap,
    Form(of): Form<OfIntent>,
) -> Answer {
    let mut records = records.lock().await;
    let mut intent = records.get(&of.payment_intent)?;

    let (key, amount) = (key(&headers)?, intent.amount_received);
    let refund = Refund { key, status: SUCCEEDED.into(), amount };
    if !intent.refunds.contains(&refund) {
        info!(key = refund.key, cents = amount, "card refunded");
        intent.refunds.push(refund.clone());
    }
    records.save(intent).map(|_| Json(json!(refund)))
}

async fn list_refunds(records: Shared, Query(of): Query<OfIntent>) -> Answer {
    let intent = records.lock().await.get(&of.payment_intent)?;
    Ok(Json(json!({ "data": intent.refunds })))
}

fn key(headers: &HeaderMap) -> Result<String, Failure> {
    let key = headers.get("Idempotency-Key").and_then(|value| value.to_str().ok());
    let missing = || failure(StatusCode::BAD_REQUEST, "set Idempotency-Key");
    key.map(str::to_owned).ok_or_else(missing)
}

fn failure(status: StatusCode, message: &str) -> Failure {
    (status, Json(json!({ "error": { "message": message } })))
}
