//! `tercet saga`, the console and `tercet participant check` on services of the SDK. No service of the shop runs.

mod operating;

use std::{net::SocketAddr, time::Duration};

use serde_json::Value;
use tercet_sdk::{
    Action, Call, Config, Local, Outcome, Result, Saga, Service, Step, Uuid,
    untyped::{Command, Reply},
};
use tercet_testbed::{
    eventually, kafka,
    local::free_port,
    postgres::TestDatabase,
    process::{Process, ProcessOptions, Ready},
};

use crate::{
    fixture::{self, SOON, program},
    participant_check::tercet,
};

struct Leave;

impl Saga for Leave {
    const NAME: &str = "leave";
    type Data = ();
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("ask", |()| Command::new("office", "ask", ()))
                .undo(|()| Command::new("office", "withdraw", ()))
                .may_wait(Duration::from_hours(1)),
            Step::pivot("book", |()| Command::new("office", "book", ())),
        ]
    }
}

async fn ask(_: Call<'_>, (): ()) -> Result<Outcome> {
    Ok(Outcome::waiting("APPROVAL"))
}

async fn withdraw(_: Call<'_>, (): ()) -> Result {
    Ok(())
}

async fn book(_: Call<'_>, (): ()) -> Result<Outcome> {
    Ok(Outcome::Done(()))
}

#[test]
fn command_and_console_work_without_the_shop() {
    fixture::run(async {
        let (prefix, brokers) = (kafka::unique("own"), kafka::brokers());
        let office_db = TestDatabase::from_sql("office", &[]).await;
        let staff_db = TestDatabase::from_sql("staff", &[]).await;
        let service = |name, database: &TestDatabase| {
            let mut config = Config::new(name, database.url(), &brokers);
            config.topic_prefix.clone_from(&prefix);
            Service::new(config)
        };
        let office = service("office", &office_db)
            .handle(Action::new("office", "ask"), ask)
            .handle_undo(Action::<()>::new("office", "").undo("withdraw"), withdraw)
            .handle(Action::new("office", "book"), book);
        let office = office.start().await.unwrap();
        let staff = service("staff", &staff_db)
            .participant("office", office.url())
            .saga::<Leave>();
        let staff = staff.start().await.unwrap();
        let variables = [
            ("TERCET_SAGAS_URL", staff.url()),
            ("KAFKA_BROKERS", brokers.clone()),
            ("TOPIC_PREFIX", prefix.clone()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value));
        let run = async |line: String| -> Value {
            let (exit, data) = tercet(&line, &variables).await;
            assert_eq!(exit, 0, "{line}: {data}");
            data
        };

        let start = async || staff.start::<Leave>(Uuid::now_v7(), ()).await.unwrap();
        let (first, second) = (start().await, start().await);
        eventually("both wait", SOON, async || {
            let waiting = run("saga list --kind leave --waiting-reason APPROVAL".to_owned()).await;
            (waiting.as_array().unwrap().len() == 2).then_some(())
        })
        .await;
        run(format!("saga compensate {first} --actor ann --reason late")).await;
        staff.finished(first).await.unwrap();
        let shown = run(format!("saga show {first}")).await;
        assert_eq!(shown["status"], "COMPENSATED");
        assert_eq!(shown["interventions"][0]["actor"], "ann");
        run(format!(
            "saga retry {second} --actor ann --reason impatient"
        ))
        .await;

        until_asleep(&staff).await;
        compensate_in_the_console(&variables, second).await;
        assert_eq!(staff.finished(second).await.unwrap().status, "COMPENSATED");

        let check = format!(
            "participant check {} --name office --command book --undo withdraw",
            office.url()
        );
        assert_eq!(
            tercet(&check.replace("book", "boko"), &variables).await.0,
            2
        );
        run(check).await;
        staff.stop().await.unwrap();
        office.stop().await.unwrap();
    });
}

#[test]
fn command_and_console_work_without_a_broker() {
    fixture::run(async {
        let database = TestDatabase::from_sql("staff", &[]).await;
        let mut config = Config::new("staff", database.url(), "");
        config.always_listens = true;
        let office = |config| {
            Service::new(config)
                .handle(Action::new("office", "ask"), ask)
                .handle_undo(Action::<()>::new("office", "").undo("withdraw"), withdraw)
        };
        let staff = Service::new(config).local_participant("office", office);
        let staff = staff.saga::<Leave>().start().await.unwrap();
        let saga = staff.start::<Leave>(Uuid::now_v7(), ()).await.unwrap();

        let shell = operating::Shell(staff.url());
        eventually("it waits", SOON, async || {
            let waiting = shell.json("saga list --waiting-reason APPROVAL").await;
            waiting.get(0).map(drop)
        })
        .await;
        shell.says(&format!("why {saga}"), 0, &["APPROVAL"]).await;
        shell.says("overview", 0, &["up", "leave v1: 1 live"]).await;
        shell
            .json(&format!("saga retry {saga} --reason impatient"))
            .await;
        until_asleep(&staff).await;
        compensate_in_the_console(&[("TERCET_SAGAS_URL".to_owned(), staff.url())], saga).await;
        assert_eq!(staff.finished(saga).await.unwrap().status, "COMPENSATED");
        staff.stop().await.unwrap();
    });
}

/// The console refuses an action on a saga that has changed since its preview.
async fn until_asleep(staff: &tercet_sdk::Running) {
    eventually("it sleeps again", SOON, async || {
        let asleep = sqlx::query("SELECT FROM sagas WHERE wait = 'ASLEEP' AND status = 'RUNNING'");
        asleep.fetch_optional(staff.db()).await.unwrap()
    })
    .await;
}

async fn compensate_in_the_console(variables: &[(String, String)], saga: Uuid) {
    let (address, logs) = (
        SocketAddr::from(([127, 0, 0, 1], free_port())),
        tempfile::tempdir().unwrap(),
    );
    let mut console = Process::start(ProcessOptions {
        name: "console".to_owned(),
        program: program("tercet"),
        arguments: vec!["console".to_owned(), format!("--addr={address}")],
        variables: variables.to_vec(),
        log: logs.path().join("console.log"),
        ready: Ready::Tcp(address),
    })
    .unwrap();
    console.wait_ready(SOON).await.unwrap();
    let client = tercet_connect::http::clear_text()
        .no_proxy()
        .build()
        .unwrap();
    let text = async |request: reqwest::RequestBuilder| {
        let response = request.send().await.unwrap();
        let (status, text) = (response.status(), response.text().await.unwrap());
        assert!(
            status.is_success() && !text.contains("orders"),
            "{status}: {text}"
        );
        text
    };
    let get = async |path: &str| text(client.get(format!("http://{address}{path}"))).await;
    assert!(get("/sagas").await.contains(&saga.to_string()));
    let page = get(&format!("/sagas/{saga}")).await;
    assert!(
        page.contains("impatient") && page.contains("compensate-saga"),
        "{page}"
    );
    let form = get(&format!("/actions/compensate-saga?id={saga}")).await;
    let seen = form
        .split("name=\"seen\" value=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap();
    let post = client
        .post(format!("http://{address}/actions/compensate-saga"))
        .header("sec-fetch-site", "same-origin");
    let body = format!(
        "id={saga}&seen={}&actor=bob&reason=enough&request_id={}",
        seen.replace(' ', "+"),
        Uuid::now_v7()
    );
    let status = post.body(body).send().await.unwrap().status();
    assert!(status.is_success() || status.is_redirection(), "{status}");
    assert!(get(&format!("/sagas/{saga}")).await.contains("enough"));
}
