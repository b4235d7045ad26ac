use std::collections::{BTreeMap, HashMap};
use std::time::Duration;
use std::{error::Error, iter::successors};

use tonic::{Code, Status};
use tonic_types::StatusExt;

use crate::{Violation, is_transient};

/// An error with its details. Missing or malformed details are left out: a proxy may have sent the error.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decoded {
    /// The gRPC code.
    pub code: Code,
    /// Human-readable text.
    pub message: String,
    /// `ErrorInfo.reason`; empty if the error carries none.
    pub reason: String,
    /// `ErrorInfo.domain`; empty if the error carries none.
    pub domain: String,
    /// `ErrorInfo.metadata`.
    pub metadata: BTreeMap<String, String>,
    /// How long to wait before a retry.
    pub retry_after: Option<Duration>,
    /// All invalid fields.
    pub violations: Vec<Violation>,
    /// The resource that the error concerns.
    pub resource: Option<Resource>,
    /// The preconditions that failed.
    pub preconditions: Vec<Precondition>,
    /// URLs of help pages.
    pub help: Vec<String>,
}

/// The resource that an error concerns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resource {
    /// Its kind: `Order`.
    pub kind: String,
    /// Its name or id.
    pub name: String,
}

/// A failed precondition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Precondition {
    /// Its type, for programs: `STATE`.
    pub kind: String,
    /// The resource it concerns.
    pub subject: String,
    /// Human-readable text.
    pub description: String,
}

impl Decoded {
    /// The same call may succeed later, unchanged.
    pub fn is_transient(&self) -> bool {
        is_transient(self.code)
    }
}

/// Reads every detail this crate writes.
pub fn decode(status: &Status) -> Decoded {
    let details = status.get_error_details();
    let info = details
        .error_info()
        .cloned()
        .unwrap_or_else(|| tonic_types::ErrorInfo::new("", "", HashMap::new()));
    Decoded {
        code: status.code(),
        message: status.message().to_owned(),
        reason: info.reason,
        domain: info.domain,
        metadata: info.metadata.into_iter().collect(),
        retry_after: details.retry_info().and_then(|retry| retry.retry_delay),
        violations: details.bad_request().map_or_else(Vec::new, |bad| {
            let violation = |found: &tonic_types::FieldViolation| Violation {
                field: found.field.clone(),
                description: found.description.clone(),
            };
            bad.field_violations.iter().map(violation).collect()
        }),
        resource: details.resource_info().map(|resource| Resource {
            kind: resource.resource_type.clone(),
            name: resource.resource_name.clone(),
        }),
        preconditions: details
            .precondition_failure()
            .map_or_else(Vec::new, |failure| {
                let precondition = |found: &tonic_types::PreconditionViolation| Precondition {
                    kind: found.r#type.clone(),
                    subject: found.subject.clone(),
                    description: found.description.clone(),
                };
                failure.violations.iter().map(precondition).collect()
            }),
        help: details.help().map_or_else(Vec::new, |help| {
            help.links.iter().map(|link| link.url.clone()).collect()
        }),
    }
}

/// Returns the errors of the transport that have led to a status, from the outermost on.
pub fn causes(status: &Status) -> impl Iterator<Item = &(dyn Error + 'static)> {
    successors(status.source(), |error| (**error).source())
}
