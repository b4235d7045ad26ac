//! A reader borrows a book, which a librarian may have to approve.

use std::time::Duration;

use tercet_sdk::{
    Action, Call, Config, Failure, Local, Outcome, Result, Running, Saga, SagaView, Service, Step,
    Timing, Uuid, sqlx,
    untyped::{Command, Reply},
};

use crate::office::undo_named;
use crate::office::{statement, statement_with};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};

pub(crate) const TIMEOUT: Duration = Duration::from_mins(1);

/// Its data is the book's title.
pub(crate) struct Loan;

impl Saga for Loan {
    const NAME: &str = "loan";
    type Data = String;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("take", |title: &String| {
                Command::new("shelf", "take", &**title)
            })
            .undo(|title: &String| Command::new("shelf", "put-back", &**title))
            .may_wait(Duration::from_hours(1)),
            Step::pivot("hand-over", |title: &String| {
                Command::new("shelf", "hand-over", &**title)
            }),
            Step::retriable_local("note", |title: &String| {
                statement_with("INSERT INTO loans VALUES ($1, $2)", title)
            }),
        ]
    }

    fn compensated(_: &String, _: &Failure) -> Option<Local> {
        Some(statement("INSERT INTO loans VALUES ($1, 'none')"))
    }
}

async fn note(call: Call<'_>, what: &str) -> Result {
    let note = sqlx::query("INSERT INTO journal (id, what) VALUES ($1, $2)");
    note.bind(call.id).bind(what).execute(call.db).await?;
    Ok(())
}

async fn take(call: Call<'_>, title: String) -> Result<Outcome> {
    if title == "missing" {
        return Ok(Outcome::refused("MISSING", "it is not on the shelf"));
    }
    note(call, "taken").await?;
    match title.as_str() {
        "rare" => Ok(Outcome::waiting("APPROVAL")),
        "cursed" => Err("a bug".into()),
        _ => Ok(Outcome::Done(())),
    }
}

async fn put_back(call: Call<'_>, _: String) -> Result {
    note(call, "put back").await
}

async fn hand_over(call: Call<'_>, title: String) -> Result<Outcome> {
    match title.as_str() {
        "damaged" => return Ok(Outcome::refused("DAMAGED", "it falls apart")),
        "heavy" => return Ok(Outcome::waiting("FORKLIFT")),
        _ => note(call, "handed over").await?,
    }
    Ok(Outcome::Done(()))
}

pub(crate) struct Library {
    pub(crate) shelf: Running,
    pub(crate) desk: Running,
    prefix: String,
    _databases: [TestDatabase; 2],
}

impl Library {
    /// No command is repeated during a test, so replies come by Kafka.
    pub(crate) async fn open() -> Self {
        let never = Duration::from_mins(4);
        let timing = Timing {
            first_try: never,
            ask_first: never,
            ask_cap: never,
            ..Timing::default()
        };
        Self::with(timing, true).await
    }

    /// The desk reads another topic than the shelf writes, so replies come only with acks.
    pub(crate) async fn without_events() -> Self {
        let soon = Duration::from_millis(50);
        Self::with(
            Timing {
                first_try: soon,
                ask_first: soon,
                ..Timing::default()
            },
            false,
        )
        .await
    }

    pub(crate) async fn with(timing: Timing, shares_topics: bool) -> Self {
        let databases = [
            TestDatabase::from_sql("empty", &[]).await,
            TestDatabase::from_sql("empty", &[]).await,
        ];
        let prefix = kafka::unique("library");
        let mut shelf = Config::new("shelf", databases[0].url(), &kafka::brokers());
        shelf.topic_prefix = if shares_topics {
            prefix.clone()
        } else {
            kafka::unique("elsewhere")
        };
        let shelf = Service::new(shelf)
            .migration("CREATE TABLE journal (seq serial, id text, what text)")
            .handle(Action::new("shelf", "take"), take)
            .handle_undo(undo_named("shelf", "put-back"), put_back)
            .handle(Action::new("shelf", "hand-over"), hand_over);
        let shelf = shelf.start().await.unwrap();
        let mut desk = Config::new("desk", databases[1].url(), &kafka::brokers());
        desk.topic_prefix.clone_from(&prefix);
        let desk = Service::new(desk)
            .migration("CREATE TABLE loans (id uuid PRIMARY KEY, title text)")
            .participant("shelf", shelf.url())
            .saga_with::<Loan>(timing);
        Self {
            desk: desk.start().await.unwrap(),
            shelf,
            prefix,
            _databases: databases,
        }
    }

    pub(crate) async fn close(self) {
        self.desk.stop().await.unwrap();
        self.shelf.stop().await.unwrap();
    }

    pub(crate) async fn borrow(&self, title: &str) -> Uuid {
        let started = self.desk.start::<Loan>(Uuid::now_v7(), title.to_owned());
        started.await.unwrap()
    }

    pub(crate) async fn finished(&self, saga_id: Uuid) -> SagaView {
        let finished = tokio::time::timeout(TIMEOUT, self.desk.finished(saga_id));
        finished.await.expect("the saga finishes").unwrap()
    }

    pub(crate) async fn waits(&self, saga_id: Uuid, reason: &str) -> SagaView {
        eventually(reason, TIMEOUT, async || {
            let saga = self.desk.saga(saga_id).await.unwrap();
            (saga.waiting_reason.as_deref() == Some(reason)).then_some(saga)
        })
        .await
    }

    /// What the shelf did for a saga.
    pub(crate) async fn journal(&self, saga_id: Uuid) -> Vec<String> {
        let journal =
            sqlx::query_scalar("SELECT what FROM journal WHERE id LIKE $1 || ':%' ORDER BY seq");
        journal
            .bind(saga_id.to_string())
            .fetch_all(self.shelf.db())
            .await
            .unwrap()
    }

    pub(crate) async fn loan(&self, saga: &SagaView) -> String {
        let title = sqlx::query_scalar("SELECT title FROM loans WHERE id = $1");
        title
            .bind(saga.subject_id)
            .fetch_one(self.desk.db())
            .await
            .unwrap()
    }

    /// The records of a service, as soon as there are so many.
    pub(crate) async fn records(&self, service: &str, count: usize) -> Vec<kafka::Record> {
        let topic = format!("{}.{service}.events.v1", self.prefix);
        eventually("the records are published", TIMEOUT, async || {
            Some(kafka::read_all(&topic).await).filter(|it| it.len() >= count)
        })
        .await
    }
}
