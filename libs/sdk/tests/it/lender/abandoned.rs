//! Decisions for a step that its saga has left without an outcome or an undo.

use tercet_protocol::v1::{
    self as pb, close_saga_request::End, saga_admin_service_client::SagaAdminServiceClient,
};
use tercet_service_kit::client::{channel, request};
use tercet_testbed::eventually;

use super::*;
use crate::library::TIMEOUT;

/// Each step is stuck soon.
struct Overdue;

impl Saga for Overdue {
    const NAME: &str = "overdue";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let limit = Duration::from_millis(100);
        [SIGN, SETTLE]
            .map(|it| it.with(|()| ()).retriable().may_wait(limit))
            .into()
    }
}

/// Skips the step, or closes the saga with this `end`, as soon as it is stuck.
async fn give_up(loans: &Running, id: Uuid, end: Option<End>) {
    let mut admin = SagaAdminServiceClient::new(channel(&loans.url()).unwrap());
    eventually("the operator's action is accepted", TIMEOUT, async || {
        let saga = loans.saga(id).await.ok()?;
        let saga_id = saga.saga_id.to_string();
        let wish = Some(pb::Wish {
            actor: "operator".into(),
            reason: "no answer".into(),
            expected_version: saga.version,
        });
        let Some(end) = end.map(i32::from) else {
            let skip = pb::SkipStepRequest { saga_id, wish };
            return admin.skip_step(request(skip, TIMEOUT)).await.ok().map(drop);
        };
        let close = pb::CloseSagaRequest {
            saga_id,
            wish,
            end,
            ..Default::default()
        };
        admin
            .close_saga(request(close, TIMEOUT))
            .await
            .ok()
            .map(drop)
    })
    .await;
}

/// Until the orchestrator has no step left to report.
async fn told(loans: &Running) {
    eventually("the participant is told", TIMEOUT, async || {
        let untold = sqlx::query("SELECT FROM tercet_abandoned WHERE untold IS NOT NULL");
        untold
            .fetch_all(loans.db())
            .await
            .unwrap()
            .is_empty()
            .then_some(())
    })
    .await;
}

async fn takes_no_decision(loans: &Running, remote: &Running, id: Uuid, step: Action<(), u32>) {
    told(loans).await;
    let by_subject = remote.decide_step(id, step, Outcome::Done(1));
    assert_eq!(by_subject.await.unwrap_err().kind(), ErrorKind::NotFound);
    let saga_id = loans.saga(id).await.unwrap().saga_id;
    let by_saga = remote.decide_saga_step(saga_id, step, Outcome::Done(1));
    assert_eq!(by_saga.await.unwrap(), Decided::TooLate);
}

#[tokio::test]
async fn skip_and_close_end_the_wait_on_another_database() {
    let (lender, other, id) = (Lender::new().await, Lender::new().await, Uuid::now_v7());
    let [loans, remote] = lender.split::<Overdue>(&other, bank).await;
    let saga_id = loans.start::<Overdue>(id, ()).await.unwrap();
    for (name, step, end) in [("sign", SIGN, None), ("settle", SETTLE, Some(End::Done))] {
        asleep_at(&loans, id, name).await;
        give_up(&loans, id, end).await;
        takes_no_decision(&loans, &remote, id, step).await;
        let call_id = format!("{saga_id}:{name}");
        assert!(remote.decide(&call_id).await.unwrap().is_none());
    }

    loans.start::<Overdue>(id, ()).await.unwrap();
    for (name, step) in [("sign", SIGN), ("settle", SETTLE)] {
        asleep_at(&loans, id, name).await;
        assert_eq!(done(&remote, id, step, 7).await, Decided::Applied);
    }
    let saga_id = report(&loans, id).await.saga.saga_id;
    told(&loans).await;
    let repeat = remote.decide_saga_step(saga_id, SIGN, Outcome::Done(7));
    assert_eq!(repeat.await.unwrap(), Decided::Applied);
    stop([loans, remote]).await;
}

#[tokio::test]
async fn skipped_step_takes_no_decision_in_one_process() {
    let (lender, id) = (Lender::new().await, Uuid::now_v7());
    let mut config = Config::new("loans", lender.0.url(), "");
    config.always_listens = true;
    let service = Service::new(config).local_participant("bank", bank);
    let loans = service.saga_with::<Overdue>(quick()).start().await.unwrap();
    loans.start::<Overdue>(id, ()).await.unwrap();
    asleep_at(&loans, id, "sign").await;
    give_up(&loans, id, None).await;
    assert_eq!(done(&loans, id, SIGN, 1).await, Decided::TooLate);
    stop([loans]).await;
}

#[tokio::test]
async fn skipped_undo_ends_the_wait_although_the_first_report_fails() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let without_undo = |config| Service::new(config).handle(REVIEW, wait);
    let [loans, remote] = lender.split::<Loan>(&other, without_undo).await;
    let fails_once = sqlx::raw_sql(
        "CREATE SEQUENCE reports; ALTER TABLE tercet_abandoned ADD CHECK (nextval('reports') > 1)",
    );
    fails_once.execute(remote.db()).await.unwrap();
    let id = in_review::<Loan>(&loans).await;
    done(&remote, id, REVIEW, 1).await;
    asleep_at(&loans, id, "sign").await;
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    give_up(&loans, id, None).await;
    takes_no_decision(&loans, &remote, id, SIGN).await;
    stop([loans, remote]).await;
}

#[tokio::test]
async fn orchestrator_reports_only_the_steps_of_its_own_sagas() {
    let (lender, other, id) = (Lender::new().await, Lender::new().await, Uuid::now_v7());
    let service = Service::new(Config::new("mortgages", lender.0.url(), ""));
    let service = service.local_participant("bank", bank);
    let loans = service.saga_with::<Loan>(quick()).start().await.unwrap();
    let loan = in_review::<Loan>(&loans).await;
    loans.cancel(loan, Failure::new("GONE", "")).await.unwrap();
    stop([loans]).await;

    let [leases, remote] = lender.split::<Overdue>(&other, bank).await;
    let saga_id = leases.start::<Overdue>(id, ()).await.unwrap();
    asleep_at(&leases, id, "sign").await;
    give_up(&leases, id, None).await;
    let reported = eventually("a step is reported", TIMEOUT, async || {
        let all = sqlx::query_scalar("SELECT saga_id FROM tercet_abandoned");
        let all: Vec<Uuid> = all.fetch_all(remote.db()).await.unwrap();
        (!all.is_empty()).then_some(all)
    });
    assert_eq!(reported.await, [saga_id]);
    stop([leases, remote]).await;
}

#[tokio::test]
async fn cancel_without_an_undo_is_reported_after_an_outage_of_both_services() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let prefix = kafka::unique("lender");
    let [loans, remote] = lender.split_under::<Loan>(&prefix, &other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    stop([remote]).await;
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    until_status(&loans, id, "COMPENSATED").await;
    stop([loans]).await;

    let [loans, remote] = lender.split_under::<Loan>(&prefix, &other, bank).await;
    takes_no_decision(&loans, &remote, id, REVIEW).await;
    stop([loans, remote]).await;
}
