//! Cancel an order that was confirmed: a saga of its own, one at a time.

use std::collections::BTreeSet;

use futures::future::join_all;
use tercet_contracts::{
    events::v1 as events,
    order::v1::{Order, order::State},
    saga::v1::{self as saga, Wish, close_saga_request::OrderEnd},
};
use tercet_testbed::eventually;
use tonic::Code;

use super::{
    fakes::RemoteStep,
    fixture::{Fixture, WITHIN, error, fresh_key, is_replayed},
};

const REFUND_PAYMENT: &str = "refund-payment:forward";
const RETURN_STOCK: &str = "return-stock:forward";

impl Fixture {
    async fn cancel(&self, order: &Order) -> Order {
        let response = self.service.cancel(&order.order_id, &fresh_key()).await;
        response.unwrap().into_inner().order.unwrap()
    }

    /// Cancels the order and waits for the `RefundPayment` command.
    async fn cancel_until_refund(&self, order: &Order) -> Order {
        let cancelling = self.cancel(order).await;
        assert_eq!(cancelling.state(), State::Cancelling);
        self.fakes
            .wait_for(&cancelling.cancel_saga_id, REFUND_PAYMENT)
            .await;
        cancelling
    }

    async fn refuse_refund(&self, order: &Order) -> Order {
        let refused = events::RefundRefused {
            reason: "CHARGE_DISPUTED".to_owned(),
            ..Default::default()
        };
        self.deliver(order, REFUND_PAYMENT, &refused).await;
        self.service.get(&order.order_id).await
    }
}

#[tokio::test]
async fn payment_is_refunded_before_stock_is_returned() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let cancelling = fixture.cancel_until_refund(&order).await;
    assert_eq!(
        cancelling.stage,
        "being cancelled: payment is being refunded"
    );
    assert_eq!(
        cancelling.saga_id, order.saga_id,
        "still the saga that placed it"
    );

    let refunded = events::PaymentRefunded::default();
    fixture
        .deliver(&cancelling, REFUND_PAYMENT, &refunded)
        .await;
    fixture
        .fakes
        .wait_for(&cancelling.cancel_saga_id, RETURN_STOCK)
        .await;
    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now.stage, "being cancelled: stock is being returned");
    let returned = events::StockReturned::default();
    fixture.deliver(&cancelling, RETURN_STOCK, &returned).await;

    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now.state(), State::Cancelled);
    assert_eq!(now.cancel_reason.unwrap().reason, "CANCELLED_BY_CUSTOMER");
    let expected = [
        "OrderPlaced",
        "OrderConfirmed",
        "OrderCancelling",
        "OrderCancelled",
    ];
    assert_eq!(fixture.events(&order).await, expected);
}

#[tokio::test]
async fn refused_refund_leaves_the_order_confirmed_and_cancellable() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let first = fixture.cancel_until_refund(&order).await;
    let kept = fixture.refuse_refund(&first).await;
    assert_eq!(kept.state(), State::Confirmed);
    assert_eq!(
        kept.stage,
        "confirmed; it could not be cancelled (CHARGE_DISPUTED)"
    );
    let expected = [
        "OrderPlaced",
        "OrderConfirmed",
        "OrderCancelling",
        "OrderCancelRefused",
    ];
    assert_eq!(fixture.events(&order).await, expected);
    let reason = "SELECT count(*) FROM outbox_events WHERE payload->>'reason' = 'CHARGE_DISPUTED'";
    assert_eq!(fixture.count(reason).await, 1);

    let second = fixture.cancel_until_refund(&order).await;
    assert_ne!(second.cancel_saga_id, first.cancel_saga_id);
    // A late outcome for the first saga does not affect the second.
    fixture.refuse_refund(&first).await;
    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now, second);
}

#[tokio::test]
async fn repeated_cancel_returns_the_order_being_cancelled() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let key = fresh_key();
    let first = fixture.service.cancel(&order.order_id, &key).await.unwrap();
    let first = first.into_inner().order.unwrap();
    assert_eq!(fixture.cancel(&order).await, first);
    let again = fixture.service.cancel(&order.order_id, &key).await.unwrap();
    assert!(is_replayed(&again));
    assert_eq!(again.into_inner().order.unwrap(), first);
}

#[tokio::test]
async fn ten_concurrent_cancels_start_one_saga() {
    let fixture = Fixture::new().await;
    let other = fixture.second_instance().await;
    let order = fixture.confirmed_order().await;
    let keys: Vec<String> = (0..10).map(|_| fresh_key()).collect();
    let calls = keys.iter().enumerate().map(|(n, key)| {
        let instance = if n % 2 == 0 { &fixture.service } else { &other };
        instance.cancel(&order.order_id, key)
    });
    let mut sagas: Vec<String> = join_all(calls)
        .await
        .into_iter()
        .map(|response| response.unwrap().into_inner().order.unwrap().cancel_saga_id)
        .collect();
    sagas.dedup();
    assert_eq!(sagas.len(), 1);
    let started = "SELECT count(*) FROM sagas WHERE kind = 'cancel-order'";
    assert_eq!(fixture.count(started).await, 1);
}

/// Its refund may still be carried out, and cannot be reversed.
#[tokio::test]
async fn stuck_cancel_can_only_be_closed_with_its_order_cancelled() {
    let fixture = Fixture::new().await;
    let order = fixture.confirmed_order().await;
    let saga_id = fixture.cancel_until_refund(&order).await.cancel_saga_id;
    let mut sagas = fixture.service.sagas.clone();
    let wish = async || {
        let saga_id = saga_id.clone();
        let found = sagas
            .clone()
            .get_saga(saga::GetSagaRequest { saga_id })
            .await;
        Some(Wish {
            actor: "ann".to_owned(),
            reason: "refunded by hand".to_owned(),
            expected_version: found.unwrap().into_inner().saga.unwrap().version,
        })
    };
    let request = saga::TurnBackSagaRequest {
        saga_id: saga_id.clone(),
        wish: wish().await,
    };
    let refused = error(sagas.clone().turn_back_saga(request).await);
    assert_eq!(refused.reason, "SAGA_PAST_PIVOT");

    let stuck = "UPDATE sagas SET stuck_reason = 'COMMAND_REJECTED' WHERE kind = 'cancel-order'";
    sqlx::query(stuck)
        .execute(fixture.database.pool())
        .await
        .unwrap();
    let mut request = saga::CloseSagaRequest {
        saga_id: saga_id.clone(),
        wish: wish().await,
        order_end: OrderEnd::Confirmed.into(),
        ..Default::default()
    };
    let refused = error(sagas.clone().close_saga(request.clone()).await);
    assert_eq!(refused.reason, "SAGA_STATE");
    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now.state(), State::Cancelling);

    request.order_end = OrderEnd::Cancelled.into();
    sagas.close_saga(request).await.unwrap();
    let now = fixture.service.get(&order.order_id).await;
    assert_eq!(now.state(), State::Cancelled);
    assert_eq!(
        fixture.events(&order).await.pop().unwrap(),
        "OrderCancelled"
    );
}

/// Four for each combination of order and outcome.
const ROUNDS: usize = 16;
/// Sessions of the service that wait for a lock. The minimum time excludes an outcome in a shared transaction,
/// which waits only briefly before it is handled alone.
const WAITING: &str = "SELECT count(*) FROM pg_stat_activity
    WHERE datname = current_database() AND usename = 'order_service' AND wait_event_type = 'Lock'
      AND query_start < clock_timestamp() - interval '100 ms'";

/// A cancel and an outcome wait for the saga's lock together, in either order. The outcome confirms the order, or
/// refuses to commit its stock.
#[tokio::test]
#[ignore = "slow: make test-all"]
async fn cancel_racing_with_the_commit_outcome_leaves_one_running_saga() {
    let fixture = Fixture::new().await;
    let last = RemoteStep::last();
    let mut seen = BTreeSet::new();
    for round in 0..ROUNDS {
        let (is_committed, cancel_is_first) = (round % 2 == 0, round / 2 % 2 == 0);
        let step = if is_committed {
            last.name
        } else {
            "commit-stock"
        };
        let order = fixture.order_at(step).await;
        let mut barrier = fixture.database.pool().begin().await.unwrap();
        let lock = sqlx::query("SELECT FROM sagas WHERE id = $1::uuid FOR UPDATE");
        let locked = lock.bind(&order.saga_id).execute(&mut *barrier).await;
        assert_eq!(locked.unwrap().rows_affected(), 1);
        let wait = async |sessions| {
            eventually("sessions wait for the saga", WITHIN, async || {
                (fixture.count(WAITING).await == sessions).then_some(())
            })
            .await;
        };
        let outcome = async {
            wait(i64::from(cancel_is_first)).await;
            if is_committed {
                fixture.succeed(&order, &last).await;
            } else {
                let refused = events::CommitRefused::default();
                fixture
                    .deliver(&order, "commit-stock:forward", &refused)
                    .await;
            }
        };
        let cancel = async {
            wait(i64::from(!cancel_is_first)).await;
            cancelled(&fixture, &order).await
        };
        let release = async {
            wait(2).await;
            barrier.rollback().await.unwrap();
        };
        let ((), (response, refusals), ()) = tokio::join!(outcome, cancel, release);
        // On a busy machine the outcome may be retried, and so come second.
        seen.insert((is_committed, refusals > 0));
        let state = if is_committed {
            State::Cancelling
        } else {
            State::Pending
        };
        assert_eq!(response.state(), state, "{response:?}");
        let sagas: &[_] = if is_committed {
            &[("place-order", "COMPLETED"), ("cancel-order", "RUNNING")]
        } else {
            &[("place-order", "COMPENSATING")]
        };
        let found = sagas_of(&fixture, &order).await;
        let found = found.iter().map(|(kind, status)| (&**kind, &**status));
        assert!(found.eq(sagas.iter().copied()), "{response:?}");
    }
    assert_eq!(seen.len(), 4, "not all combinations occurred: {seen:?}");
}

/// The cancelled order, and how often the cancel was refused before because the order was being confirmed.
async fn cancelled(fixture: &Fixture, order: &Order) -> (Order, usize) {
    let (key, mut refusals) = (fresh_key(), 0);
    let response = eventually("the cancel is accepted", WITHIN, async || {
        let response = fixture.service.cancel(&order.order_id, &key).await;
        if let Err(status) = &response {
            assert_eq!(status.code(), Code::Aborted, "{status:?}");
            refusals += 1;
        }
        response.ok()
    })
    .await;
    (response.into_inner().order.unwrap(), refusals)
}

/// Kind and status of the order's sagas, oldest first.
async fn sagas_of(fixture: &Fixture, order: &Order) -> Vec<(String, String)> {
    sqlx::query_as("SELECT kind, status FROM sagas WHERE subject_id = $1::uuid ORDER BY started_at")
        .bind(&order.order_id)
        .fetch_all(fixture.database.pool())
        .await
        .unwrap()
}
