use tonic::Code;

/// Whether the same call may succeed later. It may also have succeeded already: retry it only if it is
/// idempotent.
///
/// `Unknown` is included because clients report it when a connection breaks during a call.
pub fn is_transient(code: Code) -> bool {
    matches!(
        code,
        Code::Unavailable
            | Code::DeadlineExceeded
            | Code::Cancelled
            | Code::ResourceExhausted
            | Code::Aborted
            | Code::Unknown
    )
}

#[cfg(test)]
mod tests {
    use super::{Code, is_transient};

    #[test]
    fn client_errors_are_not_transient() {
        for code in [
            Code::InvalidArgument,
            Code::NotFound,
            Code::FailedPrecondition,
            Code::PermissionDenied,
            Code::Unauthenticated,
            Code::Unimplemented,
            Code::Internal,
        ] {
            assert!(!is_transient(code), "{code:?}");
        }
        assert!(is_transient(Code::Unavailable));
    }
}
