//! `tercet participant check`: it passes correct participants, and names the rule and the command of each fault.

mod own;
mod proxy;
mod python;
mod shop;

use std::collections::BTreeSet;

use serde_json::Value;
use tokio::process::Command;

use crate::fixture::program;

/// The exit code and the JSON of a command. Its words have no spaces.
pub(crate) async fn tercet(line: &str, variables: &[(String, String)]) -> (i32, Value) {
    let mut command = Command::new(program("tercet"));
    command
        .args(line.split(' '))
        .arg("--json")
        .envs(variables.iter().cloned());
    let output = command.kill_on_drop(true).output().await.unwrap();
    let error = || Value::from(String::from_utf8_lossy(&output.stderr));
    let data = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| error());
    (output.status.code().unwrap(), data)
}

/// The JSON of a check.
struct Report(Vec<Value>);

impl Report {
    async fn of(url: &str, options: &str, variables: &[(String, String)]) -> Self {
        let (exit, data) = tercet(&format!("participant check {url} {options}"), variables).await;
        let Value::Array(verdicts) = data else {
            panic!("{data}")
        };
        let is_broken = |verdict: &Value| verdict["is_kept"] != true;
        for verdict in &verdicts {
            assert_eq!(is_broken(verdict), verdict["found"] != "", "{verdict}");
        }
        assert_eq!(exit, i32::from(verdicts.iter().any(is_broken)));
        Self(verdicts)
    }

    /// The verdict of the rule that begins with these words.
    fn rule(&self, start: &str) -> &Value {
        let mut verdicts = self.0.iter();
        let verdict = verdicts.find(|verdict| verdict["rule"].as_str().unwrap().starts_with(start));
        verdict.unwrap_or_else(|| panic!("no rule begins with {start}"))
    }

    /// The commands in one list of a verdict: `passed`, `broken` or `not_tested`.
    fn commands(&self, rule: &str, list: &str) -> BTreeSet<&str> {
        let entries = self.rule(rule)[list].as_array().unwrap().iter();
        entries
            .filter_map(|entry| entry.as_str().or(entry["command"].as_str()))
            .collect()
    }

    /// Each broken rule, with what was found.
    fn broken(&self) -> Vec<String> {
        let broken = self.0.iter().filter(|verdict| verdict["is_kept"] != true);
        broken
            .map(|verdict| format!("{}: {}", verdict["rule"], verdict["found"]))
            .collect()
    }

    #[track_caller]
    fn assert_passed(&self) {
        assert_eq!(self.broken(), [""; 0]);
    }

    /// Exactly these commands break the rule.
    #[track_caller]
    fn assert_broken_by(&self, rule: &str, commands: &[&str]) {
        let expected = commands.iter().copied().collect();
        assert_eq!(
            self.commands(rule, "broken"),
            expected,
            "{rule}: {:#?}",
            self.broken()
        );
    }

    /// The same for several rules, and no other is broken.
    #[track_caller]
    fn assert_only_broken(&self, rules: &[(&str, &[&str])]) {
        for (rule, commands) in rules {
            self.assert_broken_by(rule, commands);
        }
        assert_eq!(self.broken().len(), rules.len(), "{:#?}", self.broken());
    }
}
