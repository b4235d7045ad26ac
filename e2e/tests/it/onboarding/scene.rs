//! The example as a process, with its databases and its third party.

use std::{fs, net::SocketAddr};

use serde_json::Value;
use sqlx::{AssertSqlSafe, query_scalar};
use tempfile::TempDir;
use tercet_sdk::Config;
use tercet_testbed::{
    eventually, kafka,
    local::{built, free_port},
    postgres::TestDatabase,
    process::{Process, ProcessOptions, Ready},
};
use tokio::process::Command;
use uuid::Uuid;

use super::crm::{Crm, Mode};
use crate::{
    fixture::{SDK_SCHEMA, SOON, program},
    layers::root,
};

pub(super) struct Scene {
    pub(super) process: Process,
    pub(super) crm: Crm,
    pub(super) signups: TestDatabase,
    pub(super) office: TestDatabase,
    variables: Vec<(String, String)>,
    http: SocketAddr,
    pub(super) workspaces: SocketAddr,
    client: reqwest::Client,
    folder: TempDir,
}

impl Scene {
    /// `timeout` is that of a call to the third party, in seconds.
    pub(super) async fn start(mode: Mode, timeout: u32) -> Self {
        let crm = Crm::start(mode).await;
        let signups = TestDatabase::from_sql("empty", &[]).await;
        let office = TestDatabase::from_sql("empty", &[]).await;
        let [http, admin, workspaces] =
            [(); 3].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
        let variables = [
            ("SIGNUPS_DATABASE_URL", signups.url().to_owned()),
            ("SIGNUPS_GRPC_ADDR", admin.to_string()),
            ("TERCET_SAGAS_URL", format!("http://{admin}")),
            ("OFFICE_DATABASE_URL", office.url().to_owned()),
            ("WORKSPACES_URL", format!("http://{workspaces}")),
            ("WORKSPACES_GRPC_ADDR", workspaces.to_string()),
            ("KAFKA_BROKERS", kafka::brokers()),
            ("TOPIC_PREFIX", kafka::unique("onboarding")),
            ("CRM_URL", crm.url.clone()),
            ("CRM_TIMEOUT", timeout.to_string()),
            ("HTTP_ADDR", http.to_string()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value));
        let folder = tempfile::tempdir().unwrap();
        let process = Process::start(ProcessOptions {
            name: "onboarding".to_owned(),
            program: program("examples/onboarding"),
            arguments: Vec::new(),
            variables: variables.to_vec(),
            log: folder.path().join("onboarding.log"),
            ready: Ready::Tcp(http),
        });
        let mut process = process.unwrap();
        process.wait_ready(SOON).await.unwrap();
        Self {
            process,
            crm,
            signups,
            office,
            variables: variables.into(),
            http,
            workspaces,
            client: reqwest::Client::new(),
            folder,
        }
    }

    /// The participant in Python.
    pub(super) async fn start_workspaces(&self) -> Process {
        let python = built("example-python").expect("scripts/setup.sh python");
        let folder = self.folder.path();
        for file in fs::read_dir(root().join("examples/python-inventory")).unwrap() {
            let file = file.unwrap();
            if file.path().is_file() {
                fs::copy(file.path(), folder.join(file.file_name())).unwrap();
            }
        }
        let mut generate = Command::new(&python);
        generate
            .arg(folder.join("generate.py"))
            .arg(root().join("proto"));
        assert!(generate.status().await.unwrap().success());
        let path = |file| folder.join(file).display().to_string();
        let process = Process::start(ProcessOptions {
            name: "workspaces".to_owned(),
            program: python,
            arguments: vec![path("workspaces.py"), path("workspaces.db")],
            variables: self.variables.clone(),
            log: folder.join("workspaces.log"),
            ready: Ready::Tcp(self.workspaces),
        });
        let mut process = process.unwrap();
        process.wait_ready(SOON).await.unwrap();
        process
    }

    /// For a service inside the test, on the program's topics.
    pub(super) fn config(&self, name: &'static str, database: &TestDatabase) -> Config {
        let prefix = self.variables.iter().find(|it| it.0 == "TOPIC_PREFIX");
        let mut config = Config::new(name, database.url(), &kafka::brokers());
        config.topic_prefix.clone_from(&prefix.unwrap().1);
        config
    }

    /// Runs the program with `--check`.
    pub(super) async fn check(&self) -> Result<(), String> {
        let mut command = Command::new(program("examples/onboarding"));
        command.arg("--check").envs(self.variables.clone());
        let output = command.output().await.unwrap();
        let gaps = String::from_utf8(output.stderr).unwrap();
        output.status.success().then_some(()).ok_or(gaps)
    }

    /// With Ctrl-C, so that the next program need not wait for its partitions.
    pub(super) async fn stop(&mut self) {
        let mut interrupt = Command::new("kill");
        interrupt.args(["-INT", &self.process.pid().unwrap().to_string()]);
        // Repeated, because its port opens before it handles the signal.
        eventually("the program stops", SOON, async || {
            interrupt.output().await.unwrap();
            (!self.process.is_running()).then_some(())
        })
        .await;
    }

    pub(super) async fn restart(&mut self) {
        self.process.restart().await.unwrap();
        self.process.wait_ready(SOON).await.unwrap();
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("onboarding.log")).unwrap()
    }

    /// Returns the saga's id, once the third party has its first request.
    pub(super) async fn sign_up(&self) -> Uuid {
        let saga_id = self.post("/signups", "ada@example.com").await;
        eventually("the third party is called", SOON, async || {
            self.crm.records().keys.first().cloned()
        })
        .await;
        saga_id.parse().unwrap()
    }

    pub(super) async fn decide(&self, saga_id: Uuid, verdict: &str) {
        self.until(saga_id, "waiting_reason = 'APPROVAL'").await;
        self.post(&format!("/signups/{saga_id}/{verdict}"), "")
            .await;
    }

    pub(super) async fn post(&self, path: &str, body: &str) -> String {
        let (status, text) = self.response(path, body).await;
        assert_eq!(status, 200, "{path}: {text}");
        text
    }

    /// Repeats the request while the program is overloaded. Its key is its body.
    pub(super) async fn response(&self, path: &str, body: &str) -> (u16, String) {
        eventually(path, SOON, async || {
            let request = self.client.post(format!("http://{}{path}", self.http));
            let request = request.header("Idempotency-Key", body);
            let response = request.body(body.to_owned()).send().await.unwrap();
            let (status, text) = (response.status().as_u16(), response.text().await.unwrap());
            (status != 503).then_some((status, text))
        })
        .await
    }

    /// Repeats an operator's command while the saga changes between its look and its action.
    pub(super) async fn tercet(&self, line: &str) -> Value {
        eventually(line, SOON, async || {
            let mut command = Command::new(program("tercet"));
            command.args(line.split(' ')).args(["--output", "json"]);
            let output = command.envs(self.variables.clone()).output().await.unwrap();
            let is_changed = String::from_utf8_lossy(&output.stderr).contains("changed");
            assert!(output.status.success() || is_changed, "{line}: {output:?}");
            (output.status.success()).then(|| serde_json::from_slice(&output.stdout).unwrap())
        })
        .await
    }

    pub(super) async fn cancel(&self, saga_id: Uuid) {
        let line = format!("saga compensate {saga_id} --actor test --reason test");
        self.tercet(&line).await;
    }

    /// Waits until the saga's row meets the condition.
    pub(super) async fn until(&self, saga_id: Uuid, condition: &str) {
        self.until_all(&[saga_id], condition).await;
    }

    pub(super) async fn until_all(&self, saga_ids: &[Uuid], condition: &str) {
        eventually(condition, 2 * SOON, async || {
            let sql = format!(
                "SELECT true FROM {SDK_SCHEMA}.sagas WHERE id = ANY($1) AND {condition}
                 HAVING count(*) = cardinality($1)"
            );
            let found = query_scalar::<_, bool>(AssertSqlSafe(sql)).bind(saga_ids);
            found.fetch_optional(self.signups.pool()).await.unwrap()
        })
        .await;
    }

    /// How many contacts the third party has created, and how many it still has.
    pub(super) fn contacts(&self) -> (usize, usize) {
        let records = self.crm.records();
        (records.created, records.contacts.len())
    }
}
