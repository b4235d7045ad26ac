//! The complete service in this process: commands by gRPC lead to events on Kafka.

use std::{
    collections::BTreeSet, ffi::OsString, net::SocketAddr, process::ExitCode, time::Duration,
};

use clap::Parser as _;
use tercet_contracts::{
    events::v1::PaymentCharged,
    payment::v1::{
        self as pb, payment::State as PaymentState, payment_service_client::PaymentServiceClient,
    },
    saga::v1::{CommandAck, Direction, command_ack::State},
};
use tercet_grpc_status::{Code, Decoded, decode};
use tercet_service_kit::{
    client::{channel, request},
    shutdown::{Ended, Shutdown},
};
use tercet_testbed::{
    eventually, kafka,
    postgres::{TestDatabase, create_roles, server_url, waits_for_a_lock},
};
use tokio::task::JoinHandle;
use tonic::{Request, Status, transport::Channel};
use uuid::Uuid;

use super::{
    fixture::{AMOUNT, STEP, Saga, WITHIN},
    rpc::{answered, charge, context, refund},
    sim::Sim,
};
use crate::{run, settings::Settings, startup::build};

const CARD: &str = "pm_card_visa";

pub(crate) struct Service {
    pub(crate) client: PaymentServiceClient<Channel>,
    admin_addr: SocketAddr,
    topic: String,
    shutdown: Shutdown,
    running: JoinHandle<Result<(), Ended>>,
    pub(crate) sim: Sim,
    pub(crate) database: TestDatabase,
}

impl Service {
    pub(crate) async fn start() -> Self {
        let database = empty_database().await;
        let sim = Sim::start().await;
        let prefix = kafka::unique("money");
        let topic = format!("{prefix}.payment.events.v1");
        kafka::create_topic(&topic, 3).await;
        let settings = Settings::parse_from([
            "payment-service",
            "--grpc-addr=127.0.0.1:0",
            "--admin-addr=127.0.0.1:0",
            "--gateway-timeout-ms=10000",
            "--resolve-after-ms=500",
            &format!("--gateway-url={}", sim.url()),
            &format!(
                "--database-url={}",
                database.url_with_long_timeouts("payment_service")
            ),
            &format!("--migrate-url={}", database.url_as("payment_owner")),
            &format!("--kafka-brokers={}", kafka::brokers()),
            &format!("--topic-prefix={prefix}"),
            &format!("--instance-id={prefix}"),
        ]);
        // The shutdown waits for all tasks of the process, and here for those of other tests, too.
        let shutdown = Shutdown::new(Duration::from_mins(5));
        let application = build(settings, shutdown.clone()).await.unwrap().unwrap();
        let url = format!("http://{}", application.grpc_addr);
        Self {
            client: PaymentServiceClient::new(channel(&url).unwrap()),
            admin_addr: application.admin_addr,
            topic,
            shutdown,
            running: tokio::spawn(application.run()),
            sim,
            database,
        }
    }

    async fn charge(&self, saga: Saga) -> CommandAck {
        let call = async || {
            let request = request(charge(saga, CARD), WITHIN);
            self.client.clone().charge_payment(request).await
        };
        answered(call).await.unwrap().ack.unwrap()
    }

    pub(crate) async fn refund(&self, saga: Saga) -> CommandAck {
        let call = async || {
            let request = request(refund(saga), WITHIN);
            self.client.clone().refund_payment(request).await
        };
        answered(call).await.unwrap().ack.unwrap()
    }

    pub(crate) async fn get(&self, saga: Saga) -> pb::Payment {
        let payment_id = saga.payment.to_string();
        let request = pb::GetPaymentRequest { payment_id };
        let call = async || self.client.clone().get_payment(request.clone()).await;
        answered(call).await.unwrap().payment.unwrap()
    }

    pub(crate) async fn wait_for(&self, saga: Saga, state: PaymentState) -> pb::Payment {
        eventually(&format!("{state:?}"), WITHIN, async || {
            let payment = self.get(saga).await;
            (payment.state() == state).then_some(payment)
        })
        .await
    }

    async fn published(&self, saga: Saga, count: usize) -> Vec<kafka::Record> {
        let what = format!("{count} events on {}", self.topic);
        eventually(&what, WITHIN, async || {
            let mut records = kafka::read_all(&self.topic).await;
            // The relay may publish an event more than once.
            let mut seen = BTreeSet::new();
            records.retain(|record| {
                record.key.as_deref() == Some(&saga.payment.to_string())
                    && seen.insert(record.headers["ce_id"].clone())
            });
            (records.len() >= count).then_some(records)
        })
        .await
    }

    async fn stop(self) {
        self.shutdown.begin();
        self.running.await.unwrap().unwrap();
    }
}

/// Empty, and owned by the role that migrates, as in a deployment.
async fn empty_database() -> TestDatabase {
    create_roles(&server_url()).await.unwrap();
    let database = TestDatabase::from_sql("payment-empty", &[]).await;
    let owned = "DO $$ BEGIN EXECUTE format(
        'ALTER DATABASE %I OWNER TO payment_owner', current_database()); END $$";
    sqlx::query(owned).execute(database.pool()).await.unwrap();
    database
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn charge_by_grpc_publishes_its_outcome() {
    let (service, saga) = (Service::start().await, Saga::new());
    let ack = service.charge(saga).await;
    assert_eq!((ack.state(), ack.decided), (State::Accepted, None));

    let [record] = service.published(saga, 1).await.try_into().unwrap();
    let header = |name: &str| record.headers.get(name).map_or("", String::as_str);
    let (saga_id, payment_id) = (saga.id.to_string(), saga.payment.to_string());
    for (name, value) in [
        ("ce_specversion", "1.0"),
        ("ce_source", "//tercet/payment"),
        ("ce_type", "tercet.events.v1.PaymentCharged"),
        ("ce_subject", &payment_id),
        ("ce_aggregatetype", "payment"),
        ("ce_aggregateversion", "1"),
        ("content-type", "application/json"),
        ("ce_sagaid", &saga_id),
        ("ce_correlationid", &saga_id),
        ("ce_commandid", &format!("{saga_id}:{STEP}:forward")),
        ("ce_outcome", "final"),
    ] {
        assert_eq!(header(name), value, "{name}");
    }
    let event: PaymentCharged = serde_json::from_slice(&record.payload).unwrap();
    assert_eq!(event.amount_minor, AMOUNT);
    assert!(event.occurred_at.is_some());

    // A duplicate returns the same event that is on the topic.
    let decided = service.charge(saga).await.decided.unwrap();
    assert_eq!(decided.event_id, header("ce_id"));
    let kept: serde_json::Value = serde_json::from_str(&decided.payload).unwrap();
    let sent: serde_json::Value = serde_json::from_slice(&record.payload).unwrap();
    assert_eq!(kept, sent);
    for (name, value) in &decided.headers {
        assert_eq!(header(name), value, "{name}");
    }
    service.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payments_are_returned_with_their_state_and_listed_by_it() {
    let mut service = Service::start().await;
    let sagas = [Saga::new(), Saga::new(), Saga::new()];
    for saga in sagas {
        service.charge(saga).await;
        service.wait_for(saga, PaymentState::Charged).await;
    }
    service.refund(sagas[1]).await;
    let refunded = service.wait_for(sagas[1], PaymentState::Refunded).await;
    assert_eq!(refunded.captured_minor, AMOUNT);
    assert_eq!(refunded.refunded_minor, AMOUNT);
    assert_eq!((refunded.version, refunded.currency.as_str()), (2, "EUR"));
    let account = service.sim.account(sagas[1].payment).await;
    assert_eq!(refunded.gateway_payment_id, account.intents[0]["id"]);

    let mut page = pb::ListPaymentsRequest {
        page_size: 1,
        page_token: String::new(),
        state: PaymentState::Charged.into(),
    };
    let mut seen = Vec::new();
    loop {
        let answer = service.client.list_payments(page.clone()).await.unwrap();
        let answer = answer.into_inner();
        seen.extend(
            answer
                .payments
                .into_iter()
                .map(|payment| payment.payment_id),
        );
        page.page_token = answer.next_page_token;
        if page.page_token.is_empty() {
            break;
        }
        page.state = PaymentState::Declined.into();
        let other = service.client.list_payments(page.clone()).await;
        assert_eq!(
            rejection(other).1,
            "INVALID_REQUEST",
            "a token of another list"
        );
        page.state = PaymentState::Charged.into();
    }
    let newest_first = [sagas[2], sagas[0]].map(|saga| saga.payment.to_string());
    assert_eq!(seen, newest_first);
    service.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn charge_accepted_during_the_shutdown_is_finished_before_the_exit() {
    let (service, saga) = (Service::start().await, Saga::new());
    let (pool, shutdown) = (service.database.pool().clone(), service.shutdown.clone());
    let mut blocker = pool.begin().await.unwrap();
    let lock = sqlx::query("LOCK TABLE command_guards");
    lock.execute(&mut *blocker).await.unwrap();
    let stop_intake = async {
        waits_for_a_lock(&pool).await;
        shutdown.begin();
        shutdown.intake().cancelled().await;
        blocker.rollback().await.unwrap();
    };
    let (ack, ()) = tokio::join!(service.charge(saga), stop_intake);
    assert_eq!(ack.state(), State::Accepted);
    service.running.await.unwrap().unwrap();
    let status = sqlx::query_scalar("SELECT status FROM payments");
    let status: String = status.fetch_one(&pool).await.unwrap();
    assert_eq!(status, "CHARGED");
}

async fn healthcheck(admin_addr: SocketAddr) -> ExitCode {
    let admin_addr = format!("--admin-addr={admin_addr}");
    run(["payment-service", &admin_addr, "healthcheck"].map(OsString::from)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn healthcheck_succeeds_only_while_the_service_is_ready() {
    let service = Service::start().await;
    let admin_addr = service.admin_addr;
    eventually("readiness", WITHIN, async || {
        (healthcheck(admin_addr).await == ExitCode::SUCCESS).then_some(())
    })
    .await;
    service.stop().await;
    assert_eq!(healthcheck(admin_addr).await, ExitCode::FAILURE);
}

fn rejection<T: std::fmt::Debug>(answer: Result<T, Status>) -> (Code, String, Decoded) {
    let error = decode(&answer.unwrap_err());
    assert_eq!(error.domain, "tercet.dev");
    assert!(error.help[0].ends_with(&format!("{}.md", error.reason)));
    (error.code, error.reason.clone(), error)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_calls_have_a_reason() {
    let (mut service, saga) = (Service::start().await, Saga::new());
    let client = &mut service.client;
    let no_deadline = client
        .charge_payment(Request::new(charge(saga, CARD)))
        .await;
    let (code, reason, error) = rejection(no_deadline);
    assert_eq!(code, Code::InvalidArgument);
    assert_eq!(reason, "INVALID_REQUEST");
    assert_eq!(error.violations[0].field, "grpc-timeout");

    let mut backward = charge(saga, CARD);
    backward.context = Some(context(saga, Direction::Backward));
    let (_, reason, error) = rejection(client.charge_payment(request(backward, WITHIN)).await);
    assert_eq!(reason, "INVALID_REQUEST");
    let fields: Vec<_> = error.violations.iter().map(|v| v.field.as_str()).collect();
    assert_eq!(fields, ["context.direction", "context.command_id"]);

    let missing = pb::GetPaymentRequest {
        payment_id: saga.payment.to_string(),
    };
    let (code, reason, error) = rejection(client.get_payment(missing).await);
    assert_eq!(
        (code, reason.as_str()),
        (Code::NotFound, "PAYMENT_NOT_FOUND")
    );
    assert_eq!(error.resource.unwrap().name, saga.payment.to_string());

    let mut higher = charge(saga, CARD);
    higher.context.as_mut().unwrap().epoch = 7;
    client
        .charge_payment(request(higher, WITHIN))
        .await
        .unwrap();
    let stale = client
        .charge_payment(request(charge(saga, CARD), WITHIN))
        .await;
    let (code, reason, error) = rejection(stale);
    assert_eq!(code, Code::FailedPrecondition);
    assert_eq!(reason, "STALE_EPOCH");
    assert_eq!(error.metadata["highest_epoch"], "7");

    let undone = Saga::new();
    client
        .refund_payment(request(refund(undone), WITHIN))
        .await
        .unwrap();
    let late = client
        .charge_payment(request(charge(undone, CARD), WITHIN))
        .await;
    let (code, reason, _) = rejection(late);
    assert_eq!(code, Code::FailedPrecondition);
    assert_eq!(reason, "STEP_ALREADY_UNDONE");

    let other = Saga {
        id: Uuid::now_v7(),
        ..saga
    };
    let reused = client
        .charge_payment(request(charge(other, CARD), WITHIN))
        .await;
    let (code, reason, _) = rejection(reused);
    assert_eq!(
        (code, reason.as_str()),
        (Code::AlreadyExists, "PAYMENT_ID_REUSED")
    );
    service.stop().await;
}
