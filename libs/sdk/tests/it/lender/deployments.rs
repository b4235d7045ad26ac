//! Releases that cannot continue a sleeping saga, and those that can.

use super::*;

#[tokio::test]
async fn wrong_release_is_named_beforehand_and_cancels_nothing() {
    let lender = Lender::new().await;
    let mut loans = lender.whole().await;
    for (wrong, gap, stuck) in [
        (
            lender.release::<Loan>(without_file),
            "needs the handler file",
            "COMMAND_REJECTED",
        ),
        (
            lender.release::<Loan>(with_other_argument),
            "cannot read",
            "COMMAND_REJECTED",
        ),
        (
            lender.release::<Loan<Renamed>>(bank),
            "loses the field payee",
            "CORRUPT_ROW",
        ),
    ] {
        let id = in_review::<Loan>(&loans).await;
        let gaps = wrong.check_deployment().await.unwrap().gaps;
        assert!(
            matches!(&gaps[..], [it] if it.text.contains(gap) && it.sagas == 1),
            "{gaps:?}"
        );
        let right = lender
            .release::<Loan<Grown>>(bank)
            .check_deployment()
            .await
            .unwrap();
        assert_eq!((right.live_sagas, right.gaps.len()), (1, 0));
        stop([loans]).await;

        let wrong = wrong.start().await.unwrap();
        decide_all(&wrong, &wrong, id).await;
        until(&wrong, id, stuck, |it| {
            it.stuck_reason.as_deref() == Some(stuck)
        })
        .await;
        stop([wrong]).await;
        loans = lender.whole().await;
        until_status(&loans, id, "COMPLETED").await;
        assert_eq!(lender.effects(id).await, ["filed", "signature 7"]);
    }
    stop([loans]).await;
}

#[tokio::test]
async fn command_that_another_service_lacks_outlasts_the_limit_of_errors() {
    let (lender, other) = (Lender::new().await, Lender::new().await);
    let [loans, remote] = lender.split::<Loan>(&other, without_file).await;
    let id = in_review::<Loan>(&loans).await;
    decide_all(&loans, &remote, id).await;
    let saga = until(&loans, id, "it has four errors", |it| it.attempt > 3).await;
    assert_eq!(
        (saga.status(), saga.stuck_reason.as_deref()),
        (Status::Running, Some("COMMAND_REJECTED"))
    );
    stop([loans, remote]).await;
}

#[tokio::test]
async fn repeat_with_a_new_field_is_the_same_request() {
    let lender = Lender::new().await;
    let before = lender.whole().await;
    let id = in_review::<Loan>(&before).await;
    stop([before]).await;
    let loans = lender.release::<Loan<Grown>>(bank).start().await.unwrap();
    let other = Err(ErrorKind::OtherData);
    for (payee, fee, expected) in [
        ("Ada", None, Ok(false)),
        ("Bo", None, other),
        ("Ada", Some(("late".into(), 1)), other),
    ] {
        let data = Grown {
            recipient: Some(payee.into()),
            fees: fee.into_iter().collect(),
            channel: Some("web".into()),
        };
        let started = loans.start_once::<Loan<Grown>>(id, data).await;
        assert_eq!(
            started.map(|it| it.is_new).map_err(|it| it.kind()),
            expected
        );
    }
    stop([loans]).await;
}

#[tokio::test]
async fn check_finds_a_lost_field_of_the_data_at_the_start() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    in_review::<Loan>(&loans).await;
    let add = sqlx::query(r#"UPDATE sagas SET learned = data, data = data || '{"token": 1}'"#);
    add.execute(loans.db()).await.unwrap();
    stop([loans]).await;
    let found = lender.release::<Loan>(bank).check_deployment().await;
    assert!(found.unwrap().gaps[0].text.contains("field token"));
}

#[tokio::test]
async fn changed_steps_are_named_although_no_saga_is_live() {
    struct Hasty;

    impl Saga for Hasty {
        const NAME: &str = Payout::NAME;
        type Data = ();
        type Command = Command;
        type Local = Local;
        type Reply = Reply;

        fn steps() -> Vec<Step<Self>> {
            vec![SETTLE.with(|()| ()).pivot()]
        }
    }

    let lender = Lender::new().await;
    stop([lender.release::<Payout>(bank).start().await.unwrap()]).await;
    let why = lender.release::<Hasty>(bank).check_deployment().await;
    let why = why.unwrap_err().to_string();
    assert!(why.contains("payout version 1 has other steps"), "{why}");
}
