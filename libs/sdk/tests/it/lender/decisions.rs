//! Decisions that come early, late, or with their step.

use super::*;

#[tokio::test]
async fn early_decision_is_kept_on_both_transports() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    let elsewhere = loans.decide_step(id, SIGN, Outcome::Done(1)).await;
    assert_eq!(elsewhere.unwrap_err().kind(), ErrorKind::Invalid);
    decide_all(&loans, &remote, id).await;
    assert_eq!(report(&loans, id).await.results.of(SIGN).unwrap(), 7);

    let second = loans.start::<Loan>(id, terms()).await.unwrap();
    for (name, step) in [("review", REVIEW), ("sign", SIGN)] {
        asleep_at(&loans, second, name).await;
        assert_eq!(done(&remote, id, step, 9).await, Decided::Applied);
    }
    asleep_at(&loans, second, "settle").await;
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
        (id, SIGN, "\0", ErrorKind::Invalid),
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
    join_all((0..20).map(one)).await;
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
async fn participant_without_the_sagas_does_not_guess_whose_a_decision_is() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, bank).await;
    let id = in_review::<Loan>(&loans).await;
    let by_subject = remote.decide_step(id, SIGN, Outcome::Done(1)).await;
    assert_eq!(by_subject.unwrap_err().kind(), ErrorKind::TooEarly);
    let first = loans.saga(id).await.unwrap().saga_id;
    remote
        .decide_saga_step(first, SIGN, Outcome::Done(1))
        .await
        .unwrap();
    loans.cancel(id, Failure::new("GONE", "")).await.unwrap();
    until_status(&loans, id, "COMPENSATED").await;

    loans.start::<Loan>(id, terms()).await.unwrap();
    asleep_at(&loans, id, "review").await;
    decide_all(&loans, &remote, id).await;
    assert_eq!(report(&loans, id).await.results.of(SIGN).unwrap(), 7);
    stop([loans, remote]).await;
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
