//! The output of test programs, as totals.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use crate::LATER;

/// Of a program that ended without a list of failures.
const LAST_LINES: usize = 30;
/// The tests in these modules check the other tests' helpers, and show no guarantee.
const HELPERS: [&str; 2] = ["fixture::", "confirmed_order::"];

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Results {
    pub(crate) passed: usize,
    pub(crate) failed: usize,
    /// By reason.
    pub(crate) skipped: BTreeMap<String, usize>,
    /// The names of the main end-to-end tests that passed, as sentences.
    pub(crate) guarantees: BTreeSet<String>,
}

impl Results {
    /// A program that failed counts as a failure, whatever it printed.
    pub(crate) fn parse(output: &str, is_success: bool) -> Self {
        let count = |what: &str| {
            let summaries = output.lines().filter(|it| it.starts_with("test result: "));
            let number = |line: &str| {
                line.split_once(what)?
                    .0
                    .rsplit(' ')
                    .next()?
                    .parse::<usize>()
                    .ok()
            };
            summaries.filter_map(number).sum::<usize>()
        };
        let mut skipped = BTreeMap::new();
        for (_, reason) in ignored(output) {
            *skipped.entry(reason).or_default() += 1;
        }
        Self {
            passed: count(" passed;"),
            failed: count(" failed;").max(usize::from(!is_success)),
            skipped,
            guarantees: guarantees(output),
        }
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.guarantees.extend(other.guarantees);
        for (reason, count) in other.skipped {
            *self.skipped.entry(reason).or_default() += count;
        }
    }

    /// The guarantees, a line with the targets that run the skipped tests, and then the totals.
    pub(crate) fn describe(&self, took: Duration) -> String {
        let (mut later, mut own_target) = (0, 0);
        let mut others = Vec::new();
        for (reason, count) in &self.skipped {
            if reason.ends_with(LATER) {
                later += count;
            } else if reason.contains(": make ") {
                own_target += count;
            } else if reason.starts_with("needs ") {
                others.push(format!("{count} {}", reason.replacen("needs", "need", 1)));
            }
            // The rest are no tests, but processes that tests start.
        }
        let targets = [
            (later, "make test-all"),
            (own_target, "other targets of make"),
        ];
        let targets = targets.iter().filter(|(count, _)| *count > 0);
        let targets = targets.map(|(count, target)| format!("{count} run in {target}"));
        let skipped: Vec<_> = targets.chain(others).collect();
        let mut lines = Vec::new();
        if !self.guarantees.is_empty() {
            lines.push(
                "\nThe end-to-end tests have shown, on real PostgreSQL and Kafka:".to_owned(),
            );
            lines.extend(self.guarantees.iter().map(|name| format!("  ✓ {name}")));
            lines.push(String::new());
        }
        if !skipped.is_empty() {
            lines.push(format!("of the skipped tests, {}", skipped.join("; ")));
        }
        lines.push(self.totals(took));
        lines.join("\n")
    }

    fn totals(&self, took: Duration) -> String {
        let (skipped, seconds) = (self.skipped.values().sum::<usize>(), took.as_secs());
        format!(
            "{} passed, {} failed, {skipped} skipped in {} min {} s",
            self.passed,
            self.failed,
            seconds / 60,
            seconds % 60
        )
    }
}

/// Reads the list of passed tests, which a program prints only with `--show-output`, and only if it runs to its end.
fn guarantees(output: &str) -> BTreeSet<String> {
    let (_, list) = output.rsplit_once("\nsuccesses:\n").unwrap_or_default();
    let tests = list.lines().map_while(|line| line.strip_prefix("    "));
    let tests = tests.filter(|test| !HELPERS.iter().any(|module| test.starts_with(module)));
    let names = tests.filter_map(|test| test.rsplit("::").next());
    names.map(|name| name.replace('_', " ")).collect()
}

/// The name and the reason of each ignored test.
pub(crate) fn ignored(output: &str) -> impl Iterator<Item = (String, String)> {
    output.lines().filter_map(|line| {
        let (name, reason) = line.strip_prefix("test ")?.split_once(" ... ignored")?;
        Some((name.to_owned(), reason.trim_start_matches(", ").to_owned()))
    })
}

/// The part of a failed program's output that says why.
pub(crate) fn failures(output: &str) -> &str {
    let last_lines = || {
        output
            .rmatch_indices('\n')
            .nth(LAST_LINES)
            .map(|(at, _)| at)
    };
    let start = output.find("\nfailures:\n").or_else(last_lines);
    output.split_at(start.unwrap_or_default()).1.trim()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUTPUT: &str = "\
running 4 tests
test a ... ok
test b ... ignored, needs jaeger: make test-all
test child ... ignored, a process
test d ... ok

test result: ok. 2 passed; 0 failed; 2 ignored; 0 measured; 0 filtered out; finished in 0.01s
";

    #[test]
    fn ignored_tests_are_skipped_and_not_passed() {
        let mut total = Results::parse(OUTPUT, true);
        total.add(Results::parse(OUTPUT, true));
        assert_eq!(
            total.describe(Duration::from_secs(75)),
            "of the skipped tests, 2 run in make test-all\n4 passed, 0 failed, 4 skipped in 1 min 15 s"
        );
    }

    #[test]
    fn all_reasons_to_skip_share_one_line() {
        let reasons = [
            "slow: make test-all",
            "needs buf: make test-all",
            "a benchmark: make bench",
            "needs Linux",
        ];
        let total = Results {
            skipped: reasons.map(|reason| (reason.to_owned(), 2)).into(),
            ..Results::default()
        };
        assert_eq!(
            total.describe(Duration::ZERO).lines().next().unwrap(),
            "of the skipped tests, 4 run in make test-all; 2 run in other targets of make; 2 need Linux"
        );
    }

    #[test]
    fn only_tests_that_passed_are_listed_as_guarantees() {
        let output = "
test endings::slow ... ignored, slow: make test-all

successes:

---- endings::card_is_charged_once stdout ----
    indented output

successes:
    endings::card_is_charged_once
    fixture::helper_works

failures:

failures:
    endings::stock_is_released

test result: FAILED. 2 passed; 1 failed; 1 ignored";
        let mut total = Results::parse(OUTPUT, true);
        total.add(Results::parse(output, false));
        assert_eq!(
            total.describe(Duration::ZERO),
            "
The end-to-end tests have shown, on real PostgreSQL and Kafka:
  ✓ card is charged once

of the skipped tests, 2 run in make test-all
4 passed, 1 failed, 3 skipped in 0 min 0 s"
        );
        let (crashed, _) = output.split_once("successes").unwrap();
        assert!(Results::parse(crashed, false).guarantees.is_empty());
    }

    #[test]
    fn crashed_program_is_a_failure() {
        for output in ["", "running 1 test\nSIGABRT", OUTPUT] {
            assert_eq!(Results::parse(output, false).failed, 1);
            assert_eq!(failures(output), output.trim());
        }
    }

    #[test]
    fn failed_tests_are_counted_and_shown() {
        let list = "failures:\n    a\n    b\n\ntest result: FAILED. 5 passed; 2 failed; 0 ignored";
        let output = format!("noise\n{list}");
        let results = Results::parse(&output, false);
        assert_eq!(
            (results.passed, results.failed, failures(&output)),
            (5, 2, list)
        );
    }
}
