//! Single commands, as any orchestrator may send them.

use tercet_grpc_status::decode;
use tercet_protocol::{
    command::command_id,
    v1::{
        self as pb, Direction, command_ack::State,
        participant_service_client::ParticipantServiceClient,
    },
};
use tercet_sdk::Uuid;
use tercet_service_kit::client::{channel, request};
use tercet_testbed::eventually;
use tonic::{Code, Status};

use crate::library::{Library, TIMEOUT};

async fn send(
    library: &Library,
    saga_id: Uuid,
    name: &str,
    payload: &str,
) -> Result<State, Status> {
    let direction = if name == "put-back" {
        Direction::Backward
    } else {
        Direction::Forward
    };
    let message = pb::ExecuteRequest {
        context: Some(pb::CommandContext {
            saga_id: saga_id.to_string(),
            command_id: command_id(saga_id, "take", direction),
            step: "take".to_owned(),
            direction: direction.into(),
            epoch: 1,
        }),
        name: name.to_owned(),
        subject_id: Uuid::nil().to_string(),
        payload: payload.to_owned(),
    };
    let mut shelf = ParticipantServiceClient::new(channel(&library.shelf.url()).unwrap());
    let response = shelf.execute(request(message, TIMEOUT)).await?;
    Ok(response.into_inner().ack.unwrap().state())
}

/// On a busy machine the first answer may be that the command is in progress.
async fn finish(
    library: &Library,
    saga_id: Uuid,
    name: &str,
    payload: &str,
) -> Result<State, Status> {
    eventually("the command ends", TIMEOUT, async || {
        Some(send(library, saga_id, name, payload).await)
            .filter(|it| !matches!(it, Ok(State::InProgress)))
    })
    .await
}

#[tokio::test]
async fn undo_runs_once_and_only_after_a_command_that_took_effect() {
    let library = Library::open().await;
    for (title, journal) in [
        (r#""plain""#, &["taken", "put back"][..]),
        (r#""missing""#, &[]),
    ] {
        let saga_id = Uuid::now_v7();
        for name in ["take", "put-back"] {
            let first = send(&library, saga_id, name, title).await.unwrap();
            assert!(matches!(first, State::Accepted | State::InProgress));
            assert_eq!(
                finish(&library, saga_id, name, title).await.unwrap(),
                State::Decided
            );
        }
        assert_eq!(library.journal(saga_id).await, journal);
    }

    let (overtaken, title) = (Uuid::now_v7(), r#""plain""#);
    eventually("a quick command is accepted", TIMEOUT, async || {
        let first = send(&library, Uuid::now_v7(), "take", title).await;
        (first.unwrap() == State::Accepted).then_some(())
    })
    .await;
    finish(&library, overtaken, "put-back", title)
        .await
        .unwrap();
    let late = send(&library, overtaken, "take", title).await.unwrap_err();
    assert_eq!(decode(&late).reason, "STEP_ALREADY_UNDONE");
    assert_eq!(library.journal(overtaken).await, [""; 0]);
    library.close().await;
}

#[tokio::test]
async fn bad_command_names_its_cause_and_leaves_nothing() {
    let library = Library::open().await;
    for (name, payload, code, says) in [
        (
            "steal",
            "1",
            Code::InvalidArgument,
            "hand-over, put-back, take",
        ),
        ("take", "1", Code::InvalidArgument, "expected a string"),
        ("take", r#""cursed""#, Code::Aborted, "take failed"),
    ] {
        let saga_id = Uuid::now_v7();
        let error = finish(&library, saga_id, name, payload).await.unwrap_err();
        assert_eq!(error.code(), code);
        assert!(error.message().contains(says), "{error}");
        assert_eq!(library.journal(saga_id).await, [""; 0]);
    }
    library.close().await;
}

/// An ack in place of these answers would let a restored saga undo finished work.
#[tokio::test]
async fn slow_command_gets_an_ack_only_if_its_guard_has_no_answer() {
    let library = Library::open().await;
    let send = |saga_id, name| send(&library, saga_id, name, r#""plain""#);
    let [decided, retried, new] = [(); 3].map(|()| Uuid::now_v7());
    for saga_id in [decided, retried] {
        finish(&library, saga_id, "take", r#""plain""#)
            .await
            .unwrap();
    }
    let retry = sqlx::query("UPDATE command_guards SET epoch = 2 WHERE saga_id = $1");
    retry
        .bind(retried)
        .execute(library.shelf.db())
        .await
        .unwrap();
    let mut lock = library.shelf.db().begin().await.unwrap();
    sqlx::raw_sql(
        "SET LOCAL idle_in_transaction_session_timeout = 0; LOCK command_guards IN EXCLUSIVE MODE",
    )
    .execute(&mut *lock)
    .await
    .unwrap();

    let unlock = async {
        // Twice, so that the others have been slow for longer than an ack takes.
        for _ in 0..2 {
            assert_eq!(send(new, "take").await.unwrap(), State::InProgress);
        }
        lock.rollback().await.unwrap();
    };
    let (repeated, stale, ()) =
        tokio::join!(send(decided, "take"), send(retried, "put-back"), unlock);

    assert_eq!(repeated.unwrap(), State::Decided);
    assert_eq!(decode(&stale.unwrap_err()).reason, "STALE_EPOCH");
    library.close().await;
}
