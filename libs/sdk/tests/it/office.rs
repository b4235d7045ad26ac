//! A participant and an orchestrator for one test's own handlers and steps.

use std::time::Duration;

use tercet_protocol::v1::{self as pb, saga_admin_service_client::SagaAdminServiceClient};
use tercet_sdk::{
    Action, Call, Config, Local, Report, Running, SagaView, Service, Timing, Uuid, untyped::Undo,
};
use tercet_service_kit::client::{channel, request};
use tercet_testbed::{eventually, kafka, postgres::TestDatabase};

use crate::library::TIMEOUT;

/// A saga whose data is a text.
macro_rules! saga {
    ($type:ident, version $version:literal, $($step:expr),+ $(,)?) => {
        struct $type;

        impl tercet_sdk::Saga for $type {
            const NAME: &str = "errand";
            const VERSION: u32 = $version;
            type Data = String;
            type Command = tercet_sdk::untyped::Command;
            type Local = tercet_sdk::Local;
            type Reply = tercet_sdk::untyped::Reply;

            fn steps() -> Vec<tercet_sdk::Step<Self>> {
                vec![$($step),+]
            }
        }
    };
}
pub(crate) use saga;

pub(crate) fn office(handler: &'static str, text: &str) -> tercet_sdk::untyped::Command {
    tercet_sdk::untyped::Command::new("office", handler, text)
}

/// Declares an undo by its name alone, for a step without a result.
pub(crate) fn undo_named<A>(participant: &'static str, name: &'static str) -> Undo<A> {
    Action::<()>::new(participant, name).undo(name)
}

/// A local step that runs `sql` with the subject's id as `$1`.
pub(crate) fn statement(sql: &'static str) -> Local {
    statement_with(sql, "")
}

/// The same, with `text` as `$2`.
pub(crate) fn statement_with(sql: &'static str, text: &str) -> Local {
    async fn run(call: Call<'_>, (sql, text): (&'static str, String)) -> tercet_sdk::Result {
        let query = sqlx::query(sql).bind(call.subject_id).bind(text);
        query.execute(call.db).await?;
        Ok(())
    }
    Local::new(run, (sql, text.to_owned()))
}

/// Commands are repeated soon, and the third error gives a step up.
pub(crate) fn quick() -> Timing {
    let soon = Duration::from_millis(50);
    Timing {
        first_try: soon,
        ask_first: soon,
        ask_cap: 4 * soon,
        cap_elsewhere: 4 * soon,
        attempts_max: Some(3),
        ..Timing::default()
    }
}

pub(crate) struct Office {
    pub(crate) participant: Running,
    pub(crate) prefix: String,
    pub(crate) databases: [TestDatabase; 2],
}

impl Office {
    pub(crate) async fn open(handlers: impl FnOnce(Service) -> Service) -> Self {
        let databases = [
            TestDatabase::from_sql("empty", &[]).await,
            TestDatabase::from_sql("empty", &[]).await,
        ];
        let prefix = kafka::unique("office");
        let mut config = Config::new("office", databases[0].url(), &kafka::brokers());
        config.topic_prefix.clone_from(&prefix);
        Self {
            participant: handlers(Service::new(config)).start().await.unwrap(),
            prefix,
            databases,
        }
    }

    /// An instance of the orchestrator.
    pub(crate) async fn desk(&self, sagas: impl FnOnce(Service) -> Service) -> Running {
        self.desk_on(self.prefix.clone(), sagas).await
    }

    /// An instance that gets no reply by Kafka, as if another had the partitions.
    pub(crate) async fn desk_without_events(
        &self,
        sagas: impl FnOnce(Service) -> Service,
    ) -> Running {
        self.desk_on(kafka::unique("elsewhere"), sagas).await
    }

    async fn desk_on(&self, prefix: String, sagas: impl FnOnce(Service) -> Service) -> Running {
        let mut config = Config::new("desk", self.databases[1].url(), &kafka::brokers());
        config.topic_prefix = prefix;
        let service = Service::new(config).participant("office", self.participant.url());
        sagas(service).start().await.unwrap()
    }

    pub(crate) async fn close(self, desk: Running) {
        desk.stop().await.unwrap();
        self.participant.stop().await.unwrap();
    }
}

pub(crate) async fn report(desk: &Running, id: Uuid) -> Report {
    let report = tokio::time::timeout(TIMEOUT, desk.finished_report(id));
    report.await.expect("it is finished or stuck").unwrap()
}

pub(crate) async fn until(
    desk: &Running,
    id: Uuid,
    what: &str,
    holds: impl Fn(&SagaView) -> bool,
) -> SagaView {
    eventually(what, TIMEOUT, async || {
        desk.saga(id).await.ok().filter(&holds)
    })
    .await
}

pub(crate) async fn until_status(desk: &Running, id: Uuid, status: &str) -> SagaView {
    until(desk, id, status, |saga| saga.status == status).await
}

/// Until a line of its timeline has this text.
pub(crate) async fn until_shown(desk: &Running, id: Uuid, text: &str) {
    eventually(text, TIMEOUT, async || {
        let lines = desk.timeline(&desk.saga(id).await.ok()?).await.ok()?;
        lines.into_iter().find(|it| it.detail.contains(text))
    })
    .await;
}

/// As an operator, at the saga's present version.
pub(crate) async fn retry(desk: &Running, saga_id: Uuid) {
    let mut admin = SagaAdminServiceClient::new(channel(&desk.url()).unwrap());
    eventually("the retry is accepted", TIMEOUT, async || {
        let retry = pb::RetrySagaRequest {
            saga_id: saga_id.to_string(),
            wish: Some(pb::Wish {
                actor: "operator".to_owned(),
                reason: "fixed".to_owned(),
                expected_version: desk.saga(saga_id).await.ok()?.version,
            }),
        };
        admin.retry_saga(request(retry, TIMEOUT)).await.ok()
    })
    .await;
}
