//! The undo of `ReserveStock` works before the command, after it, and concurrently.

use serde_json::json;

use super::support::{Fixture, Saga, accepted, decided};
use crate::{app::Error, domain::State};

#[tokio::test]
async fn release_makes_the_stock_available_once() {
    let (fixture, saga) = (Fixture::with(&[("MUG", 5), ("TEA", 10)]).await, Saga::new());
    accepted(saga.reserve(&fixture.app, &[("MUG", 1), ("TEA", 2)]).await);
    accepted(saga.release(&fixture.app).await);

    assert_eq!(fixture.stock("MUG").await, (5, 0));
    assert_eq!(fixture.stock("TEA").await, (10, 0));
    assert_eq!(fixture.state(&saga).await, State::Released);
    let event = fixture.events(&saga).await.pop().unwrap();
    assert_eq!(event.kind, "ReservationReleased");
    assert_eq!(event.payload["changed"], json!(true));
    let command = format!("{}:reserve-stock:backward", saga.id);
    assert_eq!(event.headers["ce_commandid"], json!(command));

    assert_eq!(decided(saga.release(&fixture.app).await).event_id, event.id);
    assert_eq!(fixture.stock("TEA").await, (10, 0));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn undo_before_command_rejects_the_late_command() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.release(&fixture.app).await);
    let [event] = fixture.events(&saga).await.try_into().unwrap();
    assert_eq!(event.kind, "ReservationReleased");
    assert_ne!(event.payload["changed"], json!(true));
    assert_eq!(event.payload["orderId"], json!(saga.order_id));

    for _ in 0..2 {
        let late = saga.reserve(&fixture.app, &[("TEA", 2)]).await;
        assert!(matches!(late, Err(Error::AlreadyUndone)), "{late:?}");
    }
    assert_eq!(fixture.stock("TEA").await, (10, 0));
    assert_eq!(fixture.state(&saga).await, State::Released);
    assert_eq!(decided(saga.release(&fixture.app).await).event_id, event.id);
    fixture.check_invariants().await;
}

#[tokio::test]
async fn command_repeated_after_its_undo_is_rejected() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    accepted(saga.release(&fixture.app).await);
    let late = saga.reserve(&fixture.app, &[("TEA", 2)]).await;
    assert!(matches!(late, Err(Error::AlreadyUndone)), "{late:?}");
    assert_eq!(fixture.stock("TEA").await, (10, 0));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn undo_without_reserved_stock_reports_no_change() {
    let fixture = Fixture::with(&[("TEA", 2)]).await;
    let (refused, expired) = (Saga::new(), Saga::new());
    accepted(refused.reserve(&fixture.app, &[("TEA", 9)]).await);
    accepted(expired.reserve(&fixture.app, &[("TEA", 2)]).await);
    fixture.expire(&expired).await;
    for (saga, state) in [(refused, State::Refused), (expired, State::Released)] {
        accepted(saga.release(&fixture.app).await);
        let event = fixture.events(&saga).await.pop().unwrap();
        assert_eq!(event.kind, "ReservationReleased");
        assert_ne!(event.payload["changed"], json!(true));
        assert_eq!(fixture.state(&saga).await, state);
    }
    assert_eq!(fixture.stock("TEA").await, (2, 0));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn committed_reservation_cannot_be_released() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    accepted(saga.commit(&fixture.app).await);
    let wrong = saga.release(&fixture.app).await;
    assert!(matches!(wrong, Err(Error::WrongState(_))), "{wrong:?}");
    // The failed undo has not flagged the command as undone.
    decided(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    assert_eq!(fixture.stock("TEA").await, (8, 0));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn stale_owner_cannot_undo() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.at(5).reserve(&fixture.app, &[("TEA", 2)]).await);
    let stale = saga.at(4).release(&fixture.app).await;
    assert!(
        matches!(stale, Err(Error::StaleEpoch { highest: 5 })),
        "{stale:?}"
    );
    assert_eq!(fixture.state(&saga).await, State::Pending);
    accepted(saga.at(5).commit(&fixture.app).await);
    fixture.check_invariants().await;
}

/// The undo's insert of the command's guard waits for the command; the next statement sees its result.
#[tokio::test]
async fn undo_that_waited_for_its_command_releases_the_stock() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    // The command has inserted its guard and waits for the stock row; the undo waits for the guard.
    let blocker = fixture.lock_stock().await;
    let (first, app) = (saga.clone(), fixture.app.clone());
    let reserving = tokio::spawn(async move { first.reserve(&app, &[("TEA", 2)]).await });
    fixture.wait_for_blocked(1).await;
    let (second, app) = (saga.clone(), fixture.app.clone());
    let releasing = tokio::spawn(async move { second.release(&app).await });
    fixture.wait_for_blocked(2).await;
    blocker.rollback().await.unwrap();

    accepted(reserving.await.unwrap());
    accepted(releasing.await.unwrap());
    assert_eq!(
        fixture.kinds(&saga).await,
        ["StockReserved", "ReservationReleased"]
    );
    assert_eq!(fixture.state(&saga).await, State::Released);
    assert_eq!(fixture.stock("TEA").await, (10, 0));
    fixture.check_invariants().await;
}

/// The reverse: the command waits for its undo, and then sees that it was undone.
#[tokio::test]
async fn command_that_waited_for_its_undo_is_rejected() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    // The undo has inserted both guards, and waits for a transaction that has inserted a reservation with
    // the same id and rolls back.
    let mut blocker = fixture.pool().begin().await.unwrap();
    sqlx::query(
        "INSERT INTO reservations (id, order_id, state, version) VALUES ($1, $1, 'RELEASED', 1)",
    )
    .bind(saga.reservation_id)
    .execute(&mut *blocker)
    .await
    .unwrap();
    let (first, app) = (saga.clone(), fixture.app.clone());
    let releasing = tokio::spawn(async move { first.release(&app).await });
    fixture.wait_for_blocked(1).await;
    let (second, app) = (saga.clone(), fixture.app.clone());
    let reserving = tokio::spawn(async move { second.reserve(&app, &[("TEA", 2)]).await });
    fixture.wait_for_blocked(2).await;
    blocker.rollback().await.unwrap();

    accepted(releasing.await.unwrap());
    let late = reserving.await.unwrap();
    assert!(matches!(late, Err(Error::AlreadyUndone)), "{late:?}");
    assert_eq!(fixture.stock("TEA").await, (10, 0));
    fixture.check_invariants().await;
}
