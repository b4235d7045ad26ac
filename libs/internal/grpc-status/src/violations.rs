use std::fmt;

use tonic::Code;

use crate::{ErrorDomain, Problem, Reason};

/// The number of fields in the message text.
const MESSAGE_FIELDS_MAX: usize = 5;

/// One invalid field of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// Its path: `lines[0].quantity`.
    pub field: String,
    /// The rule that it violates.
    pub description: String,
}

/// Collects all invalid fields of a request, so that they are reported together.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FieldViolations(Vec<Violation>);

impl FieldViolations {
    /// Adds `field` unless `is_valid`; returns `is_valid`.
    pub fn check(
        &mut self,
        is_valid: bool,
        field: impl Into<String>,
        description: impl Into<String>,
    ) -> bool {
        if !is_valid {
            self.add(field, description);
        }
        is_valid
    }

    /// Adds `field`.
    pub fn add(&mut self, field: impl Into<String>, description: impl Into<String>) {
        self.0.push(Violation {
            field: field.into(),
            description: description.into(),
        });
    }

    /// Returns the parsed value, or adds its error for `field` and returns `None`.
    pub fn take<T, E: fmt::Display>(
        &mut self,
        field: impl Into<String>,
        parsed: Result<T, E>,
    ) -> Option<T> {
        parsed
            .map_err(|error| self.add(field, error.to_string()))
            .ok()
    }

    /// No violation was added.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The violations, in the order in which they were added.
    pub fn iter(&self) -> impl Iterator<Item = &Violation> {
        self.0.iter()
    }

    /// `Err(self)` if there is any violation.
    pub fn into_result(self) -> Result<(), Self> {
        if self.is_empty() { Ok(()) } else { Err(self) }
    }

    /// `InvalidArgument` with a `BadRequest` that lists the fields, [as many as fit](Problem::into_status).
    pub fn into_problem(self, domain: ErrorDomain, reason: Reason) -> Problem {
        let problem = Problem::new(domain, Code::InvalidArgument, reason, self.to_string());
        self.0.into_iter().fold(problem, |problem, violation| {
            problem.bad_field(violation.field, violation.description)
        })
    }
}

impl fmt::Display for FieldViolations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, violation) in self.0.iter().take(MESSAGE_FIELDS_MAX).enumerate() {
            let separator = if index == 0 { "" } else { "; " };
            write!(
                f,
                "{separator}{}: {}",
                violation.field, violation.description
            )?;
        }
        match self.0.len().saturating_sub(MESSAGE_FIELDS_MAX) {
            0 => Ok(()),
            more => write!(f, "; and {more} more"),
        }
    }
}

impl std::error::Error for FieldViolations {}
