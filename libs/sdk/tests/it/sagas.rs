//! Whole sagas.

use std::time::Duration;

use tercet_protocol::v1::{self as pb, saga_admin_service_client::SagaAdminServiceClient};
use tercet_sdk::{Failure, Timing, Value, json, serde_json, untyped::Reply};
use tercet_service_kit::client::{channel, request};

use crate::library::{Library, TIMEOUT};

async fn each_saga_ends_right(library: Library) {
    for (title, status, journal, loan) in [
        ("plain", "COMPLETED", &["taken", "handed over"][..], "plain"),
        ("missing", "COMPENSATED", &[], "none"),
        ("damaged", "COMPENSATED", &["taken", "put back"], "none"),
    ] {
        let saga = library.finished(library.borrow(title).await).await;
        assert_eq!(saga.status, status, "{title}");
        assert_eq!(library.journal(saga.saga_id).await, journal);
        assert_eq!(library.loan(&saga).await, loan);
    }
    library.close().await;
}

#[tokio::test]
async fn sagas_finish_by_events_alone() {
    each_saga_ends_right(Library::open().await).await;
}

#[tokio::test]
async fn sagas_finish_by_acks_alone() {
    each_saga_ends_right(Library::without_events().await).await;
}

#[tokio::test]
async fn saga_sleeps_until_a_person_decides_once() {
    let library = Library::open().await;
    let saga_id = library.borrow("rare").await;
    library.waits(saga_id, "APPROVAL").await;
    let id = format!("{saga_id}:take");

    drop(library.shelf.decide(&id).await.unwrap().unwrap());
    let decision = library.shelf.decide(&id).await.unwrap().unwrap();
    decision.finish(Reply::done()).await.unwrap();
    assert!(library.shelf.decide(&id).await.unwrap().is_none());
    assert_eq!(library.finished(saga_id).await.status, "COMPLETED");

    let records = library.records("shelf", 3).await.into_iter();
    let records = records.filter(|it| it.key == Some(format!("{id}:forward")));
    let seen = records
        .map(|it| ["ce_aggregateversion", "ce_outcome"].map(|name| it.headers[name].clone()));
    assert_eq!(seen.collect::<Vec<_>>(), [["1", "info"], ["2", "final"]]);
    library.close().await;
}

#[tokio::test]
async fn saga_sleeps_without_the_event_and_a_cancel_ends_the_wait() {
    let library = Library::without_events().await;
    let saga_id = library.borrow("rare").await;
    let saga = library.waits(saga_id, "APPROVAL").await;
    assert!(saga.next_action_at.unwrap() - saga.started_at >= Duration::from_hours(1));

    let cancel = library
        .desk
        .cancel(saga_id, Failure::new("IMPATIENT", "the reader has left"));
    assert!(cancel.await.unwrap());
    assert_eq!(library.finished(saga_id).await.status, "COMPENSATED");
    assert_eq!(library.journal(saga_id).await, ["taken", "put back"]);
    let too_late = library.shelf.decide(&format!("{saga_id}:take")).await;
    assert!(too_late.unwrap().is_none());
    library.close().await;
}

#[tokio::test]
async fn stuck_saga_is_an_event_and_an_operator_closes_it() {
    let timing = Timing::default().budget("hand-over", Duration::from_millis(100));
    let library = Library::with(timing, true).await;
    let saga = library.finished(library.borrow("heavy").await).await;
    let record = library.records("desk", 1).await.remove(0);
    assert_eq!(record.headers["ce_type"], "tercet.saga.v1.SagaStuck");
    assert_eq!(record.headers["ce_aggregateversion"], "1");
    let body: Value = serde_json::from_slice(&record.payload).unwrap();
    let told = ["sagaId", "subjectId", "kind", "step", "reason"].map(|field| &body[field]);
    assert_eq!(
        json!(told),
        json!([
            saga.saga_id,
            saga.subject_id,
            "loan",
            "hand-over",
            "TIME_IS_UP"
        ])
    );

    let mut admin = SagaAdminServiceClient::new(channel(&library.desk.url()).unwrap());
    let closed =
        tercet_testbed::eventually("it is closed at its present version", TIMEOUT, async || {
            let close = pb::CloseSagaRequest {
                saga_id: saga.saga_id.to_string(),
                wish: Some(pb::Wish {
                    actor: "operator".to_owned(),
                    reason: "no forklift".to_owned(),
                    expected_version: library.desk.saga(saga.saga_id).await.unwrap().version,
                }),
                order_end: pb::close_saga_request::OrderEnd::Cancelled.into(),
                ..Default::default()
            };
            admin.close_saga(request(close, TIMEOUT)).await.ok()
        });
    let closed = closed.await.into_inner().saga.unwrap();
    assert_eq!(closed.status(), pb::saga::Status::Failed);
    assert_eq!(library.loan(&saga).await, "none");
    library.close().await;
}
