//! A simulator in this process, and its client.

use std::{net::SocketAddr, time::Duration};

use reqwest::{Method, StatusCode};
use serde_json::Value;
use tempfile::{TempDir, tempdir};
use tercet_gateway_sim::{Settings, build, settings::WebhookSettings};
use tercet_telemetry::LogFormat;
use tercet_testbed::eventually;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};
use tokio_util::sync::{CancellationToken, DropGuard};

/// How long a test waits for a response that must not come.
const GIVE_UP_AFTER: Duration = Duration::from_millis(300);
/// Time limit for everything else, long enough for a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(1);
/// Delay of the card that captures late.
const LATE: Duration = Duration::from_secs(2);

pub(crate) struct Sim {
    pub(crate) addr: SocketAddr,
    client: reqwest::Client,
    tasks: JoinSet<std::io::Result<()>>,
    shutdown: DropGuard,
    folder: TempDir,
}

pub(crate) struct ApiResponse {
    pub(crate) status: StatusCode,
    pub(crate) replayed: bool,
    pub(crate) body: Value,
}

impl ApiResponse {
    pub(crate) fn text(&self, path: &str) -> &str {
        self.body
            .pointer(path)
            .and_then(Value::as_str)
            .unwrap_or_default()
    }
}

impl Sim {
    pub(crate) async fn start() -> Self {
        Self::start_with(WebhookSettings::default()).await
    }

    /// Confirms an intent with the late card, and posts to `path` before that acts. If the machine is too slow for
    /// this, it starts again. Returns the intent's id and the response.
    pub(crate) async fn during_a_late_confirm(
        path: fn(&str) -> String,
        key: &str,
    ) -> (Self, String, ApiResponse) {
        eventually("a request comes before the capture", TIMEOUT, async || {
            let sim = Self::start().await;
            let id = sim.intent("p1", "pm_sim_confirm_acts_late").await;
            let began = Instant::now();
            sim.post_without_response(&confirm(&id), "charge:p1", &[])
                .await;
            let response = sim.post(&path(&id), key, &[]).await;
            (began.elapsed() < LATE).then_some((sim, id, response))
        })
        .await
    }

    pub(crate) async fn start_with(webhooks: WebhookSettings) -> Self {
        Self::start_in(tempdir().unwrap(), webhooks).await
    }

    async fn start_in(folder: TempDir, webhooks: WebhookSettings) -> Self {
        let settings = Settings {
            addr: "127.0.0.1:0".parse().unwrap(),
            data_dir: folder.path().to_owned(),
            instance_id: "test".to_owned(),
            log_format: LogFormat::default(),
            key_ttl_seconds: 86_400,
            slow_ms: 50,
            late_ms: u32::try_from(LATE.as_millis()).unwrap(),
            pending_ms: 200,
            // Longer than any test waits.
            hang_ms: 3_600_000,
            command: None,
        };
        let application = build(settings).await.unwrap().with_webhooks(webhooks);
        let addr = application.addr();
        let shutdown = CancellationToken::new();
        let mut tasks = JoinSet::new();
        tasks.spawn(application.run(shutdown.clone()));
        Self {
            addr,
            client: reqwest::Client::new(),
            tasks,
            shutdown: shutdown.drop_guard(),
            folder,
        }
    }

    /// Stops this simulator and starts another one with the same data folder.
    pub(crate) async fn restart(self) -> Self {
        let Self {
            mut tasks,
            shutdown,
            client,
            folder,
            ..
        } = self;
        drop((client, shutdown));
        tasks.join_next().await.unwrap().unwrap().unwrap();
        Self::start_in(folder, WebhookSettings::default()).await
    }

    pub(crate) async fn get(&self, path: &str) -> ApiResponse {
        let response = self.request(Method::GET, path, None, &[], TIMEOUT).await;
        response.unwrap()
    }

    pub(crate) async fn post(&self, path: &str, key: &str, form: &[(&str, &str)]) -> ApiResponse {
        let response = self.request(Method::POST, path, Some(key), form, TIMEOUT);
        response.await.unwrap()
    }

    /// Posts as soon as the key is free. A request keeps its key for a moment after its effect is visible.
    pub(crate) async fn repeat(&self, path: &str, key: &str, form: &[(&str, &str)]) -> ApiResponse {
        eventually("the key is free", TIMEOUT, async || {
            Some(self.post(path, key, form).await).filter(|it| it.status != StatusCode::CONFLICT)
        })
        .await
    }

    /// Sends a confirm or refund that gets no response, and gives up some time after it was received.
    pub(crate) async fn post_without_response(&self, path: &str, key: &str, form: &[(&str, &str)]) {
        let calls = if path.ends_with("/refunds") {
            "/intents/0/refund_calls"
        } else {
            "/intents/0/confirm_calls"
        };
        let give_up = async {
            eventually("the request is received", TIMEOUT, async || {
                let records = self.get("/sim/books").await.body;
                (records.pointer(calls)?.as_u64()? > 0).then_some(())
            })
            .await;
            sleep(GIVE_UP_AFTER).await;
        };
        tokio::select! {
            response = self.repeat(path, key, form) => panic!("unexpected response: {}", response.body),
            () = give_up => {}
        }
    }

    async fn request(
        &self,
        method: Method,
        path: &str,
        key: Option<&str>,
        form: &[(&str, &str)],
        timeout: Duration,
    ) -> reqwest::Result<ApiResponse> {
        let url = format!("http://{}{path}", self.addr);
        let mut request = self
            .client
            .request(method.clone(), url)
            .timeout(timeout)
            .bearer_auth("sk_test_1");
        if let Some(key) = key {
            request = request.header("idempotency-key", key);
        }
        if method == Method::POST {
            request = request.form(form);
        }
        let response = request.send().await?;
        Ok(ApiResponse {
            status: response.status(),
            replayed: response.headers().contains_key("idempotent-replayed"),
            body: response.json().await?,
        })
    }

    pub(crate) async fn text(&self, path: &str) -> String {
        let url = format!("http://{}{path}", self.addr);
        let response = self.client.get(url).send().await.unwrap();
        response.error_for_status().unwrap().text().await.unwrap()
    }

    /// Creates an unconfirmed intent of 1,000 cents and returns its id.
    pub(crate) async fn intent(&self, payment: &str, card: &str) -> String {
        self.intent_in("eur", payment, card).await
    }

    /// As [`Sim::intent`], with 1,000 minor units of another currency.
    pub(crate) async fn intent_in(&self, currency: &str, payment: &str, card: &str) -> String {
        let key = format!("create:{payment}");
        let form = [
            ("amount", "1000"),
            ("currency", currency),
            ("payment_method", card),
            ("metadata[payment_id]", payment),
        ];
        let created = self.post("/v1/payment_intents", &key, &form).await;
        assert_eq!(
            created.text("/status"),
            "requires_confirmation",
            "{}",
            created.body
        );
        created.text("/id").to_owned()
    }

    /// Creates and confirms an intent.
    pub(crate) async fn charged(&self, payment: &str, card: &str) -> String {
        let id = self.intent(payment, card).await;
        self.confirmed(id, payment).await
    }

    pub(crate) async fn confirmed(&self, id: String, payment: &str) -> String {
        let confirmed = self
            .post(&confirm(&id), &format!("charge:{payment}"), &[])
            .await;
        assert_eq!(confirmed.text("/status"), "succeeded", "{}", confirmed.body);
        id
    }

    pub(crate) async fn captures(&self) -> u64 {
        self.get("/sim/books").await.body["captures"]
            .as_u64()
            .unwrap()
    }
}

pub(crate) fn confirm(id: &str) -> String {
    format!("/v1/payment_intents/{id}/confirm")
}

pub(crate) fn cancel(id: &str) -> String {
    format!("/v1/payment_intents/{id}/cancel")
}
