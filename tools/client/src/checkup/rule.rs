//! The result of one rule.

use crate::screen::TextStyle;
use serde::Serialize;

/// An expected value, and the one that was found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Check {
    pub what: &'static str,
    pub expected: String,
    pub found: String,
    pub holds: bool,
}

impl Check {
    /// Holds if both are the same.
    pub fn equal(
        what: &'static str,
        expected: impl Into<String>,
        found: impl Into<String>,
    ) -> Self {
        let (expected, found) = (expected.into(), found.into());
        Self {
            what,
            holds: expected == found,
            expected,
            found,
        }
    }

    /// Holds if one of `expected` was found.
    pub fn one_of(what: &'static str, expected: &[&str], found: impl Into<String>) -> Self {
        let found = found.into();
        Self {
            what,
            holds: expected.contains(&found.as_str()),
            expected: expected.join(" or "),
            found,
        }
    }

    /// The difference, in one sentence.
    pub fn sentence(&self) -> String {
        let (what, expected) = (self.what, &self.expected);
        format!("{what}: expected {expected}, found {}", self.found)
    }

    /// A line for people.
    pub fn draw(&self, style: TextStyle) -> String {
        let what = format!("{:<12}", self.what);
        if self.holds {
            format!("{} {} {}", style.good("✓"), style.dim(&what), self.found)
        } else {
            let (expected, found) = (&self.expected, style.bad(&self.found));
            format!(
                "{} {what} expected {expected}, found {found}",
                style.bad("✗")
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_shows_what_was_expected_only_if_it_fails() {
        let good = Check::one_of("payment", &["VOIDED", "REFUNDED"], "VOIDED");
        assert_eq!(good.draw(TextStyle::PLAIN), "✓ payment      VOIDED");
        let bad = Check::one_of("payment", &["VOIDED", "REFUNDED"], "CHARGED");
        assert_eq!(
            bad.draw(TextStyle::PLAIN),
            "✗ payment      expected VOIDED or REFUNDED, found CHARGED"
        );
        assert!(!Check::equal("order", "CONFIRMED", "PENDING").holds);
    }
}
