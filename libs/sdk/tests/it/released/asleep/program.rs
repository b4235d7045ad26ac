//! A program for commit bf8ad39f, whose sagas sleep in each way that this release has.

use std::time::{Duration, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Config, Local, Outcome, Result, Saga, Service, Step, sqlx,
    untyped::{Command, Reply, Undo},
};

const DAY: Duration = Duration::from_hours(24);

const HOLD: Action<String> = Action::new("desk", "hold");
const RELEASE: Undo<String> = HOLD.undo("release");
pub const REVIEW: Action<()> = Action::new("desk", "review");
const WITHDRAW: Undo<()> = REVIEW.undo("withdraw");
pub const SETTLE: Action<(), String> = Action::new("desk", "settle");
const HAND_OVER: Action<String> = Action::new("desk", "hand-over");

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wish {
    pub needs_review: bool,
    pub cools_off: bool,
    /// In seconds since 1970.
    pub begins: u64,
}

pub struct Rental;

impl Saga for Rental {
    const NAME: &str = "rental";
    type Data = Wish;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let begins = |wish: &Wish| UNIX_EPOCH + Duration::from_secs(wish.begins);
        let review = REVIEW.with(|_| ()).undo(WITHDRAW, |_| ());
        vec![
            HOLD.with(|_| "held".into())
                .undo(RELEASE, |_| "released".into()),
            review
                .may_wait(3 * DAY)
                .only_if(|wish: &Wish| wish.needs_review),
            Step::delay("cool-off", DAY).only_if(|wish: &Wish| wish.cools_off),
            SETTLE.with(|_| ()).pivot().may_wait(7 * DAY),
            Step::delay_until("first-day", begins),
            HAND_OVER
                .with_results(|_, results| results.of(SETTLE))
                .retriable(),
        ]
    }
}

pub fn service(config: Config) -> Service {
    let desk = |config| {
        Service::new(config)
            .migration("CREATE TABLE effects (id serial, subject_id uuid, what text)")
            .handle(HOLD, step)
            .handle_undo(RELEASE, write)
            .handle(REVIEW, wait)
            .handle_undo(WITHDRAW, withdraw)
            .handle(SETTLE, wait)
            .handle(HAND_OVER, step)
    };
    Service::new(config)
        .local_participant("desk", desk)
        .saga::<Rental>()
}

async fn write(call: Call<'_>, what: String) -> Result {
    let insert = sqlx::query("INSERT INTO effects (subject_id, what) VALUES ($1, $2)");
    let insert = insert.bind(call.subject_id).bind(what);
    insert.execute(call.db).await?;
    Ok(())
}

async fn step(call: Call<'_>, what: String) -> Result<Outcome> {
    write(call, what).await.map(Outcome::Done)
}

async fn wait<R: Serialize>(_: Call<'_>, (): ()) -> Result<Outcome<R>> {
    Ok(Outcome::waiting("PERSON"))
}

async fn withdraw(call: Call<'_>, (): ()) -> Result {
    write(call, "withdrawn".into()).await
}
