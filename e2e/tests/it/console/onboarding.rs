//! Three services of the SDK, with a saga that stops wherever its data says.

use std::{collections::BTreeMap, time::Duration};

use tercet_sdk::{
    Action, Call, Config, Local, Outcome, Result, Running, Saga, Service, Step, Uuid, Value, json,
    untyped::{Command, Reply},
};
use tercet_testbed::{kafka, postgres::TestDatabase};

/// The orchestrator and its participants.
pub(crate) const NAMES: [&str; 3] = ["staff", "crm", "office"];
/// Longer than a box of the diagram can be.
pub(crate) const PIVOT: &str = "make-a-workspace-with-a-name-that-is-far-too-long-for-a-box";

struct Onboarding;

impl Saga for Onboarding {
    const NAME: &str = "onboarding";
    /// `text` is in every result, refusal and error. `waits`, `fails` and `refuses` each name a step. With
    /// `bad_undo`, the undo of `approve` has a payload that its participant rejects.
    type Data = Value;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("create-contact", |data| work("crm", "create-contact", data))
                .undo(|_| Command::new("crm", "undo", ())),
            Step::compensatable("approve", |data| work("office", "approve", data))
                .undo(|data: &Value| Command::new("office", "undo", data["bad_undo"].clone()))
                .may_wait(Duration::from_hours(1)),
            Step::pivot(PIVOT, |data| work("office", PIVOT, data)),
            Step::retriable("send-mail", |data| work("crm", "send-mail", data)),
            Step::retriable("send-gift", |data| work("office", "send-gift", data)),
            Step::retriable_local("activate", |_| Local::new(activate, ())),
        ]
    }
}

async fn activate(_: Call<'_>, (): ()) -> Result {
    Ok(())
}

fn work(participant: &'static str, step: &str, data: &Value) -> Command {
    Command::new(participant, "work", json!([step, data]))
}

async fn handle(_: Call<'_>, (step, data): (String, Value)) -> Result<Outcome<Value>> {
    let text = data["text"].as_str().unwrap();
    if data["fails"] == step {
        Err(format!("403 {text}").into())
    } else if data["refuses"] == step {
        Ok(Outcome::refused("NOT_ALLOWED", format!("no {text}")))
    } else if data["waits"] == step {
        Ok(Outcome::waiting("APPROVAL"))
    } else {
        Ok(Outcome::Done(json!(format!("result {text}"))))
    }
}

async fn undo(_: Call<'_>, (): ()) -> Result {
    Ok(())
}

pub(crate) struct Services {
    pub(crate) staff: Running,
    participants: Vec<Running>,
    databases: Vec<TestDatabase>,
}

impl Services {
    pub(crate) async fn start() -> Self {
        let mut databases = BTreeMap::new();
        for name in NAMES {
            databases.insert(name, TestDatabase::from_sql(name, &[]).await);
        }
        let url = |name: &str| databases[name].url().to_owned();
        let mut services = Self::on(&kafka::unique("onboarding"), url).await;
        services.databases.extend(databases.into_values());
        services
    }

    /// On databases of the caller.
    pub(crate) async fn on(topic_prefix: &str, url: impl Fn(&str) -> String) -> Self {
        let service = |name| {
            let mut config = Config::new(name, &url(name), &kafka::brokers());
            topic_prefix.clone_into(&mut config.topic_prefix);
            Service::new(config)
        };
        let [staff, others @ ..] = NAMES;
        let mut staff = service(staff).saga::<Onboarding>();
        let mut participants = Vec::new();
        for name in others {
            let participant = service(name).handle(Action::new(name, "work"), handle);
            let participant = participant
                .handle_undo(Action::<()>::new(name, "").undo("undo"), undo)
                .start()
                .await
                .unwrap();
            staff = staff.participant(name, participant.url());
            participants.push(participant);
        }
        Self {
            staff: staff.start().await.unwrap(),
            participants,
            databases: Vec::new(),
        }
    }

    /// Returns the id of its subject.
    pub(crate) async fn onboard(&self, data: Value) -> Uuid {
        let subject = Uuid::now_v7();
        self.staff.start::<Onboarding>(subject, data).await.unwrap();
        subject
    }

    pub(crate) async fn stop(self) {
        self.staff.stop().await.unwrap();
        for participant in self.participants {
            participant.stop().await.unwrap();
        }
    }
}
