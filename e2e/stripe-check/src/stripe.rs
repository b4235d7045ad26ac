//! Single calls to Stripe's API, with their whole answers.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use reqwest::{RequestBuilder, StatusCode, header::HeaderMap};
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;
use tercet_payment_model::API_VERSION;
use tercet_testbed::until;
use tokio::time::sleep;

use crate::Options;

const TIMEOUT: Duration = Duration::from_secs(30);
/// Before a call is repeated.
pub(crate) const PAUSE: Duration = Duration::from_secs(1);

pub(crate) type Form<'a> = &'a [(&'a str, &'a str)];

#[derive(Debug)]
pub(crate) struct Stripe {
    client: reqwest::Client,
    pub(crate) url: String,
    pub(crate) key: SecretString,
}

#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Value,
}

impl Stripe {
    pub(crate) fn new(options: &Options) -> anyhow::Result<Self> {
        let client = tercet_processor::client(&options.gateway, TIMEOUT);
        Ok(Self {
            client: client.context("PAYMENT_GATEWAY_URL")?,
            url: options.gateway.trim_end_matches('/').to_owned(),
            key: options.gateway_key.clone(),
        })
    }

    pub(crate) async fn get(&self, path: &str) -> anyhow::Result<Answer> {
        let url = format!("{}/v1/{path}", self.url);
        self.send(|| self.client.get(&url)).await
    }

    pub(crate) async fn post(&self, path: &str, form: Form<'_>) -> anyhow::Result<Answer> {
        let key = tercet_client::ids::fresh_key();
        self.post_under(&key, path, form).await
    }

    pub(crate) async fn post_under(
        &self,
        key: &str,
        path: &str,
        form: Form<'_>,
    ) -> anyhow::Result<Answer> {
        let url = format!("{}/v1/{path}", self.url);
        let post = || self.client.post(&url).header("idempotency-key", key);
        self.send(|| post().form(form)).await
    }

    /// What the Payment Element yields if a customer enters this test card.
    pub(crate) async fn confirmation_token(&self, card: &str) -> anyhow::Result<String> {
        let form = [("payment_method", card)];
        let token = self.post("test_helpers/confirmation_tokens", &form);
        token.await?.id()
    }

    /// Repeats a call that a rate limit has refused.
    async fn send(&self, request: impl Fn() -> RequestBuilder) -> anyhow::Result<Answer> {
        until("the rate limit admits a call", TIMEOUT, async || {
            let request = request().header("stripe-version", API_VERSION);
            let response = request.bearer_auth(self.key.expose_secret()).send().await?;
            let answer = Answer::read(response).await?;
            if answer.status == StatusCode::TOO_MANY_REQUESTS {
                sleep(PAUSE).await;
                return Ok(None);
            }
            Ok(Some(answer))
        })
        .await
    }
}

impl Answer {
    pub(crate) async fn read(response: reqwest::Response) -> anyhow::Result<Self> {
        let (status, headers) = (response.status(), response.headers().clone());
        let body = response.json().await;
        Ok(Self {
            status,
            headers,
            body: body.with_context(|| format!("HTTP {status} without JSON"))?,
        })
    }

    pub(crate) fn ok(self) -> anyhow::Result<Self> {
        // Stripe's message about a key quotes a part of it.
        let is_about_key = matches!(self.status.as_u16(), 401 | 403);
        ensure!(
            !is_about_key,
            "HTTP {}: the key is wrong, or lacks a permission",
            self.status
        );
        let message = self.text("/error/message");
        ensure!(self.status.is_success(), "HTTP {}: {message}", self.status);
        Ok(self)
    }

    pub(crate) fn id(self) -> anyhow::Result<String> {
        Ok(self.ok()?.text("/id"))
    }

    /// The value at a JSON pointer. Empty if there is none.
    pub(crate) fn text(&self, pointer: &str) -> String {
        match self.body.pointer(pointer) {
            Some(Value::String(text)) => text.clone(),
            None | Some(Value::Null) => String::new(),
            Some(other) => other.to_string(),
        }
    }

    /// Checks the status, and the values at these pointers.
    pub(crate) fn has(&self, status: u16, values: Form<'_>) -> anyhow::Result<()> {
        let (found, code) = (self.status, self.text("/error/code"));
        ensure!(
            found == status,
            "expected HTTP {status}, found {found} {code}"
        );
        for (pointer, expected) in values {
            let found = self.text(pointer);
            ensure!(
                found == *expected,
                "expected {expected:?} at {pointer}, found {found:?}"
            );
        }
        Ok(())
    }
}
