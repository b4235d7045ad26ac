//! Calls a card processor with Stripe's API, under keys that survive a crash.

use std::time::Duration;

use anyhow::{Context, Error, Result};
use reqwest::{Client, RequestBuilder, Response, StatusCode};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use sqlx::{PgPool, query, query_scalar};
use uuid::Uuid;

use crate::crash::crash_point;

const TIMEOUT: Duration = Duration::from_secs(10);

/// The processor's record of a payment. It succeeds at most once.
#[derive(Deserialize)]
pub struct Intent {
    pub id: String,
    pub status: IntentStatus,
    pub amount_received: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IntentStatus {
    Succeeded,
    #[serde(rename = "requires_payment_method")]
    Declined,
    Canceled,
    #[serde(other)]
    Open,
}

/// One operation on a payment.
#[derive(Clone, Copy)]
pub enum Call {
    Create,
    Confirm,
    Cancel,
    Refund { earlier: usize },
}

impl Call {
    /// It comes from saved data alone, so every repeat has the same key.
    fn key(self, payment: Uuid, round: i32) -> String {
        match self {
            Self::Create => format!("create:{payment}:{round}"),
            Self::Confirm => format!("charge:{payment}:{round}"),
            Self::Cancel => format!("cancel:{payment}:{round}"),
            Self::Refund { earlier: 0 } if round == 0 => payment.to_string(),
            Self::Refund { earlier } => format!("{payment}:{earlier}:{round}"),
        }
    }
}

pub struct Processor {
    http: Client,
    url: String,
    secret: String,
}

impl Processor {
    /// Creates a client of the API at `url`.
    pub fn new(url: String, secret: String) -> Result<Self> {
        let http = Client::builder().timeout(TIMEOUT).no_proxy().build()?;
        Ok(Self { http, url, secret })
    }

    /// Reads the processor's record of a payment.
    pub async fn intent(&self, id: &str) -> Result<Intent> {
        self.get(&format!("payment_intents/{id}")).await
    }

    /// Reads from the processor, which needs no key.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        let request = self.http.get(format!("{}/{path}", self.url));
        Ok(self.send(request).await?.error_for_status()?.json().await?)
    }

    /// Makes a call that changes something, under its idempotency key.
    #[tracing::instrument(skip(self, db, payment, call, form))]
    pub async fn post(
        &self,
        db: &PgPool,
        payment: Uuid,
        call: Call,
        path: &str,
        form: &Value,
    ) -> Result<Value> {
        let read = query_scalar("SELECT round FROM payments WHERE id = $1");
        let round = read.bind(payment).fetch_one(db).await?;
        let key = call.key(payment, round);

        let request = self.http.post(format!("{}/{path}", self.url)).form(form);
        crash_point("processor.calling");
        let response = self.send(request.header("Idempotency-Key", &key)).await?;
        crash_point("processor.answered");

        // A key with a stored error can never succeed, so the retry needs another.
        let status = response.error_for_status_ref().map(drop);
        let is_replayed = response.headers().contains_key("Idempotent-Replayed");
        if is_replayed && status.is_err() {
            let sql = "UPDATE payments SET round = $2 + 1
                        WHERE id = $1 AND round = $2";
            query(sql).bind(payment).bind(round).execute(db).await?;
        }

        let body: Value = response.json().await?;
        status.with_context(|| body["error"]["message"].to_string())?;
        Ok(body)
    }

    async fn send(&self, request: RequestBuilder) -> Result<Response> {
        let request = request.header("Stripe-Version", "2026-08-26.dahlia");
        Ok(request.bearer_auth(&self.secret).send().await?)
    }
}

/// Returns whether the request itself is wrong, as with an unknown card.
pub(super) fn is_invalid_request(error: &Error) -> bool {
    let status = error.downcast_ref().and_then(reqwest::Error::status);
    status == Some(StatusCode::BAD_REQUEST)
}
