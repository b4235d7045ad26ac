//! A service's overview, and the audit log.

use std::{collections::BTreeMap, time::Duration};

use serde::Serialize;
use tercet_contracts::admin::v1 as pb;

use super::{action_name, clock, declare::view, span, timestamp};
use crate::{
    screen::{Record, Tone},
    service::Service,
};

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct OverviewView {
    pub service: Service,
    /// The checks of `/readyz` that fail, as `name: reason`.
    pub failed_checks: Vec<String>,
    /// By name. A figure is missing if there is nothing to measure.
    pub figures: BTreeMap<String, f64>,
}

impl OverviewView {
    pub fn new(service: Service, overview: pb::GetOverviewResponse) -> Self {
        Self {
            service,
            failed_checks: overview.failed_checks,
            figures: overview.figures.into_iter().collect(),
        }
    }

    /// What waits for `tercet recover`, in sentences. Empty if nothing does.
    pub fn restore_notices(&self) -> Vec<String> {
        let mut notices = Vec::new();
        if self.figures.contains_key("is_restored") {
            notices.push(format!("The {} database was restored.", self.service));
        }
        for (name, what) in [("paused_orders", "Orders"), ("paused_skus", "SKUs")] {
            if let Some(count) = self.figures.get(name) {
                notices.push(format!("{what} paused after a restore: {count:.0}."));
            }
        }
        notices
    }
}

/// A figure of the overview, in the unit that its name ends with.
pub fn figure(name: &str, value: f64) -> String {
    if name.ends_with("_per_second") {
        format!("{value:.2}")
    } else if !name.ends_with("_seconds") {
        format!("{value:.0}")
    } else if value < 1.0 {
        format!("{:.0} ms", value.max(0.0) * 1_000.0)
    } else {
        span(Duration::try_from_secs_f64(value).unwrap_or_default())
    }
}

impl Record for OverviewView {
    const HEADINGS: &'static [&'static str] = &["SERVICE", "FIGURES", "HEALTH"];
    const EMPTY: &'static str = "no service answers";

    fn cells(&self) -> Vec<(String, Tone)> {
        let figures = self.figures.iter().map(|(name, value)| {
            let label = name.trim_end_matches("_seconds").replace('_', " ");
            format!("{label}: {}", figure(name, *value))
        });
        let mut warnings = self.restore_notices();
        if !warnings.is_empty() {
            warnings.push("Run tercet recover.".to_owned());
        }
        warnings.extend_from_slice(&self.failed_checks);
        let health = if warnings.is_empty() {
            ("up".to_owned(), Tone::Good)
        } else {
            (warnings.join("\n"), Tone::Warn)
        };
        vec![
            (self.service.to_string(), Tone::Plain),
            (figures.collect::<Vec<_>>().join("\n"), Tone::Plain),
            health,
        ]
    }
}

view! {
    /// Something that an operator did.
    pub struct AuditEntryView from entry: pb::AuditEntry {
        time: Option<String> = timestamp(entry.time),
        /// Empty if the call named nobody.
        actor: String,
        /// `UPPER_SNAKE`.
        action: String,
        /// An id or a SKU.
        target: String,
        reason: String,
        detail: String,
    }
}

impl Record for AuditEntryView {
    const HEADINGS: &'static [&'static str] = &["TARGET", "TIME", "ACTOR", "ACTION", "REASON"];
    const EMPTY: &'static str = "no entries";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.target.clone(), Tone::Plain),
            (clock(self.time.as_deref()), Tone::Dim),
            (self.actor.clone(), Tone::Plain),
            (action_name(&self.action), Tone::Plain),
            (
                [&*self.reason, &self.detail].join("\n").trim().to_owned(),
                Tone::Plain,
            ),
        ]
    }
}
