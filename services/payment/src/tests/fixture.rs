//! A payment database, a simulated card processor, and workers between them.

use std::time::Duration;

use secrecy::SecretString;
use serde_json::Value;
use sqlx::{PgPool, Row as _};
use tercet_command_guard::CommandKey;
use tercet_connect::{Invalid, Variables};
use tercet_outbox::Wake;
use tercet_testbed::{eventually, local::free_port, postgres::TestDatabase};
use tokio::task::JoinSet;
use tokio_util::sync::{CancellationToken, DropGuard};
use uuid::Uuid;

pub(crate) use super::shared::{AMOUNT, STEP, Saga, WITHIN};
use super::sim::{Account, Sim};
use crate::{
    app::{Ack, App, Error, OpenPayment, QueueReceiver, RefundPayment, Worker, worker_queue},
    domain::{Currency, Money, PaymentMethod},
    gateway::HttpProcessor,
    startup::MIGRATIONS,
    store::payments::Lease,
};

pub(crate) const TOPIC: &str = "test.payment.events.v1";
pub(crate) const KEY: &str = "sk_test_1";
/// The same for all gateways, so that a test can make a call in place of a worker.
pub(crate) const INSTALLATION: Uuid = Uuid::from_u128(1);
/// Gateway timeout for calls that are answered, even on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);
/// Gateway timeout for cards that hang.
pub(crate) const SHORT_TIMEOUT: Duration = Duration::from_secs(1);
/// Longer than any test. A test ends a lease with [`Fixture::make_due`].
const LEASE: Duration = Duration::from_hours(1);
const RETRY_MAX: Duration = Duration::from_millis(200);

/// One process: the use cases, and a worker that the test runs in single steps or with
/// [`Fixture::run`].
pub(crate) struct Instance {
    pub(crate) app: App,
    pub(crate) worker: Worker<HttpProcessor>,
    queue: QueueReceiver,
}

pub(crate) struct Fixture {
    pub(crate) sim: Sim,
    pub(crate) database: TestDatabase,
    pub(crate) service_pool: PgPool,
    /// Of the instances that are made from now on.
    pub(crate) lease: Duration,
    tasks: JoinSet<()>,
    shutdown: CancellationToken,
    _guard: DropGuard,
}

impl Fixture {
    pub(crate) async fn new() -> Self {
        let database = TestDatabase::migrated("payment", &MIGRATIONS).await;
        let service_pool = database.pool_as("payment_service").await;
        let shutdown = CancellationToken::new();
        Self {
            sim: Sim::start().await,
            service_pool,
            database,
            lease: LEASE,
            tasks: JoinSet::new(),
            _guard: shutdown.clone().drop_guard(),
            shutdown,
        }
    }

    /// With one instance that runs.
    pub(crate) async fn running() -> (Self, App) {
        let mut fixture = Self::new().await;
        let app = fixture.run(fixture.instance("a"));
        (fixture, app)
    }

    pub(crate) async fn running_with_short_timeout() -> (Self, App) {
        let mut fixture = Self::new().await;
        let app = fixture.run(fixture.instance_with_short_timeout("a"));
        (fixture, app)
    }

    pub(crate) fn instance(&self, owner: &str) -> Instance {
        self.instance_at(owner, &self.sim.url())
    }

    pub(crate) fn instance_at(&self, owner: &str, gateway: &str) -> Instance {
        self.instance_with(owner, gateway, TIMEOUT)
    }

    pub(crate) fn instance_with_short_timeout(&self, owner: &str) -> Instance {
        self.instance_with(owner, &self.sim.url(), SHORT_TIMEOUT)
    }

    /// The use cases, without a worker.
    pub(crate) fn app(&self, owner: &str, lease: Duration) -> (App, QueueReceiver) {
        let (sender, queue) = worker_queue();
        let lease = Lease {
            owner: owner.to_owned(),
            length: lease,
        };
        let pool = self.service_pool.clone();
        let app = App::new(pool, Wake::default(), TOPIC.to_owned(), lease, sender);
        (app, queue)
    }

    pub(crate) fn instance_with(&self, owner: &str, gateway: &str, timeout: Duration) -> Instance {
        let (app, queue) = self.app(owner, self.lease);
        let gateway = gateway_with_key(gateway, KEY, timeout).unwrap();
        Instance {
            worker: Worker::new(app.clone(), gateway, RETRY_MAX),
            app,
            queue,
        }
    }

    pub(crate) fn run(&mut self, instance: Instance) -> App {
        let worker = instance.worker.run(instance.queue, self.shutdown.clone());
        self.tasks.spawn(worker);
        instance.app
    }

    /// Stops all running instances, after the payments in progress.
    pub(crate) async fn stop(&mut self) {
        self.shutdown.cancel();
        while let Some(finished) = self.tasks.join_next().await {
            finished.unwrap();
        }
    }

    pub(crate) async fn status(&self, saga: Saga) -> Option<String> {
        sqlx::query_scalar("SELECT status FROM payments WHERE payment_id = $1")
            .bind(saga.payment)
            .fetch_optional(self.database.pool())
            .await
            .unwrap()
    }

    pub(crate) async fn assert_status(&self, saga: Saga, status: &str) {
        assert_eq!(self.status(saga).await.unwrap(), status);
    }

    pub(crate) async fn wait_for(&self, saga: Saga, status: &str) {
        eventually(&format!("payment is {status}"), WITHIN, async || {
            (self.status(saga).await.as_deref() == Some(status)).then_some(())
        })
        .await;
    }

    /// The time limit is for each tenth: it notices a worker that stands still, and no slow machine.
    pub(crate) async fn wait_for_all(&self, sagas: &[Saga], status: &str) {
        let ids: Vec<Uuid> = sagas.iter().map(|it| it.payment).collect();
        for tenths in 1..=10 {
            eventually(&format!("more payments are {status}"), WITHIN, async || {
                let sql = "SELECT FROM payments WHERE payment_id = ANY($1) AND status = $2";
                let found = sqlx::query(sql).bind(&ids).bind(status);
                let found = found.fetch_all(self.database.pool()).await.unwrap();
                (found.len() * 10 >= ids.len() * tenths).then_some(())
            })
            .await;
        }
    }

    /// Waits until the undo of the charge is done, and returns whether that took a refund.
    pub(crate) async fn wait_for_undo(&self, saga: Saga) -> bool {
        eventually("the payment is undone", WITHIN, async || {
            match self.status(saga).await?.as_str() {
                "VOIDED" => Some(false),
                "REFUNDED" => Some(true),
                _ => None,
            }
        })
        .await
    }

    pub(crate) async fn execute(&self, sql: &'static str, saga: Saga) {
        sqlx::query(sql)
            .bind(saga.payment)
            .execute(self.database.pool())
            .await
            .unwrap();
    }

    /// Makes the payment due now, without a lease.
    pub(crate) async fn make_due(&self, saga: Saga) {
        let sql = "UPDATE payments SET next_attempt_at = now(), lease_until = '-infinity'
                    WHERE payment_id = $1";
        self.execute(sql, saga).await;
    }

    /// Lets `instance` claim the payment and advance it as far as possible.
    pub(crate) async fn advance(&self, instance: &Instance, saga: Saga) {
        self.make_due(saga).await;
        instance.worker.advance_due().await.unwrap();
    }

    /// All events of a payment, in the order of their versions.
    pub(crate) async fn events(&self, saga: Saga) -> Vec<PublishedEvent> {
        let rows = sqlx::query(
            "SELECT event_id, aggregate_version, event_type, payload, headers FROM outbox_events
              WHERE aggregate_type = 'payment' AND aggregate_id = $1 ORDER BY aggregate_version",
        )
        .bind(saga.payment.to_string())
        .fetch_all(self.database.pool())
        .await
        .unwrap();
        let events = rows.iter().enumerate().map(|(at, row)| {
            let version: i64 = row.get("aggregate_version");
            assert_eq!(version, i64::try_from(at).unwrap() + 1, "no gap");
            let event_type: String = row.get("event_type");
            PublishedEvent {
                event_id: row.get("event_id"),
                name: event_type
                    .strip_prefix("tercet.events.v1.")
                    .unwrap()
                    .to_owned(),
                payload: row.get("payload"),
                headers: row.get("headers"),
            }
        });
        events.collect()
    }

    pub(crate) async fn event_names(&self, saga: Saga) -> Vec<String> {
        let events = self.events(saga).await.into_iter();
        events.map(|event| event.name).collect()
    }

    /// The processor's records of the payment.
    pub(crate) async fn account(&self, saga: Saga) -> Account {
        self.sim.account(saga.payment).await
    }

    pub(crate) async fn assert_charged_once(&self, saga: Saga) {
        self.account(saga).await.assert_charged_once(saga.payment);
    }

    /// One charge, and one refund of it under the payment's own ID.
    pub(crate) async fn assert_refunded_once(&self, saga: Saga) {
        let key = saga.payment.to_string();
        let account = self.account(saga).await;
        account.assert_refunded_once(saga.payment, &key);
    }

    pub(crate) async fn assert_untouched(&self, saga: Saga) {
        self.account(saga).await.assert_untouched();
    }

    /// What an operator reads about the calls that were not successful.
    pub(crate) async fn details(&self, saga: Saga) -> Vec<String> {
        let found = self.instance("operator").app;
        let calls = found.load_payment(saga.payment.into()).await.unwrap().calls;
        calls.into_iter().filter_map(|call| call.detail).collect()
    }

    /// The logged calls to the processor, for example `CONFIRM SUCCEEDED`.
    pub(crate) async fn calls(&self, saga: Saga) -> Vec<String> {
        sqlx::query_scalar(
            "SELECT operation || ' ' || result FROM gateway_attempts WHERE payment_id = $1 ORDER BY id",
        )
        .bind(saga.payment)
        .fetch_all(self.database.pool())
        .await
        .unwrap()
    }
}

#[derive(Debug)]
pub(crate) struct PublishedEvent {
    pub(crate) event_id: Uuid,
    pub(crate) name: String,
    pub(crate) payload: Value,
    pub(crate) headers: Value,
}

impl Saga {
    pub(crate) fn key(self, direction: &str, epoch: i64) -> CommandKey {
        CommandKey {
            saga_id: self.id,
            step: STEP.to_owned(),
            command_id: format!("{}:{STEP}:{direction}", self.id),
            epoch,
        }
    }

    pub(crate) fn charge(self, card: &str) -> OpenPayment {
        OpenPayment {
            command: self.key("forward", 1),
            payment_id: self.payment.into(),
            order_id: self.order.into(),
            amount: amount(),
            payment_method: PaymentMethod::parse(card).unwrap(),
            reference: None,
            hold: None,
        }
    }

    /// The undo of the charge.
    pub(crate) fn refund(self) -> RefundPayment {
        RefundPayment {
            command: self.key("backward", 1),
            payment_id: self.payment.into(),
            order_id: self.order.into(),
            amount: amount(),
        }
    }

    /// The refund by a saga that cancels the confirmed order: a new saga with each call.
    pub(crate) fn cancel(self) -> RefundPayment {
        let saga_id = Uuid::now_v7();
        RefundPayment {
            command: CommandKey {
                saga_id,
                step: "refund-payment".to_owned(),
                command_id: format!("{saga_id}:refund-payment:forward"),
                epoch: 1,
            },
            ..self.refund()
        }
    }

    pub(crate) async fn send_charge(self, app: &App, card: &str) {
        assert_accepted(app.open_payment(self.charge(card)).await);
    }

    pub(crate) async fn send_refund(self, app: &App) {
        assert_accepted(app.refund_payment(self.refund()).await);
    }

    /// Charges `card`, and waits until the payment is CHARGED.
    pub(crate) async fn charged(self, fixture: &Fixture, app: &App, card: &str) -> Self {
        self.send_charge(app, card).await;
        fixture.wait_for(self, "CHARGED").await;
        self
    }
}

/// The gateway as `startup` builds it.
pub(crate) fn gateway_with_key(
    url: &str,
    key: &str,
    timeout: Duration,
) -> Result<HttpProcessor, Invalid> {
    let key = SecretString::from(key);
    let gateway = HttpProcessor::new(url, &key, timeout, &Variables::default())?;
    Ok(gateway.for_installation(INSTALLATION))
}

pub(crate) fn amount() -> Money {
    eur(AMOUNT)
}

pub(crate) fn eur(minor: i64) -> Money {
    Money::new(minor, Currency::parse("EUR").unwrap()).unwrap()
}

pub(crate) fn assert_accepted(ack: Result<Ack, Error>) {
    assert_eq!(ack.unwrap(), Ack::Accepted);
}

/// A port that refuses connections. It is not bound, because on macOS a connection to a bound port that does not
/// listen times out instead.
pub(crate) struct ClosedPort(u16);

impl ClosedPort {
    pub(crate) fn reserve() -> Self {
        Self(free_port())
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.0)
    }
}
