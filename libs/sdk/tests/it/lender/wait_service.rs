//! The calls that keep a sleeping saga and its participant in agreement.

use std::{
    fs::{self, File},
    time::Instant,
};

use tercet_protocol::v1::{
    self as pb,
    wait_service_client::WaitServiceClient,
    wait_service_server::{WaitService, WaitServiceServer},
};
use tercet_service_kit::client::{channel, request};
use tercet_testbed::{eventually, local::free_port};
use tokio::{sync::mpsc, task::JoinSet, time::timeout};
use tonic::{
    Code, Request, Response,
    metadata::AsciiMetadataValue,
    transport::{Server, server::TcpIncoming},
};

use super::*;
use crate::library::TIMEOUT;

const LONG_PAUSE: Duration = Duration::from_mins(1);

struct Transfer<const WAITS: bool>;

impl<const WAITS: bool> Saga for Transfer<WAITS> {
    const NAME: &str = "transfer";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let step = SETTLE.with(|()| ()).pivot();
        vec![if WAITS { step.may_wait(WEEK) } else { step }]
    }
}

/// After the next of the rare rounds.
async fn reaches_sign(loans: &Running, id: Uuid) {
    eventually("the decision is found", LONG_PAUSE * 3, async || {
        (loans.saga(id).await.ok()?.step == "sign").then_some(())
    })
    .await;
}

#[tokio::test]
async fn invalid_ids_are_refused() {
    let (lender, id) = (Lender::new().await, Uuid::now_v7().to_string());
    let remote = bank(Config::new("bank", lender.0.url(), ""));
    let remote = remote.start().await.unwrap();
    let mut client = WaitServiceClient::new(channel(&remote.url()).unwrap());
    let invalid = Some(Code::InvalidArgument);
    for (saga_id, step, code) in [
        (&*id, "sign", None),
        ("7", "sign", invalid),
        (&id, "si\0gn", invalid),
    ] {
        let command_ids = vec![format!("{saga_id}:{step}:fwd")];
        let ask = pb::GetEndedWaitsRequest { command_ids };
        let asked = client.get_ended_waits(request(ask, TIMEOUT)).await;
        assert_eq!(asked.err().map(|it| it.code()), code, "{saga_id} {step}");

        let (saga_id, step) = (saga_id.into(), step.into());
        let steps = vec![pb::AbandonedStep { saga_id, step }];
        let report = pb::AbandonStepsRequest { steps };
        let reported = client.abandon_steps(request(report, TIMEOUT)).await;
        assert_eq!(reported.err().map(|it| it.code()), code);
    }
    stop([remote]).await;
}

/// A participant that passes on the `traceparent` of each report.
struct Listener(mpsc::UnboundedSender<Option<AsciiMetadataValue>>);

#[tonic::async_trait]
impl WaitService for Listener {
    async fn abandon_steps(
        &self,
        call: Request<pb::AbandonStepsRequest>,
    ) -> std::result::Result<Response<pb::AbandonStepsResponse>, tonic::Status> {
        let _ = self.0.send(call.metadata().get("traceparent").cloned());
        Ok(Response::new(pb::AbandonStepsResponse::default()))
    }

    async fn get_ended_waits(
        &self,
        _: Request<pb::GetEndedWaitsRequest>,
    ) -> std::result::Result<Response<pb::GetEndedWaitsResponse>, tonic::Status> {
        Ok(Response::new(pb::GetEndedWaitsResponse::default()))
    }
}

/// There is one each second, and a call without a parent would begin a trace.
#[tokio::test]
async fn report_without_steps_is_not_sampled() {
    let (lender, (sender, mut parents)) = (Lender::new().await, mpsc::unbounded_channel());
    let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let url = format!("http://{}", incoming.local_addr().unwrap());
    let listener = WaitServiceServer::new(Listener(sender));
    let mut server = JoinSet::new();
    server.spawn(Server::builder().serve_with_incoming(listener, incoming));

    let loans = Service::new(Config::new("loans", lender.0.url(), "")).participant("bank", url);
    let loans = loans.saga::<Transfer<true>>().start().await.unwrap();
    let parent = timeout(TIMEOUT, parents.recv()).await.unwrap().flatten();
    stop([loans]).await;
    assert!(parent.unwrap().as_bytes().ends_with(b"-00"));
}

/// The plan outlives the small table, and would then read all guards for each command.
#[tokio::test]
async fn guards_are_looked_up_by_index_also_while_they_are_few() {
    let lender = Lender::new().await;
    let remote = bank(Config::new("bank", lender.0.url(), ""));
    let remote = remote.start().await.unwrap();
    let few = "INSERT INTO command_guards
               SELECT gen_random_uuid(), 'sign', 'FORWARD', '', 1 FROM generate_series(1, 20); ANALYZE command_guards";
    sqlx::raw_sql(few).execute(remote.db()).await.unwrap();

    let command_ids = vec![format!("{}:sign:fwd", Uuid::now_v7()); 500];
    let ask = request(pb::GetEndedWaitsRequest { command_ids }, TIMEOUT);
    let mut client = WaitServiceClient::new(channel(&remote.url()).unwrap());
    client.get_ended_waits(ask).await.unwrap();
    // A session reports its reads when it ends, at the latest.
    stop([remote]).await;

    let db = sqlx::PgPool::connect(lender.0.url()).await.unwrap();
    let by_index: i64 = eventually("the reads are counted", TIMEOUT, async || {
        let reads = "SELECT idx_scan FROM pg_stat_user_tables WHERE relname = 'command_guards' AND idx_scan + seq_scan >= 500";
        let reads = sqlx::query_scalar(reads);
        reads.fetch_optional(&db).await.unwrap()
    })
    .await;
    assert!(by_index >= 500, "{by_index}");
}

#[tokio::test]
async fn sleeping_saga_gets_its_decision_from_a_release_whose_step_no_longer_waits() {
    let (lender, id) = (Lender::new().await, Uuid::now_v7());
    let remote = bank(Config::new("bank", lender.0.url(), ""));
    let remote = remote.start().await.unwrap();
    let config = Config::new("loans", lender.0.url(), "");
    let release = || Service::new(config.clone()).participant("bank", remote.url());
    let loans = release().saga::<Transfer<true>>().start().await.unwrap();
    loans.start::<Transfer<true>>(id, ()).await.unwrap();
    asleep_at(&loans, id, "settle").await;
    stop([loans]).await;

    let loans = release().saga::<Transfer<false>>().start().await.unwrap();
    assert_eq!(done(&remote, id, SETTLE, 1).await, Decided::Applied);
    until_status(&loans, id, "COMPLETED").await;
    stop([loans, remote]).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn running_program_finds_what_another_service_on_its_database_has_decided() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let id = in_review::<Loan>(&loans).await;
    let remote = bank(Config::new("bank", lender.0.url(), ""));
    let remote = remote.start().await.unwrap();
    assert_eq!(done(&remote, id, REVIEW, 1).await, Decided::Applied);
    reaches_sign(&loans, id).await;
    stop([loans, remote]).await;
}

#[tokio::test]
#[ignore = "slow: make test-all"]
async fn participant_without_the_service_is_logged_and_called_rarely_until_it_has_it() {
    let Some(log) = env::var_os("LENDER_LOG") else {
        let log = format!("{}/{}", env!("CARGO_TARGET_TMPDIR"), Uuid::now_v7());
        passes_with("LENDER_LOG", &log);
        return fs::remove_file(log).unwrap();
    };
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let mut config = Config::new("bank", other.0.url(), "");
    config.always_listens = true;
    config.grpc_addr.set_port(free_port());
    let orchestrator = || {
        let service = Service::new(Config::new("loans", lender.0.url(), ""));
        let service = service.participant("bank", format!("http://{}", config.grpc_addr));
        service.saga_with::<Loan>(quick()).start()
    };
    let remote = bank(config.clone()).start().await.unwrap();
    let loans = orchestrator().await.unwrap();
    let (gone, live) = (
        in_review::<Loan>(&loans).await,
        in_review::<Loan>(&loans).await,
    );
    stop([remote]).await;
    loans.cancel(gone, Failure::new("GONE", "")).await.unwrap();
    until_status(&loans, gone, "COMPENSATED").await;
    stop([loans]).await;

    let file = File::create(&log).unwrap();
    tracing_subscriber::fmt().with_writer(file).init();
    let (older, began) = (Service::new(config.clone()).start().await, Instant::now());
    let loans = orchestrator().await.unwrap();
    for warning in ["cannot report abandoned", "cannot check the sleeping"] {
        eventually(warning, TIMEOUT, async || {
            fs::read_to_string(&log).unwrap().find(warning)
        })
        .await;
    }
    stop([older.unwrap()]).await;

    let remote = bank(config.clone()).start().await.unwrap();
    assert_eq!(done(&remote, live, REVIEW, 1).await, Decided::Applied);
    let is_told = eventually("the participant is told", LONG_PAUSE * 3, async || {
        let told = sqlx::query("SELECT FROM tercet_abandoned");
        told.fetch_optional(remote.db()).await.unwrap()?;
        Some(began.elapsed())
    });
    let is_found = async {
        reaches_sign(&loans, live).await;
        began.elapsed()
    };
    let (told, found) = tokio::join!(is_told, is_found);
    assert!(told.min(found) >= LONG_PAUSE, "{told:?}, {found:?}");
    stop([loans, remote]).await;
}
