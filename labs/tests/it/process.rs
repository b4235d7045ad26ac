//! The processes of the program under test. Each request gets an idle one, or a new one.

use std::{env, path::PathBuf, process::Stdio, time::Duration};

use serde_json::{Value, json};
use tercet_testbed::{eventually, kafka, postgres::waits_for_a_lock};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use crate::world::{Network, World};

pub(crate) const PROGRAM_VARIABLE: &str = "TERCET_LISTINGS_PROGRAM";
pub(crate) const TIMEOUT: Duration = Duration::from_mins(2);
pub(crate) const NO_ANSWER: &str = "no answer from the program";
/// The result of a request that has failed, or whose process was killed.
pub(crate) const ERROR: &str = "error";

pub(crate) fn request(operation: &str) -> Value {
    json!({ "do": operation })
}

/// Such as `target/debug`.
pub(crate) fn build_folder() -> PathBuf {
    env::current_exe()
        .unwrap()
        .ancestors()
        .nth(2)
        .unwrap()
        .into()
}

pub(crate) struct Process {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
    /// Of its sessions in PostgreSQL.
    name: String,
}

impl Process {
    async fn start(w: &World) -> Self {
        let program = env::var(PROGRAM_VARIABLE).unwrap_or_default();
        let mut command = if program.is_empty() {
            Command::new(build_folder().join("examples/listings"))
        } else {
            let mut shell = Command::new("sh");
            shell.arg("-c").arg(format!("exec {program}"));
            shell
        };
        command.kill_on_drop(true).env_remove("RUST_LOG");
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(w.log.as_file().try_clone().unwrap());
        let mut child = command.spawn().expect("make listings builds the program");
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let name = kafka::unique("listings");
        let mut database = reqwest::Url::parse(w.database.url()).unwrap();
        database
            .query_pairs_mut()
            .append_pair("application_name", &name);
        let setup = json!({
            "database": database.as_str(),
            "processor": format!("{}/v1", w.simulator),
            "topic": w.topic,
            "kafka": {
                "bootstrap.servers": kafka::brokers(),
                "fetch.wait.max.ms": "10",
                // A new consumer replaces a killed one without waiting for its session's timeout.
                "group.instance.id": "only",
                // Above the broker's limit, so that only the delivery report shows that a record is too large.
                "message.max.bytes": "10000000",
            },
        });
        let mut process = Self { child, lines, name };
        assert_eq!(process.read().await, json!({ "ok": "started" }));
        assert_eq!(process.ask(&setup).await, json!({ "ok": null }));
        process
    }

    async fn ask(&mut self, message: &Value) -> Value {
        let (stdin, line) = (self.child.stdin.as_mut().unwrap(), format!("{message}\n"));
        stdin.write_all(line.as_bytes()).await.expect(NO_ANSWER);
        self.read().await
    }

    async fn read(&mut self) -> Value {
        let line = tokio::time::timeout(TIMEOUT, self.lines.next_line()).await;
        let line = line.expect(NO_ANSWER).unwrap().expect(NO_ANSWER);
        serde_json::from_str(&line).unwrap_or_else(|_| panic!("stdout is not JSON: {line}"))
    }
}

/// A request whose process waits for the test's next line.
pub(crate) struct Paused<'a> {
    w: &'a World,
    process: Process,
    next: Value,
}

impl Paused<'_> {
    /// Continues to `point`. `Err` has the result of a request that ends before it.
    pub(crate) async fn try_until(mut self, point: &str) -> Result<Self, Value> {
        let w = self.w;
        for _ in 0..200 {
            let line = self.process.ask(&self.next.take()).await;
            if let Some(at) = line["at"].as_str() {
                w.reached.borrow_mut().push(at.to_owned());
                if w.crash_at.get() == Some(w.reached.borrow().len() - 1) {
                    self.kill().await;
                    return Err(ERROR.into());
                } else if at == point {
                    return Ok(self);
                }
            } else if let Some(command) = line.get("send") {
                self.next = Box::pin(w.send(command.clone())).await.into();
            } else {
                w.idle.borrow_mut().push(self.process);
                return Err(line.get("ok").cloned().unwrap_or_else(|| {
                    assert!(line["error"].is_string(), "not in the protocol: {line}");
                    eprintln!("{line}");
                    ERROR.into()
                }));
            }
        }
        panic!("the request does not end: {:?}", w.reached.borrow());
    }

    pub(crate) async fn until(self, point: &str) -> Self {
        let paused = self.try_until(point).await;
        paused.unwrap_or_else(|result| panic!("the request ended with {result} before {point}"))
    }

    pub(crate) async fn resume(self) -> Value {
        self.try_until("").await.err().unwrap()
    }

    /// Resumes when `other` waits for a lock. Returns both results.
    pub(crate) async fn race(self, other: &Value) -> [Value; 2] {
        let mut second = Box::pin(self.w.call(other));
        tokio::select! {
            result = &mut second => panic!("{other} gave {result}, and waited for no lock"),
            () = waits_for_a_lock(self.w.database.pool()) => [self.resume().await, second.await],
        }
    }

    /// Also waits for the end of its sessions, because SKIP LOCKED would pass over their rows.
    pub(crate) async fn kill(self) {
        let Process {
            mut child, name, ..
        } = self.process;
        child.kill().await.unwrap();
        let sessions = format!("pg_stat_activity WHERE application_name = '{name}'");
        let ended = async || (self.w.count(&sessions).await == 0).then_some(());
        eventually("the killed process has no session", TIMEOUT, ended).await;
    }
}

impl World {
    pub(crate) async fn begin(&self, request: &Value) -> Paused<'_> {
        if matches!(request["do"].as_str(), Some("relay" | "consume" | "run")) {
            self.create_topic().await;
        }
        let idle = self.idle.borrow_mut().pop();
        let process = match idle {
            Some(process) => process,
            None => Process::start(self).await,
        };
        Paused {
            w: self,
            process,
            next: request.clone(),
        }
    }

    pub(crate) async fn call(&self, request: &Value) -> Value {
        self.begin(request).await.resume().await
    }

    pub(crate) async fn pause_at(&self, request: &Value, point: &str) -> Paused<'_> {
        self.begin(request).await.until(point).await
    }

    pub(crate) async fn crash(&self, request: &Value, point: &str) {
        self.pause_at(request, point).await.kill().await;
    }

    /// Executes a saga's command in another process.
    async fn send(&self, mut command: Value) -> Option<bool> {
        command["do"] = "execute".into();
        self.sent.borrow_mut().push(command.clone());
        let outcome = self.call(&command).await;
        match self.network.get() {
            Network::Reliable => outcome.as_bool(),
            Network::Repeats => self.call(&command).await.as_bool(),
            Network::LosesOutcomes => None,
        }
    }
}
