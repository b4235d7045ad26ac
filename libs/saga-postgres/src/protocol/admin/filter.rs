//! An operator's filter: Protobuf → selection, and the same as text.

use std::time::Duration;

use tercet_grpc_status::FieldViolations;
use tercet_protocol::v1::{self as pb, saga};

use crate::admin::Selection;

const REMARK_CHARS_MAX: usize = 500;
/// Ten years.
const AGE_SECONDS_MAX: u64 = 3_650 * 24 * 60 * 60;

/// Parses the fields of a filter in an operator's request.
#[derive(Debug)]
pub struct FilterParser<'a> {
    violations: &'a mut FieldViolations,
    name: &'static str,
    conditions: Vec<String>,
}

impl<'a> FilterParser<'a> {
    /// Creates a parser for the request's filter `name`, which adds invalid fields to `violations`.
    pub fn new(violations: &'a mut FieldViolations, name: &'static str) -> Self {
        Self {
            violations,
            name,
            conditions: Vec::new(),
        }
    }

    /// Parses a filter of sagas. Returns the selection, and its description as [text](Self::into_text).
    pub fn sagas(mut self, filter: &pb::SagaFilter) -> (Selection, String) {
        let status = saga::Status::try_from(filter.status).map(|it| it.as_str_name());
        let direction = pb::Direction::try_from(filter.direction).map(|it| it.as_str_name());
        let mut selection = Selection {
            status: self.choice("status", status),
            stuck_only: filter.stuck_only,
            ..Selection::default()
        };
        self.conditions
            .extend(filter.stuck_only.then(|| "stuck".to_owned()));
        selection.stuck_reason = self.text("stuck_reason", &filter.stuck_reason);
        selection.waiting_reason = self.text("waiting_reason", &filter.waiting_reason);
        selection.kind = self.text("kind", &filter.kind);
        selection.step = self.text("step", &filter.step);
        selection.direction = self.choice("direction", direction);
        selection.older_than = self.age("older_than", filter.older_than);
        selection.newer_than = self.age("newer_than", filter.newer_than);
        (selection, self.into_text())
    }

    /// Returns the fields that were parsed, as text. The text is empty if no field is set.
    pub fn into_text(self) -> String {
        self.conditions.join(", ")
    }

    /// `value` is the name of an enum's value, with its prefix.
    fn choice<T: std::str::FromStr>(
        &mut self,
        field: &str,
        value: Result<&str, prost::UnknownEnumValue>,
    ) -> Option<T> {
        let (_, name) = self.take(field, value)?.split_once('_')?;
        let parsed = name.parse().ok()?; // UNSPECIFIED
        self.describe(field, name);
        Some(parsed)
    }

    /// Parses a field with a text. Returns `None` if it is empty or invalid.
    pub fn text(&mut self, field: &str, text: &str) -> Option<String> {
        if text.is_empty() {
            return None;
        }
        self.take(field, remark(text))?;
        self.describe(field, &format!("{text:?}"));
        Some(text.to_owned())
    }

    /// Parses a field with an age. Returns `None` if it is not set or invalid.
    pub fn age(&mut self, field: &str, age: Option<pbjson_types::Duration>) -> Option<Duration> {
        let age = age?;
        let seconds = u64::try_from(age.seconds).ok();
        let seconds = seconds.filter(|it| *it <= AGE_SECONDS_MAX && age.nanos == 0);
        let seconds = self.take(
            field,
            seconds.ok_or("must be whole seconds, from 0 to ten years"),
        )?;
        self.describe(field, &format!("{seconds} s"));
        Some(Duration::from_secs(seconds))
    }

    fn take<T>(&mut self, field: &str, parsed: Result<T, impl std::fmt::Display>) -> Option<T> {
        self.violations
            .take(format!("{}.{field}", self.name), parsed)
    }

    fn describe(&mut self, field: &str, value: &str) {
        self.conditions
            .push(format!("{} {value}", field.replace('_', " ")));
    }
}

/// An operator's text: a name, a reason, or something to look for.
pub(super) fn remark(text: &str) -> Result<String, String> {
    if text.trim().is_empty() {
        Err("must not be empty".to_owned())
    } else if text.chars().count() > REMARK_CHARS_MAX {
        Err(format!("must have at most {REMARK_CHARS_MAX} characters"))
    } else if text.chars().any(char::is_control) {
        Err("must not contain control characters".to_owned())
    } else {
        Ok(text.to_owned())
    }
}
