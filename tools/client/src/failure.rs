//! Why a command failed: what, where, and what to do next. Each kind has its exit code.

use std::fmt::{self, Write as _};

use serde::Serialize;
use serde_json::json;
use tercet_spreadsheet::Problem;

use crate::screen::TextStyle;

/// The exit codes. They are part of the interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[repr(u8)]
pub enum Exit {
    /// An error, or a check that found a violation.
    Failed = 1,
    /// The command line is wrong.
    Usage = 2,
    NotFound = 3,
    /// A service rejected the call.
    Refused = 4,
    /// A service did not answer.
    Unreachable = 5,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub exit: Exit,
    /// One sentence.
    pub what: String,
    /// Its parts, for example each wrong field and what is wrong with it.
    pub details: Vec<(String, String)>,
    /// The service and its answer.
    pub endpoint: Option<String>,
    /// The next steps, the most likely first.
    pub advice: Vec<String>,
}

impl Failure {
    pub fn new(exit: Exit, what: impl Into<String>) -> Self {
        Self {
            exit,
            what: what.into(),
            details: Vec::new(),
            endpoint: None,
            advice: Vec::new(),
        }
    }

    /// A mistake on the command line that clap cannot see.
    pub fn usage(what: impl Into<String>) -> Self {
        Self::new(Exit::Usage, what)
    }

    /// A server did not answer.
    pub fn unreachable(error: anyhow::Error) -> Self {
        Self {
            exit: Exit::Unreachable,
            ..error.into()
        }
    }

    /// A file that cannot be read, with the remedy if it is a [`Problem`].
    pub fn unreadable(file: impl fmt::Display, error: anyhow::Error) -> Self {
        match error.downcast::<Problem>() {
            Ok(Problem { what, remedy, .. }) => {
                Self::new(Exit::Failed, format!("cannot read {file}: {what}")).advise(remedy)
            }
            Err(error) => error.context(format!("cannot read {file}")).into(),
        }
    }

    /// Adds what to do next.
    #[must_use]
    pub fn advise(mut self, advice: impl Into<String>) -> Self {
        self.advice.push(advice.into());
        self
    }

    /// Whether the failed call may have taken effect. A connection that breaks during a call gives UNKNOWN or
    /// INTERNAL, so only a refusal is certain.
    pub fn is_outcome_unknown(&self) -> bool {
        matches!(self.exit, Exit::Unreachable | Exit::Failed)
            && !self.has_reason("RECOVERY_PENDING")
    }

    /// Of a call with an unknown outcome: how to repeat it without a second effect.
    #[must_use]
    pub fn advise_retry(mut self, option: &str) -> Self {
        if self.is_outcome_unknown() {
            let advice = format!("it may have taken effect: retry only with {option}");
            self.advice.insert(0, advice);
        }
        self
    }

    /// Whether a service answered with this `ErrorInfo.reason`.
    pub fn has_reason(&self, reason: &str) -> bool {
        let answer = self
            .endpoint
            .as_deref()
            .and_then(|it| it.rsplit(' ').next());
        answer == Some(reason)
    }

    /// For people.
    pub fn draw(&self, style: TextStyle) -> String {
        let mut text = format!("{} {}", style.bad("error:"), self.what);
        let names = self.details.iter().map(|(name, _)| name.chars().count());
        let width = names.max().unwrap_or_default();
        for (name, why) in &self.details {
            let _ = write!(text, "\n       {name:width$}  {why}");
        }
        if let Some(endpoint) = &self.endpoint {
            let _ = write!(text, "\n{} {endpoint}", style.dim("where:"));
        }
        for advice in &self.advice {
            let _ = write!(text, "\n {} {advice}", style.dim("next:"));
        }
        text
    }

    /// For programs.
    pub fn to_json(&self) -> serde_json::Value {
        let details = self.details.iter();
        let details = details.map(|(name, why)| json!({ "name": name, "description": why }));
        json!({ "error": {
            "kind": self.exit,
            "message": self.what,
            "details": details.collect::<Vec<_>>(),
            "where": self.endpoint,
            "advice": self.advice,
        }})
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        let mut causes: Vec<String> = error.chain().map(ToString::to_string).collect();
        // Some errors repeat their cause.
        causes.dedup_by(|cause, error| error.contains(cause.as_str()));
        let mut causes = causes.into_iter();
        let mut failure = Self::new(Exit::Failed, causes.next().unwrap_or_default());
        failure.details = causes.map(|cause| ("because".to_owned(), cause)).collect();
        failure
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_says_what_where_and_what_to_do() {
        let mut failure = Failure::new(Exit::Refused, "the basket cannot be ordered")
            .advise("correct the fields and send again");
        failure.endpoint = Some("order-service, PlaceOrder".into());
        failure.details = vec![
            ("currency".into(), "must be EUR".into()),
            ("lines[0].quantity".into(), "must be 1 or more".into()),
        ];
        assert_eq!(
            failure.draw(TextStyle::PLAIN),
            "error: the basket cannot be ordered\n       \
             currency           must be EUR\n       \
             lines[0].quantity  must be 1 or more\n\
             where: order-service, PlaceOrder\n \
             next: correct the fields and send again"
        );
    }

    #[test]
    fn programs_get_the_same_as_json() {
        let failure = Failure::new(Exit::NotFound, "no such order").advise("tercet order list");
        assert_eq!(failure.to_json()["error"]["kind"], "NOT_FOUND");
        assert_eq!(failure.to_json()["error"]["advice"][0], "tercet order list");
    }

    #[test]
    fn chain_of_causes_is_kept_without_repetition() {
        let error = anyhow::anyhow!("connection refused")
            .context("no answer: connection refused")
            .context("cannot open the order database");
        let failure = Failure::from(error);
        assert_eq!(failure.what, "cannot open the order database");
        let because = ("because".into(), "no answer: connection refused".into());
        assert_eq!(failure.details, [because]);
    }
}
