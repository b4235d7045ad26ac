//! Runs `tercet doctor`.

use std::time::Duration;

use serde_json::Value;
use tokio::{process::Command, time::timeout};

use crate::fixture::{print_line, program};

const HANGS_AFTER: Duration = Duration::from_mins(1);

/// Its output.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) exit: i32,
    checks: Vec<Value>,
}

impl Answer {
    /// The line about `name` has this level and contains all `words`, and a problem has a remedy.
    pub(super) fn has(&self, level: &str, name: &str, words: &[&str]) -> bool {
        let mut checks = self.checks.iter();
        checks
            .find(|check| check["name"] == name)
            .is_some_and(|line| {
                let text = line.to_string();
                line["level"] == level
                    && words.iter().all(|word| text.contains(word))
                    && (level == "OK" || line["remedy"] != "")
            })
    }

    /// There is no line about `name`.
    pub(super) fn assert_silent_about(&self, name: &str) {
        let line = self.checks.iter().find(|check| check["name"] == name);
        assert_eq!(line, None);
    }

    /// There are no problems.
    pub(super) fn is_clean(&self) -> bool {
        self.exit == 0 && self.checks.iter().all(|check| check["level"] == "OK")
    }

    /// There are this many problems, and the exit code agrees.
    pub(super) fn has_problems(&self, count: usize) -> bool {
        let problems = self.checks.iter().filter(|it| it["level"] == "PROBLEM");
        problems.count() == count && self.exit == i32::from(count > 0)
    }

    /// As [`has`](Self::has).
    pub(super) fn assert(&self, level: &str, name: &str, words: &[&str]) {
        assert!(self.has(level, name, words), "{level} {name}: {self:#?}");
        self.print(|line| line["name"] == name);
    }

    /// As [`has_problems`](Self::has_problems).
    pub(super) fn assert_problems(&self, count: usize) {
        assert!(self.has_problems(count), "{count}: {self:#?}");
    }

    /// The problems as an operator would read them.
    pub(super) fn show(&self) {
        self.print(|_| true);
    }

    fn print(&self, which: impl Fn(&&Value) -> bool) {
        let wrong = self.checks.iter().filter(|it| it["level"] != "OK");
        for line in wrong.filter(which) {
            let text = |field: &str| line[field].as_str().unwrap_or_default().to_owned();
            let (name, found, remedy) = (text("name"), text("found"), text("remedy"));
            print_line(&format!("doctor: {name}: {found} → {remedy}"));
        }
    }
}

/// Runs the command with these arguments and variables.
pub(super) async fn doctor(arguments: &[&str], variables: &[(&str, &str)]) -> Answer {
    let mut command = Command::new(program("tercet"));
    command.arg("doctor").arg("--json").args(arguments);
    command.env_remove("TERCET_OUTPUT").kill_on_drop(true);
    command.envs(variables.iter().copied());
    let output = timeout(HANGS_AFTER, command.output()).await;
    let output = output.expect("it hangs").unwrap();
    let json: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|error| {
        panic!("{error}: {}", String::from_utf8_lossy(&output.stderr));
    });
    Answer {
        exit: output.status.code().unwrap(),
        checks: json["checks"].as_array().unwrap().clone(),
    }
}
