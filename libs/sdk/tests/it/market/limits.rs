//! A courier that takes only some calls.

use std::sync::{Arc, Mutex};

use futures::future::join_all;
use tercet_sdk::{Error, Outside, OutsideCall};
use tercet_testbed::eventually;
use tokio::time::Instant;

use super::*;
use crate::library::TIMEOUT;

const LABEL: Action<()> = Action::new("courier", "label");
const PAUSE: Duration = Duration::from_millis(200);

struct Parcel<const HAS_DEADLINE: bool = false>;

impl<const HAS_DEADLINE: bool> Saga for Parcel<HAS_DEADLINE> {
    saga!(name = "parcel", data = ());
    const DEADLINE: Option<Duration> = if HAS_DEADLINE {
        Some(Duration::from_secs(1))
    } else {
        None
    };

    fn steps() -> Vec<Step<Self>> {
        let label = LABEL.with(|()| ());
        vec![if HAS_DEADLINE {
            label.nothing_to_undo()
        } else {
            label.pivot()
        }]
    }
}

type Answer = fn(usize) -> Result<Outcome>;
type Calls = Arc<Mutex<Vec<Instant>>>;

/// `answer` gets the number of earlier calls.
fn with_courier(market: &Market, outside: &Outside, answer: Answer) -> (Service, Calls) {
    let calls = Calls::default();
    let log = Arc::clone(&calls);
    let label = move |_: OutsideCall, ()| {
        let mut log = log.lock().unwrap();
        log.push(Instant::now());
        std::future::ready(answer(log.len() - 1))
    };
    let courier = |config| Service::new(config).handle_outside(LABEL, outside, label);
    (
        market.service().local_participant("courier", courier),
        calls,
    )
}

async fn send<S: Saga<Data = ()>>(sagas: &Running, parcels: usize) -> Vec<tercet_sdk::Report> {
    let send = async |_| report(sagas, sagas.start::<S>(Uuid::now_v7(), ()).await.unwrap()).await;
    join_all((0..parcels).map(send)).await
}

fn are_apart(calls: &[Instant], pause: Duration) -> bool {
    calls.windows(2).all(|pair| pair[1] - pair[0] >= pause)
}

#[tokio::test]
async fn not_now_counts_no_error_and_holds_back_the_other_calls() {
    let market = Market::new().await;
    // Each saga gets more of them than the three errors that would end it.
    let answer: Answer = |earlier| match earlier {
        ..12 => Err(Error::retry_after(PAUSE)),
        _ => Ok(Outcome::Done(())),
    };
    let (service, calls) = with_courier(&market, &Outside::new().calls_max(1), answer);
    let sagas = service.saga_with::<Parcel>(quick()).start().await.unwrap();
    for parcel in send::<Parcel>(&sagas, 3).await {
        assert_eq!(
            (parcel.saga.status(), parcel.last_errors.len()),
            (Status::Completed, 0)
        );
    }
    let calls = calls.lock().unwrap().clone();
    assert!(
        calls.len() == 15 && are_apart(&calls[..13], PAUSE),
        "{calls:?}"
    );
    stop([sagas]).await;
}

#[tokio::test]
async fn refusal_after_not_now_is_final_unless_an_error_came_before() {
    let put_off: Answer = |earlier| match earlier {
        ..2 => Err(Error::retry_after(PAUSE)),
        _ => Ok(Outcome::refused("TOO_HEAVY", "")),
    };
    let failed: Answer = |earlier| match earlier {
        0 => Err("504".into()),
        1 => Err(Error::retry_after(PAUSE)),
        _ => Ok(Outcome::refused("TOO_HEAVY", "")),
    };
    for (answer, status) in [(put_off, Status::Compensated), (failed, Status::Running)] {
        let market = Market::new().await;
        let (service, _) = with_courier(&market, &Outside::new(), answer);
        let sagas = service.saga_with::<Parcel>(quick()).start().await.unwrap();
        assert_eq!(send::<Parcel>(&sagas, 1).await[0].saga.status(), status);
        stop([sagas]).await;
    }
}

#[tokio::test]
async fn rate_spreads_the_calls() {
    let market = Market::new().await;
    let (service, calls) = with_courier(&market, &Outside::new().rate(2, 2 * PAUSE), |_| {
        Ok(Outcome::Done(()))
    });
    let sagas = service.saga_with::<Parcel>(quick()).start().await.unwrap();
    let began = Instant::now();
    send::<Parcel>(&sagas, 6).await;
    let calls = calls.lock().unwrap().clone();
    assert!(
        calls.len() == 6 && calls[5] - began >= 5 * PAUSE,
        "{calls:?}"
    );
    stop([sagas]).await;
}

#[tokio::test]
async fn deadline_holds_while_calls_are_queued() {
    let market = Market::new().await;
    let (service, _) = with_courier(&market, &Outside::new(), |_| Err(Error::retry_after(DAY)));
    let sagas = service
        .saga_with::<Parcel<true>>(quick())
        .start()
        .await
        .unwrap();
    for parcel in send::<Parcel<true>>(&sagas, 20).await {
        assert!(parcel.failure.unwrap().message.contains("deadline of 1 s"));
    }
    stop([sagas]).await;
}

#[tokio::test]
async fn queued_calls_leave_room_for_new_sagas() {
    /// More than an engine admits at once.
    const PARCELS: usize = 300;
    let market = Market::new().await;
    // The answers keep the step from looking like an outage, whose sagas do not count either.
    let (service, _) = with_courier(&market, &Outside::new().rate(1, 3 * PAUSE), |_| {
        Ok(Outcome::Done(()))
    });
    let sagas = service.saga::<Parcel>().start().await.unwrap();
    for _ in 0..PARCELS / 100 {
        for started in join_all((0..100).map(|_| sagas.start::<Parcel>(Uuid::now_v7(), ()))).await {
            started.unwrap();
        }
        let unqueued = "SELECT count(*) FROM sagas WHERE status = 'RUNNING' AND waiting_reason IS DISTINCT FROM 'CALL_QUEUED'";
        eventually("the calls are queued", TIMEOUT, async || {
            let count: i64 = sqlx::query_scalar(unqueued)
                .fetch_one(sagas.db())
                .await
                .unwrap();
            (count < 10).then_some(())
        })
        .await;
    }
    stop([sagas]).await;
}
