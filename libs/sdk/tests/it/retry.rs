//! An operator's retry of a step that refused after the pivot.

use std::{
    future::ready,
    sync::{Arc, Mutex},
};

use tercet_sdk::{Action, Call, Outcome, Step, Uuid};

use crate::office::{Office, office, quick, report, retry, saga};

saga!(Notify, version 1, Step::retriable("mail", |it: &String| office("mail", it)));

#[tokio::test]
async fn each_retry_of_a_refused_step_runs_its_handler_again() {
    let ids = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&ids);
    let mail = move |call: Call<'_>, _: String| {
        let mut ids = seen.lock().unwrap();
        ids.push(call.id);
        ready(Ok(match ids.len() {
            3 => Outcome::Done(()),
            time => Outcome::refused("NO_SENDER", format!("refusal {time}")),
        }))
    };
    let office = Office::open(|service| service.handle(Action::new("office", "mail"), mail)).await;
    let desk = office
        .desk(|service| service.saga_with::<Notify>(quick()))
        .await;
    let saga_id = desk
        .start::<Notify>(Uuid::now_v7(), String::new())
        .await
        .unwrap();
    for time in 1..=2 {
        let cause = report(&desk, saga_id).await.stuck_cause;
        assert_eq!(cause, Some(format!("NO_SENDER: refusal {time}")));
        retry(&desk, saga_id).await;
    }
    assert_eq!(report(&desk, saga_id).await.saga.status, "COMPLETED");
    let steps = ["mail", "mail--retry-1", "mail--retry-2"];
    assert_eq!(
        *ids.lock().unwrap(),
        steps.map(|step| format!("{saga_id}:{step}"))
    );
    office.close(desk).await;
}
