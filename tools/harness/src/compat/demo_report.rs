//! The demo's report as it was released, with the released view of an order.

#![allow(
    missing_docs,
    reason = "the types of `demo::report` explain each field"
)]

use serde::Serialize;
use tercet_client::{screen::TextStyle, timeline::Timeline, view::OrderView};
use tercet_inspect::audit;

use crate::demo::{Addresses, Check, report};

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ScenarioReport {
    pub number: usize,
    pub name: &'static str,
    pub title: &'static str,
    pub story: &'static str,
    pub ok: bool,
    pub order: Option<OrderView>,
    pub checks: Vec<Check>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    pub timeline: Timeline,
    pub milliseconds: u128,
}

impl From<ScenarioReport> for report::ScenarioReport {
    fn from(released: ScenarioReport) -> Self {
        Self {
            number: released.number,
            name: released.name,
            title: released.title,
            story: released.story,
            ok: released.ok,
            order: released.order.map(Into::into),
            checks: released.checks,
            error: released.error,
            timeline: released.timeline,
            milliseconds: released.milliseconds,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    pub ok: bool,
    pub scenarios: Vec<ScenarioReport>,
    pub audit: Option<audit::Report>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit_error: Option<String>,
    pub stack: Addresses,
}

impl From<Report> for report::Report {
    fn from(released: Report) -> Self {
        Self {
            ok: released.ok,
            scenarios: released.scenarios.into_iter().map(Into::into).collect(),
            audit: released.audit,
            audit_error: released.audit_error,
            stack: released.stack,
        }
    }
}

impl Report {
    pub fn draw(&self, style: TextStyle) -> String {
        report::Report::from(self.clone()).draw(style)
    }

    pub fn faults(&self) -> Vec<(String, String)> {
        report::Report::from(self.clone()).faults()
    }
}
