//! One program with twenty planted mistakes, and the fault that finds each. `docs/guides/sdk-steps.md` names those
//! that it cannot find.

use std::{
    collections::BTreeMap,
    future::ready,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use sqlx::{
    Connection as _, PgConnection, SqlStr,
    migrate::{Migration, MigrationType, Migrator},
    postgres::PgConnectOptions,
    query, query_as, query_scalar,
};
use tercet_sdk::{
    Action, Call, Config, Failure, Local, Outcome, Outside, OutsideCall, Result, Saga, Service,
    Status, Step, Uuid, Value, fault_point,
    testing::{Aftermath, Faults, Setup},
    untyped::{Command, Decision, Reply},
};

use crate::office::statement;
use crate::office::undo_named;
use tercet_testbed::postgres::server_url;

use self::Mistake as M;

/// With the first fault that finds it. That is "none" if the run without a fault does, and `None` if no run does.
type Row = (Mistake, Case, Option<&'static str>);

#[rustfmt::skip]
const MISTAKES: [Row; 20] = [
    (M::ErrorAsRefusal, Case::Accepted, Some("the point charged in the handler of pay fails once")),
    (M::UndoSwallowsError, Case::Accepted, Some("the handler of issue refuses, then the point refund in the undo of pay fails once")),
    (M::WriteBeforeRefusal, Case::SoldOut, Some("none")),
    (M::ErrorAsSuccess, Case::Accepted, Some("the point charge in the handler of pay fails once")),
    (M::NewKeyPerAttempt, Case::Accepted, Some("the handler of pay fails once after its effect")),
    (M::RefusalsDoNotCover, Case::Accepted, Some("the handler of pay fails once after its effect")),
    (M::CallInTransaction, Case::Accepted, Some("the handler of pay fails always after its effect")),
    (M::OtherConnection, Case::Accepted, Some("the handler of hold fails once after its effect")),
    (M::UndoNeedsResult, Case::Accepted, Some("the handler of pay fails always after its effect")),
    (M::FallbackSwallowsError, Case::Accepted, Some("the handler of pay fails always after its effect, then the point refund in the undo of pay fails once")),
    (M::UndoNotRepeatable, Case::Accepted, Some("the handler of issue refuses, then the undo of pay fails once after its effect")),
    (M::UndoNeedsEffect, Case::Accepted, Some("the handler of pay fails always before its effect")),
    (M::UndoHitsOtherRows, Case::Accepted, Some("the handler of pay fails always before its effect")),
    (M::UndoIncomplete, Case::Accepted, Some("the handler of pay fails always before its effect")),
    (M::DecisionLeavesRows, Case::Rejected, Some("none")),
    (M::NoCompensated, Case::Accepted, Some("the handler of hold fails always before its effect")),
    (M::ReadThenWrite, Case::Accepted, None),
    (M::UndoRestoresOldValue, Case::Accepted, None),
    (M::UndoAllowsLateRequest, Case::Accepted, None),
    (M::UndoNeedsMemory, Case::Accepted, None),
];

#[tokio::test]
async fn mistakes_in_a_handlers_own_branches_are_found() {
    assert_findings(&MISTAKES[..3]).await;
}

#[tokio::test]
#[ignore = "takes minutes: make mistakes"]
async fn sixteen_of_twenty_planted_mistakes_are_found() {
    assert_findings(&MISTAKES).await;
}

#[tokio::test]
async fn correct_program_passes_in_one_process() {
    sweep(M::Correct, Case::Accepted, Wiring::Local)
        .await
        .unwrap();
}

#[tokio::test]
#[ignore = "takes minutes: make mistakes"]
async fn correct_program_passes_each_case_on_both_transports() {
    for wiring in [Wiring::Local, Wiring::Split] {
        for case in [
            Case::Accepted,
            Case::SoldOut,
            Case::Rejected,
            Case::Declined,
        ] {
            let swept = sweep(M::Correct, case, wiring).await;
            assert!(swept.is_ok(), "{wiring:?}, {case:?}: {swept:?}");
        }
    }
}

#[tokio::test]
async fn unexpected_end_without_a_fault_is_an_error() {
    let of = |case| faults(&World::new(M::Correct, case), Wiring::Local);
    let ran = of(Case::SoldOut).run::<Booking>(M::Correct, async |_| Ok(()));
    let error = ran.await.unwrap_err().to_string();
    assert!(error.contains("use Faults::run_refused"), "{error}");

    let without_table = of(Case::SoldOut).prepare(|start: Setup| async move {
        query("DROP TABLE stock").execute(&start.own_db).await?;
        Ok(())
    });
    for (faults, expected) in [
        (of(Case::Accepted), "no step refuses"),
        (without_table, "because of an error"),
    ] {
        let ran = faults.run_refused::<Booking>(M::Correct, async |_| Ok(()));
        let error = ran.await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

async fn assert_findings(rows: &[Row]) {
    let mut wrong = Vec::new();
    for &(mistake, case, fault) in rows {
        let swept = sweep(mistake, case, Wiring::Local).await;
        let text = format!("{swept:?}");
        let symptom = match mistake {
            M::UndoNeedsEffect => "the saga does not end",
            _ => "wrong effects",
        };
        let is_right = match fault {
            Some(fault) => text.contains(symptom) && text.contains(&format!("fault: {fault}\n")),
            None => swept.is_ok(),
        };
        if !is_right {
            wrong.push(format!("{mistake:?}: expected {fault:?}, got {text}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Mistake {
    Correct,
    ErrorAsRefusal,
    UndoSwallowsError,
    WriteBeforeRefusal,
    ErrorAsSuccess,
    NewKeyPerAttempt,
    RefusalsDoNotCover,
    CallInTransaction,
    OtherConnection,
    UndoNeedsResult,
    FallbackSwallowsError,
    UndoNotRepeatable,
    UndoNeedsEffect,
    UndoHitsOtherRows,
    UndoIncomplete,
    DecisionLeavesRows,
    NoCompensated,
    ReadThenWrite,
    UndoRestoresOldValue,
    UndoAllowsLateRequest,
    UndoNeedsMemory,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Accepted,
    /// The handler of `hold` refuses.
    SoldOut,
    /// Its decision refuses.
    Rejected,
    /// The bank refuses.
    Declined,
}

#[derive(Clone, Copy, Debug)]
enum Wiring {
    Local,
    Split,
}

async fn sweep(mistake: Mistake, case: Case, wiring: Wiring) -> Result<usize> {
    let world = World::new(mistake, case);
    let faults = faults(&world, wiring);
    let check = async |end: &Aftermath| all_or_nothing(&world, end).await;
    match case {
        Case::Accepted => faults.run::<Booking>(mistake, check).await,
        _ => faults.run_refused::<Booking>(mistake, check).await,
    }
}

fn faults(world: &World, wiring: Wiring) -> Faults {
    let sql = SqlStr::from_static(BOOKINGS);
    let bookings = Migration::new(1, "bookings".into(), MigrationType::Simple, sql, false);
    let (preparing, deciding) = (world.clone(), world.clone());
    let faults = Faults::new(&server_url())
        .migrator(Migrator::with_migrations(vec![bookings]))
        .state(world.clone())
        .prepare(move |start| prepare(preparing.clone(), start))
        .decide(move |decision| decide(deciding.clone(), decision));
    let venue = |config| venue(config, world.mistake);
    match wiring {
        Wiring::Local => faults.local_participant("venue", venue),
        Wiring::Split => faults.participant("venue", venue),
    }
}

async fn prepare(world: World, start: Setup) -> Result {
    let venue = start.db("venue")?;
    *world.memory() = Memory {
        venue: Some(venue.connect_options()),
        ..Memory::default()
    };
    let booking = query("INSERT INTO sagas VALUES ($1, 'pending')").bind(start.subject_id);
    booking.execute(&start.own_db).await?;
    let stock = query("INSERT INTO stock VALUES ($1)").bind(world.seats());
    stock.execute(venue).await?;
    Ok(())
}

async fn all_or_nothing(world: &World, end: &Aftermath) -> Result {
    let state = query_scalar("SELECT state FROM sagas");
    let state: String = state.fetch_one(&end.own_db).await?;
    let counts = query_as(
        "SELECT free, (SELECT count(*) FROM holds), (SELECT count(ticket) FROM outbox_events) FROM stock",
    );
    let (free, holds, tickets): (i32, i64, i64) = counts.fetch_one(end.db("venue")?).await?;
    let paid: i64 = world.memory().charges.values().sum();
    let taken = world.seats() - free;
    match (end.status, state.as_str(), taken, holds, tickets, paid) {
        (Status::Completed, "confirmed", 1, 2, 1, PRICE)
        | (Status::Compensated, "cancelled", 0, 1, 0, 0) => Ok(()),
        effects => Err(format!("wrong effects: {effects:?}").into()),
    }
}

// The program. Two of its tables have the names of the libraries' tables.

const BOOKINGS: &str = "CREATE TABLE sagas (booking uuid, state text)";
const VENUE: &str = "CREATE TABLE stock (free integer);
    CREATE TABLE outbox_events (ticket uuid);
    CREATE TABLE holds (id text, free_before integer);
    INSERT INTO holds VALUES ('of another saga', 6)";
const PRICE: i64 = 3000;

struct Booking;

impl Saga for Booking {
    const NAME: &str = "booking";
    type Data = Mistake;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("hold", |_: &M| command("hold"))
                .undo(|_: &M| command("release"))
                .may_wait(Duration::from_hours(1)),
            Step::compensatable("pay", |_: &M| command("charge")).undo(|_: &M| command("refund")),
            Step::pivot("issue", |_: &M| command("issue")),
            Step::retriable_local("confirm", |_: &M| {
                statement("UPDATE sagas SET state = 'confirmed' WHERE booking = $1")
            }),
        ]
    }

    fn compensated(mistake: &Mistake, _: &Failure) -> Option<Local> {
        let cancel = statement("UPDATE sagas SET state = 'cancelled' WHERE booking = $1");
        (*mistake != M::NoCompensated).then_some(cancel)
    }
}

const CHARGE: Action<(), String> = Action::new("venue", "charge");

fn command(handler: &'static str) -> Command {
    Command::new("venue", handler, Value::Null)
}

fn venue(config: Config, mistake: Mistake) -> Service {
    let bank = match mistake {
        M::RefusalsDoNotCover => Outside::new().refusals_cover_earlier_attempts(),
        _ => Outside::new(),
    };
    let service = Service::new(config)
        .migration(VENUE)
        .state(mistake)
        .handle(Action::new("venue", "hold"), hold)
        .handle_undo(undo_named("venue", "release"), release)
        .handle_outside_undo(undo_named("venue", "refund"), &bank, |call, (): ()| {
            ready(refund(&call))
        })
        .handle(Action::new("venue", "issue"), issue);
    let inside = |call: Call<'_>, (): ()| ready(charge(&call.state::<World>().unwrap(), &call.id));
    let outside =
        |call: OutsideCall, (): ()| ready(charge(&call.state::<World>().unwrap(), &call.id));
    match mistake {
        M::CallInTransaction => service.handle(CHARGE, inside),
        _ => service.handle_outside(CHARGE, &bank, outside),
    }
}

async fn hold(call: Call<'_>, (): ()) -> Result<Outcome> {
    let world: World = call.state()?;
    let read = query_scalar(match world.mistake {
        M::ReadThenWrite => "SELECT free FROM stock",
        _ => "SELECT free FROM stock FOR UPDATE",
    });
    let free: i32 = read.fetch_one(&mut *call.db).await?;
    let insert = query("INSERT INTO holds VALUES ($1, $2)");
    let insert = insert.bind(&call.id).bind(free);
    if world.mistake == M::OtherConnection {
        let venue = world.memory().venue.clone().unwrap();
        let mut other = PgConnection::connect_with(&venue).await?;
        insert.execute(&mut other).await?;
    } else if free > 0 || world.mistake == M::WriteBeforeRefusal {
        insert.execute(&mut *call.db).await?;
    }
    if free == 0 {
        return Ok(Outcome::refused("SOLD_OUT", "no seat is free"));
    }
    let take = query("UPDATE stock SET free = $1").bind(free - 1);
    take.execute(call.db).await?;
    Ok(Outcome::waiting("APPROVAL"))
}

async fn decide(world: World, mut decision: Decision) -> Result {
    if world.case != Case::Rejected {
        return decision.finish(Reply::done()).await;
    }
    if world.mistake != M::DecisionLeavesRows {
        let id = decision.id();
        free_seat(decision.db(), &id, world.mistake).await?;
    }
    decision.finish(Reply::refused("REJECTED", "no")).await
}

async fn release(call: Call<'_>, (): ()) -> Result {
    let mistake: Mistake = call.state()?;
    free_seat(call.db, &call.id, mistake).await
}

async fn free_seat(db: &mut PgConnection, id: &str, mistake: Mistake) -> Result {
    let restock = query(match mistake {
        M::UndoRestoresOldValue => "UPDATE stock SET free = free_before FROM holds WHERE id = $1",
        _ => "UPDATE stock SET free = free + 1 FROM holds WHERE id = $1",
    });
    restock.bind(id).execute(&mut *db).await?;
    let delete = match mistake {
        M::UndoIncomplete => return Ok(()),
        M::UndoHitsOtherRows => query("DELETE FROM holds"),
        _ => query("DELETE FROM holds WHERE id = $1").bind(id),
    };
    delete.execute(db).await?;
    Ok(())
}

fn charge(world: &World, id: &str) -> Result<Outcome<String>> {
    let key = match world.mistake {
        M::NewKeyPerAttempt => Uuid::now_v7().to_string(),
        _ => id.to_owned(),
    };
    world.memory().has_called = true;
    match (world.charge(&key), world.mistake) {
        (Ok(Charge::Declined), _)
        | (Ok(Charge::Duplicate), M::RefusalsDoNotCover)
        | (Err(_), M::ErrorAsRefusal) => Ok(Outcome::refused("DECLINED", "not paid")),
        (Ok(_), _) | (Err(_), M::ErrorAsSuccess) => Ok(Outcome::Done(key)),
        (Err(error), _) => Err(error),
    }
}

fn refund(call: &OutsideCall) -> Result {
    let world: World = call.state()?;
    let has_result = call.result_for(CHARGE)?.is_some();
    let is_charged = world.memory().charges.contains_key(&call.id);
    let has_called = world.memory().has_called;
    match world.mistake {
        M::UndoSwallowsError => world.refund(&call.id).or(Ok(())),
        M::FallbackSwallowsError if !has_result => world.refund(&call.id).or(Ok(())),
        M::UndoNeedsResult if !has_result => Ok(()),
        M::UndoAllowsLateRequest if !is_charged => Ok(()),
        M::UndoNeedsMemory if !has_called => Ok(()),
        M::UndoNeedsEffect if !is_charged => Err("no such charge".into()),
        M::UndoNotRepeatable if is_charged => {
            let credit = Uuid::now_v7().to_string();
            world.memory().charges.insert(credit, -PRICE);
            Ok(())
        }
        _ => world.refund(&call.id),
    }
}

async fn issue(call: Call<'_>, (): ()) -> Result<Outcome> {
    let insert = query("INSERT INTO outbox_events (ticket) VALUES ($1)").bind(call.subject_id);
    insert.execute(call.db).await?;
    Ok(Outcome::Done(()))
}

/// The settings of one sweep, and the stand-in for a bank.
#[derive(Clone)]
struct World {
    mistake: Mistake,
    case: Case,
    memory: Arc<Mutex<Memory>>,
}

/// Of one run.
#[derive(Default)]
struct Memory {
    /// The bank's records: cents by idempotency key.
    charges: BTreeMap<String, i64>,
    /// The program's own note, which a real crash would lose.
    has_called: bool,
    venue: Option<Arc<PgConnectOptions>>,
}

enum Charge {
    Made,
    Duplicate,
    Declined,
}

impl World {
    fn new(mistake: Mistake, case: Case) -> Self {
        Self {
            mistake,
            case,
            memory: Arc::default(),
        }
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap()
    }

    fn seats(&self) -> i32 {
        if self.case == Case::SoldOut { 0 } else { 5 }
    }

    fn charge(&self, key: &str) -> Result<Charge> {
        fault_point("charge")?;
        let mut memory = self.memory();
        let charge = if self.case == Case::Declined {
            Charge::Declined
        } else if memory.charges.contains_key(key) {
            Charge::Duplicate
        } else {
            memory.charges.insert(key.to_owned(), PRICE);
            Charge::Made
        };
        fault_point("charged")?;
        Ok(charge)
    }

    /// Also uses up a key that has no charge.
    fn refund(&self, key: &str) -> Result {
        fault_point("refund")?;
        self.memory().charges.insert(key.to_owned(), 0);
        fault_point("refunded")?;
        Ok(())
    }
}
