//! A correct program, into which the test puts one mistake at a time.

use std::{sync::Arc, time::Duration};

use tercet_sdk::{
    Action, Call, Otherwise, Outcome, Result, Running, Saga, Service, Step, Uuid, Wait, saga,
    tokio::spawn,
};

const CHARGE: Action<i64, Uuid> = Action::new("bank", "charge");
const REVIEW: Wait<bool> = Wait::named("review");
const ISSUE: Action<Uuid> = Action::new("venue", "issue");

struct Booking;

impl Saga for Booking {
    saga!(name = "booking", data = u32);

    fn steps() -> Vec<Step<Self>> {
        let charge = CHARGE.with(|cents: &u32| i64::from(*cents));
        let review = REVIEW.within(Duration::MAX, Otherwise::Undo);
        let issue = ISSUE.with_results(|_, results| results.of(CHARGE));
        vec![charge.undoable(), review, issue.pivot()]
    }
}

async fn charge(call: Call<'_>, _cents: i64) -> Result<Outcome<Uuid>> {
    Ok(Outcome::Done(call.subject_id))
}

async fn refund(_: Call<'_>, _charged: i64) -> Result {
    Ok(())
}

fn bank(service: Service) -> Service {
    service.handle(CHARGE, charge).handle_undo(CHARGE, refund)
}

async fn approve(sagas: &Running, id: Uuid) -> Result {
    sagas
        .decide_step(id, REVIEW, Outcome::Done(true))
        .await
        .map(drop)
}

#[expect(
    clippy::disallowed_methods,
    reason = "an application spawns its own tasks"
)]
fn in_tasks([service, checked]: [Service; 2], shared: &Arc<Running>, own: Running) {
    spawn(service.start());
    spawn(async move { checked.check_deployment().await });
    spawn(shared.until_signal());
    spawn(async move { own.until_signal().await });
}
