//! The result of each rule for each command, as a table and as JSON.

use serde::Serialize;
use tercet_client::{
    screen::{Record, Screen, Tone, table},
    settings::Output,
};

/// The results of one rule.
#[derive(Default, Serialize)]
struct Verdict {
    rule: &'static str,
    /// No command breaks it.
    is_kept: bool,
    /// `broken` as one text.
    found: String,
    /// The commands that keep it.
    passed: Vec<String>,
    broken: Vec<Finding>,
    not_tested: Vec<Finding>,
}

#[derive(Serialize)]
struct Finding {
    /// `None` if it concerns no single command.
    command: Option<String>,
    /// What was seen instead, or why nothing was.
    detail: String,
}

/// A command has one result for each rule, however many trials have sent it: broken if any trial broke the rule, and
/// otherwise passed if any could test it.
#[derive(Default)]
pub(super) struct Report(Vec<Verdict>);

impl Report {
    fn verdict(&mut self, rule: &'static str, update: impl FnOnce(&mut Verdict)) {
        if let Some(verdict) = self.0.iter_mut().find(|verdict| verdict.rule == rule) {
            update(verdict);
        } else {
            let mut verdict = Verdict {
                rule,
                is_kept: true,
                ..Verdict::default()
            };
            update(&mut verdict);
            self.0.push(verdict);
        }
    }

    pub(super) fn passed(&mut self, rule: &'static str, command: &str) {
        self.verdict(rule, |verdict| {
            verdict
                .not_tested
                .retain(|finding| !finding.is_about(command));
            if !verdict.has_result(command) {
                verdict.passed.push(command.to_owned());
            }
        });
    }

    pub(super) fn broken(&mut self, rule: &'static str, command: &str, detail: String) {
        self.verdict(rule, |verdict| {
            verdict.passed.retain(|passed| passed != command);
            verdict
                .not_tested
                .retain(|finding| !finding.is_about(command));
            if !verdict.has_result(command) {
                let separator = if verdict.is_kept { "" } else { "; " };
                verdict.found = format!("{}{separator}{command}: {detail}", verdict.found);
                verdict.is_kept = false;
                verdict.broken.push(Finding {
                    command: Some(command.to_owned()),
                    detail,
                });
            }
        });
    }

    pub(super) fn not_tested(&mut self, rule: &'static str, command: Option<&str>, why: &str) {
        self.verdict(rule, |verdict| {
            if !command.is_some_and(|command| verdict.has_result(command)) {
                verdict.not_tested.push(Finding {
                    command: command.map(str::to_owned),
                    detail: why.to_owned(),
                });
            }
        });
    }

    pub(super) fn add(&mut self, rule: &'static str, command: &str, result: Result<(), String>) {
        match result {
            Ok(()) => self.passed(rule, command),
            Err(found) => self.broken(rule, command, found),
        }
    }

    pub(super) fn is_broken(&self, rule: &str, command: &str) -> bool {
        let verdicts = self.0.iter().filter(|verdict| verdict.rule == rule);
        verdicts
            .flat_map(|verdict| &verdict.broken)
            .any(|finding| finding.is_about(command))
    }

    /// How many rules are broken, and how many were tested.
    pub(super) fn counts(&self) -> (usize, usize) {
        let broken = self.0.iter().filter(|verdict| !verdict.is_kept).count();
        let kept = self
            .0
            .iter()
            .filter(|verdict| verdict.is_kept && !verdict.passed.is_empty());
        (broken, broken + kept.count())
    }

    pub(super) fn print(&self, screen: &Screen) {
        if screen.output() == Output::Jsonl {
            for verdict in &self.0 {
                screen.next(verdict, |_, _| String::new());
            }
            return;
        }
        screen.one(&self.0, |verdicts, style| {
            let mut lines: Vec<_> = verdicts.iter().flat_map(Verdict::lines).collect();
            lines.sort_by_key(|line| line.result);
            table(&lines, style)
        });
    }
}

impl Finding {
    fn is_about(&self, command: &str) -> bool {
        self.command.as_deref() == Some(command)
    }
}

impl Verdict {
    fn has_result(&self, command: &str) -> bool {
        let mut findings = self.broken.iter().chain(&self.not_tested);
        self.passed.iter().any(|passed| passed == command)
            || findings.any(|finding| finding.is_about(command))
    }

    fn command_count(&self) -> usize {
        self.passed.len() + self.broken.len() + self.not_tested.len()
    }

    /// One for the commands that passed, and one for each group with the same finding.
    fn lines(&self) -> Vec<Line> {
        let line = |result, found| Line {
            result,
            rule: self.rule,
            found,
        };
        let mut lines = match self.passed.as_slice() {
            [] => Vec::new(),
            [command] => vec![line(Grade::Passed, command.clone())],
            commands => vec![line(Grade::Passed, format!("{} commands", commands.len()))],
        };
        for (result, findings) in [
            (Grade::Broken, &self.broken),
            (Grade::NotTested, &self.not_tested),
        ] {
            for group in findings.chunk_by(|one, next| one.detail == next.detail) {
                let commands: Vec<_> = group
                    .iter()
                    .filter_map(|finding| finding.command.as_deref())
                    .collect();
                let detail = group.first().map_or("", |finding| &finding.detail);
                let found = match commands.len() {
                    0 => detail.to_owned(),
                    count @ 3.. if count == self.command_count() => {
                        format!("all {count} commands: {detail}")
                    }
                    _ => format!("{}: {detail}", commands.join(", ")),
                };
                lines.push(line(result, found));
            }
        }
        lines
    }
}

/// In the order of the table, whose last lines are the ones that stay on the screen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum Grade {
    Passed,
    NotTested,
    Broken,
}

#[derive(Serialize)]
struct Line {
    result: Grade,
    rule: &'static str,
    found: String,
}

impl Record for Line {
    const HEADINGS: &'static [&'static str] = &["RESULT", "RULE", "FOUND"];
    const EMPTY: &'static str = "no rules";

    fn cells(&self) -> Vec<(String, Tone)> {
        let (result, tone) = match self.result {
            Grade::Passed => ("ok", Tone::Good),
            Grade::NotTested => ("not tested", Tone::Warn),
            Grade::Broken => ("broken", Tone::Bad),
        };
        vec![
            (result.to_owned(), tone),
            (self.rule.to_owned(), Tone::Plain),
            (self.found.clone(), Tone::Plain),
        ]
    }
}
