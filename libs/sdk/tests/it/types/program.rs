//! A correct program, into which the test puts one mistake at a time.

use tercet_sdk::{
    Action, Call, Command, Local, Outcome, Reply, Result, Saga, Service, Step, Undo, Uuid,
};

const CHARGE: Action<i64, Uuid> = Action::new("bank", "charge");
const REFUND: Undo<i64, Uuid> = CHARGE.undo("refund");
const ISSUE: Action<Uuid> = Action::new("venue", "issue");

struct Booking;

impl Saga for Booking {
    const NAME: &str = "booking";
    type Data = u32;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let charge = CHARGE.with(|cents: &u32| i64::from(*cents));
        let issue = ISSUE.with_results(|_, results| results.of(CHARGE));
        vec![charge.undo(REFUND, |it| i64::from(*it)), issue.pivot()]
    }
}

async fn charge(call: Call<'_>, _cents: i64) -> Result<Outcome<Uuid>> {
    Ok(Outcome::Done(call.subject_id))
}

fn bank(service: Service) -> Service {
    service.handle(CHARGE, charge)
}
