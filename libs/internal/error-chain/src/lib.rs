#![doc = include_str!("../README.md")]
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
