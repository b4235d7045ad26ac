//! A private system whose payment-service uses the given card processor.

use std::{path::PathBuf, time::Duration};

use anyhow::{Context as _, Result, ensure};
use secrecy::ExposeSecret as _;
use serde_json::{Value, json};
use tercet_client::{ids, settings::now};
use tercet_stack::{Broker, Part, Stack, StackOptions, Timings};
use tercet_testbed::{
    local::{LocalPostgres, PostgresOptions, free_port},
    until,
};
use time::format_description::well_known::Rfc3339;
use tokio::process::Command;

use crate::stripe::{Answer, Stripe};

/// It costs 19.00 EUR.
pub(crate) const SKU: &str = "MUG-STONE";
/// Stripe's test cards take their time with a dispute, and with a refund that is pending or fails.
const WITHIN: Duration = Duration::from_mins(5);

#[derive(Debug)]
pub(crate) struct Shop {
    pub(crate) stripe: Stripe,
    /// In RFC 3339. The account's older records are none of this run's business.
    pub(crate) since: String,
    orders_url: String,
    client: reqwest::Client,
    // Dropped before the server of its databases.
    stack: Stack,
    _postgres: LocalPostgres,
}

impl Shop {
    pub(crate) async fn start(stripe: Stripe) -> Result<Self> {
        let since = now().format(&Rfc3339)?;
        let postgres = LocalPostgres::start(PostgresOptions::default()).await?;
        let name = ids::run_name("stripe");
        let directory = std::env::temp_dir().join(format!("tercet-{name}"));
        let address = format!("127.0.0.1:{}", free_port());
        let timings = Timings {
            gateway_timeout: Duration::from_secs(10),
            resolve_after: Duration::from_secs(2),
            ..Timings::default()
        };
        let options = StackOptions::new(postgres.url(), Broker::Embedded, &name, directory)
            .with_timings(timings)
            .with_variable(Part::Order(0), "ORDER_HTTP_ADDR", &address)
            .with_variable(Part::Order(0), "ORDER_CHALLENGE_SECONDS", "10")
            .with_variable(Part::Payment, "PAYMENT_GATEWAY_URL", &stripe.url)
            .with_variable(
                Part::Payment,
                "PAYMENT_GATEWAY_KEY",
                stripe.key.expose_secret(),
            )
            // No webhook reaches this machine.
            .with_variable(Part::Payment, "PAYMENT_EVENT_POLL_MS", "2000");
        Ok(Self {
            stack: Box::pin(Stack::start(options)).await?,
            orders_url: format!("http://{address}/v1/orders"),
            client: tercet_connect::http::clear_text().no_proxy().build()?,
            _postgres: postgres,
            stripe,
            since,
        })
    }

    /// Returns the folder with the logs.
    pub(crate) async fn stop(mut self) -> Result<PathBuf> {
        self.stack.stop_all().await?;
        Ok(self.stack.directory().to_owned())
    }

    /// Orders two units, and returns the order's id.
    pub(crate) async fn place(&self, card: &str, is_present: bool) -> Result<String> {
        let order = json!({
            "customerId": "stripe-check",
            "currency": "EUR",
            "paymentMethod": card,
            "customerPresent": is_present,
            "lines": [{"sku": SKU, "quantity": "2"}],
        });
        Ok(self.post("", &order).await?.text("/order/orderId"))
    }

    /// `path` follows that of the orders. The call is repeated while the service cannot take it.
    pub(crate) async fn post(&self, path: &str, body: &Value) -> Result<Answer> {
        let (url, key) = (format!("{}{path}", self.orders_url), ids::fresh_key());
        let answer = until("order-service answers", WITHIN, async || {
            let request = self.client.post(&url).header("idempotency-key", &key);
            let answer = Answer::read(request.json(body).send().await?).await?;
            Ok(Some(answer)
                .filter(|answer| ![409, 429, 503, 504].contains(&answer.status.as_u16())))
        });
        answer.await?.ok()
    }

    /// Waits until the order has a value at `pointer` that `is_wanted`.
    pub(crate) async fn order_when(
        &self,
        id: &str,
        pointer: &str,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Answer> {
        let read = async || {
            let response = self.client.get(format!("{}/{id}", self.orders_url)).send();
            Answer::read(response.await?).await
        };
        let wanted = until(pointer, WITHIN, async || {
            Ok(Some(read().await?).filter(|order| is_wanted(&order.text(pointer))))
        });
        let wanted = wanted.await;
        let stage = read().await?.text("/order/stage");
        wanted.with_context(|| format!("order {id} stays at {stage:?}"))
    }

    /// Runs the `tercet` beside this program, until it succeeds or `within` has passed.
    pub(crate) async fn tercet(&self, line: &str, within: Duration) -> Result<()> {
        let mut command = Command::new(std::env::current_exe()?.with_file_name("tercet"));
        command
            .args(line.split(' '))
            .envs(self.stack.endpoints())
            .env("TERCET_ORDER_URL", self.stack.url(Part::Order(0)))
            .env("TERCET_PAYMENT_URL", self.stack.url(Part::Payment))
            .env("TERCET_INVENTORY_URL", self.stack.url(Part::Inventory))
            .env("PAYMENT_GATEWAY_URL", &self.stripe.url)
            .env("PAYMENT_GATEWAY_KEY", self.stripe.key.expose_secret())
            .kill_on_drop(true);
        let deadline = tokio::time::Instant::now() + within;
        loop {
            let output = command.output().await.context("cannot run tercet")?;
            if output.status.success() {
                return Ok(());
            }
            let text = [output.stdout, output.stderr].concat();
            let text = String::from_utf8_lossy(&text);
            ensure!(
                tokio::time::Instant::now() < deadline,
                "tercet {line}\n{text}"
            );
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
    }
}
