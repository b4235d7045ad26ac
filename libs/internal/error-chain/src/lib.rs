//! An error and all its causes in one line, for logs and health checks.
//!
//! `Display` of a well-made error does not repeat its `source()`, so a log line with only the outermost error lacks the
//! cause.
//!
//! ```rust
//! use std::{error::Error, fmt, io};
//!
//! use tercet_error_chain::chain;
//!
//! #[derive(Debug)]
//! struct CannotSave(io::Error);
//!
//! impl fmt::Display for CannotSave {
//!     fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
//!         f.write_str("cannot save the order")
//!     }
//! }
//!
//! impl Error for CannotSave {
//!     fn source(&self) -> Option<&(dyn Error + 'static)> {
//!         Some(&self.0)
//!     }
//! }
//!
//! let error = CannotSave(io::Error::other("disk full"));
//! assert_eq!(chain(&error), "cannot save the order: disk full");
//! ```
//!
//! A cause whose text the previous error already ends with is not repeated. `redact` makes such a text safe to store
//! and to show: one short line, without passwords and keys. There are no dependencies.

#![warn(missing_docs)]

mod redact;

use std::{error::Error, iter::successors};

pub use redact::redact;

/// `error` and all its causes, separated by colons.
pub fn chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    for cause in successors(error.source(), |cause| (**cause).source()) {
        let cause = cause.to_string();
        if !text.ends_with(&cause) {
            text.push_str(": ");
            text.push_str(&cause);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Failure(&'static str, Option<Box<Failure>>);

    impl std::fmt::Display for Failure {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str(self.0)
        }
    }

    impl Error for Failure {
        fn source(&self) -> Option<&(dyn Error + 'static)> {
            self.1.as_deref().map(|cause| cause as _)
        }
    }

    fn failure(texts: &[&'static str]) -> Failure {
        let (first, causes) = texts.split_first().unwrap();
        let cause = (!causes.is_empty()).then(|| Box::new(failure(causes)));
        Failure(first, cause)
    }

    #[test]
    fn every_cause_is_named_once() {
        assert_eq!(chain(&failure(&["a"])), "a");
        assert_eq!(chain(&failure(&["a", "b", "c"])), "a: b: c");
        assert_eq!(chain(&failure(&["a: b", "b", "c"])), "a: b: c");
    }
}
