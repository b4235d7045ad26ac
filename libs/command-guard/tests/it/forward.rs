//! Forward commands that are sent once, again, and concurrently.

use tercet_command_guard::{
    Admission, DecidedCommand, Direction, Error, admit_forward, admit_forward_all, keep_outcome,
    keep_outcomes,
};
use tercet_testbed::postgres::waits_for_a_lock;
use uuid::Uuid;

use crate::support::{command, database, forward, outcome};

#[tokio::test]
async fn command_is_fresh_once_then_open_then_decided() {
    let (database, saga) = (database().await, Uuid::now_v7());
    let charge = command(saga, "forward", 1);
    assert_eq!(forward(database.pool(), &charge).await, Admission::Fresh);
    assert_eq!(forward(database.pool(), &charge).await, Admission::Open);

    let charged = outcome("PaymentCharged");
    let mut conn = database.pool().acquire().await.unwrap();
    keep_outcome(&mut conn, saga, "charge", Direction::Forward, &charged)
        .await
        .unwrap();
    assert_eq!(
        forward(database.pool(), &charge).await,
        Admission::Decided(charged)
    );
}

#[tokio::test]
async fn second_outcome_of_a_command_is_rejected() {
    let (database, saga) = (database().await, Uuid::now_v7());
    let mut conn = database.pool().acquire().await.unwrap();
    let not_admitted =
        keep_outcome(&mut conn, saga, "charge", Direction::Forward, &outcome("a")).await;
    assert!(
        matches!(not_admitted, Err(Error::NotOpen { .. })),
        "the command was not admitted"
    );

    admit_forward(&mut conn, &command(saga, "forward", 1))
        .await
        .unwrap();
    keep_outcome(&mut conn, saga, "charge", Direction::Forward, &outcome("a"))
        .await
        .unwrap();
    let second = keep_outcome(&mut conn, saga, "charge", Direction::Forward, &outcome("b")).await;
    assert!(matches!(second, Err(Error::NotOpen { .. })));
}

/// An insert that waited cannot see what the other transaction committed. The next statement can.
#[tokio::test]
async fn concurrent_duplicate_waits_and_gets_the_outcome() {
    let (database, saga) = (database().await, Uuid::now_v7());
    let charge = command(saga, "forward", 1);
    let mut first = database.pool().begin().await.unwrap();
    assert_eq!(
        admit_forward(&mut first, &charge).await.unwrap(),
        Admission::Fresh
    );

    let (pool, duplicate) = (database.pool().clone(), charge.clone());
    let concurrent = tokio::spawn(async move { forward(&pool, &duplicate).await });
    waits_for_a_lock(database.pool()).await;
    let charged = outcome("PaymentCharged");
    keep_outcome(&mut first, saga, "charge", Direction::Forward, &charged)
        .await
        .unwrap();
    first.commit().await.unwrap();
    assert_eq!(concurrent.await.unwrap(), Admission::Decided(charged));
}

#[tokio::test]
async fn concurrent_duplicate_is_fresh_if_the_first_rolls_back() {
    let (database, saga) = (database().await, Uuid::now_v7());
    let charge = command(saga, "forward", 1);
    let mut first = database.pool().begin().await.unwrap();
    admit_forward(&mut first, &charge).await.unwrap();
    let (pool, duplicate) = (database.pool().clone(), charge.clone());
    let concurrent = tokio::spawn(async move { forward(&pool, &duplicate).await });
    waits_for_a_lock(database.pool()).await;
    first.rollback().await.unwrap();
    assert_eq!(concurrent.await.unwrap(), Admission::Fresh);
}

#[tokio::test]
async fn lower_epoch_is_rejected_for_every_step_of_the_saga() {
    let (database, saga) = (database().await, Uuid::now_v7());
    assert_eq!(
        forward(database.pool(), &command(saga, "forward", 5)).await,
        Admission::Fresh
    );
    let stale = Admission::StaleEpoch { highest: 5 };
    assert_eq!(
        forward(database.pool(), &command(saga, "forward", 4)).await,
        stale
    );
    let mut other_step = command(saga, "forward", 4);
    other_step.step = "reserve".to_owned();
    assert_eq!(forward(database.pool(), &other_step).await, stale);
    let other_saga = command(Uuid::now_v7(), "forward", 1);
    assert_eq!(
        forward(database.pool(), &other_saga).await,
        Admission::Fresh
    );
}

#[tokio::test]
async fn resending_with_a_higher_epoch_raises_the_epoch() {
    let (database, saga) = (database().await, Uuid::now_v7());
    forward(database.pool(), &command(saga, "forward", 1)).await;
    assert_eq!(
        forward(database.pool(), &command(saga, "forward", 3)).await,
        Admission::Open
    );
    assert_eq!(
        forward(database.pool(), &command(saga, "forward", 2)).await,
        Admission::StaleEpoch { highest: 3 }
    );
}

#[tokio::test]
async fn each_command_of_a_batch_is_admitted_as_it_would_be_alone() {
    let database = database().await;
    let [fresh, decided, undecided, stale] = [(); 4].map(|()| Uuid::now_v7());
    for saga in [decided, undecided] {
        forward(database.pool(), &command(saga, "forward", 1)).await;
    }
    forward(database.pool(), &command(stale, "forward", 7)).await;
    let charged = outcome("PaymentCharged");
    let mut conn = database.pool().acquire().await.unwrap();
    keep_outcome(&mut conn, decided, "charge", Direction::Forward, &charged)
        .await
        .unwrap();

    let commands = [decided, fresh, stale, undecided].map(|saga| command(saga, "forward", 1));
    let commands: Vec<_> = commands.iter().collect();
    let admissions = admit_forward_all(&mut conn, &commands).await.unwrap();
    let expected = [
        Admission::Decided(charged),
        Admission::Fresh,
        Admission::StaleEpoch { highest: 7 },
        Admission::Open,
    ];
    assert_eq!(admissions, expected);
    assert!(admit_forward_all(&mut conn, &[]).await.unwrap().is_empty());
}

#[tokio::test]
async fn a_batch_of_outcomes_names_the_command_that_is_not_open() {
    let (database, sagas) = (database().await, [Uuid::now_v7(), Uuid::now_v7()]);
    let mut conn = database.pool().acquire().await.unwrap();
    let kept = outcome("PaymentCharged");
    let decisions = sagas.map(|saga_id| DecidedCommand {
        saga_id,
        step: "charge",
        direction: Direction::Forward,
        outcome: &kept,
    });
    admit_forward(&mut conn, &command(sagas[0], "forward", 1))
        .await
        .unwrap();
    let error = keep_outcomes(&mut conn, &decisions).await.unwrap_err();
    assert!(matches!(error, Error::NotOpen { saga_id, .. } if saga_id == sagas[1]));

    admit_forward(&mut conn, &command(sagas[1], "forward", 1))
        .await
        .unwrap();
    keep_outcomes(&mut conn, &decisions[1..]).await.unwrap();
    for saga in sagas {
        let again = forward(database.pool(), &command(saga, "forward", 1)).await;
        assert_eq!(again, Admission::Decided(kept.clone()));
    }
}
