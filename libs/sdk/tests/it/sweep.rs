//! The fault sweep finds faults of handlers. That it passes correct ones is the test of the template.

use std::{
    collections::BTreeSet,
    future::ready,
    sync::{Arc, Mutex},
    time::Duration,
};

use tercet_sdk::{
    Action, Call, Outcome, Outside, OutsideCall, Result, Service, Status, Step, Uuid,
    testing::Faults,
};
use tercet_testbed::postgres::server_url;

use crate::office::undo_named;
use crate::office::{office, saga};

saga!(SignUp, version 1,
    Step::compensatable("contact", |it: &String| office("create", it))
        .undo(|it: &String| office("delete", it))
        .may_wait(Duration::from_hours(1)),
);

/// The subjects of which a third party has a contact.
const CREATE: Action<String, Uuid> = Action::new("office", "create");

type Contacts = Arc<Mutex<BTreeSet<Uuid>>>;

async fn sweep(contacts: &Contacts, handlers: impl FnOnce(Service) -> Service) -> Result<usize> {
    let faults = Faults::new(&server_url());
    let faults = faults.participant("office", |config| handlers(Service::new(config)));
    let runs = faults.run::<SignUp>(String::new(), async |end| {
        let exists = contacts.lock().unwrap().contains(&end.subject_id);
        assert_eq!(exists, end.status == Status::Completed);
        Ok(())
    });
    runs.await
}

#[tokio::test]
async fn outside_call_in_a_transactions_handler_is_found() {
    let contacts = Contacts::default();
    let (adding, removing) = (Arc::clone(&contacts), Arc::clone(&contacts));
    let create = move |call: Call<'_>, _: String| {
        adding.lock().unwrap().insert(call.subject_id);
        ready(Ok(Outcome::Done(())))
    };
    let delete = move |call: Call<'_>, _: String| {
        removing.lock().unwrap().remove(&call.subject_id);
        ready(Ok(()))
    };
    let found = sweep(&contacts, |service| {
        service
            .handle(Action::new("office", "create"), create)
            .handle_undo(undo_named("office", "delete"), delete)
    });
    let found = found.await.unwrap_err().to_string();
    for expected in [
        "the saga is COMPENSATED, but the check failed",
        "fault: the handler of contact fails always after its effect",
        "all steps undone",
    ] {
        assert!(found.contains(expected), "{found}");
    }
}

#[tokio::test]
async fn undo_that_relies_on_its_steps_result_is_found() {
    for needs_result in [true, false] {
        let contacts = Contacts::default();
        let (adding, removing) = (Arc::clone(&contacts), Arc::clone(&contacts));
        let create = move |call: OutsideCall, _: String| {
            adding.lock().unwrap().insert(call.subject_id);
            ready(Ok(Outcome::waiting("CONFIRMATION")))
        };
        let delete = move |call: OutsideCall, _: String| {
            if !needs_result || call.result_for(CREATE).unwrap().is_some() {
                removing.lock().unwrap().remove(&call.subject_id);
            }
            ready(Ok(()))
        };
        let crm = Outside::new();
        let swept = sweep(&contacts, |service| {
            service
                .handle_outside(CREATE, &crm, create)
                .handle_outside_undo(undo_named("office", "delete"), &crm, delete)
        });
        let swept = swept.await;
        assert_eq!(swept.is_err(), needs_result, "{swept:?}");
    }
}
