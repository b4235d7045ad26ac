//! All checks, for people and for programs.

use std::fmt::Write as _;

use crate::screen::{TextStyle, hanging};
use serde::Serialize;

use super::{Check, Level, Purpose};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    pub problems: usize,
    pub warnings: usize,
    pub checks: Vec<Check>,
}

impl Report {
    pub fn new(checks: Vec<Check>) -> Self {
        let count = |level| checks.iter().filter(|check| check.level == level).count();
        Self {
            problems: count(Level::Problem),
            warnings: count(Level::Warning),
            checks,
        }
    }

    /// For people: a line for each check.
    pub fn draw(&self, style: TextStyle) -> String {
        let mut text = String::new();
        let widths = self.checks.iter().map(|check| check.name.chars().count());
        let width = widths.max().unwrap_or_default();
        for (purpose, heading) in [
            (Purpose::Demo, "make demo"),
            (Purpose::Tests, "make test, beside what the demo needs"),
            (Purpose::Compose, "docker compose up"),
            (Purpose::Running, "the system that runs now"),
        ] {
            let checks = self.checks.iter().filter(|check| check.purpose == purpose);
            let lines: Vec<_> = checks.map(|check| line(check, width, style)).collect();
            if !lines.is_empty() {
                let _ = writeln!(text, "{}\n{}", style.dim(heading), lines.join("\n"));
            }
        }
        let problems = match self.problems {
            0 => style.good("no problem"),
            1 => style.bad("1 problem"),
            count => style.bad(&format!("{count} problems")),
        };
        let warnings = match self.warnings {
            0 => String::new(),
            1 => ", 1 warning".to_owned(),
            count => format!(", {count} warnings"),
        };
        text + &problems + &warnings
    }
}

fn line(check: &Check, width: usize, style: TextStyle) -> String {
    let level = match check.level {
        Level::Ok => style.good("ok     "),
        Level::Warning => style.warn("warning"),
        Level::Problem => style.bad("problem"),
    };
    let text = match check.remedy.as_str() {
        "" => check.found.clone(),
        remedy => format!("{} → {remedy}", check.found),
    };
    let text = hanging(&text, 2 + 7 + 2 + width + 2, style);
    format!("  {level}  {:width$}  {text}", check.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_are_grouped_by_purpose() {
        let report = Report::new(vec![
            Check::ok(Purpose::Demo, "Rust", "1.95"),
            Check::problem(Purpose::Compose, "Docker", "not found", "install it"),
            Check::warning(Purpose::Demo, "disk", "little space", "free some"),
        ]);
        assert_eq!(
            report.draw(TextStyle::PLAIN),
            "make demo\n  ok       Rust    1.95\n  warning  disk    little space → free some\n\
             docker compose up\n  problem  Docker  not found → install it\n1 problem, 1 warning"
        );
        assert_eq!(report.problems, 1);
    }
}
