//! A courier that takes only some calls.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
};

use futures::future::join_all;
use tercet_protocol::v1::{self as pb, saga_admin_service_client::SagaAdminServiceClient};
use tercet_sdk::{Error, Outside, OutsideCall};
use tercet_service_kit::client::{channel, request};
use tercet_testbed::eventually;
use tokio::{
    sync::{Notify, Semaphore},
    time::Instant,
};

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
            label.undoable()
        } else {
            label.pivot()
        }]
    }
}

struct Letter;

impl Saga for Letter {
    saga!(name = "letter", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![LABEL.with(|()| ()).undoable()]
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
    let courier = |config| {
        Service::new(config)
            .handle_outside(LABEL, outside, label)
            .handle_outside_undo(LABEL, outside, async |_, ()| Ok(()))
    };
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
        ..6 => Err(Error::retry_after(PAUSE)),
        6..12 => Err(anyhow::Error::from(Error::retry_after(PAUSE)).into()),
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
async fn call_that_follows_a_not_now_spends_no_budget() {
    let market = Market::new().await;
    let (calls, answer) = (Arc::new(AtomicUsize::new(0)), Arc::new(Notify::new()));
    let (counted, awaited) = (Arc::clone(&calls), Arc::clone(&answer));
    let label = move |_: OutsideCall, ()| {
        let (earlier, answer) = (counted.fetch_add(1, Relaxed), Arc::clone(&awaited));
        async move {
            if earlier == 0 {
                return Err(Error::retry_after(PAUSE));
            }
            answer.notified().await;
            Ok(Outcome::Done(()))
        }
    };
    let outside = Outside::new().timeout(DAY);
    let courier = |config| Service::new(config).handle_outside(LABEL, &outside, label);
    let service = market.service().local_participant("courier", courier);
    let sagas = service.saga_with::<Parcel>(quick()).start().await.unwrap();
    let id = sagas.start::<Parcel>(Uuid::now_v7(), ()).await.unwrap();
    eventually("the second call runs", TIMEOUT, async || {
        (calls.load(Relaxed) == 2).then_some(())
    })
    .await;
    // The saga asks again during that call, and each answer is a new version.
    let version = sagas.saga(id).await.unwrap().version;
    let asked = until(&sagas, id, "it has asked", |saga| {
        saga.version > version + 6
    })
    .await;
    assert_eq!(asked.waiting_reason.as_deref(), Some("CALL_QUEUED"));
    answer.notify_one();
    assert_eq!(report(&sagas, id).await.saga.status(), Status::Completed);
    stop([sagas]).await;
}

#[tokio::test]
async fn call_that_never_ends_after_a_not_now_is_undone() {
    let market = Market::new().await;
    let (calls, is_undone) = (Arc::new(AtomicUsize::new(0)), Arc::new(Semaphore::new(0)));
    let (counted, awaited) = (Arc::clone(&calls), Arc::clone(&is_undone));
    let label = move |_: OutsideCall, ()| {
        let (earlier, is_undone) = (counted.fetch_add(1, Relaxed), Arc::clone(&awaited));
        async move {
            if earlier > 0 {
                is_undone.acquire().await.unwrap_err();
            }
            Err::<Outcome, _>(Error::retry_after(PAUSE))
        }
    };
    let closed = Arc::clone(&is_undone);
    let undo = move |_: OutsideCall, ()| {
        closed.close();
        std::future::ready(Ok(()))
    };
    let outside = Outside::new().timeout(DAY);
    let courier = |config| {
        Service::new(config)
            .handle_outside(LABEL, &outside, label)
            .handle_outside_undo(LABEL, &outside, undo)
    };
    let service = market.service().local_participant("courier", courier);
    let sagas = service.saga_with::<Letter>(quick()).start().await.unwrap();
    let id = sagas.start::<Letter>(Uuid::now_v7(), ()).await.unwrap();
    eventually("the second call runs", TIMEOUT, async || {
        (calls.load(Relaxed) == 2).then_some(())
    })
    .await;
    assert!(sagas.cancel(id, Failure::new("LATE", "")).await.unwrap());
    // Its lease expires, as after a crash.
    let expire =
        sqlx::query("UPDATE outside_calls SET running_until = now() WHERE direction = 'FORWARD'");
    expire.execute(sagas.db()).await.unwrap();
    until_status(&sagas, id, "COMPENSATED").await;
    assert!(is_undone.is_closed());
    stop([sagas]).await;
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
async fn deadline_holds_and_undos_do_not_wait_while_calls_are_queued() {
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
async fn new_call_passes_older_ones_once_a_saga_has_given_up_in_the_queue() {
    let market = Market::new().await;
    let (calls, answers) = (
        Arc::new(Mutex::new(Vec::new())),
        Arc::new(Semaphore::new(0)),
    );
    let (log, awaited) = (Arc::clone(&calls), Arc::clone(&answers));
    let label = move |call: OutsideCall, ()| {
        log.lock().unwrap().push(call.subject_id.as_u128());
        let answer = Arc::clone(&awaited).acquire_owned();
        async {
            answer.await?.forget();
            Ok(Outcome::Done(()))
        }
    };
    let outside = Outside::new().calls_max(1).timeout(DAY);
    let courier = |config| {
        Service::new(config)
            .handle_outside(LABEL, &outside, label)
            .handle_outside_undo(LABEL, &outside, async |_, ()| Ok(()))
    };
    let service = market.service().local_participant("courier", courier);
    // A saga that asks locks its call for a moment, and another call is then taken first.
    let sagas = service
        .saga_with::<Letter>(bank::timing())
        .start()
        .await
        .unwrap();
    let id = Uuid::from_u128;
    let until_calls = async |count| {
        let has_all = async || (calls.lock().unwrap().len() == count).then_some(());
        eventually("the next call", TIMEOUT, has_all).await;
    };
    sagas.start::<Letter>(id(1), ()).await.unwrap();
    until_calls(1).await;
    for letter in 2..=6 {
        sagas.start::<Letter>(id(letter), ()).await.unwrap();
        bank::asleep(&sagas, id(letter)).await;
    }
    assert!(sagas.cancel(id(2), Failure::new("LATE", "")).await.unwrap());
    until_status(&sagas, id(2), "COMPENSATED").await;
    answers.add_permits(5);
    until_calls(5).await;
    assert_eq!(*calls.lock().unwrap(), [1, 6, 3, 5, 4]);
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

/// Its deadline flags it while it waits for the call, so that an operator may end it.
struct Payout;

impl Saga for Payout {
    saga!(name = "payout", data = ());
    const DEADLINE: Option<Duration> = Some(Duration::from_secs(2));

    fn steps() -> Vec<Step<Self>> {
        vec![
            CAPTURE.with(|()| "captured".into()).pivot(),
            LABEL.with(|()| ()).retriable(),
        ]
    }
}

pub(super) async fn close_or_skip(sagas: &Running, saga_id: Uuid, closes: bool) {
    let mut admin = SagaAdminServiceClient::new(channel(&sagas.url()).unwrap());
    eventually("the operator ends it", TIMEOUT, async || {
        let wish = Some(pb::Wish {
            actor: "operator".to_owned(),
            reason: "settled by hand".to_owned(),
            expected_version: sagas.saga(saga_id).await.unwrap().version,
        });
        let saga_id = saga_id.to_string();
        if closes {
            let end = pb::close_saga_request::End::Undone.into();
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
        } else {
            admin
                .skip_step(request(pb::SkipStepRequest { saga_id, wish }, TIMEOUT))
                .await
                .ok()
                .map(drop)
        }
    })
    .await;
}

#[tokio::test]
async fn queued_call_is_not_made_after_a_skip() {
    let market = Market::new().await;
    let (is_open, served) = (
        Arc::new(AtomicBool::new(false)),
        Arc::new(Mutex::new(Vec::new())),
    );
    let (gate, log) = (Arc::clone(&is_open), Arc::clone(&served));
    let label = move |call: OutsideCall, ()| {
        std::future::ready(if gate.load(Relaxed) {
            log.lock().unwrap().push(call.subject_id);
            Ok(Outcome::Done(()))
        } else {
            Err(Error::retry_after(PAUSE))
        })
    };
    let mut config = Config::new("market", market.0.url(), "");
    config.always_listens = true;
    let courier =
        |config| Service::new(config).handle_outside(LABEL, &Outside::new().calls_max(1), label);
    let service = Service::new(config)
        .local_participant("shop", shop)
        .local_participant("courier", courier);
    let sagas = service.saga_with::<Payout>(quick()).start().await.unwrap();
    let saga_id = sagas.start::<Payout>(Uuid::now_v7(), ()).await.unwrap();
    until(&sagas, saga_id, "it is queued", |saga| {
        saga.waiting_reason.as_deref() == Some("CALL_QUEUED")
    })
    .await;

    close_or_skip(&sagas, saga_id, false).await;
    let is_empty = "SELECT NOT EXISTS (TABLE tercet_queued_calls) AND NOT EXISTS (SELECT FROM outside_calls WHERE running_until IS NOT NULL)";
    eventually("the call has left the queue", TIMEOUT, async || {
        let is_empty: bool = sqlx::query_scalar(is_empty)
            .fetch_one(sagas.db())
            .await
            .unwrap();
        is_empty.then_some(())
    })
    .await;

    is_open.store(true, Relaxed);
    let later = Uuid::now_v7();
    let later_saga = sagas.start::<Payout>(later, ()).await.unwrap();
    until_status(&sagas, later_saga, "COMPLETED").await;
    stop([sagas]).await;
    assert_eq!(*served.lock().unwrap(), [later]);
}
