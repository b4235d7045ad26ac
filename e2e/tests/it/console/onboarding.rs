//! Three services of the SDK, with a saga that stops wherever its data says.

use std::time::Duration;

use tercet_sdk::{
    Call, Command, Config, Reply, Result, Running, Saga, Service, Sql, Step, Uuid, Value, json,
};
use tercet_testbed::{kafka, postgres::TestDatabase};

/// Longer than a box of the diagram can be.
pub(super) const PIVOT: &str = "make-a-workspace-with-a-name-that-is-far-too-long-for-a-box";

struct Onboarding;

impl Saga for Onboarding {
    const NAME: &str = "onboarding";
    /// `text` is in every result, refusal and error. `waits`, `fails` and `refuses` each name a step.
    type Data = Value;
    type Command = Command;
    type Local = Sql;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("create-contact", |data| work("crm", "create-contact", data))
                .undo(|_| Command::new("crm", "undo", ())),
            Step::compensatable("approve", |data| work("office", "approve", data))
                .undo(|_| Command::new("office", "undo", ()))
                .may_wait(Duration::from_hours(1)),
            Step::pivot(PIVOT, |data| work("office", PIVOT, data)),
            Step::retriable("send-mail", |data| work("crm", "send-mail", data)),
            Step::retriable("send-gift", |data| work("office", "send-gift", data)),
            Step::retriable_local("activate", |_| Sql("SELECT $1::uuid, $2::jsonb")),
        ]
    }
}

fn work(participant: &'static str, step: &str, data: &Value) -> Command {
    Command::new(participant, "work", json!([step, data]))
}

async fn handle(_: Call<'_>, (step, data): (String, Value)) -> Result<Reply> {
    let text = data["text"].as_str().unwrap();
    if data["fails"] == step {
        Err(format!("403 {text}").into())
    } else if data["refuses"] == step {
        Ok(Reply::refused("NOT_ALLOWED", format!("no {text}")))
    } else if data["waits"] == step {
        Ok(Reply::waiting("APPROVAL"))
    } else {
        Ok(Reply::Done(json!(format!("result {text}"))))
    }
}

async fn undo(_: Call<'_>, (): ()) -> Result {
    Ok(())
}

pub(super) struct Services {
    pub(super) staff: Running,
    participants: Vec<Running>,
    _databases: Vec<TestDatabase>,
}

impl Services {
    pub(super) async fn start() -> Self {
        let (prefix, mut databases) = (kafka::unique("onboarding"), Vec::new());
        let mut service = async |name| {
            let database = TestDatabase::from_sql(name, &[]).await;
            let mut config = Config::new(name, database.url(), &kafka::brokers());
            config.topic_prefix.clone_from(&prefix);
            databases.push(database);
            Service::new(config)
        };
        let mut staff = service("staff").await.saga::<Onboarding>();
        let mut participants = Vec::new();
        for name in ["crm", "office"] {
            let participant = service(name).await.command("work", handle);
            let participant = participant.undo("undo", undo).start().await.unwrap();
            staff = staff.participant(name, participant.url());
            participants.push(participant);
        }
        Self {
            staff: staff.start().await.unwrap(),
            participants,
            _databases: databases,
        }
    }

    /// Returns the id of its subject.
    pub(super) async fn onboard(&self, data: Value) -> Uuid {
        let subject = Uuid::now_v7();
        self.staff.start::<Onboarding>(subject, data).await.unwrap();
        subject
    }

    pub(super) async fn stop(self) {
        self.staff.stop().await.unwrap();
        for participant in self.participants {
            participant.stop().await.unwrap();
        }
    }
}
