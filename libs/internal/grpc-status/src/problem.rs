use std::collections::HashMap;
use std::time::Duration;

use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::{ErrorDomain, Reason};

/// A status travels in headers. nginx has 4 kB for all headers of a response, and turns a larger one into a 502.
const HEADER_BYTES_MAX: usize = 3_800;
/// In a status that is too large, the message and each value is cut to this size.
const TEXT_BYTES_MAX: usize = 200;

/// An error for the caller. It must not contain internal information.
#[derive(Debug, Clone)]
#[must_use]
pub struct Problem {
    domain: ErrorDomain,
    code: Code,
    reason: Reason,
    message: String,
    metadata: HashMap<String, String>,
    details: ErrorDetails,
}

impl Problem {
    /// An error with the details that are always required.
    pub fn new(
        domain: ErrorDomain,
        code: Code,
        reason: Reason,
        message: impl Into<String>,
    ) -> Self {
        let mut details = ErrorDetails::new();
        if let Some(page) = domain.help_page(reason) {
            details.add_help_link(format!("What {reason} means and what to do"), page);
        }
        Self {
            domain,
            code,
            reason,
            message: message.into(),
            metadata: HashMap::new(),
            details,
        }
    }

    /// Adds metadata. AIP-193 requires every variable part of the message here, too.
    pub fn with(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.metadata.insert(key.into(), value.into());
        self
    }

    /// Adds an invalid field of the request.
    pub fn bad_field(mut self, field: impl Into<String>, description: impl Into<String>) -> Self {
        self.details.add_bad_request_violation(field, description);
        self
    }

    /// Sets the resource that the error concerns: `("Order", "0198…")`.
    pub fn resource(mut self, kind: impl Into<String>, name: impl Into<String>) -> Self {
        self.details.set_resource_info(kind, name, "", "");
        self
    }

    /// Adds a failed precondition: `("STATE", "orders/0198…", "the order is CONFIRMED")`.
    pub fn precondition(
        mut self,
        kind: impl Into<String>,
        subject: impl Into<String>,
        description: impl Into<String>,
    ) -> Self {
        self.details
            .add_precondition_failure_violation(kind, subject, description);
        self
    }

    /// Sets how long to wait before a retry.
    pub fn retry_after(mut self, delay: Duration) -> Self {
        self.details.set_retry_info(Some(delay));
        self
    }

    /// Adds a link to a help page, besides the domain's page for the reason.
    pub fn help(mut self, description: impl Into<String>, url: impl Into<String>) -> Self {
        self.details.add_help_link(description, url);
        self
    }

    /// The reason.
    pub fn reason(&self) -> Reason {
        self.reason
    }

    /// Returns the status, which fits a proxy's 4 kB for headers. A larger one first loses the descriptions of its
    /// invalid fields, then the ends of long texts, and then its last fields and preconditions.
    pub fn into_status(mut self) -> Status {
        loop {
            let (mut details, metadata) = (self.details.clone(), self.metadata.clone());
            details.set_error_info(self.reason.as_str(), self.domain.name(), metadata);
            let status = Status::with_error_details(self.code, &self.message, details);
            if header_bytes(&status) <= HEADER_BYTES_MAX || !self.shrink() {
                return status;
            }
        }
    }

    /// Leaves something out, and returns whether there was anything.
    fn shrink(&mut self) -> bool {
        let details = &mut self.details;
        let mut fields =
            (details.bad_request()).map_or_else(Vec::new, |bad| bad.field_violations.clone());
        let mut preconditions = (details.precondition_failure())
            .map_or_else(Vec::new, |failure| failure.violations.clone());
        let mut resource = details.resource_info().cloned();

        let described = fields
            .iter()
            .filter(|field| !field.description.is_empty())
            .count();
        let has_shrunk = if described > 1 {
            let later = fields
                .iter_mut()
                .filter(|field| !field.description.is_empty());
            later
                .skip(described / 2)
                .for_each(|field| field.description.clear());
            true
        } else {
            let texts = (fields
                .iter_mut()
                .flat_map(|field| [&mut field.field, &mut field.description]))
            .chain(
                preconditions
                    .iter_mut()
                    .flat_map(|failed| [&mut failed.subject, &mut failed.description]),
            )
            .chain(
                resource
                    .iter_mut()
                    .map(|resource| &mut resource.resource_name),
            )
            .chain(self.metadata.values_mut())
            .chain([&mut self.message]);
            texts.map(cut).filter(|was_cut| *was_cut).count() > 0
                || drop_last(&mut fields)
                || drop_last(&mut preconditions)
        };
        if !fields.is_empty() {
            details.set_bad_request(fields);
        }
        if !preconditions.is_empty() {
            details.set_precondition_failure(preconditions);
        }
        if let Some(resource) = resource {
            details.set_resource_info(resource.resource_type, resource.resource_name, "", "");
        }
        has_shrunk
    }
}

/// The message is percent-encoded, and the details, which have it again, are in base64.
fn header_bytes(status: &Status) -> usize {
    let encoded = |byte: u8| if byte.is_ascii_alphanumeric() { 1 } else { 3 };
    status.message().bytes().map(encoded).sum::<usize>() + status.details().len().div_ceil(3) * 4
}

/// Returns whether the text was too long.
fn cut(text: &mut String) -> bool {
    let is_long = text.len() > TEXT_BYTES_MAX;
    if is_long {
        text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX - 3));
        text.push_str("...");
    }
    is_long
}

/// Removes the last eighth of a list, but never its first item. Returns whether it has removed any.
fn drop_last<T>(list: &mut Vec<T>) -> bool {
    let before = list.len();
    list.truncate((before * 7 / 8).max(1));
    list.len() < before
}

impl From<Problem> for Status {
    fn from(problem: Problem) -> Self {
        problem.into_status()
    }
}
