//! One saga and its handlers, in one process or as two services. The name of the room chooses what goes wrong.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tercet_sdk::{
    Action, Call, Config, Failure, Local, Outcome, Outside, OutsideCall, Result, Running, Saga,
    Service, Step, Timing, Uuid, sqlx,
    untyped::{Command, Reply},
};
use tercet_testbed::{kafka, postgres::TestDatabase};

use crate::office::undo_named;
use crate::office::until;
use crate::office::{statement, statement_with};

const ROOMS: &str =
    "CREATE TABLE rooms (name text PRIMARY KEY, door int UNIQUE DEFERRABLE INITIALLY DEFERRED)";
const FAILURES: &str = "CREATE TABLE failures (id uuid, reason text)";

/// The subjects of the mails that were sent.
pub(crate) type Mails = Arc<Mutex<Vec<Uuid>>>;

pub(crate) struct Stay;

impl Saga for Stay {
    const NAME: &str = "stay";
    type Data = String;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("book", |room: &String| {
                Command::new("hotel", "book", &**room)
            })
            .undo(|room: &String| Command::new("hotel", "cancel", &**room))
            .may_wait(Duration::from_hours(24)),
            Step::pivot("mail", |_| Command::new("hotel", "mail", ())),
            Step::retriable_local("confirm", |_| {
                statement("DELETE FROM failures WHERE id = $1")
            }),
        ]
    }

    fn compensated(_: &String, failure: &Failure) -> Option<Local> {
        let insert = "INSERT INTO failures VALUES ($1, $2)";
        Some(statement_with(insert, &failure.reason))
    }
}

async fn book(call: Call<'_>, room: String) -> Result<Outcome> {
    let sql = match &*room {
        "panic" => panic!("a bug in the handler"),
        "no state" => call.state()?,
        "no table" | "ignored" => "INSERT INTO suites VALUES ($1)",
        "deferred" => "INSERT INTO rooms VALUES ($1, 1), ('next door', 1)",
        _ => "INSERT INTO rooms VALUES ($1)",
    };
    match sqlx::query(sql).bind(&room).execute(call.db).await {
        Err(sqlx::Error::Database(error)) if error.is_unique_violation() => {
            Ok(Outcome::refused("TAKEN", "the room is taken"))
        }
        Err(error) if room != "ignored" => Err(error.into()),
        _ if room.starts_with("suite") => Ok(Outcome::waiting("APPROVAL")),
        _ => Ok(Outcome::Done(())),
    }
}

async fn cancel(call: Call<'_>, room: String) -> Result {
    let free = sqlx::query("DELETE FROM rooms WHERE name = $1");
    free.bind(room).execute(call.db).await?;
    Ok(())
}

async fn mail(call: OutsideCall, (): ()) -> Result<Outcome> {
    call.state::<Mails>()?.lock().unwrap().push(call.subject_id);
    Ok(Outcome::Done(()))
}

pub(crate) fn handlers(config: Config) -> Service {
    let service = Service::new(config)
        .migration(ROOMS)
        .handle(Action::new("hotel", "book"), book)
        .handle_undo(undo_named("hotel", "cancel"), cancel);
    service.handle_outside(Action::new("hotel", "mail"), &Outside::new(), mail)
}

pub(crate) struct Hotel {
    pub(crate) database: TestDatabase,
    pub(crate) mails: Mails,
    pub(crate) pool_size: u32,
    timing: Timing,
}

impl Hotel {
    pub(crate) async fn new(timing: Timing) -> Self {
        Self {
            database: TestDatabase::from_sql("empty", &[]).await,
            mails: Mails::default(),
            pool_size: 7,
            timing,
        }
    }

    pub(crate) fn config(&self) -> Config {
        let mut config = Config::new("desk", self.database.url(), "");
        config.pool_size = self.pool_size;
        config
    }

    /// A replica with the saga and the handlers.
    pub(crate) async fn whole(&self) -> Running {
        let desk = self.desk(self.config()).state(self.mails.clone());
        desk.local_participant("hotel", handlers)
            .start()
            .await
            .unwrap()
    }

    /// The orchestrator and the participant, over gRPC and Kafka.
    pub(crate) async fn split(&self) -> [Running; 2] {
        let mut config = self.config();
        (config.brokers, config.topic_prefix) = (kafka::brokers(), kafka::unique("hotel"));
        let desk = self.desk(config.clone());
        config.name = "hotel";
        let hotel = handlers(config)
            .state(self.mails.clone())
            .start()
            .await
            .unwrap();
        [
            desk.participant("hotel", hotel.url())
                .start()
                .await
                .unwrap(),
            hotel,
        ]
    }

    pub(crate) fn desk(&self, config: Config) -> Service {
        Service::new(config)
            .migration(FAILURES)
            .saga_with::<Stay>(self.timing.clone())
    }

    pub(crate) async fn count(&self, rows: &str) -> i64 {
        let count = sqlx::AssertSqlSafe(format!("SELECT count(*) FROM {rows}"));
        sqlx::query_scalar(count)
            .fetch_one(self.database.pool())
            .await
            .unwrap()
    }

    pub(crate) fn mails(&self) -> usize {
        self.mails.lock().unwrap().len()
    }
}

pub(crate) async fn stay(desk: &Running, room: &str) -> Uuid {
    desk.start::<Stay>(Uuid::now_v7(), room.to_owned())
        .await
        .unwrap()
}

/// A saga that waits for its approval.
pub(crate) async fn asleep(desk: &Running, suite: &str) -> Uuid {
    let saga_id = stay(desk, suite).await;
    until(desk, saga_id, "it sleeps", |saga| {
        saga.next_action_at > Some(saga.started_at + Duration::from_hours(1))
    })
    .await;
    saga_id
}

pub(crate) async fn stop(services: impl IntoIterator<Item = Running>) {
    for service in services {
        service.shut_down().await.unwrap();
    }
}
