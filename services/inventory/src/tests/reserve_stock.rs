//! A basket is reserved completely or not at all, and once, also with repeated and concurrent commands.

use std::time::Duration;

use serde_json::json;
use sqlx::{Connection as _, PgConnection};
use tercet_command_guard::{Admission, admit_forward};

use super::support::{Fixture, Saga, TTL_MAX, accepted, decided};
use crate::{
    app::{Ack, App, Error},
    domain::State,
};

#[tokio::test]
async fn whole_basket_is_reserved_and_published() {
    let (fixture, saga) = (Fixture::with(&[("MUG", 5), ("TEA", 10)]).await, Saga::new());
    accepted(
        saga.reserve(&fixture.app, &[("TEA", 2), ("MUG", 1), ("TEA", 1)])
            .await,
    );

    assert_eq!(fixture.stock("TEA").await, (10, 3));
    assert_eq!(fixture.stock("MUG").await, (5, 1));
    let reservation = fixture.reservation(&saga).await;
    assert_eq!(
        (reservation.state, reservation.version),
        (State::Pending, 1)
    );
    assert_eq!(reservation.order_id.uuid(), saga.order_id);

    let [event] = fixture.events(&saga).await.try_into().unwrap();
    assert_eq!(event.kind, "StockReserved");
    assert_eq!(event.payload["reservationId"], json!(saga.reservation_id));
    assert_eq!(event.payload["orderId"], json!(saga.order_id));
    let lines = json!([{ "sku": "MUG", "quantity": "1" }, { "sku": "TEA", "quantity": "3" }]);
    assert_eq!(event.payload["lines"], lines);
    assert!(event.payload["expireTime"].as_str().unwrap().ends_with('Z'));
    assert!(event.payload["occurredAt"].as_str().unwrap().ends_with('Z'));
    let id = saga.id.to_string();
    assert_eq!(event.headers["ce_sagaid"], json!(id));
    assert_eq!(event.headers["ce_correlationid"], json!(id));
    assert_eq!(
        event.headers["ce_commandid"],
        json!(format!("{id}:reserve-stock:forward"))
    );
    assert_eq!(event.headers["ce_outcome"], json!("final"));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn missing_stock_refuses_the_basket_and_lists_all_missing_lines() {
    let (fixture, saga) = (Fixture::with(&[("MUG", 5), ("TEA", 1)]).await, Saga::new());
    accepted(
        saga.reserve(&fixture.app, &[("MUG", 1), ("TEA", 2), ("HAT", 1)])
            .await,
    );

    assert_eq!(fixture.stock("MUG").await, (5, 0));
    assert_eq!(fixture.stock("TEA").await, (1, 0));
    assert_eq!(fixture.state(&saga).await, State::Refused);
    let [event] = fixture.events(&saga).await.try_into().unwrap();
    assert_eq!(event.kind, "ReservationRefused");
    assert_eq!(event.payload["reason"], json!("OUT_OF_STOCK"));
    let missing = json!([
        { "sku": "HAT", "requested": "1" },
        { "sku": "TEA", "requested": "2", "available": "1" },
    ]);
    assert_eq!(event.payload["missingLines"], missing);
    fixture.check_invariants().await;
}

#[tokio::test]
async fn repeated_command_returns_the_first_outcome_without_locking_stock() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    let [event] = fixture.events(&saga).await.try_into().unwrap();

    // The stock row is locked: a repeated command that locked it too would time out.
    let blocker = fixture.lock_stock().await;
    let outcome = decided(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    blocker.rollback().await.unwrap();

    assert_eq!(outcome.event_id, event.id);
    assert_eq!(outcome.event_type, "tercet.events.v1.StockReserved");
    assert_eq!(outcome.payload, event.payload);
    assert_eq!(json!(outcome.headers), event.headers);
    assert_eq!(fixture.events(&saga).await.len(), 1);
    assert_eq!(fixture.stock("TEA").await, (10, 2));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn refusal_is_final_even_if_stock_is_added() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 1)]).await, Saga::new());
    accepted(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    fixture.adjust("TEA", 10).await.unwrap();
    let outcome = decided(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    assert_eq!(outcome.event_type, "tercet.events.v1.ReservationRefused");
    fixture.check_invariants().await;
}

#[tokio::test]
async fn stale_epoch_is_rejected_with_the_highest_epoch() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.at(2).reserve(&fixture.app, &[("TEA", 2)]).await);
    let stale = saga.at(1).reserve(&fixture.app, &[("TEA", 2)]).await;
    assert!(
        matches!(stale, Err(Error::StaleEpoch { highest: 2 })),
        "{stale:?}"
    );
    fixture.check_invariants().await;
}

#[tokio::test]
async fn higher_epoch_of_a_repeated_command_is_stored() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.at(1).reserve(&fixture.app, &[("TEA", 2)]).await);
    decided(saga.at(3).reserve(&fixture.app, &[("TEA", 2)]).await);
    // Another step, sent by the previous owner of the saga.
    let stale = saga.at(2).commit(&fixture.app).await;
    assert!(
        matches!(stale, Err(Error::StaleEpoch { highest: 3 })),
        "{stale:?}"
    );
    assert_eq!(fixture.state(&saga).await, State::Pending);
    fixture.check_invariants().await;
}

#[tokio::test]
async fn reservation_id_of_another_saga_is_rejected() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    accepted(saga.reserve(&fixture.app, &[("TEA", 2)]).await);
    let other = Saga {
        reservation_id: saga.reservation_id,
        ..Saga::new()
    };
    let refused = other
        .reserve(&fixture.app, &[("TEA", 5)])
        .await
        .unwrap_err();
    assert!(!refused.is_transient(), "{refused:?}");
    assert_eq!(fixture.stock("TEA").await, (10, 2));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn ttl_is_capped_by_the_service() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    let mut command = saga.reserve_command(&[("TEA", 1)]);
    command.ttl = TTL_MAX * 24;
    accepted(saga.reserve_with(&fixture.app, command).await);
    let reservation = fixture.reservation(&saga).await;
    let granted = reservation.expires_at.unwrap() - reservation.created_at;
    assert!(granted <= TTL_MAX + Duration::from_secs(5), "{granted}");
    fixture.check_invariants().await;
}

/// The guard's insert waits for the first command; the next statement sees its outcome.
#[tokio::test]
async fn concurrent_copy_of_a_command_returns_its_outcome() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    // The first one has inserted its guard, and waits for the stock row.
    let blocker = fixture.lock_stock().await;
    let send =
        |saga: Saga, app: App| tokio::spawn(async move { saga.reserve(&app, &[("TEA", 2)]).await });
    let first = send(saga.clone(), fixture.app.clone());
    fixture.wait_for_blocked(1).await;
    let second = send(saga.clone(), fixture.app.clone());
    fixture.wait_for_blocked(2).await;
    blocker.rollback().await.unwrap();

    accepted(first.await.unwrap());
    let [event] = fixture.events(&saga).await.try_into().unwrap();
    assert_eq!(decided(second.await.unwrap()).event_id, event.id);
    assert_eq!(fixture.stock("TEA").await, (10, 2));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn command_that_waited_for_a_rollback_takes_effect() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 10)]).await, Saga::new());
    let mut first = PgConnection::connect(fixture.database().url())
        .await
        .unwrap();
    let mut first = first.begin().await.unwrap();
    let key = saga.key("reserve-stock", "forward");
    assert_eq!(
        admit_forward(&mut first, &key).await.unwrap(),
        Admission::Fresh
    );

    let (concurrent, app) = (saga.clone(), fixture.app.clone());
    let second = tokio::spawn(async move { concurrent.reserve(&app, &[("TEA", 2)]).await });
    fixture.wait_for_blocked(1).await;
    first.rollback().await.unwrap();
    accepted(second.await.unwrap());
    assert_eq!(fixture.stock("TEA").await, (10, 2));
    fixture.check_invariants().await;
}

/// The statement uses the rows as they are after its lock wait.
#[tokio::test]
async fn stock_added_during_the_lock_wait_is_reserved() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 1)]).await, Saga::new());
    let reserved = during_a_change(&fixture, &saga, 4).await;
    accepted(reserved);
    assert_eq!(fixture.state(&saga).await, State::Pending);
    assert_eq!(fixture.stock("TEA").await, (5, 5));
    fixture.check_invariants().await;
}

#[tokio::test]
async fn stock_removed_during_the_lock_wait_is_missing() {
    let (fixture, saga) = (Fixture::with(&[("TEA", 6)]).await, Saga::new());
    let reserved = during_a_change(&fixture, &saga, -2).await;
    accepted(reserved);
    assert_eq!(fixture.state(&saga).await, State::Refused);
    let [event] = fixture.events(&saga).await.try_into().unwrap();
    assert_eq!(event.payload["missingLines"][0]["available"], json!("4"));
    fixture.check_invariants().await;
}

/// Reserves five units while an open transaction has changed the stock.
async fn during_a_change(fixture: &Fixture, saga: &Saga, delta: i64) -> Result<Ack, Error> {
    let mut change = fixture.pool().begin().await.unwrap();
    sqlx::query("UPDATE stock SET on_hand = on_hand + $1")
        .bind(delta)
        .execute(&mut *change)
        .await
        .unwrap();
    sqlx::query(
        "INSERT INTO stock_journal (sku, movement, on_hand_delta, reserved_delta, adjustment_id)
         VALUES ('TEA', 'ADJUSTED', $1, 0, gen_random_uuid())",
    )
    .bind(delta)
    .execute(&mut *change)
    .await
    .unwrap();
    let (saga, app) = (saga.clone(), fixture.app.clone());
    let reserving = tokio::spawn(async move { saga.reserve(&app, &[("TEA", 5)]).await });
    fixture.wait_for_blocked(1).await;
    change.commit().await.unwrap();
    reserving.await.unwrap()
}
