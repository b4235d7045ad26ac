//! What a lab consists of.

use anyhow::Result;
use futures::future::LocalBoxFuture;
use serde::Serialize;

use crate::kit::Db;

/// The headings of a lab whose left side must fail.
pub(crate) const NAIVE_AND_PROTECTED: [&str; 2] = ["naive", "protected"];

#[derive(Debug)]
pub(crate) struct Lab {
    pub(crate) name: &'static str,
    /// For the list: the protection, and the failure without it.
    pub(crate) summary: &'static str,
    pub(crate) story: &'static str,
    /// Each side of each case gets a new database with these tables. Each is SQL, or a path in `mini/migrations`.
    pub(crate) schema: &'static [&'static str],
    pub(crate) headings: [&'static str; 2],
    pub(crate) cases: &'static [Case],
    /// What Tercet does about it.
    pub(crate) in_tercet: &'static str,
    /// Where, from the repository's root.
    pub(crate) files: &'static [&'static str],
}

/// One fault, or one question, for both sides.
#[derive(Debug)]
pub(crate) struct Case {
    pub(crate) what: &'static str,
    pub(crate) sides: [Side; 2],
}

pub(crate) type Side = for<'a> fn(&'a Db) -> LocalBoxFuture<'a, Result<Found>>;

/// What the database says after a side has run.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Found {
    pub(crate) text: String,
    pub(crate) is_correct: bool,
}

impl Found {
    pub(crate) fn new(is_correct: bool, text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            is_correct,
        }
    }
}

impl Lab {
    /// Whether each side must be correct. In a comparison, both must.
    pub(crate) fn expected(&self) -> [bool; 2] {
        [self.headings != NAIVE_AND_PROTECTED, true]
    }

    pub(crate) fn source(&self) -> String {
        format!("labs/src/labs/{}.rs", self.name.replace('-', "_"))
    }
}
