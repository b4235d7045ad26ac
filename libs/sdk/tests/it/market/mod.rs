//! A sale that waits for decisions, calls a courier with a rate limit, and meets other releases.

mod bank;
mod events;
mod limits;
mod moves;
mod queue;
mod releases;
mod restores;
mod terms;
mod waits;

use std::{marker::PhantomData, time::Duration};

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Action, Call, Config, Decided, ErrorKind, Failure, Otherwise, Outcome, Result, Running, Saga,
    Service, Status, Step, Uuid, Wait, saga, sqlx,
};
use tercet_testbed::postgres::TestDatabase;

use crate::{
    hotel::stop,
    office::{quick, report, until, until_status},
};

const EFFECTS: &str = "CREATE TABLE effects (n serial, id uuid, what text)";
const DAY: Duration = Duration::from_hours(24);

const RESERVE: Action<String> = Action::new("shop", "note").as_step("reserve");
const INSURE: Action<String> = RESERVE.as_step("insure");
const CAPTURE: Action<String> = RESERVE.as_step("capture");
const PAY_OUT: Action<String> = RESERVE.as_step("pay-out");
const START: Wait = Wait::named("start");
const REVIEW: Wait<String> = Wait::named("review");
const RECEIPT: Wait = Wait::named("receipt");

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Order {
    cents: i64,
}

struct Sale<D = Order>(PhantomData<D>);

impl<D> Saga for Sale<D>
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
    saga!(name = "sale", data = D);

    fn steps() -> Vec<Step<Self>> {
        vec![
            RESERVE.with(|_| "reserved".into()).undoable(),
            START.within(DAY, Otherwise::Continue),
            INSURE
                .with(|_| "insured".into())
                .undoable()
                .only_if(|_| false),
            REVIEW.within(3 * DAY, Otherwise::Undo),
            CAPTURE
                .with_results(|_, results| results.of(REVIEW))
                .pivot(),
            RECEIPT.within(7 * DAY, Otherwise::Continue),
            PAY_OUT
                .with_results(|_, results| Ok(format!("paid, receipt {:?}", results.get(RECEIPT)?)))
                .retriable(),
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

fn shop(config: Config) -> Service {
    async fn note(call: Call<'_>, what: String) -> Result<Outcome> {
        write(call, what).await.map(Outcome::Done)
    }
    async fn revert(call: Call<'_>, what: String) -> Result {
        write(call, format!("not {what}")).await
    }
    Service::new(config)
        .migration(EFFECTS)
        .handle(RESERVE, note)
        .handle_undo(RESERVE, revert)
}

struct Market(TestDatabase);

impl Market {
    async fn new() -> Self {
        Self(TestDatabase::from_sql("empty", &[]).await)
    }

    fn service(&self) -> Service {
        Service::new(Config::new("market", self.0.url(), "")).local_participant("shop", shop)
    }

    async fn run(&self) -> Running {
        self.service()
            .saga_with::<Sale>(quick())
            .start()
            .await
            .unwrap()
    }
}

async fn effects(db: &sqlx::PgPool, id: Uuid) -> Vec<String> {
    let query = sqlx::query_scalar("SELECT what FROM effects WHERE id = $1 ORDER BY n");
    query.bind(id).fetch_all(db).await.unwrap()
}

async fn asleep_at(sagas: &Running, id: Uuid, step: &str) {
    until(sagas, id, step, |saga| {
        saga.step == step && saga.waiting_reason.as_deref() == Some("DECISION")
    })
    .await;
}

/// Starts a sale, and returns its subject once it sleeps at its first wait.
async fn order(sagas: &Running) -> Uuid {
    let id = Uuid::now_v7();
    sagas
        .start_once::<Sale>(id, Order::default())
        .await
        .unwrap();
    asleep_at(sagas, id, "start").await;
    id
}

/// Moves a sleeping saga to the limit of its wait.
async fn expire(sagas: &Running, id: Uuid) {
    let age = "UPDATE sagas SET step_since = now() - interval '8 days', next_action_at = now() WHERE subject_id = $1";
    sqlx::query(age).bind(id).execute(sagas.db()).await.unwrap();
}

async fn done(sagas: &Running, id: Uuid, wait: Wait) -> Decided {
    sagas
        .decide_step(id, wait, Outcome::Done(()))
        .await
        .unwrap()
}

async fn approve(sagas: &Running, id: Uuid, reviewer: &str) -> Decided {
    sagas
        .decide_step(id, REVIEW, Outcome::Done(reviewer.into()))
        .await
        .unwrap()
}
