//! The handlers: one on our own table, and the others at the bank and the courier.

use std::time::{Duration, SystemTime};

use reqwest::{Method, StatusCode, header::RETRY_AFTER};
use serde::Serialize;
use tercet_sdk::{Call, Config, Error, Outcome, Outside, OutsideCall, Result, Service, json, sqlx};

use crate::saga::{AUTHORIZE, CAPTURE, LABEL, Order, PAY_OUT, Payout, RESERVE};

const SECOND: Duration = Duration::from_secs(1);

pub fn service(config: Config) -> Service {
    let bank = Outside::new();
    // The courier takes two calls per second, and two replicas run.
    let courier = Outside::new().rate(1, SECOND);
    Service::new(config)
        .migration("CREATE TABLE reservations (item text PRIMARY KEY, sale_id uuid NOT NULL)")
        .handle(RESERVE, reserve)
        .handle_undo(RESERVE, release)
        .handle_outside(AUTHORIZE, &bank, authorize)
        .handle_outside_undo(AUTHORIZE, &bank, void)
        .handle_outside(LABEL, &courier, label)
        .handle_outside_undo(LABEL, &courier, cancel_label)
        .handle_outside(CAPTURE, &bank, capture)
        .handle_outside(PAY_OUT, &bank, pay_out)
}

async fn reserve(call: Call<'_>, order: Order) -> Result<Outcome> {
    let reserved = sqlx::query("INSERT INTO reservations VALUES ($1, $2) ON CONFLICT DO NOTHING")
        .bind(order.item)
        .bind(call.subject_id)
        .execute(call.db)
        .await?;
    Ok(match reserved.rows_affected() {
        0 => Outcome::refused("SOLD", "another buyer has the item"),
        _ => Outcome::Done(()),
    })
}

async fn release(call: Call<'_>, order: Order) -> Result {
    let delete = sqlx::query("DELETE FROM reservations WHERE item = $1");
    delete.bind(order.item).execute(call.db).await?;
    Ok(())
}

async fn authorize(call: OutsideCall, order: Order) -> Result<Outcome<String>> {
    send(&call, Method::PUT, "holds", order.cents)
        .await
        .map(Outcome::Done)
}

async fn void(call: OutsideCall, _: Order) -> Result {
    send(&call, Method::DELETE, "holds", ()).await.map(drop)
}

async fn label(call: OutsideCall, order: Order) -> Result<Outcome<String>> {
    send(&call, Method::PUT, "labels", order.item)
        .await
        .map(Outcome::Done)
}

async fn cancel_label(call: OutsideCall, _: Order) -> Result {
    send(&call, Method::DELETE, "labels", ()).await.map(drop)
}

async fn capture(call: OutsideCall, hold: String) -> Result<Outcome> {
    send(&call, Method::PUT, "captures", hold).await?;
    Ok(Outcome::Done(()))
}

async fn pay_out(call: OutsideCall, payout: Payout) -> Result<Outcome> {
    send(&call, Method::PUT, "payouts", payout).await?;
    Ok(Outcome::Done(()))
}

/// The API of the bank and the courier. A repeated key gets its first result, and a deleted key stays used.
#[derive(Clone)]
pub struct Partners {
    pub http: reqwest::Client,
    pub url: String,
}

/// Calls a partner under the step's idempotency key, and returns the id of what it has created.
async fn send(
    call: &OutsideCall,
    method: Method,
    path: &str,
    what: impl Serialize,
) -> Result<String> {
    let Partners { http, url } = call.state()?;
    let request = http.request(method, format!("{url}/{path}/{}", call.id));
    let body = json!({ "sale": call.subject_id, "what": what });
    let response = request.json(&body).send().await?;
    if response.status() == StatusCode::TOO_MANY_REQUESTS {
        let header = response.headers().get(RETRY_AFTER);
        let pause = header.and_then(|value| pause(value.to_str().ok()?));
        return Err(Error::retry_after(pause.unwrap_or(SECOND)));
    }
    Ok(response.error_for_status()?.text().await?)
}

/// Reads `Retry-After`, which has seconds or a date.
fn pause(retry_after: &str) -> Option<Duration> {
    let until_date = || {
        httpdate::parse_http_date(retry_after)
            .ok()?
            .duration_since(SystemTime::now())
            .ok()
    };
    retry_after
        .parse()
        .ok()
        .map(Duration::from_secs)
        .or_else(until_date)
}
