//! Decisions that come early, late, or with their step.

use std::sync::LazyLock;

use tokio::sync::Barrier;

use super::*;
use crate::office::retry;

#[tokio::test]
async fn early_decision_is_kept_on_both_transports() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let with_own_saga = |config| bank(config).saga::<Payout>();
    let [loans, remote] = lender.split::<Loan>(&other, with_own_saga).await;
    let id = in_review::<Loan>(&loans).await;
    for step in [SIGN, Action::new("loans", "sign")] {
        let elsewhere = loans.decide_step(id, step, Outcome::Done(1)).await;
        assert_eq!(elsewhere.unwrap_err().kind(), ErrorKind::Invalid);
    }
    decide_all(&loans, &remote, id).await;
    assert_eq!(report(&loans, id).await.results.of(SIGN).unwrap(), 7);

    let second = loans.start::<Loan>(id, terms()).await.unwrap();
    let ambiguous = remote.decide_step(id, SIGN, Outcome::Done(7)).await;
    assert_eq!(ambiguous.unwrap_err().kind(), ErrorKind::NotFound);
    remote.start::<Payout>(id, ()).await.unwrap();
    for (name, step) in [("review", REVIEW), ("sign", SIGN)] {
        asleep_at(&loans, second, name).await;
        assert_eq!(done(&remote, id, step, 9).await, Decided::Applied);
    }
    asleep_at(&loans, second, "settle").await;
    let large = remote
        .decide(&format!("{second}:settle"))
        .await
        .unwrap()
        .unwrap()
        .finish(Reply::Done("x".repeat(1_000_000).into()));
    assert_eq!(large.await.unwrap_err().kind(), ErrorKind::Invalid);
    // As if an earlier release had begun this wait.
    sqlx::query("DELETE FROM tercet_decisions")
        .execute(remote.db())
        .await
        .unwrap();
    remote
        .decide_saga_step(second, SETTLE, Outcome::Done(9))
        .await
        .unwrap();
    assert_eq!(report(&loans, second).await.results.of(SIGN).unwrap(), 9);
    stop([loans, remote]).await;

    let loans = lender.whole().await;
    let id = in_review::<Loan>(&loans).await;
    let saga_id = loans.saga(id).await.unwrap().saga_id;
    for (id, step, why, kind) in [
        (id, SIGN.as_step("sing"), "", ErrorKind::Invalid),
        (id, SIGN.as_step("cool-off"), "", ErrorKind::Invalid),
        (id, SIGN.as_step("close"), "", ErrorKind::Invalid),
        (id, SIGN, "\0", ErrorKind::Invalid),
        (id, SIGN, &*"x".repeat(1_000_000), ErrorKind::Invalid),
        (saga_id, SIGN, "", ErrorKind::NotFound),
    ] {
        let decided = loans.decide_step(id, step, Outcome::refused("NO", why));
        assert_eq!(decided.await.unwrap_err().kind(), kind);
    }
    assert_eq!(done(&loans, id, SIGN, 7).await, Decided::Kept);
    let by_id = format!("{saga_id}:sign");
    assert_eq!(
        loans.decide(&by_id).await.unwrap_err().kind(),
        ErrorKind::TooEarly
    );
    decide_all(&loans, &loans, id).await;
    assert_eq!(report(&loans, id).await.saga.status(), Status::Completed);
    assert_eq!(lender.effects(id).await, ["filed", "signature 7"]);
    stop([loans]).await;
}

#[tokio::test]
async fn decision_that_races_with_its_step_is_never_lost() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let one = async |_| {
        let id = in_review::<Loan>(&loans).await;
        let decided = join_all([REVIEW, SIGN, SETTLE].map(|step| done(&loans, id, step, 1))).await;
        assert!(!decided.contains(&Decided::TooLate), "{decided:?}");
        until_status(&loans, id, "COMPLETED").await;
    };
    for _ in 0..5 {
        join_all((0..4).map(&one)).await;
    }
    stop([loans]).await;
}

#[tokio::test]
async fn decision_that_was_only_stored_is_applied_when_the_saga_asks() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let id = in_review::<Loan>(&loans).await;
    done(&loans, id, SETTLE, 7).await;
    stop([loans]).await;
    let as_after_a_crash = sqlx::raw_sql(
        "SET LOCAL search_path = tercet_sdk;
         UPDATE tercet_decisions SET reply = (SELECT reply FROM tercet_decisions WHERE step = 'settle');
         UPDATE sagas SET next_action_at = now()",
    );
    as_after_a_crash.execute(lender.0.pool()).await.unwrap();
    let loans = lender.whole().await;
    asleep_at(&loans, id, "sign").await;
    stop([loans]).await;
}

#[tokio::test]
async fn decision_for_a_cancelled_saga_does_not_reach_the_next_one() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let id = in_review::<Loan>(&loans).await;
    done(&loans, id, SIGN, 1).await;
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    until_status(&loans, id, "COMPENSATED").await;
    loans.start::<Loan>(id, terms()).await.unwrap();
    done(&loans, id, REVIEW, 1).await;
    asleep_at(&loans, id, "sign").await;
    stop([loans]).await;
}

#[tokio::test]
async fn fault_test_tries_an_early_decision_on_both_transports() {
    for add in [Faults::participant, Faults::local_participant] {
        let faults =
            add(Faults::new(&server_url()), "bank", bank).decide_step(SETTLE, Outcome::Done(7));
        let has_waited = async |after: &Aftermath| {
            let wait = sqlx::query(
                "SELECT FROM saga_log JOIN sagas ON sagas.id = saga_id WHERE subject_id = $1 AND detail = 'PERSON'",
            );
            if after.status == Status::Completed {
                wait.bind(after.subject_id).fetch_one(&after.own_db).await?;
            }
            Ok(())
        };
        let why = faults
            .run::<Payout>((), has_waited)
            .await
            .unwrap_err()
            .to_string();
        assert!(
            why.contains("COMPLETED, but") && why.contains("the decision of settle comes before"),
            "{why}"
        );
    }
}

#[tokio::test]
async fn fault_test_refuses_a_decision_for_a_step_that_the_saga_lacks() {
    let faults = Faults::new(&server_url()).decide_step(SIGN, Outcome::Done(7));
    let why = faults
        .run::<Payout>((), async |_| Ok(()))
        .await
        .unwrap_err();
    assert!(why.to_string().contains("no step sign"), "{why}");
}

const QUOTE: Action<(), f64> = Action::new("bank", "quote");

struct Rate;

impl Saga for Rate {
    const NAME: &str = "rate";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![QUOTE.with(|()| ()).retriable().may_wait(WEEK)]
    }
}

#[tokio::test]
async fn retried_step_keeps_a_new_decision_with_every_digit() {
    static IN_RETRY: LazyLock<Barrier> = LazyLock::new(|| Barrier::new(2));
    fn quotes(config: Config) -> Service {
        Service::new(config).handle_outside(
            QUOTE,
            &Outside::new().timeout(Duration::from_mins(5)),
            |call: OutsideCall, ()| async move {
                if call.id.contains("retry") {
                    IN_RETRY.wait().await;
                    IN_RETRY.wait().await;
                }
                Ok(Outcome::waiting("PERSON"))
            },
        )
    }
    let (one, lender, other) = (
        Lender::new().await,
        Lender::new().await,
        Lender::new().await,
    );
    let mut config = Config::new("loans", one.0.url(), "");
    config.always_listens = true;
    let whole = Service::new(config)
        .local_participant("bank", quotes)
        .saga_with::<Rate>(quick())
        .start()
        .await
        .unwrap();
    let [split, remote] = lender.split::<Rate>(&other, quotes).await;
    for (loans, bank) in [(&whole, &whole), (&split, &remote)] {
        let (id, rate) = (Uuid::now_v7(), 1.0 / 11.0);
        let saga_id = loans.start::<Rate>(id, ()).await.unwrap();
        let decide = async |outcome| bank.decide_step(id, QUOTE, outcome).await.unwrap();
        asleep_at(loans, id, "quote").await;
        decide(Outcome::refused("CLOSED", "")).await;
        until(loans, id, "stuck", |it| it.stuck_reason.is_some()).await;
        let late = bank.decide_saga_step(saga_id, QUOTE, Outcome::Done(0.5));
        assert_eq!(late.await.unwrap(), Decided::TooLate);

        retry(loans, saga_id).await;
        IN_RETRY.wait().await;
        assert_eq!(decide(Outcome::Done(rate)).await, Decided::Kept);
        IN_RETRY.wait().await;
        until_status(loans, id, "COMPLETED").await;
        assert_eq!(
            report(loans, id).await.results.get(QUOTE).unwrap(),
            Some(rate)
        );
    }
    stop([whole, split, remote]).await;
}

#[tokio::test]
async fn decision_is_kept_for_a_retry_that_has_no_guard_yet() {
    let lender = Lender::new().await;
    let mut config = Config::new("loans", lender.0.url(), "");
    config.always_listens = true;
    let service = Service::new(config).local_participant("bank", |it| {
        Service::new(it).handle(Action::new("bank", "quote"), wait)
    });
    let loans = service.saga::<Rate>().start().await.unwrap();
    let id = Uuid::now_v7();
    let saga_id = loans.start::<Rate>(id, ()).await.unwrap();
    let decide = async |outcome| loans.decide_step(id, QUOTE, outcome).await.unwrap();
    decide(Outcome::refused("CLOSED", "")).await;
    until(&loans, id, "stuck", |it| it.stuck_reason.is_some()).await;
    assert_eq!(decide(Outcome::Done(0.5)).await, Decided::TooLate);

    let execute = async |sql: &'static str| sqlx::raw_sql(sql).execute(loans.db()).await.unwrap();
    execute("ALTER TABLE command_guards ADD CONSTRAINT no_retry CHECK (step = 'quote')").await;
    retry(&loans, saga_id).await;
    assert_eq!(decide(Outcome::Done(0.5)).await, Decided::Kept);
    execute("ALTER TABLE command_guards DROP CONSTRAINT no_retry").await;
    until_status(&loans, id, "COMPLETED").await;
    stop([loans]).await;
}

#[tokio::test]
async fn step_whose_retry_would_take_no_decision_is_refused() {
    struct Wordy;

    impl Saga for Wordy {
        const NAME: &str = "wordy";
        type Data = ();
        type Command = Command;
        type Local = Local;
        type Reply = Reply;

        fn steps() -> Vec<Step<Self>> {
            let step = SETTLE.as_step("wait-for-the-settlement-by-a-correspondent-bank-too");
            vec![step.with(|()| ()).retriable().may_wait(WEEK)]
        }
    }

    let lender = Lender::new().await;
    let release = lender.release::<Wordy>(bank);
    let faults = Faults::new(&server_url()).local_participant("bank", bank);
    for why in [
        faults.run::<Wordy>((), async |_| Ok(())).await.unwrap_err(),
        release.check_deployment().await.unwrap_err(),
        release.start().await.unwrap_err(),
    ] {
        assert!(why.to_string().contains("shorten its name"), "{why}");
    }
}
