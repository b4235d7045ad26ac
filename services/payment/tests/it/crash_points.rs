//! The service as a process that is killed at a crash point and restarted.

use std::{net::SocketAddr, path::PathBuf, process::ExitCode};

use tercet_contracts::{
    payment::v1::{
        GetPaymentRequest, RefundPartRequest, payment::State,
        payment_service_client::PaymentServiceClient, refund,
    },
    saga::v1::command_ack,
};
use tercet_payment::MIGRATIONS;
use tercet_service_kit::{admin_http::healthcheck, client};
use tercet_testbed::{
    eventually, kafka,
    local::free_port,
    postgres::TestDatabase,
    process::{Process, ProcessOptions, Ready},
};
use tonic::transport::Channel;
use uuid::Uuid;

use crate::shared::{Saga, WITHIN, rpc, sim::Sim};

struct Service {
    process: Process,
    admin: SocketAddr,
    client: PaymentServiceClient<Channel>,
    sim: Sim,
    database: TestDatabase,
    topic: String,
    _folder: tempfile::TempDir,
}

fn free_address() -> SocketAddr {
    ([127, 0, 0, 1], free_port()).into()
}

impl Service {
    async fn start(crash_at: Option<&str>) -> Self {
        let database = TestDatabase::migrated("payment", &MIGRATIONS).await;
        let prefix = kafka::unique("payment");
        let topic = format!("{prefix}.payment.events.v1");
        kafka::create_topic(&topic, 3).await;
        let sim = Sim::start().await;
        let folder = tempfile::tempdir().unwrap();
        let (grpc, admin) = (free_address(), free_address());
        let mut variables = vec![
            ("PAYMENT_GRPC_ADDR", grpc.to_string()),
            ("PAYMENT_ADMIN_ADDR", admin.to_string()),
            (
                "PAYMENT_DATABASE_URL",
                database.url_with_long_timeouts("payment_service"),
            ),
            ("PAYMENT_MIGRATE", "off".to_owned()),
            ("KAFKA_BROKERS", kafka::brokers()),
            ("TOPIC_PREFIX", prefix.clone()),
            ("INSTANCE_ID", prefix),
            ("PAYMENT_GATEWAY_URL", sim.url()),
            // Longer than any call takes here.
            ("PAYMENT_GATEWAY_TIMEOUT_MS", "10000".to_owned()),
            ("PAYMENT_RESOLVE_AFTER_MS", "500".to_owned()),
        ];
        variables.extend(crash_at.map(|point| ("TERCET_CRASH_AT", point.to_owned())));
        let mut process = Process::start(ProcessOptions {
            name: "payment-service".to_owned(),
            program: PathBuf::from(env!("CARGO_BIN_EXE_payment-service")),
            arguments: Vec::new(),
            variables: variables
                .into_iter()
                .map(|(name, value)| (name.to_owned(), value))
                .collect(),
            log: folder.path().join("payment.log"),
            ready: Ready::Http {
                address: admin,
                path: "/readyz".to_owned(),
            },
        })
        .unwrap();
        process.wait_ready(WITHIN).await.unwrap();
        let channel = client::channel(&format!("http://{grpc}")).unwrap();
        Self {
            process,
            admin,
            client: PaymentServiceClient::new(channel),
            sim,
            database,
            topic,
            _folder: folder,
        }
    }

    /// Waits for the crash, and restarts the service without a crash point.
    async fn restart_after_crash(&mut self) {
        let status = self.process.wait_for_exit_within(WITHIN).await.unwrap();
        assert!(!status.success());
        self.process.remove_variable("TERCET_CRASH_AT");
        self.process.restart().await.unwrap();
        self.process.wait_ready(WITHIN).await.unwrap();
    }

    async fn wait_for(&mut self, saga: Saga, state: State) {
        let client = self.client.clone();
        eventually(&format!("{state:?}"), WITHIN, async || {
            let request = GetPaymentRequest {
                payment_id: saga.payment.to_string(),
            };
            let call = async || client.clone().get_payment(request.clone()).await;
            let payment = rpc::answered(call).await.unwrap().payment.unwrap();
            (payment.state() == state).then_some(())
        })
        .await;
    }

    async fn charge(&mut self, saga: Saga, card: &str) -> Option<command_ack::State> {
        let request = client::request(rpc::charge(saga, card), WITHIN);
        let answer = self.client.charge_payment(request).await;
        Some(answer.ok()?.into_inner().ack?.state())
    }

    async fn refund(&mut self, saga: Saga) -> Option<command_ack::State> {
        let request = client::request(rpc::refund(saga), WITHIN);
        let answer = self.client.refund_payment(request).await;
        Some(answer.ok()?.into_inner().ack?.state())
    }

    /// The names of the payment's events on the topic, each event once.
    async fn published(&self, saga: Saga, count: usize) -> Vec<String> {
        eventually("the events are published", WITHIN, async || {
            let mut seen = std::collections::BTreeMap::new();
            for record in kafka::read_all(&self.topic).await {
                if record.key.as_deref() == Some(&saga.payment.to_string()) {
                    let version: i64 = record.headers["ce_aggregateversion"].parse().unwrap();
                    let name = record.headers["ce_type"].clone();
                    assert_eq!(record.headers["ce_sagaid"], saga.id.to_string());
                    if let Some(before) =
                        seen.insert(version, (record.headers["ce_id"].clone(), name))
                    {
                        assert_eq!(before.0, record.headers["ce_id"]);
                    }
                }
            }
            (seen.len() >= count).then(|| {
                let names = seen.into_values().map(|(_, name)| name);
                names
                    .map(|name| name.replace("tercet.events.v1.", ""))
                    .collect()
            })
        })
        .await
    }
}

async fn charge_with_crash_at(point: &str) {
    let mut service = Service::start(Some(point)).await;
    let saga = Saga::new();
    service.charge(saga, "pm_card_visa").await;
    service.restart_after_crash().await;
    service.wait_for(saga, State::Charged).await;
    let account = service.sim.account(saga.payment).await;
    account.assert_charged_once(saga.payment);
    assert_eq!(service.published(saga, 1).await, ["PaymentCharged"]);
    let again = service.charge(saga, "pm_card_visa").await;
    assert_eq!(again, Some(command_ack::State::Decided));
}

#[tokio::test]
async fn charge_survives_a_crash_after_it_was_accepted() {
    charge_with_crash_at("payment.charge.after").await;
}

#[tokio::test]
async fn charge_survives_a_crash_after_the_capture() {
    charge_with_crash_at("gateway.confirm.after").await;
}

#[tokio::test]
async fn charge_survives_a_crash_after_it_was_saved() {
    charge_with_crash_at("payment.mark.after").await;
}

async fn refund_with_crash_at(point: &str) {
    let mut service = Service::start(Some(point)).await;
    let saga = Saga::new();
    service.charge(saga, "pm_card_visa").await;
    service.wait_for(saga, State::Charged).await;
    service.refund(saga).await;
    service.restart_after_crash().await;
    service.wait_for(saga, State::Refunded).await;
    let account = service.sim.account(saga.payment).await;
    account.assert_refunded_once(saga.payment, &saga.payment.to_string());
    assert_eq!(account.refunds.len(), 1);
    let published = service.published(saga, 2).await;
    assert_eq!(published, ["PaymentCharged", "PaymentRefunded"]);
    let again = service.refund(saga).await;
    assert_eq!(again, Some(command_ack::State::Decided));
}

#[tokio::test]
async fn refund_survives_a_crash_after_the_processor_refunded() {
    refund_with_crash_at("gateway.refund.after").await;
}

#[tokio::test]
async fn refund_survives_a_crash_after_it_was_accepted() {
    refund_with_crash_at("payment.refund.after").await;
}

#[tokio::test]
async fn refund_survives_a_crash_after_it_was_saved() {
    refund_with_crash_at("payment.mark_refund.after").await;
}

/// An operator's refund, repeated under its ID.
async fn partial_refund_with_crash_at(point: &str) {
    let mut service = Service::start(Some(point)).await;
    let saga = Saga::new();
    service.charge(saga, "pm_card_visa").await;
    service.wait_for(saga, State::Charged).await;
    let part = RefundPartRequest {
        beyond_debt: false,
        refund_id: Uuid::now_v7().to_string(),
        payment_id: saga.payment.to_string(),
        amount_minor: 680,
        currency: "EUR".into(),
        actor: "ada".into(),
        reason: "a broken cup".into(),
    };
    let _may_fail = service.client.refund_part(part.clone()).await;
    service.restart_after_crash().await;
    let client = service.client.clone();
    eventually("the refund has succeeded", WITHIN, async || {
        let answer = client.clone().refund_part(part.clone()).await.ok()?;
        let refund = answer.into_inner().refund?;
        (refund.state() == refund::State::Succeeded).then_some(())
    })
    .await;
    service.wait_for(saga, State::Charged).await;
    let account = service.sim.account(saga.payment).await;
    assert_eq!(account.refunds.len(), 1, "{account:?}");
    let key = format!("refund:{}", part.refund_id);
    assert_eq!(account.refunds[0]["idempotency_key"], *key);
}

#[tokio::test]
async fn partial_refund_survives_a_crash_after_it_was_accepted() {
    partial_refund_with_crash_at("payment.refund_part.after").await;
}

#[tokio::test]
async fn partial_refund_survives_a_crash_after_the_processor_refunded() {
    partial_refund_with_crash_at("gateway.refund.after").await;
}

#[tokio::test]
async fn graceful_shutdown_finishes_and_publishes_charges_in_progress() {
    let mut service = Service::start(None).await;
    let saga = Saga::new();
    service.charge(saga, "pm_sim_confirm_held").await;
    let admin = service.admin;
    let Service { process, sim, .. } = &mut service;
    sim.wait_for_call("confirm", saga.payment).await;
    let (status, ()) = tokio::join!(process.terminate(WITHIN), async {
        eventually("the shutdown has begun", WITHIN, async || {
            (healthcheck(admin).await == ExitCode::FAILURE).then_some(())
        })
        .await;
        sim.release(saga.payment).await;
    });
    let status = status.unwrap();
    assert!(status.success(), "{status}");
    let pending: i64 = sqlx::query_scalar("SELECT count(*) FROM outbox_pending")
        .fetch_one(service.database.pool())
        .await
        .unwrap();
    assert_eq!(pending, 0);
    assert_eq!(service.published(saga, 1).await, ["PaymentCharged"]);
}
