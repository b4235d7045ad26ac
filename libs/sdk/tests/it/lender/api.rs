//! What a route or a test can tell apart: sagas, errors and local steps.

use super::*;

#[tokio::test]
async fn sagas_are_listed_and_errors_have_kinds() {
    let lender = Lender::new().await;
    let loans = lender.whole().await;
    let (older, newer) = (
        in_review::<Loan>(&loans).await,
        in_review::<Loan>(&loans).await,
    );
    let mut selection = Selection::default();
    (selection.kind, selection.status) = (Some("loan".into()), Some(Status::Running));
    let first = loans.list(&selection, None, 1).await.unwrap();
    let rest = loans.list(&selection, first.last(), 9).await.unwrap();
    assert_eq!(
        (first[0].subject_id, rest[0].subject_id, rest.len()),
        (newer, older, 1)
    );

    let large = Terms {
        payee: Some("x".repeat(5_000)),
        ..terms()
    };
    for (error, kind) in [
        (loans.saga(Uuid::nil()).await.err(), ErrorKind::NotFound),
        (
            loans
                .cancel(Uuid::nil(), Failure::new("GONE", ""))
                .await
                .err(),
            ErrorKind::NotFound,
        ),
        (
            loans
                .decide_step(Uuid::nil(), SIGN, Outcome::Done(1))
                .await
                .err(),
            ErrorKind::NotFound,
        ),
        (
            loans.start::<Loan>(older, terms()).await.err(),
            ErrorKind::SubjectBusy,
        ),
        (
            loans.start::<Loan>(Uuid::nil(), large).await.err(),
            ErrorKind::Invalid,
        ),
    ] {
        assert_eq!(error.unwrap().kind(), kind);
    }
    stop([loans]).await;
}

#[test]
fn local_steps_differ_by_their_argument() {
    let step = |what: &str| Local::new(write, what.to_owned());
    assert_eq!(step("paid"), step("paid"));
    assert_ne!(step("paid"), step("failed"));
}
