//! Something that does not add up.

use std::{collections::BTreeMap, fmt::Display};

use serde::Serialize;

/// The kind of id in a finding about another installation's events. Nothing is lost then, so it has its own remedy.
pub(super) const INSTALLATION: &str = "installation";

/// Something that does not add up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The ids that it is about, by kind: `order`, `saga`, `payment`, `sku` …
    pub ids: BTreeMap<&'static str, String>,
    /// One sentence.
    pub sentence: String,
}

impl Finding {
    pub fn about(kind: &'static str, id: impl Display, sentence: impl Into<String>) -> Self {
        Self {
            ids: BTreeMap::from([(kind, id.to_string())]),
            sentence: sentence.into(),
        }
    }

    /// Adds another id that helps to look it up.
    #[must_use]
    pub fn with(mut self, kind: &'static str, id: impl Display) -> Self {
        self.ids.insert(kind, id.to_string());
        self
    }

    /// `order 0192…, payment 0192…`.
    pub(crate) fn id_list(&self) -> String {
        let ids = self.ids.iter().map(|(kind, id)| format!("{kind} {id}"));
        ids.collect::<Vec<_>>().join(", ")
    }
}
