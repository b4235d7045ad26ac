//! A request with invalid fields is rejected with all of them in one status.

use tercet_grpc_status::{FieldViolations, Reason};
use tonic::Status;

use crate::ERRORS;

const INVALID_REQUEST: Reason = Reason::new("INVALID_REQUEST");

/// Returns the parsed request, or a status with all `violations`.
pub fn complete<T>(parsed: Option<T>, violations: FieldViolations) -> Result<T, Status> {
    match parsed {
        Some(parsed) if violations.is_empty() => Ok(parsed),
        _ => Err(bad_request(violations)),
    }
}

/// Returns one status for all invalid fields.
pub fn bad_request(violations: FieldViolations) -> Status {
    violations.into_problem(ERRORS, INVALID_REQUEST).into()
}
