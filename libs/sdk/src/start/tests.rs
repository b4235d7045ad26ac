//! What a test cannot bring about through the public API.

use std::time::Duration;

use tercet_saga_postgres::AdmissionLimits;
use tercet_testbed::postgres::TestDatabase;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::{
    Action, Call, Config, Local, Outcome, Running, Service, Step,
    untyped::{Command, Reply},
};

struct Errand;

impl Saga for Errand {
    const NAME: &str = "errand";
    type Data = u32;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![Step::pivot("work", |_| Command::new("desk", "work", ()))]
    }
}

async fn work(call: Call<'_>, (): ()) -> Result<Outcome> {
    let gate = call.state::<CancellationToken>()?;
    gate.cancelled().await;
    Ok(Outcome::Done(()))
}

/// Its handler waits until the token is cancelled.
async fn desk() -> (TestDatabase, Running, CancellationToken) {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let gate = CancellationToken::new();
    let service = Service::new(Config::new("desk", database.url(), "")).state(gate.clone());
    let service = service
        .handle(Action::new("desk", "work"), work)
        .saga::<Errand>();
    (database, service.start().await.unwrap(), gate)
}

#[tokio::test]
async fn start_without_a_permit_only_reads() {
    let (_database, desk, gate) = desk().await;
    gate.cancel();
    let subject = Uuid::now_v7();
    let first = desk.start_once::<Errand>(subject, 1).await.unwrap();
    let mut limits = AdmissionLimits::default();
    limits.backlog_max = 0;
    desk.starts().unwrap().engine.set_admission_limits(limits);
    // Any further write for a start fails, also one that would be rolled back.
    let forbid = "ALTER TABLE inbox_messages ADD CHECK (consumer <> 'start') NOT VALID";
    sqlx::query(forbid).execute(desk.db()).await.unwrap();

    for has_transaction in [false, true] {
        let start = async |subject: Uuid, data: u32| {
            if !has_transaction {
                return desk.start_once::<Errand>(subject, data).await;
            }
            let tx = desk.db().begin().await.unwrap();
            desk.commit_and_start_once::<Errand>(tx, subject, data)
                .await
        };
        let repeat = start(subject, 1).await.unwrap();
        assert_eq!((repeat.saga_id, repeat.is_new), (first.saga_id, false));
        let other = start(subject, 2).await.unwrap_err();
        assert!(other.get_ref().is::<OtherData>(), "{other}");
        let new = start(Uuid::now_v7(), 1).await.unwrap_err();
        assert!(new.get_ref().is::<Overloaded>(), "{new}");
    }
    desk.stop().await.unwrap();
}

#[tokio::test]
async fn start_is_still_new_when_its_committed_batch_runs_again() {
    let (_database, desk, gate) = desk().await;
    gate.cancel();
    let starter = desk.starts().unwrap().starter::<Errand>();
    let item = Start::<Errand> {
        saga: SagaRef::new(Uuid::now_v7()),
        data: 1,
        on_repeat: OnRepeat::ReturnFirst,
        permit: starter.engine.admit(),
    };
    let (saga_id, span) = (item.saga.saga_id, Span::none());
    let batch = [Job { item, span }];
    for _ in 0..2 {
        let started = starter.run(&batch).await.unwrap().remove(0).unwrap();
        assert_eq!((started.saga_id, started.is_new), (saga_id, true));
    }
    desk.stop().await.unwrap();
}

#[tokio::test]
async fn finished_returns_without_waiting_for_its_next_poll() {
    let (_database, desk, gate) = desk().await;
    let saga_id = desk.start::<Errand>(Uuid::now_v7(), 1).await.unwrap();
    let mut finished = Box::pin(desk.finished_with(saga_id, [Duration::from_hours(1); 2]));
    let early = timeout(Duration::from_millis(200), &mut finished).await;
    assert!(early.is_err(), "{early:?}");
    gate.cancel();
    let saga = timeout(Duration::from_mins(3), finished).await;
    assert_eq!(saga.expect("it is woken").unwrap().status, "COMPLETED");
    desk.stop().await.unwrap();
}
