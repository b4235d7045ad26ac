//! Steps that wait for a decision, and have no handler.

use std::{collections::BTreeSet, sync::Mutex};

use futures::future::join_all;
use tercet_sdk::{
    Local, json,
    testing::{Dialogue, Faults},
    untyped::Reply,
};
use tercet_testbed::postgres::server_url;

use super::*;

#[tokio::test]
async fn first_decision_counts_before_and_at_its_wait_on_both_transports() {
    let (market, other) = (Market::new().await, Market::new().await);
    let prefix = tercet_testbed::kafka::unique("market");
    let config = |name, market: &Market| {
        let mut config = Config::new(name, market.0.url(), &tercet_testbed::kafka::brokers());
        config.topic_prefix.clone_from(&prefix);
        config
    };
    let remote = shop(config("shop", &other)).start().await.unwrap();
    let split = Service::new(config("market", &other)).participant("shop", remote.url());
    let (whole, split) = (
        market.run().await,
        split.saga_with::<Sale>(quick()).start().await.unwrap(),
    );
    for sagas in [&whole, &split] {
        let id = order(sagas).await;
        for (reviewer, expected) in [
            ("Ada", Decided::Kept),
            ("Ada", Decided::Kept),
            ("Bo", Decided::TooLate),
        ] {
            assert_eq!(approve(sagas, id, reviewer).await, expected);
        }
        assert_eq!(done(sagas, id, START).await, Decided::Applied);
        asleep_at(sagas, id, "receipt").await;
        let live = sagas.report(id).await.unwrap();
        assert_eq!(
            (&*live.saga.step, live.data::<Order>().unwrap()),
            ("receipt", Order::default())
        );
        assert_eq!(live.results.of(REVIEW).unwrap(), "Ada");
        let elsewhere = remote.decide_step(id, RECEIPT, Outcome::Done(())).await;
        assert_eq!(elsewhere.unwrap_err().kind(), ErrorKind::Invalid);

        let repeats = join_all([(); 4].map(|()| done(sagas, id, RECEIPT))).await;
        assert_eq!(repeats, [Decided::Applied; 4]);
        until_status(sagas, id, "COMPLETED").await;
        assert_eq!(approve(sagas, id, "Ada").await, Decided::Applied);
        assert_eq!(
            effects(sagas.db(), id).await,
            ["reserved", "Ada", "paid, receipt Some(())"]
        );
    }
    stop([whole, split, remote]).await;
}

#[tokio::test]
async fn limit_continues_or_undoes_and_a_late_decision_leaves_no_result() {
    let market = Market::new().await;
    let sagas = market.run().await;
    let (paid, expired) = (order(&sagas).await, order(&sagas).await);
    approve(&sagas, paid, "Ada").await;
    for id in [paid, expired] {
        expire(&sagas, id).await;
    }
    asleep_at(&sagas, expired, "review").await;
    expire(&sagas, expired).await;
    assert_eq!(
        report(&sagas, expired).await.failure.unwrap().reason,
        "TIME_IS_UP"
    );
    assert_eq!(
        effects(sagas.db(), expired).await,
        ["reserved", "not reserved"]
    );

    asleep_at(&sagas, paid, "receipt").await;
    // Its timer has yet to fire.
    let age = sqlx::query("UPDATE sagas SET step_since = now() - interval '8 days'");
    age.execute(sagas.db()).await.unwrap();
    assert_eq!(done(&sagas, paid, RECEIPT).await, Decided::TooLate);
    until_status(&sagas, paid, "COMPLETED").await;
    assert_eq!(
        effects(sagas.db(), paid).await,
        ["reserved", "Ada", "paid, receipt None"]
    );
    stop([sagas]).await;
}

#[tokio::test]
async fn early_refusal_undoes_only_what_has_run() {
    let market = Market::new().await;
    let sagas = market.run().await;
    let id = order(&sagas).await;
    let rejected = sagas
        .decide_step(id, REVIEW, Outcome::refused("FRAUD", ""))
        .await;
    assert_eq!(rejected.unwrap(), Decided::Kept);
    done(&sagas, id, START).await;
    assert_eq!(report(&sagas, id).await.failure.unwrap().reason, "FRAUD");
    let timeline = sagas
        .timeline(&sagas.saga(id).await.unwrap())
        .await
        .unwrap();
    let undos = timeline.iter().filter(|line| line.entry == "UNDO_STARTED");
    assert_eq!(
        undos.map(|line| &line.step).collect::<Vec<_>>(),
        ["reserve"]
    );
    assert!(
        timeline.iter().all(|line| !line.detail.starts_with('{')),
        "{timeline:#?}"
    );
    stop([sagas]).await;
}

const DISCOUNT: Wait<i64> = Wait::named("discount");
const SURCHARGE: Wait<i64> = Wait::named("surcharge");

/// Its price changes between its steps, and local steps follow its waits.
struct Bargain;

impl Saga for Bargain {
    saga!(name = "bargain", data = i64);

    fn steps() -> Vec<Step<Self>> {
        vec![
            START.within(DAY, Otherwise::Continue),
            RESERVE.with(|cents| format!("held {cents}")).undoable(),
            DISCOUNT.within(DAY, Otherwise::Continue),
            INSURE.with(|cents| format!("insured {cents}")).undoable(),
            SURCHARGE.within(DAY, Otherwise::Continue),
            REVIEW.within(DAY, Otherwise::Undo),
            Step::compensatable_local("sell", |cents| Local::new(write, format!("sold {cents}")))
                .nothing_to_undo(),
        ]
    }

    fn learn_from(step: &str, cents: &mut i64, reply: &Reply) {
        let changes = [DISCOUNT, SURCHARGE].map(|wait| wait.result_in(step, reply));
        *cents += changes.into_iter().flatten().sum::<i64>();
    }

    fn compensated(_: &i64, _: &Failure) -> Option<Local> {
        Some(Local::new(write, "cancelled".to_owned()))
    }
}

#[test]
fn dialogue_gives_an_undo_its_steps_argument_too() {
    let mut saga = Dialogue::start::<Bargain>(100);
    saga.answer(Reply::done())
        .asks(RESERVE.command(&"held 100".into()))
        .answer(Reply::done())
        .answer(Reply::Done(json!(-30)))
        .asks(RESERVE.command(&"insured 70".into()))
        .answer(Reply::refused("NO", ""))
        .asks(Action::<&str>::new("shop", "undo-note").command(&"held 100"));
}

#[tokio::test]
async fn kept_decisions_reach_local_steps_and_each_undo_gets_its_steps_argument() {
    let market = Market::new().await;
    let service = market.service().saga_with::<Bargain>(quick());
    let sagas = service.start().await.unwrap();
    let (approved, rejected) = (Outcome::Done(String::new()), Outcome::refused("NO", ""));
    let undone = "not insured 70, not held 100, cancelled";
    // The last price is the first one again.
    for (surcharge, review, end) in [
        (5, approved, "sold 75"),
        (5, rejected.clone(), undone),
        (30, rejected, undone),
    ] {
        let id = Uuid::now_v7();
        sagas.start_once::<Bargain>(id, 100).await.unwrap();
        for (wait, cents) in [(DISCOUNT, -30), (SURCHARGE, surcharge)] {
            let decided = sagas.decide_step(id, wait, Outcome::Done(cents)).await;
            assert_eq!(decided.unwrap(), Decided::Kept);
        }
        sagas.decide_step(id, REVIEW, review).await.unwrap();
        done(&sagas, id, START).await;
        assert!(report(&sagas, id).await.last_errors.is_empty());
        let effects = effects(sagas.db(), id).await.join(", ");
        assert_eq!(effects, format!("held 100, insured 70, {end}"));
    }
    stop([sagas]).await;
}

#[tokio::test]
async fn decision_that_can_never_count_is_an_error() {
    let market = Market::new().await;
    let sagas = market.run().await;
    let id = order(&sagas).await;
    for (id, wait, outcome, kind) in [
        (
            id,
            RECEIPT,
            Outcome::refused("DAMAGED", ""),
            ErrorKind::Invalid,
        ),
        (id, RECEIPT, Outcome::waiting("LATER"), ErrorKind::Invalid),
        (id, START, Outcome::refused("", ""), ErrorKind::Invalid),
        (
            id,
            Wait::named("capture"),
            Outcome::Done(()),
            ErrorKind::Invalid,
        ),
        (
            Uuid::now_v7(),
            RECEIPT,
            Outcome::Done(()),
            ErrorKind::NotFound,
        ),
    ] {
        assert_eq!(
            sagas
                .decide_step(id, wait, outcome)
                .await
                .unwrap_err()
                .kind(),
            kind
        );
    }
    // The deepest one that is kept must leave the saga readable.
    let mut is_kept = false;
    for depth in (120..130).rev() {
        let nested = (0..depth).fold(json!(1), |inner, _| json!([inner]));
        match (sagas.decide_step(id, Wait::named("review"), Outcome::Done(nested))).await {
            Ok(decided) => is_kept |= decided == Decided::Kept,
            Err(error) => assert_eq!(error.kind(), ErrorKind::Invalid, "{error}"),
        }
    }
    assert!(is_kept);
    assert_eq!(done(&sagas, id, RECEIPT).await, Decided::Kept);
    stop([sagas]).await;
}

#[tokio::test]
async fn fault_test_decides_each_wait_early_in_time_and_never() {
    let faults = || {
        Faults::new(&server_url())
            .local_participant("shop", shop)
            .decide_step(START, Outcome::Done(()))
    };
    let undecided = faults()
        .run::<Sale>(Order::default(), async |_| Ok(()))
        .await;
    assert!(
        undecided
            .unwrap_err()
            .to_string()
            .contains("the wait review needs a decision")
    );

    let faults = faults()
        .decide_step(REVIEW, Outcome::Done("Ada".into()))
        .decide_step(RECEIPT, Outcome::Done(()));
    let ends = Mutex::new(BTreeSet::new());
    let runs = faults.run::<Sale>(Order::default(), async |end| {
        let found = effects(&end.own_db, end.subject_id).await.join("; ");
        ends.lock()
            .unwrap()
            .insert(format!("{}: {found}", end.status));
        Ok(())
    });
    runs.await.unwrap();
    assert_eq!(
        Vec::from_iter(ends.into_inner().unwrap()),
        [
            "COMPENSATED: ",
            "COMPENSATED: reserved; not reserved",
            "COMPLETED: reserved; Ada; paid, receipt None",
            "COMPLETED: reserved; Ada; paid, receipt Some(())",
        ]
    );
}

struct Forgetful;

impl Saga for Forgetful {
    saga!(name = "forgetful", data = ());

    fn steps() -> Vec<Step<Self>> {
        vec![RESERVE.with(|()| String::new()).nothing_to_undo()]
    }
}

#[tokio::test]
async fn handler_that_waits_without_may_wait_is_named() {
    async fn ask(_: Call<'_>, _: String) -> Result<Outcome> {
        Ok(Outcome::waiting("APPROVAL"))
    }
    let shop = |config| Service::new(config).handle(RESERVE, ask);
    let tested = Faults::new(&server_url())
        .local_participant("shop", shop)
        .run::<Forgetful>((), async |_| Ok(()));
    assert!(
        tested
            .await
            .unwrap_err()
            .to_string()
            .contains("its step lacks may_wait")
    );

    let market = Market::new().await;
    let service =
        Service::new(Config::new("market", market.0.url(), "")).local_participant("shop", shop);
    let sagas = service
        .saga_with::<Forgetful>(quick())
        .start()
        .await
        .unwrap();
    let id = sagas.start::<Forgetful>(Uuid::now_v7(), ()).await.unwrap();
    until(&sagas, id, "it waits", |saga| saga.waiting_reason.is_some()).await;
    let age = sqlx::query("UPDATE sagas SET step_since = now() - interval '6 min'");
    age.execute(sagas.db()).await.unwrap();
    assert!(
        report(&sagas, id)
            .await
            .failure
            .unwrap()
            .message
            .contains("lacks may_wait")
    );
    stop([sagas]).await;
}
