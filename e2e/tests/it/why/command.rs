//! Runs `tercet why`.

use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::{
    process::Command,
    time::{sleep, timeout},
};

use crate::fixture::{Fixture, SOON, print_line, program};

const HANGS_AFTER: Duration = Duration::from_mins(1);
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// Its output.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(super) exit: i32,
    json: Value,
    wall: Duration,
}

impl Answer {
    pub(super) fn cause(&self) -> &str {
        self.json["cause"].as_str().unwrap()
    }

    pub(super) fn kind(&self) -> &str {
        self.json["kind"].as_str().unwrap_or_default()
    }

    pub(super) fn order_id(&self) -> &str {
        self.json["order_id"].as_str().unwrap_or_default()
    }

    /// All its text, to search for words.
    pub(super) fn text(&self) -> String {
        self.json.to_string()
    }

    pub(super) fn advice(&self) -> Vec<&str> {
        let advice = self.json["advice"].as_array().unwrap();
        advice.iter().map(|line| line.as_str().unwrap()).collect()
    }

    pub(super) fn says(&self, words: &[&str]) -> bool {
        let text = self.text();
        words.iter().all(|word| text.contains(word))
    }

    pub(super) fn assert_never_says(&self, words: &[&str]) {
        for word in words {
            let says = self.text().contains(word);
            assert!(!says, "{word:?} is in {:#}", self.json);
        }
    }
}

impl Fixture {
    /// Runs it once.
    pub(super) async fn why(&self, id: &str) -> Answer {
        self.why_with(id, &[]).await
    }

    /// The same with other endpoints.
    pub(super) async fn why_with(&self, id: &str, variables: &[(&str, String)]) -> Answer {
        let began = Instant::now();
        let asked = self.command(id, variables).arg("--json").output();
        let output = timeout(HANGS_AFTER, asked).await;
        let output = output.expect("it hangs").unwrap();
        let (exit, wall) = (output.status.code().unwrap(), began.elapsed());
        let printed = String::from_utf8_lossy(&output.stderr);
        let json: Value = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|error| panic!("why {id}: {error}: {printed}"));
        Answer { exit, json, wall }
    }

    /// Repeats it until the answer is right. On a busy machine a component may not respond within
    /// the command's time limit.
    pub(super) async fn why_until(
        &self,
        id: &str,
        variables: &[(&str, String)],
        is_right: impl Fn(&Answer) -> bool,
    ) -> Answer {
        let deadline = Instant::now() + SOON;
        loop {
            let answer = self.why_with(id, variables).await;
            let is_in_time = answer.json["took_ms"].as_u64() <= answer.json["within_ms"].as_u64();
            if is_in_time && is_right(&answer) {
                return answer;
            }
            assert!(Instant::now() < deadline, "why {id}: {answer:#?}");
            sleep(RETRY_AFTER).await;
        }
    }

    /// Repeats it until the output contains these words.
    pub(crate) async fn why_becomes(&self, id: &str, cause: &str, words: &[&str]) -> Answer {
        self.why_becomes_with(id, cause, words, &[]).await
    }

    /// The same with other endpoints.
    pub(super) async fn why_becomes_with(
        &self,
        id: &str,
        cause: &str,
        words: &[&str],
        variables: &[(&str, String)],
    ) -> Answer {
        let is_right = |answer: &Answer| answer.cause() == cause && answer.says(words);
        let answer = self.why_until(id, variables, is_right).await;
        print_line(&format!(
            "why: {cause}: read in {} ms, the process took {} ms",
            answer.json["took_ms"],
            answer.wall.as_millis()
        ));
        self.show(id, variables).await;
        answer
    }

    /// The output for people, passed to the terminal.
    async fn show(&self, id: &str, variables: &[(&str, String)]) {
        let output = self.command(id, variables).output().await.unwrap();
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            print_line(&format!("| {line}"));
        }
    }

    fn command(&self, id: &str, variables: &[(&str, String)]) -> Command {
        let mut command = Command::new(program("tercet"));
        command.args(["why", id]).envs(self.stack.endpoints());
        command.envs(variables.iter().map(|(name, value)| (name, value)));
        command.env_remove("TERCET_OUTPUT");
        command
    }
}
