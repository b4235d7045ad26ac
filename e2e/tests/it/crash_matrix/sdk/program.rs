//! The process that crashes. It is also the saga's client, and repeats its requests after each start. No effect in
//! its database is idempotent, so one that happens twice has two rows.

use std::{
    future::pending,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use tercet_sdk::{
    Action, Call, Config, Failure, Local, Otherwise, Outcome, Outside, OutsideCall, Result,
    Running, Saga, Service, Step, Uuid, Wait, json,
    untyped::{Command, Reply},
};
use tercet_testbed::eventually;

use super::{Journey, Role};
use crate::{console::http, fixture::NEVER};

pub(super) const EFFECTS: &str = "CREATE TABLE effects (name text NOT NULL, call_id text)";
pub(super) const TRIP: Uuid = Uuid::from_u128(1);
const SEAT: Wait = Wait::named("seat");
const MEAL: Wait = Wait::named("meal");

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) role: Role,
    pub(super) journey: Journey,
    pub(super) airline_url: String,
    pub(super) desk_url: String,
}

struct Trip<const WITHDRAWS: bool>;

impl<const WITHDRAWS: bool> Saga for Trip<WITHDRAWS> {
    const NAME: &str = "trip";
    /// Whether it has the two waits.
    type Data = bool;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        let approval = Step::compensatable("approval", |_| Command::new("desk", "run", "asked"))
            .may_wait(Duration::from_hours(1));
        vec![
            Step::compensatable("expense", |_| Command::new("desk", "run", "spent"))
                .undo(|_| Command::new("desk", "undo", "credited")),
            Step::compensatable("flight", |_| Command::new("desk", "book", ()))
                .undo(|_| Command::new("desk", "cancel", ())),
            if WITHDRAWS {
                approval.undo(|_| Command::new("desk", "undo", "withdrawn"))
            } else {
                approval.nothing_to_undo()
            },
            SEAT.within(Duration::from_hours(1), Otherwise::Undo)
                .only_if(|waits| *waits),
            MEAL.within(Duration::from_hours(1), Otherwise::Undo)
                .only_if(|waits| *waits),
            Step::pivot("ticket", |_| Command::new("desk", "run", "issued")),
            Step::retriable_local("end", |_| Local::new(end, "done")),
        ]
    }

    fn compensated(_: &bool, _: &Failure) -> Option<Local> {
        Some(Local::new(end, "undone"))
    }
}

async fn end(call: Call<'_>, effect: &'static str) -> Result {
    let insert = sqlx::query("INSERT INTO effects VALUES ($1)");
    insert.bind(effect).execute(call.db).await?;
    Ok(())
}

fn desk(config: Config) -> Service {
    let airline = Outside::new().timeout(Duration::from_secs(2));
    Service::new(config)
        .handle(Action::new("desk", "run"), run)
        .handle_undo(Action::<()>::new("desk", "").undo("undo"), undo)
        .handle_outside(Action::new("desk", "book"), &airline, book)
        .handle_outside_undo(
            Action::<()>::new("desk", "").undo("cancel"),
            &airline,
            cancel,
        )
}

async fn record(db: &mut PgConnection, effect: &str, call_id: &str) -> Result {
    let insert = sqlx::query("INSERT INTO effects VALUES ($1, $2)");
    insert.bind(effect).bind(call_id).execute(db).await?;
    Ok(())
}

async fn run(call: Call<'_>, effect: String) -> Result<Outcome> {
    record(call.db, &effect, &call.id).await?;
    Ok(match effect.as_str() {
        "asked" => Outcome::waiting("APPROVAL"),
        _ => Outcome::Done(()),
    })
}

async fn undo(call: Call<'_>, effect: String) -> Result {
    record(call.db, &effect, &call.id).await
}

fn booking_url(call: &OutsideCall) -> Result<String> {
    let airline = call.state::<Settings>()?.airline_url;
    Ok(format!("{airline}/bookings/{}", call.id))
}

async fn book(call: OutsideCall, (): ()) -> Result<Outcome> {
    static WAS_CALLED: AtomicBool = AtomicBool::new(false);
    if call.state::<Settings>()?.journey == Journey::PutOff && !WAS_CALLED.swap(true, Relaxed) {
        return Err(tercet_sdk::Error::retry_after(Duration::ZERO));
    }
    let booking = json!({ "trip": call.subject_id, "flight": "TC1" });
    let request = http().put(booking_url(&call)?).json(&booking);
    request.send().await?.error_for_status()?;
    Ok(Outcome::Done(()))
}

async fn cancel(call: OutsideCall, (): ()) -> Result {
    let request = http().delete(booking_url(&call)?);
    request.send().await?.error_for_status()?;
    Ok(())
}

pub(super) async fn serve(settings: Settings) -> Result {
    match settings.journey {
        Journey::Abandoned => Box::pin(serve_saga::<false>(settings)).await,
        _ => Box::pin(serve_saga::<true>(settings)).await,
    }
}

async fn serve_saga<const WITHDRAWS: bool>(settings: Settings) -> Result {
    let (role, journey) = (settings.role, settings.journey);
    let config = Config::from_env(role.service())?;
    let _log = config.telemetry()?;
    let trips = Service::new(config.clone()).saga::<Trip<WITHDRAWS>>();
    let service = match role {
        Role::Both => trips.local_participant("desk", desk),
        Role::Orchestrator => trips.participant("desk", &settings.desk_url),
        Role::Participant => desk(config),
    };
    let running = service.state(settings).start().await?;
    if role != Role::Participant {
        eventually("the start", NEVER, async || {
            Box::pin(start::<WITHDRAWS>(&running, journey)).await.ok()
        })
        .await;
    }
    let end_wait = async || match (journey, role) {
        (Journey::Cancelled | Journey::Abandoned, Role::Both | Role::Orchestrator) => {
            Box::pin(cancel_saga(&running)).await.ok()
        }
        (Journey::Cancelled, _) | (_, Role::Orchestrator) => Some(()),
        (Journey::Abandoned, _) => Box::pin(record_end_of_wait(&running)).await.ok(),
        (Journey::ApprovedEarly, _) => Box::pin(approve_early(&running)).await.ok(),
        _ => Box::pin(decide(&running, journey)).await.ok(),
    };
    eventually("the saga waits", NEVER, end_wait).await;
    if journey == Journey::Confirmed && role != Role::Participant {
        eventually("the confirmation", NEVER, async || {
            Box::pin(confirm(&running)).await.ok()
        })
        .await;
    }
    pending().await
}

async fn confirm(running: &Running) -> Result {
    if running.saga(TRIP).await?.step != "seat" {
        return Err("it does not wait".into());
    }
    running.decide_step(TRIP, MEAL, Outcome::Done(())).await?;
    running.decide_step(TRIP, SEAT, Outcome::Done(())).await?;
    Ok(())
}

async fn start<const WITHDRAWS: bool>(running: &Running, journey: Journey) -> Result {
    let mut tx = running.db().begin().await?;
    record(&mut tx, "requested", "").await?;
    running
        .commit_and_start_once::<Trip<WITHDRAWS>>(tx, TRIP, journey == Journey::Confirmed)
        .await?;
    Ok(())
}

async fn cancel_saga(running: &Running) -> Result {
    let asleep = sqlx::query("SELECT FROM sagas WHERE wait = 'ASLEEP'");
    asleep.fetch_one(running.db()).await?;
    let why = Failure::new("CANCELLED", "the traveller is ill");
    running.cancel(TRIP, why).await.map(drop)
}

async fn record_end_of_wait(running: &Running) -> Result {
    let asked = sqlx::query_scalar("SELECT call_id FROM effects WHERE name = 'asked'");
    let id: String = asked.fetch_one(running.db()).await?;
    if running.decide(&id).await?.is_some() {
        return Err("it still waits".into());
    }
    let once = sqlx::query("INSERT INTO effects SELECT 'ended' EXCEPT SELECT name FROM effects");
    once.execute(running.db()).await?;
    Ok(())
}

async fn approve_early(running: &Running) -> Result {
    const APPROVAL: Action<String> = Action::new("desk", "run").as_step("approval");
    let spent = sqlx::query_scalar(
        "SELECT split_part(call_id, ':', 1)::uuid FROM effects WHERE name = 'spent'",
    );
    let saga_id = spent.fetch_one(running.db()).await?;
    running
        .decide_saga_step(saga_id, APPROVAL, Outcome::Done(()))
        .await?;
    Ok(())
}

async fn decide(running: &Running, journey: Journey) -> Result {
    let asked = sqlx::query_scalar("SELECT call_id FROM effects WHERE name = 'asked'");
    let id: String = asked.fetch_one(running.db()).await?;
    let Some(mut decision) = running.decide(&id).await? else {
        return Ok(());
    };
    record(decision.db(), "decided", &id).await?;
    let reply = match journey {
        Journey::Rejected => Reply::refused("REJECTED", "the trip is not needed"),
        _ => Reply::done(),
    };
    decision.finish(reply).await
}
