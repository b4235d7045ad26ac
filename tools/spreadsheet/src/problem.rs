//! Why a file is refused.

use std::{fmt, io};

use tercet_money::Currency;

use crate::unusable::{self, MERGED, UNCALCULATED};

const SHOWN_CHARACTERS_MAX: usize = 60;

/// An error in a file, and how to fix it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Problem {
    /// With the row, the column and the value, where there is one.
    pub what: String,
    /// An instruction for the file's author.
    pub remedy: String,
}

impl Problem {
    /// A problem of the whole file or of a row; [`Cell::problem`] is for a value.
    pub fn new(what: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            remedy: remedy.into(),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.what, self.remedy)
    }
}

impl std::error::Error for Problem {}

impl From<io::Error> for Problem {
    fn from(error: io::Error) -> Self {
        Self::new(error.to_string(), "check that it is a readable file")
    }
}

/// A value and its position.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Cell<'a> {
    /// Counted from one.
    pub row: usize,
    /// The column's name.
    pub column: &'a str,
    /// From [`text::cell`](crate::text::cell).
    pub text: &'a str,
}

impl<'a> Cell<'a> {
    /// The value `text` in this row and column.
    pub fn new(row: usize, column: &'a str, text: &'a str) -> Self {
        Self { row, column, text }
    }

    /// Reads an ISO 4217 code in any case.
    pub fn currency(&self) -> Result<Currency, Problem> {
        Currency::parse(&self.text.trim_end_matches('.').to_ascii_uppercase())
            .map_err(|_| self.problem("is not a currency", "write its ISO 4217 code, such as EUR"))
    }

    /// Fails if the cell has no value of its own: a formula that has failed or was never calculated, or a cell that is
    /// merged with the one above. Call it for free text, which nothing else would refuse.
    pub fn check(&self) -> Result<(), Problem> {
        unusable::why(self.text).map_or(Ok(()), |(what, remedy)| Err(self.problem(what, remedy)))
    }

    /// Whether the cell only continues the one above, as in a title that is two rows high.
    pub fn is_merged(&self) -> bool {
        self.text == MERGED
    }

    /// `what` continues a sentence that begins with the value.
    pub fn problem(&self, what: &str, remedy: &str) -> Problem {
        let (row, column) = (self.row, self.column);
        // The person has never seen these two texts.
        let own = unusable::why(self.text).filter(|_| matches!(self.text, MERGED | UNCALCULATED));
        let value = own.map_or_else(|| self.quoted(), |_| "the cell".to_owned());
        let (what, remedy) = own.unwrap_or((what, remedy));
        Problem::new(
            format!("row {row}, column {column}: {value} {what}"),
            remedy,
        )
    }

    pub(crate) fn quoted(&self) -> String {
        let shown: String = self.text.chars().take(SHOWN_CHARACTERS_MAX).collect();
        let more = if shown.len() < self.text.len() {
            "…"
        } else {
            ""
        };
        format!("{shown:?}{more}")
    }
}
