//! A bug, and the test that must detect it.

use anyhow::ensure;

pub(crate) use Test::{It, Unit};

/// A likely mistake, and the test that must detect it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bug {
    /// Its effect.
    pub(crate) name: &'static str,
    /// The path from the root of the repository.
    pub(crate) file: &'static str,
    /// The code that is replaced. It occurs once in the file.
    pub(crate) before: &'static str,
    /// The wrong code.
    pub(crate) after: &'static str,
    /// A test of the same crate.
    pub(crate) test: Test,
}

/// A test's path, as `cargo test` prints it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Test {
    /// A unit test in `src`.
    Unit(&'static str),
    /// An integration test in `tests/it`.
    It(&'static str),
    /// The small bound of `e2e/interleavings`, whatever the bug's crate is.
    Interleavings,
}

impl Test {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Unit(name) | Self::It(name) => name,
            Self::Interleavings => "small_bound_breaks_no_rule",
        }
    }
}

impl Bug {
    /// The folder of its test's crate, for example `libs/outbox`.
    pub(crate) fn folder(&self) -> &'static str {
        if self.test == Test::Interleavings {
            return "e2e/interleavings";
        }
        self.file
            .split_once("/src/")
            .map_or("", |(folder, _)| folder)
    }

    /// Returns `source` with the bug.
    pub(crate) fn insert_into(&self, source: &str) -> anyhow::Result<String> {
        let (count, file, before) = (source.matches(self.before).count(), self.file, self.before);
        ensure!(
            count == 1,
            "{file} must contain this code once, but contains it {count} times: {before:?}"
        );
        Ok(source.replacen(before, self.after, 1))
    }
}
