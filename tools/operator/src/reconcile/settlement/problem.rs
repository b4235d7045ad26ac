//! Why a report is refused.

use std::fmt;

use crate::failure::{Exit, Failure};

const SHOWN_CHARACTERS_MAX: usize = 60;

#[derive(Debug)]
pub(crate) struct Problem {
    what: String,
    remedy: String,
}

impl Problem {
    pub(super) fn new(what: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            remedy: remedy.into(),
        }
    }

    pub(crate) fn into_failure(self, file: impl fmt::Display) -> Failure {
        Failure::new(Exit::Failed, format!("cannot read {file}: {}", self.what)).advise(self.remedy)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.what, self.remedy)
    }
}

impl std::error::Error for Problem {}

/// A value and its place.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cell<'a> {
    pub row: usize,
    pub column: &'static str,
    pub text: &'a str,
}

impl Cell<'_> {
    /// `what` continues a sentence that begins with the value.
    pub(super) fn problem(&self, what: &str, remedy: &str) -> Problem {
        let (row, column, value) = (self.row, self.column, self.quoted());
        Problem::new(
            format!("row {row}, column {column}: {value} {what}"),
            remedy,
        )
    }

    pub(super) fn quoted(&self) -> String {
        let shown: String = self.text.chars().take(SHOWN_CHARACTERS_MAX).collect();
        let more = if shown.len() < self.text.len() {
            "…"
        } else {
            ""
        };
        format!("{shown:?}{more}")
    }
}
