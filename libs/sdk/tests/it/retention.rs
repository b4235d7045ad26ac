//! What a retention deletes and keeps, and what becomes of a later start or command.

use std::time::Duration;

use sqlx::{AssertSqlSafe, PgPool};
use tercet_grpc_status::decode;
use tercet_protocol::{
    command::command_id,
    v1::{self as pb, Direction, participant_service_client::ParticipantServiceClient},
};
use tercet_sdk::{
    Action, Call, Config, Failure, Outcome, Result, Running, Service, Step, Timing, Uuid,
    untyped::Reply,
};
use tercet_service_kit::client::{channel, request};
use tercet_testbed::{
    eventually,
    postgres::{TestDatabase, waits_for_a_lock},
    retry_transient,
};
use tonic::{Code, Status};

use crate::office::undo_named;
use crate::{
    library::TIMEOUT,
    office::{office, quick, report, saga, until, until_status},
};

const DAY: Duration = Duration::from_hours(24);
const TOO_OLD: &str = "SAGA_TOO_OLD";

saga!(Errand, version 1,
    Step::compensatable("take", |it: &String| office("take", it))
        .undo(|it: &String| office("put-back", it))
        .may_wait(Duration::from_hours(1)),
    Step::pivot("pay", |_: &String| office("take", "now")),
);

async fn take(call: Call<'_>, when: String) -> Result<Outcome> {
    let insert = sqlx::query("INSERT INTO journal VALUES ('taken')");
    insert.execute(call.db).await?;
    Ok(match when.as_str() {
        "later" => Outcome::waiting("APPROVAL"),
        _ => Outcome::Done(()),
    })
}

async fn put_back(call: Call<'_>, _: String) -> Result {
    let insert = sqlx::query("INSERT INTO journal VALUES ('put back')");
    insert.execute(call.db).await?;
    Ok(())
}

fn participant(database: &TestDatabase, retention: Option<Duration>) -> Service {
    let mut config = Config::new("office", database.url(), "");
    config.always_listens = true;
    config.retention = retention;
    Service::new(config)
        .migration("CREATE TABLE journal (entry text)")
        .handle(Action::new("office", "take"), take)
        .handle_undo(undo_named("office", "put-back"), put_back)
}

async fn run(db: &PgPool, sql: &str) {
    let script = sqlx::raw_sql(AssertSqlSafe(sql.to_owned()));
    script.execute(db).await.unwrap();
}

async fn count(db: &PgPool, rows: &str) -> i64 {
    let query = sqlx::query_scalar(AssertSqlSafe(format!("SELECT count(*) FROM {rows}")));
    query.fetch_one(db).await.unwrap()
}

async fn guards(db: &PgPool, saga_id: Uuid) -> i64 {
    count(db, &format!("command_guards WHERE saga_id = '{saga_id}'")).await
}

/// Starts a replica, and stops it after its first pass, which ends with the inbox.
async fn purge(db: &PgPool, replica: Service) {
    let insert = "INSERT INTO inbox_messages SELECT unnest(ARRAY['saga', 'start']), gen_random_uuid(), '2020-01-01'";
    run(db, insert).await;
    let replica = replica.start().await.unwrap();
    eventually("the inbox is purged", TIMEOUT, async || {
        (count(db, "inbox_messages WHERE received_at < '2021-01-01'").await == 0).then_some(())
    })
    .await;
    replica.stop().await.unwrap();
}

/// An id of three days ago, and above all earlier ones.
fn old_id() -> Uuid {
    Uuid::from_u128(Uuid::now_v7().as_u128() - ((3 * DAY).as_millis() << 80))
}

/// As if all commands had arrived and been decided three days ago.
async fn age_guards(db: &PgPool) {
    let sql = format!(
        "UPDATE command_guards SET created_at = now() - interval '3 days', used_at = NULL,
                outcome = outcome || jsonb_build_object('event_id', '{}')",
        old_id()
    );
    run(db, &sql).await;
}

/// As if a saga that is finished or asleep had last changed three days ago. It gets the id `old`.
async fn age_saga(db: &PgPool, id: Uuid, old: Uuid) {
    let command = format!("command_id = replace(command_id, '{id}', '{old}')");
    let sql = format!(
        "UPDATE sagas SET id = '{old}', {command}, updated_at = now() - interval '3 days' WHERE id = '{id}';
         UPDATE saga_log SET saga_id = '{old}' WHERE saga_id = '{id}';
         UPDATE command_guards SET saga_id = '{old}', {command} WHERE saga_id = '{id}';
         UPDATE waiting_commands SET saga_id = '{old}' WHERE saga_id = '{id}'"
    );
    run(db, &sql).await;
}

/// Sends the command `take` with this payload, or for "undo" its undo. Returns the reason of an error, or "".
async fn send(to: &Running, saga_id: Uuid, step: &str, what: &str) -> String {
    let (name, direction) = match what {
        "undo" => ("put-back", Direction::Backward),
        _ => ("take", Direction::Forward),
    };
    let message = pb::ExecuteRequest {
        context: Some(pb::CommandContext {
            saga_id: saga_id.to_string(),
            command_id: command_id(saga_id, step, direction),
            step: step.to_owned(),
            direction: direction.into(),
            epoch: 1,
        }),
        name: name.to_owned(),
        subject_id: Uuid::nil().to_string(),
        payload: format!("\"{what}\""),
    };
    let client = ParticipantServiceClient::new(channel(&to.url()).unwrap());
    let busy = [Code::Unavailable, Code::DeadlineExceeded, Code::Cancelled];
    let call = || {
        let (mut client, message) = (client.clone(), message.clone());
        async move { client.execute(request(message, TIMEOUT)).await }
    };
    match retry_transient(|it: &Status| busy.contains(&it.code()), call).await {
        Ok(_) => String::new(),
        Err(status) => {
            let reason = decode(&status).reason;
            assert!(!reason.is_empty(), "{status}");
            reason
        }
    }
}

async fn start_waiting(desk: &Running) -> Uuid {
    let start = desk.start::<Errand>(Uuid::now_v7(), "later".to_owned());
    let id = start.await.unwrap();
    until(desk, id, "it waits", |saga| {
        saga.waiting_reason.as_deref() == Some("APPROVAL")
    })
    .await;
    id
}

/// A late repeat would not find the guards that a test has moved to an old id.
fn without_repeats() -> Timing {
    Timing {
        first_try: Duration::from_mins(2),
        ..Timing::default()
    }
}

#[tokio::test]
async fn start_is_idempotent_until_its_finished_saga_is_deleted() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let service =
        |retention| participant(&database, retention).saga_with::<Errand>(without_repeats());
    let desk = service(None).start().await.unwrap();
    let (db, subject, old) = (desk.db(), Uuid::now_v7(), old_id());
    let start = || desk.start_once::<Errand>(subject, "now".to_owned());
    let first = start().await.unwrap().saga_id;
    until_status(&desk, first, "COMPLETED").await;
    age_saga(db, first, old).await;
    age_guards(db).await;
    // What a saga leaves that an operator has closed.
    let left = format!(
        "INSERT INTO saga_interventions (saga_id, actor, action, reason, version) VALUES ('{old}', '', '', '', 1);
         UPDATE command_guards SET outcome = NULL WHERE step = 'pay';
         INSERT INTO waiting_commands VALUES ('{old}', 'pay', 'APPROVAL');
         INSERT INTO tercet_abandoned VALUES ('{old}', 'pay');
         INSERT INTO outside_calls VALUES ('{old}', 'pay', 'FORWARD', 1);
         UPDATE sagas SET updated_at = now() - interval '36 hours'"
    );
    run(db, &left).await;

    // No retention; one that has passed only since the start; a service that does not run this kind.
    let other = participant(&database, Some(DAY));
    for replica in [service(None), service(Some(2 * DAY)), other] {
        purge(db, replica).await;
        let repeat = start().await.unwrap();
        assert_eq!((repeat.saga_id, repeat.is_new), (old, false));
        assert_eq!(guards(db, old).await, 2);
    }

    purge(db, service(Some(DAY))).await;
    let tables = "sagas saga_log saga_interventions command_guards waiting_commands outside_calls tercet_abandoned";
    for table in tables.split(' ') {
        assert_eq!(count(db, table).await, 0, "{table}");
    }
    assert_eq!(send(&desk, old, "take", "now").await, TOO_OLD);
    let again = start().await.unwrap();
    assert!(again.is_new);
    until_status(&desk, again.saga_id, "COMPLETED").await;
    assert_eq!(count(db, "journal").await, 4);
    desk.stop().await.unwrap();
}

#[tokio::test]
async fn live_saga_in_the_same_database_keeps_its_guards() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let service =
        |retention| participant(&database, retention).saga_with::<Errand>(without_repeats());
    let desk = service(None).start().await.unwrap();
    let (db, live, foreign) = (desk.db(), old_id(), old_id());
    age_saga(db, start_waiting(&desk).await, live).await;
    // As if it waited for another participant.
    run(db, "DELETE FROM command_guards").await;
    run(db, "DELETE FROM waiting_commands").await;
    assert_eq!(send(&desk, foreign, "take", "now").await, "");
    age_guards(db).await;
    purge(db, service(Some(DAY))).await;
    assert_eq!(guards(db, foreign).await, 0);

    assert_eq!(send(&desk, live, "other", "now").await, "");
    age_guards(db).await;
    purge(db, participant(&database, Some(DAY))).await;
    assert_eq!(count(db, "command_guards WHERE step = 'other'").await, 1);
    assert_eq!(desk.saga(live).await.unwrap().status, "RUNNING");
    desk.stop().await.unwrap();
}

#[tokio::test]
async fn guards_are_deleted_only_when_all_are_decided_and_old() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let office = participant(&database, None).start().await.unwrap();
    let db = office.db();
    let [waiting, approved, repeated, locked, done, overtaken] = [(); 6].map(|()| old_id());
    let not_v7 = Uuid::from_u128(1);
    let kept = [waiting, approved, repeated, locked, not_v7];
    for id in kept.into_iter().chain([done]) {
        let waits = id == waiting || id == approved;
        let when = if waits { "later" } else { "now" };
        assert_eq!(send(&office, id, "take", "now").await, "");
        assert_eq!(send(&office, id, "pay", when).await, "");
    }
    assert_eq!(send(&office, overtaken, "take", "undo").await, "");
    // More than one batch of guards that stay comes first.
    let open = "INSERT INTO command_guards
                SELECT ('00000000000070008000' || lpad(n::text, 12, '0'))::uuid, 'take', 'FORWARD', '', 1
                  FROM generate_series(1, 450) AS n";
    run(db, open).await;
    age_guards(db).await;
    let decision = office.decide(&format!("{approved}:pay")).await.unwrap();
    decision.unwrap().finish(Reply::done()).await.unwrap();
    assert_eq!(send(&office, repeated, "take", "now").await, "");

    let mut tx = db.begin().await.unwrap();
    let no_limit = sqlx::query("SET LOCAL idle_in_transaction_session_timeout = 0");
    no_limit.execute(&mut *tx).await.unwrap();
    let lock = tercet_participant::lock_step(&mut tx, locked, "pay");
    lock.await.unwrap();
    purge(db, participant(&database, Some(DAY))).await;
    tx.rollback().await.unwrap();

    // This instance has no retention, as after the setting was removed.
    for id in [done, overtaken] {
        for what in ["now", "undo"] {
            assert_eq!(send(&office, id, "take", what).await, TOO_OLD);
        }
        assert_eq!(guards(db, id).await, 0);
    }
    for id in kept {
        assert_eq!(guards(db, id).await, 2);
        assert_eq!(send(&office, id, "take", "undo").await, "");
    }
    assert_eq!(count(db, "journal WHERE entry = 'taken'").await, 12);
    assert_eq!(count(db, "journal WHERE entry = 'put back'").await, 5);
    assert_eq!(send(&office, old_id(), "take", "now").await, "");
    office.stop().await.unwrap();
}

#[tokio::test]
async fn command_during_the_deletion_of_its_guards_is_rejected() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let office = participant(&database, None).start().await.unwrap();
    let (db, id) = (office.db(), old_id());
    assert_eq!(send(&office, id, "take", "now").await, "");
    age_guards(db).await;
    let mut tx = db.begin().await.unwrap();
    let deletion = sqlx::raw_sql(
        "SET LOCAL idle_in_transaction_session_timeout = 0;
         INSERT INTO deleted_guards (newest_saga_id) SELECT saga_id FROM command_guards;
         DELETE FROM command_guards",
    );
    deletion.execute(&mut *tx).await.unwrap();
    let (reason, ()) = tokio::join!(send(&office, id, "take", "now"), async {
        waits_for_a_lock(database.pool()).await;
        tx.commit().await.unwrap();
    });
    assert_eq!(reason, TOO_OLD);
    assert_eq!(count(db, "journal").await, 1);
    office.stop().await.unwrap();
}

#[tokio::test]
async fn saga_that_outlives_its_guards_is_stuck_instead_of_compensated() {
    let database = TestDatabase::from_sql("empty", &[]).await;
    let desk_database = TestDatabase::from_sql("empty", &[]).await;
    let office = participant(&database, None).start().await.unwrap();
    let desk = Service::new(Config::new("desk", desk_database.url(), ""))
        .participant("office", office.url())
        .saga_with::<Errand>(Timing {
            attempts_max: Some(u32::MAX),
            ..quick()
        });
    let desk = desk.start().await.unwrap();
    let old = old_id();
    assert_eq!(send(&office, old, "take", "now").await, "");
    age_guards(office.db()).await;
    purge(office.db(), participant(&database, Some(DAY))).await;
    age_saga(desk.db(), start_waiting(&desk).await, old).await;

    let why = Failure::new("CANCELLED", "by the customer");
    desk.cancel(old, why).await.unwrap();
    let cause = report(&desk, old).await.stuck_cause.unwrap();
    assert!(cause.contains("_RETENTION_DAYS"), "{cause}");
    desk.stop().await.unwrap();
    office.stop().await.unwrap();
}
