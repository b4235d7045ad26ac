//! What a live saga keeps when a release changes its code.

use std::time::SystemTime;

use tercet_sdk::{Deployment, SagaView};

use tercet_testbed::eventually;

use super::*;
use crate::library::TIMEOUT;

const HOUR: Duration = Duration::from_hours(1);

/// Release 0 starts the sagas. Release 1 has shorter limits, and release 2 means them for live sagas too.
struct Rental<const RELEASE: u32>;

const PICK_UP: Wait = Wait::named("pick-up");

impl<const RELEASE: u32> Saga for Rental<RELEASE> {
    saga!(name = "rental", data = u32);
    const DEADLINE: Option<Duration> = if RELEASE == 0 { None } else { Some(HOUR) };
    const KEEPS_TERMS: bool = RELEASE < 2;

    fn steps() -> Vec<Step<Self>> {
        let unit = if RELEASE == 0 { DAY } else { HOUR };
        vec![
            PICK_UP.within_time_of(
                |days| *days * if RELEASE == 0 { DAY } else { HOUR },
                Otherwise::Undo,
            ),
            REVIEW.within(3 * unit, Otherwise::Undo),
            START.until(|_| SystemTime::UNIX_EPOCH, Otherwise::Continue),
        ]
    }
}

async fn a_day_later(sagas: &Running, id: Uuid) -> SagaView {
    let age = "UPDATE sagas SET started_at = started_at - interval '1 day', step_since = step_since - interval '1 day',
                      next_action_at = now() WHERE subject_id = $1 RETURNING version";
    let version: i64 = sqlx::query_scalar(age)
        .bind(id)
        .fetch_one(sagas.db())
        .await
        .unwrap();
    until(sagas, id, "its timer has fired", |saga| {
        saga.version > version
    })
    .await
}

fn texts(deployment: Deployment) -> Vec<(String, bool)> {
    let gaps = deployment.gaps.into_iter();
    gaps.map(|gap| {
        (
            gap.text.split(": ").nth(1).unwrap().to_owned(),
            gap.is_change,
        )
    })
    .collect()
}

#[tokio::test]
async fn saga_keeps_its_limits_unless_the_release_says_otherwise() {
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let first = market.service().saga::<Rental<0>>().start().await.unwrap();
    first.start::<Rental<0>>(id, 2).await.unwrap();
    asleep_at(&first, id, "pick-up").await;
    stop([first]).await;

    let keeping = market.service().saga::<Rental<1>>();
    assert_eq!(texts(keeping.check_deployment().await.unwrap()), []);
    let keeping = keeping.start().await.unwrap();
    assert_eq!(a_day_later(&keeping, id).await.status(), Status::Running);
    assert_eq!(done(&keeping, id, PICK_UP).await, Decided::Applied);
    let saga = a_day_later(&keeping, id).await;
    assert_eq!((saga.status(), &*saga.step), (Status::Running, "review"));
    stop([keeping]).await;

    let changing = market.service().saga::<Rental<2>>();
    let changes =
        ["its deadline changes", "review's limit changes"].map(|text| (text.to_owned(), true));
    assert_eq!(texts(changing.check_deployment().await.unwrap()), changes);
    let changing = changing.start().await.unwrap();
    assert_eq!(
        a_day_later(&changing, id).await.status(),
        Status::Compensated
    );
    stop([changing]).await;
}

#[derive(Serialize, Deserialize)]
struct Priced {
    cents: u32,
    currency: String,
}

/// It charges `CENTS` in three ways.
struct Fee<const CENTS: u32>;

impl<const CENTS: u32> Saga for Fee<CENTS> {
    saga!(name = "fee", data = ());

    fn steps() -> Vec<Step<Self>> {
        let own_undo = RESERVE.undo("undo-note");
        vec![
            RESERVE.with(|()| format!("plain {CENTS}")).undoable(),
            INSURE
                .with_results(|(), _| Ok(format!("from results {CENTS}")))
                .undoable(),
            CAPTURE
                .with(|()| format!("named {CENTS}"))
                .undo(own_undo, |()| format!("named {CENTS}")),
            START.within(DAY, Otherwise::Undo),
        ]
    }
}

#[tokio::test]
async fn undo_gets_what_its_step_was_sent_before_a_deployment() {
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let old = market.service().saga::<Fee<100>>().start().await.unwrap();
    old.start::<Fee<100>>(id, ()).await.unwrap();
    asleep_at(&old, id, "start").await;
    stop([old]).await;

    let new = market.service().saga::<Fee<250>>().start().await.unwrap();
    assert!(new.cancel(id, Failure::new("CANCELLED", "")).await.unwrap());
    until_status(&new, id, "COMPENSATED").await;
    let undone = ["not named 100", "not from results 100", "not plain 100"];
    assert_eq!(effects(new.db(), id).await[3..], undone);
    stop([new]).await;
}

/// The new release has another amount, and its handlers need a further field.
struct Deposit<const IS_NEW: bool>;

const HOLD: Action<tercet_sdk::Value> = Action::new("till", "hold");

impl<const IS_NEW: bool> Saga for Deposit<IS_NEW> {
    saga!(name = "deposit", data = ());

    fn steps() -> Vec<Step<Self>> {
        let argument = |(): &()| {
            if IS_NEW {
                tercet_sdk::json!({ "cents": 250, "currency": "EUR" })
            } else {
                tercet_sdk::json!({ "cents": 100 })
            }
        };
        vec![
            HOLD.with(argument).undoable(),
            START.within(DAY, Otherwise::Undo),
        ]
    }
}

#[tokio::test]
async fn undo_that_needs_a_new_field_still_gets_the_old_amount() {
    async fn hold(_: Call<'_>, _: tercet_sdk::Value) -> Result<Outcome> {
        Ok(Outcome::Done(()))
    }
    async fn release(call: Call<'_>, price: Priced) -> Result {
        write(call, format!("{} {}", price.cents, price.currency)).await
    }
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let service = || {
        let till = |config| {
            Service::new(config)
                .handle(HOLD, hold)
                .handle_undo(HOLD.undo("undo-hold"), release)
        };
        market.service().local_participant("till", till)
    };
    let old = service().saga::<Deposit<false>>().start().await.unwrap();
    old.start::<Deposit<false>>(id, ()).await.unwrap();
    asleep_at(&old, id, "start").await;
    stop([old]).await;

    let new = service().saga::<Deposit<true>>();
    assert_eq!(texts(new.check_deployment().await.unwrap()), []);
    let new = new.start().await.unwrap();
    assert!(new.cancel(id, Failure::new("CANCELLED", "")).await.unwrap());
    until_status(&new, id, "COMPENSATED").await;
    assert_eq!(effects(new.db(), id).await, ["100 EUR"]);
    stop([new]).await;
}

#[derive(Serialize, Deserialize)]
struct Approval {
    is_insured: bool,
}

#[derive(Serialize, Deserialize)]
struct LimitedApproval {
    is_insured: bool,
    limit: Option<u32>,
}

/// Its approval is an `R`, and says whether the next step runs.
struct Credit<R>(PhantomData<fn() -> R>);

impl<R: serde::de::DeserializeOwned + 'static> Saga for Credit<R> {
    saga!(name = "credit", data = ());

    fn steps() -> Vec<Step<Self>> {
        let is_insured = |(): &(), approval: Option<Approval>| {
            approval.is_some_and(|approval| approval.is_insured)
        };
        vec![
            START.within(DAY, Otherwise::Continue),
            Wait::<R>::named("approval").within(DAY, Otherwise::Continue),
            INSURE
                .with(|()| "insured".into())
                .undoable()
                .only_if_result(Wait::named("approval"), is_insured),
            RECEIPT.within(DAY, Otherwise::Continue),
            CAPTURE
                .with(|()| "captured".into())
                .pivot()
                .only_if_result(Wait::named("approval"), is_insured),
        ]
    }
}

#[tokio::test]
async fn unreadable_result_stops_its_saga_before_a_condition() {
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let service = market.service().saga::<Credit<Approval>>();
    let sagas = service.start().await.unwrap();
    sagas.start::<Credit<Approval>>(id, ()).await.unwrap();
    done(&sagas, id, START).await;
    let approval = Outcome::Done(Approval { is_insured: true });
    let decided = sagas.decide_step(id, Wait::named("approval"), approval);
    decided.await.unwrap();
    asleep_at(&sagas, id, "receipt").await;

    let nest = "UPDATE saga_log SET detail = repeat('[', 200) || repeat(']', 200) WHERE (entry, step) = ('STEP_RESULT', 'approval')";
    sqlx::query(nest).execute(sagas.db()).await.unwrap();
    expire(&sagas, id).await;
    let stopped = until(&sagas, id, "it stops", |saga| {
        saga.stuck_reason.is_some() || saga.status() != Status::Running
    });
    assert_eq!(stopped.await.stuck_reason.as_deref(), Some("CORRUPT_ROW"));
    stop([sagas]).await;
}

#[tokio::test]
async fn condition_sees_a_decision_whenever_it_has_come() {
    let market = Market::new().await;
    let sagas = market
        .service()
        .saga::<Credit<Approval>>()
        .start()
        .await
        .unwrap();
    for (decision, is_early) in [
        (Some(true), true),
        (Some(true), false),
        (Some(false), false),
        (None, false),
    ] {
        let id = Uuid::now_v7();
        sagas.start::<Credit<Approval>>(id, ()).await.unwrap();
        if !is_early {
            done(&sagas, id, START).await;
        }
        match decision.map(|is_insured| Outcome::Done(Approval { is_insured })) {
            Some(outcome) => drop(
                sagas
                    .decide_step(id, Wait::named("approval"), outcome)
                    .await
                    .unwrap(),
            ),
            None => expire(&sagas, id).await,
        }
        done(&sagas, id, START).await;
        asleep_at(&sagas, id, "receipt").await;
        done(&sagas, id, RECEIPT).await;
        until_status(&sagas, id, "COMPLETED").await;
        let steps = if decision == Some(true) { 2 } else { 0 };
        assert_eq!(effects(sagas.db(), id).await.len(), steps, "{decision:?}");
    }
    stop([sagas]).await;
}

#[tokio::test]
async fn rollback_loses_no_field_of_a_decision() {
    let market = Market::new().await;
    let new = market
        .service()
        .saga::<Credit<LimitedApproval>>()
        .start()
        .await
        .unwrap();
    let [kept, applied, without] = [(); 3].map(|()| Uuid::now_v7());
    for (id, limit) in [(kept, Some(5)), (applied, Some(5)), (without, None)] {
        new.start::<Credit<LimitedApproval>>(id, ()).await.unwrap();
        let approval = Outcome::Done(LimitedApproval {
            is_insured: false,
            limit,
        });
        new.decide_step(id, Wait::named("approval"), approval)
            .await
            .unwrap();
    }
    done(&new, applied, START).await;
    asleep_at(&new, kept, "start").await;
    stop([new]).await;

    let old = market.service().saga::<Credit<Approval>>();
    let gaps = old.check_deployment().await.unwrap().gaps;
    assert!(
        matches!(&*gaps, [gap] if gap.sagas == 2 && gap.text.contains("loses the field approval.limit")),
        "{gaps:?}"
    );
    let old = old.start().await.unwrap();
    for (id, wait) in [(kept, START), (applied, RECEIPT)] {
        let decided = old.decide_step(id, wait, Outcome::Done(())).await;
        assert_eq!(decided.unwrap_err().kind(), ErrorKind::Unavailable);
    }
    assert_eq!(done(&old, without, START).await, Decided::Applied);
    stop([old]).await;
}

const ASK: Action<(), String> = Action::new("office", "ask").as_step("review");

/// Version 1 has a handler that waits, and version 2 a `Wait`.
struct Claim<const VERSION: u32>;

impl<const VERSION: u32> Saga for Claim<VERSION> {
    saga!(name = "claim", data = ());
    const VERSION: u32 = VERSION;

    fn steps() -> Vec<Step<Self>> {
        vec![
            if VERSION == 1 {
                ASK.with(|()| ()).undoable().may_wait(DAY)
            } else {
                REVIEW.within(DAY, Otherwise::Undo)
            },
            CAPTURE
                .with_results(|(), results| results.of(REVIEW))
                .pivot(),
        ]
    }
}

#[tokio::test]
async fn decision_reaches_a_saga_of_either_version_after_a_handler_has_become_a_wait() {
    async fn ask(_: Call<'_>, (): ()) -> Result<Outcome<String>> {
        Ok(Outcome::waiting("REVIEW"))
    }
    let market = Market::new().await;
    let service = market
        .service()
        .local_participant("office", |config| Service::new(config).handle(ASK, ask));
    let sagas = service
        .saga::<Claim<1>>()
        .saga::<Claim<2>>()
        .start()
        .await
        .unwrap();
    let [old, new] = [(); 2].map(|()| Uuid::now_v7());
    sagas.start::<Claim<1>>(old, ()).await.unwrap();
    sagas.start::<Claim<2>>(new, ()).await.unwrap();
    until(&sagas, old, "it waits", |saga| {
        saga.waiting_reason.as_deref() == Some("REVIEW")
    })
    .await;
    assert_eq!(approve(&sagas, old, "Ada").await, Decided::Applied);
    sagas
        .decide_step(new, ASK, Outcome::Done("Ada".into()))
        .await
        .unwrap();
    for id in [old, new] {
        until_status(&sagas, id, "COMPLETED").await;
        assert_eq!(effects(sagas.db(), id).await, ["Ada"]);
    }
    stop([sagas]).await;
}

struct Hasty;

impl Saga for Hasty {
    saga!(name = "hasty", data = ());
    const DEADLINE: Option<Duration> = Some(HOUR);

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::delay("cool-off", DAY),
            CAPTURE.with(|()| String::new()).pivot(),
        ]
    }
}

#[tokio::test]
async fn deadline_that_no_saga_can_meet_is_refused() {
    let refused = Market::new().await.service().saga::<Hasty>().start().await;
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("step cool-off: this delay ends after DEADLINE")
    );
}

/// Its first release sends a text, which the handler of the second cannot read.
struct Corrected<const IS_NEW: bool>;

impl<const IS_NEW: bool> Saga for Corrected<IS_NEW> {
    saga!(name = "corrected", data = ());

    fn steps() -> Vec<Step<Self>> {
        let argument = |(): &()| {
            if IS_NEW {
                tercet_sdk::json!(120)
            } else {
                tercet_sdk::json!("100")
            }
        };
        vec![
            HOLD.with(argument).undoable(),
            START.within(DAY, Otherwise::Undo),
        ]
    }
}

#[tokio::test]
async fn release_corrects_a_rejected_argument_for_the_step_and_its_undo() {
    async fn hold(call: Call<'_>, cents: u32) -> Result<Outcome> {
        write(call, format!("held {cents}"))
            .await
            .map(Outcome::Done)
    }
    async fn release(call: Call<'_>, cents: u32) -> Result {
        write(call, format!("released {cents}")).await
    }
    let (market, id) = (Market::new().await, Uuid::now_v7());
    let service = || {
        let action = Action::new("till", "hold");
        let till = |config| {
            Service::new(config)
                .handle(action, hold)
                .handle_undo(action, release)
        };
        market.service().local_participant("till", till)
    };
    let old = service()
        .saga_with::<Corrected<false>>(quick())
        .start()
        .await
        .unwrap();
    old.start::<Corrected<false>>(id, ()).await.unwrap();
    assert_eq!(
        report(&old, id).await.saga.stuck_reason.unwrap(),
        "COMMAND_REJECTED"
    );
    stop([old]).await;

    let new = service()
        .saga_with::<Corrected<true>>(quick())
        .start()
        .await
        .unwrap();
    asleep_at(&new, id, "start").await;
    eventually("the old argument is gone", TIMEOUT, async || {
        let lines = sqlx::query("SELECT FROM saga_log WHERE entry = 'STEP_ARGUMENTS'");
        lines
            .fetch_all(new.db())
            .await
            .unwrap()
            .is_empty()
            .then_some(())
    })
    .await;
    assert!(new.cancel(id, Failure::new("CANCELLED", "")).await.unwrap());
    until_status(&new, id, "COMPENSATED").await;
    assert_eq!(effects(new.db(), id).await, ["held 120", "released 120"]);
    stop([new]).await;
}
