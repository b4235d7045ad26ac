//! Reads a private Kafka's own count of requests, through JMX. A counting proxy would slow the orders down.

use std::process::Stdio;

use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    process::{Child, Command},
    time::timeout,
};

use crate::{load::customers::FINISHED_WITHIN, system::System};

/// It has no counts if Kafka was given, or if this Java cannot run a source file.
pub(super) struct KafkaRequests(Option<Child>);

impl KafkaRequests {
    pub(super) async fn attach(system: &System) -> Self {
        let mut counter = Self(spawn(system));
        // Waits until Java has compiled it.
        counter.read().await;
        counter
    }

    pub(super) async fn read(&mut self) -> Option<f64> {
        // After a failure it is not put back, so a late answer is never taken for the next.
        let (mut java, mut line) = (self.0.take()?, String::new());
        java.stdin.as_mut()?.write_all(b"\n").await.ok()?;
        let mut output = BufReader::new(java.stdout.as_mut()?);
        let read = timeout(FINISHED_WITHIN, output.read_line(&mut line));
        read.await.ok()?.ok()?;
        self.0 = Some(java);
        line.trim().parse().ok()
    }
}

fn spawn(system: &System) -> Option<Child> {
    let kafka = system.servers.kafka.as_ref()?;
    let java = kafka.program();
    let source = java.get_current_dir()?.join("KafkaRequests.java");
    std::fs::write(&source, include_str!("KafkaRequests.java")).ok()?;
    let mut java = Command::from(java);
    java.arg(source).arg(kafka.pid()?.to_string());
    java.stdin(Stdio::piped()).stdout(Stdio::piped());
    java.kill_on_drop(true).spawn().ok()
}
