//! The types of aggregates that a fork has added to a service.
//!
//! The tools know one type for each service. They cannot find the rows of another, so its events would look like losses.

use std::collections::BTreeSet;

use serde::Serialize;
use tercet_client::service::Service;

use crate::models;

/// The types whose events were left out, each as `SERVICE/TYPE`.
#[derive(Debug, Clone, Default, Serialize)]
pub struct UncheckedTypes(pub(super) BTreeSet<String>);

impl UncheckedTypes {
    /// Returns whether events of this type can be checked, and otherwise adds it. A record may name no type.
    pub fn admit(&mut self, service: Service, aggregate_type: Option<&str>) -> bool {
        let known = models::model(service).aggregate_type;
        let Some(other) = aggregate_type.filter(|name| *name != known) else {
            return true;
        };
        self.0.insert(format!("{service}/{}", other.escape_debug()));
        false
    }

    /// Returns the line that names them, if there are any.
    pub fn note(&self) -> Option<String> {
        let names: Vec<&str> = self.0.iter().map(String::as_str).collect();
        let note = format!("unchecked types of aggregates: {}", names.join(", "));
        (!names.is_empty()).then_some(note)
    }
}
