//! Bulk jobs: the frozen list, each item's result, the rate limit, cancellation, restarts and the purge.

use std::time::Duration;

use tercet_contracts::{
    bulk::v1::{
        self as pb,
        bulk_job::{Action, State},
        bulk_job_service_client::BulkJobServiceClient,
    },
    events::v1 as events,
    order::v1::Order,
    saga::v1::SagaFilter,
};
use tercet_testbed::eventually;
use tokio_util::sync::{CancellationToken, DropGuard};
use tonic::{Status, transport::Channel};
use uuid::Uuid;

use super::{
    dead_letters::{insert_dead_letter, reserved},
    fixture::{Fixture, Instance, WITHIN, answered, error},
};

const INTERVENTIONS: &str = "SELECT count(*) FROM saga_interventions";

fn of_sagas(action: Action) -> pb::PrepareBulkJobRequest {
    pb::PrepareBulkJobRequest {
        job_id: Uuid::now_v7().to_string(),
        action: action.into(),
        sagas: Some(SagaFilter {
            kind: "place-order".to_owned(),
            ..SagaFilter::default()
        }),
        ..pb::PrepareBulkJobRequest::default()
    }
}

/// Processes items until it is dropped.
fn worker(instance: &Instance) -> DropGuard {
    let (stop, keep) = (CancellationToken::new(), Duration::from_hours(24));
    tokio::spawn(instance.app.clone().run_bulk_jobs(keep, stop.clone()));
    stop.drop_guard()
}

impl Fixture {
    fn jobs(&self) -> BulkJobServiceClient<Channel> {
        BulkJobServiceClient::new(self.service.channel())
    }

    async fn placed_orders(&self, count: usize) -> Vec<Order> {
        let mut orders = Vec::new();
        for _ in 0..count {
            orders.push(self.placed_order().await);
        }
        orders
    }

    async fn prepare(&self, request: &pb::PrepareBulkJobRequest) -> Result<pb::BulkJob, Status> {
        let prepared = self.jobs().prepare_bulk_job(request.clone()).await?;
        Ok(prepared.into_inner().job.unwrap())
    }

    async fn start(&self, job: &pb::BulkJob, items_per_second: i32) -> Result<pb::BulkJob, Status> {
        let request = pb::StartBulkJobRequest {
            job_id: job.job_id.clone(),
            actor: "ann".to_owned(),
            reason: "outage".to_owned(),
            items_per_second,
        };
        let started = self.jobs().start_bulk_job(request).await?;
        Ok(started.into_inner().job.unwrap())
    }

    async fn job_when(
        &self,
        job: &pb::BulkJob,
        holds: fn(&pb::BulkJob) -> bool,
    ) -> pb::GetBulkJobResponse {
        eventually("the job has advanced", WITHIN, async || {
            let request = pb::GetBulkJobRequest {
                job_id: job.job_id.clone(),
                ..pb::GetBulkJobRequest::default()
            };
            let call = async || self.jobs().get_bulk_job(request.clone()).await;
            let page = answered(call).await.unwrap();
            holds(page.job.as_ref()?).then_some(page)
        })
        .await
    }

    /// Result and outcome of each item, once the job has ended.
    async fn results(&self, job: &pb::BulkJob) -> Vec<String> {
        let page = self.job_when(job, |it| it.end_time.is_some()).await;
        let total: i64 = page.totals.iter().map(|it| it.count).sum();
        assert_eq!(total, i64::from(job.item_count));
        let line = |it: &pb::BulkItem| format!("{:?} {}", it.result(), it.outcome);
        page.items.iter().map(line).collect()
    }

    async fn execute(&self, sql: &str) {
        let sql = sqlx::AssertSqlSafe(sql.to_owned());
        sqlx::raw_sql(sql)
            .execute(self.database.pool())
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn each_item_of_the_frozen_list_gets_its_own_result() {
    let fixture = Fixture::new().await;
    let [resent, advanced, unsavable] = fixture.placed_orders(3).await.try_into().unwrap();
    fixture.order_at("commit-stock").await;
    fixture.confirmed_order().await;
    let job = fixture.prepare(&of_sagas(Action::TurnBack)).await.unwrap();
    fixture.placed_order().await;

    // A resent command raises the version, and is no change to an operator.
    let id = &resent.saga_id;
    fixture
        .execute(&format!(
            "UPDATE sagas SET version = version + 1 WHERE id = '{id}'"
        ))
        .await;
    fixture
        .deliver(
            &advanced,
            "reserve-stock:forward",
            &events::StockReserved::default(),
        )
        .await;
    let id = &unsavable.saga_id;
    fixture
        .execute(&format!(
            "ALTER TABLE saga_interventions ADD CHECK (saga_id <> '{id}')"
        ))
        .await;
    let _worker = worker(&fixture.service);
    fixture.start(&job, 0).await.unwrap();

    assert_eq!(
        fixture.results(&job).await,
        [
            "Accepted COMPENSATING",
            "Changed RUNNING",
            "Failed RUNNING",
            "Refused RUNNING"
        ]
    );
    fixture
        .fakes
        .wait_for(&resent.saga_id, "reserve-stock:backward")
        .await;
    let rows =
        sqlx::query_scalar("SELECT concat_ws(' ', actor, action, reason) FROM saga_interventions");
    let rows: Vec<String> = rows.fetch_all(fixture.database.pool()).await.unwrap();
    assert_eq!(
        rows,
        [format!("ann TURN_BACK outage (bulk job {})", job.job_id)]
    );
}

#[tokio::test]
async fn two_instances_share_one_rate_limit_and_repeat_nothing() {
    let fixture = Fixture::new().await;
    fixture.placed_orders(12).await;
    let second = fixture.second_instance().await;
    let _workers = [worker(&fixture.service), worker(&second)];
    let job = fixture.prepare(&of_sagas(Action::Retry)).await.unwrap();
    let (first, again) = tokio::join!(fixture.start(&job, 10), fixture.start(&job, 10));
    assert_eq!(first.unwrap().start_time, again.unwrap().start_time);

    assert_eq!(fixture.results(&job).await, ["Accepted RUNNING"; 12]);
    assert_eq!(fixture.count(INTERVENTIONS).await, 12);
    assert_eq!(fixture.count("SELECT count(*) FROM audit_entries").await, 1);
    // A lower bound, which a slow machine cannot break.
    let limited = "SELECT count(*) FROM bulk_jobs WHERE ended_at - started_at >= interval '1.1 s'";
    assert_eq!(fixture.count(limited).await, 1);
}

#[tokio::test]
async fn job_continues_on_another_instance_until_it_is_cancelled() {
    let fixture = Fixture::new().await;
    fixture.placed_orders(4).await;
    // The test decides when the next item is due.
    fixture
        .execute(
            "CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS
                 $$ BEGIN NEW.next_item_at = now() + interval '1 day'; RETURN NEW; END $$;
             CREATE TRIGGER hold BEFORE UPDATE OF done_count ON bulk_jobs FOR EACH ROW EXECUTE FUNCTION hold()",
        )
        .await;
    let job = fixture.prepare(&of_sagas(Action::Retry)).await.unwrap();
    fixture.start(&job, 0).await.unwrap();
    let first = worker(&fixture.service);
    fixture.job_when(&job, |it| it.done_count == 1).await;
    drop(first);
    let second = fixture.second_instance().await;
    let _second = worker(&second);
    fixture
        .execute("UPDATE bulk_jobs SET next_item_at = now()")
        .await;
    fixture.job_when(&job, |it| it.done_count == 2).await;

    for _ in 0..2 {
        let request = pb::CancelBulkJobRequest {
            job_id: job.job_id.clone(),
            actor: "bob".to_owned(),
            reason: "wrong filter".to_owned(),
        };
        fixture.jobs().cancel_bulk_job(request).await.unwrap();
    }
    assert_eq!(
        fixture.start(&job, 0).await.unwrap().state(),
        State::Cancelled
    );
    let (accepted, skipped) = ("Accepted RUNNING", "Skipped RUNNING");
    assert_eq!(
        fixture.results(&job).await,
        [accepted, accepted, skipped, skipped]
    );
    assert_eq!(fixture.count(INTERVENTIONS).await, 2);
    let cancels =
        "SELECT count(*) FROM audit_entries WHERE actor = 'bob' AND detail = 'after 2 of 4 items'";
    assert_eq!(fixture.count(cancels).await, 1);
}

#[tokio::test]
async fn prepare_is_idempotent_limited_and_expires() {
    let fixture = Fixture::new().await;
    let orders = fixture.placed_orders(3).await;
    let mut request = of_sagas(Action::Retry);
    (request.limit, request.validate_only) = (2, true);
    let dry = fixture
        .jobs()
        .prepare_bulk_job(request.clone())
        .await
        .unwrap()
        .into_inner();
    let sample: Vec<_> = dry.sample.iter().map(|it| &it.order_id).collect();
    assert_eq!(sample, [&orders[0].order_id, &orders[1].order_id]);
    assert_eq!(fixture.count("SELECT count(*) FROM bulk_jobs").await, 0);

    request.validate_only = false;
    let job = fixture.prepare(&request).await.unwrap();
    assert_eq!((job.item_count, job.matched_count), (2, 3));
    fixture.placed_order().await;
    assert_eq!(fixture.prepare(&request).await.unwrap(), job);
    request.action = Action::TurnBack.into();
    assert_eq!(
        error(fixture.prepare(&request).await).reason,
        "BULK_JOB_ID_REUSED"
    );

    fixture
        .execute("UPDATE bulk_jobs SET created_at = now() - interval '61 minutes'")
        .await;
    assert_eq!(
        error(fixture.start(&job, 0).await).reason,
        "BULK_JOB_NOT_STARTABLE"
    );
}

#[tokio::test]
async fn redrive_job_selects_by_type_and_keeps_poison() {
    let fixture = Fixture::new().await;
    let orders = fixture.placed_orders(4).await;
    let mut ids = Vec::new();
    for (index, order) in orders.iter().enumerate() {
        let mut message = reserved(order);
        message.topic = format!("topic-{index}");
        match index {
            1 => message.payload = b"{".to_vec(),
            3 => drop(message.headers.insert("ce_type".into(), "other".into())),
            _ => {}
        }
        ids.push(insert_dead_letter(&fixture, &message).await);
    }
    let request = pb::PrepareBulkJobRequest {
        sagas: None,
        dead_letters: Some(pb::DeadLetterFilter {
            message_type: "StockReserved".to_owned(),
            error_contains: "be read".to_owned(),
            older_than: None,
        }),
        ..of_sagas(Action::Redrive)
    };
    let job = fixture.prepare(&request).await.unwrap();
    fixture
        .execute(&format!(
            "UPDATE dead_letters SET redriven_at = now() WHERE id = {}",
            ids[2]
        ))
        .await;
    let _worker = worker(&fixture.service);
    fixture.start(&job, 0).await.unwrap();
    let expected = ["Accepted REDRIVEN", "Refused WAITING", "Changed REDRIVEN"];
    assert_eq!(fixture.results(&job).await, expected);
    fixture
        .fakes
        .wait_for(&orders[0].saga_id, "charge-payment:forward")
        .await;

    // As if the process had crashed before it saved any result.
    fixture
        .execute("UPDATE bulk_jobs SET state = 'RUNNING', done_count = 0, ended_at = NULL")
        .await;
    assert_eq!(fixture.results(&job).await, expected);
    assert_eq!(
        fixture
            .count("SELECT count(*) FROM dead_letter_log WHERE entry = 'DONE'")
            .await,
        1
    );
}

#[tokio::test]
async fn purge_deletes_old_jobs_but_no_running_one() {
    let fixture = Fixture::new().await;
    fixture.placed_order().await;
    let mut jobs = Vec::new();
    for _ in 0..2 {
        jobs.push(fixture.prepare(&of_sagas(Action::Retry)).await.unwrap());
    }
    fixture.start(&jobs[0], 0).await.unwrap();
    fixture
        .execute("UPDATE bulk_jobs SET created_at = now() - interval '2 days', next_item_at = now() + interval '1 day'")
        .await;
    let recent = fixture.prepare(&of_sagas(Action::Retry)).await.unwrap();
    let _worker = worker(&fixture.service);
    let left = eventually("a job is purged", WITHIN, async || {
        let call = async || {
            fixture
                .jobs()
                .list_bulk_jobs(pb::ListBulkJobsRequest::default())
                .await
        };
        Some(answered(call).await.unwrap().jobs).filter(|it| it.len() < 3)
    })
    .await;
    let left: Vec<_> = left.iter().map(|it| &it.job_id).collect();
    assert_eq!(left, [&recent.job_id, &jobs[0].job_id]);
    assert_eq!(
        fixture.count("SELECT count(*) FROM bulk_job_items").await,
        2
    );
}
