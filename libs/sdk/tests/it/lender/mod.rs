//! A typed saga that lives for weeks: its decisions, its time, and the deployments that it meets.

mod abandoned;
mod api;
mod decisions;
mod deployments;
mod split;
mod time;
mod wait_service;

use std::{
    collections::BTreeMap,
    env,
    marker::PhantomData,
    process, thread,
    time::{Duration, SystemTime},
};

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Config, Decided, ErrorKind, Failure, Local, Outcome, Outside, OutsideCall,
    Result, Running, Saga, Selection, Service, Status, Step, Uuid, sqlx,
    testing::{Aftermath, Faults},
    untyped::{Command, Reply, Undo},
};
use tercet_testbed::{
    kafka,
    postgres::{TestDatabase, server_url},
};

use crate::{
    hotel::stop,
    office::{quick, report, until, until_status},
};

const EFFECTS: &str = "CREATE TABLE effects (n serial, id uuid, what text)";
const WEEK: Duration = Duration::from_hours(7 * 24);

const INSURE: Action<String> = Action::new("bank", "note").as_step("insure");
const REVERT: Undo<String> = INSURE.undo("revert");
const REVIEW: Action<(), u32> = Action::new("bank", "wait").as_step("review");
const SIGN: Action<(), u32> = REVIEW.as_step("sign");
const VOID: Undo<String, u32> = SIGN.undo("revert");
const FILE: Action<String> = Action::new("bank", "file");
const SETTLE: Action<(), u32> = REVIEW.as_step("settle");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Terms {
    payee: Option<String>,
    fees: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Renamed {
    recipient: Option<String>,
    fees: BTreeMap<String, u32>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Grown {
    #[serde(alias = "payee")]
    recipient: Option<String>,
    fees: BTreeMap<String, u32>,
    channel: Option<String>,
}

struct Loan<D = Terms, const INSURES: bool = false>(PhantomData<D>);

impl<D, const INSURES: bool> Saga for Loan<D, INSURES>
where
    D: Clone
        + std::fmt::Debug
        + PartialEq
        + Serialize
        + serde::de::DeserializeOwned
        + Send
        + Sync
        + 'static,
{
    const NAME: &str = "loan";
    const KEEPS_FIELDS: bool = true;
    type Data = D;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::delay_until("open", |_| SystemTime::UNIX_EPOCH + WEEK),
            INSURE
                .with(|_| "insured".into())
                .undo(REVERT, |_| "uninsured".into())
                .only_if(|_| INSURES),
            Step::compensatable_local("flag", |_| Local::new(write, "flagged".into()))
                .undo_local(|_| Local::new(write, "unflagged".into()))
                .only_if(|_| INSURES),
            // Without an undo, its guard stays open after a cancel.
            Step::compensatable("review", |_| REVIEW.command(&()))
                .nothing_to_undo()
                .may_wait(WEEK),
            SIGN.with(|_| ())
                .undo(VOID, |_| "voided".into())
                .may_wait(WEEK),
            Step::delay("cool-off", Duration::from_millis(300)),
            FILE.with(|_| "filed".into()).nothing_to_undo(),
            SETTLE
                .with_results(|_, results| results.of(SIGN).map(drop))
                .pivot()
                .may_wait(WEEK),
            Step::retriable_local("close", |_| {
                Local::with_results(write, |results| {
                    Ok(format!("signature {}", results.of(SIGN)?))
                })
            }),
        ]
    }
}

async fn write(call: Call<'_>, what: String) -> Result {
    let insert = sqlx::query("INSERT INTO effects (id, what) VALUES ($1, $2)");
    insert
        .bind(call.subject_id)
        .bind(what)
        .execute(call.db)
        .await?;
    Ok(())
}

async fn note(call: Call<'_>, what: String) -> Result<Outcome> {
    write(call, what).await.map(Outcome::Done)
}

async fn note_number(call: Call<'_>, number: u32) -> Result<Outcome> {
    note(call, number.to_string()).await
}

async fn wait(_: Call<'_>, (): ()) -> Result<Outcome<u32>> {
    Ok(Outcome::waiting("PERSON"))
}

fn without_file(config: Config) -> Service {
    Service::new(config)
        .handle(INSURE, note)
        .handle_undo(REVERT, write)
        .handle(REVIEW, wait)
}

fn with_other_argument(config: Config) -> Service {
    without_file(config).handle(Action::new("bank", "file"), note_number)
}

fn bank(config: Config) -> Service {
    without_file(config).handle(FILE, note)
}

fn terms() -> Terms {
    Terms {
        payee: Some("Ada".into()),
        ..Terms::default()
    }
}

struct Lender(TestDatabase);

impl Lender {
    async fn new() -> Self {
        Self(TestDatabase::from_sql("lender", &[EFFECTS]).await)
    }

    fn release<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        &self,
        handlers: fn(Config) -> Service,
    ) -> Service {
        Service::new(Config::new("loans", self.0.url(), ""))
            .local_participant("bank", handlers)
            .saga_with::<S>(quick())
    }

    async fn whole(&self) -> Running {
        self.release::<Loan>(bank).start().await.unwrap()
    }

    /// The orchestrator, and the participant on the database of `other`.
    async fn split<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        &self,
        other: &Self,
        handlers: fn(Config) -> Service,
    ) -> [Running; 2] {
        self.split_under::<S>(&kafka::unique("lender"), other, handlers)
            .await
    }

    async fn split_under<S: Saga<Command = Command, Local = Local, Reply = Reply>>(
        &self,
        prefix: &str,
        other: &Self,
        handlers: fn(Config) -> Service,
    ) -> [Running; 2] {
        let config = |name, it: &Self| {
            let mut config = Config::new(name, it.0.url(), &kafka::brokers());
            config.topic_prefix = prefix.into();
            config
        };
        let bank = handlers(config("bank", other)).start().await.unwrap();
        let loans = Service::new(config("loans", self)).participant("bank", bank.url());
        [loans.saga_with::<S>(quick()).start().await.unwrap(), bank]
    }

    async fn effects(&self, id: Uuid) -> Vec<String> {
        sqlx::query_scalar("SELECT what FROM effects WHERE id = $1 ORDER BY n")
            .bind(id)
            .fetch_all(self.0.pool())
            .await
            .unwrap()
    }
}

/// Returns its subject.
async fn in_review<S: Saga<Data = Terms>>(loans: &Running) -> Uuid {
    let id = Uuid::now_v7();
    loans.start_once::<S>(id, terms()).await.unwrap();
    asleep_at(loans, id, "review").await;
    id
}

async fn asleep_at(loans: &Running, id: Uuid, step: &str) {
    until(loans, id, step, |it| {
        it.step == step && it.waiting_reason.as_deref() == Some("PERSON")
    })
    .await;
}

async fn done(bank: &Running, id: Uuid, step: Action<(), u32>, result: u32) -> Decided {
    bank.decide_step(id, step, Outcome::Done(result))
        .await
        .unwrap()
}

/// The last one first, so two come early.
async fn decide_all(loans: &Running, bank: &Running, id: Uuid) {
    let saga_id = loans.saga(id).await.unwrap().saga_id;
    for (step, first) in [
        (SETTLE, Decided::Kept),
        (SIGN, Decided::Kept),
        (REVIEW, Decided::Applied),
    ] {
        for (result, expected) in [(7, first), (8, Decided::TooLate)] {
            let decided = bank.decide_saga_step(saga_id, step, Outcome::Done(result));
            assert_eq!(decided.await.unwrap(), expected);
        }
    }
}

/// Runs the current test as a process with this variable.
fn passes_with(name: &str, value: &str) {
    let output = process::Command::new(env::current_exe().unwrap())
        .args([
            thread::current().name().unwrap(),
            "--exact",
            "--include-ignored",
        ])
        .env(name, value)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("1 passed"), "{text}");
}

struct Payout;

impl Saga for Payout {
    const NAME: &str = "payout";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::delay("cool-off", WEEK),
            SETTLE.with(|()| ()).pivot().may_wait(WEEK),
        ]
    }
}
