//! The audit's results.

use std::{fmt::Write as _, time::Duration};

use serde::{Serialize, Serializer};
use tercet_client::{
    screen::{TextStyle, hanging},
    textfile,
};

use crate::audit::{Evidence, Finding, invariants};

/// Findings shown of one invariant; the JSON output has more.
const SHOWN_MAX: usize = 10;

/// The result for one invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    pub invariant: &'static str,
    /// The guarantee, in one sentence.
    pub promise: &'static str,
    /// Where it is broken.
    pub findings: Vec<Finding>,
    /// Why it could not be judged.
    pub skipped: Option<String>,
}

impl Verdict {
    /// What to do about one of its findings.
    pub fn remedy(&self, finding: &Finding) -> String {
        let invariant = invariants::ALL.iter().find(|it| it.name == self.invariant);
        invariant.map(|it| it.remedy(finding)).unwrap_or_default()
    }
}

/// Its fields, and a `remedy` in each finding.
impl Serialize for Verdict {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct WithRemedy<'a> {
            #[serde(flatten)]
            finding: &'a Finding,
            remedy: String,
        }
        #[derive(Serialize)]
        struct Fields<'a> {
            invariant: &'a str,
            promise: &'a str,
            findings: Vec<WithRemedy<'a>>,
            #[serde(skip_serializing_if = "Option::is_none")]
            skipped: Option<&'a str>,
        }
        let with_remedy = |finding| WithRemedy {
            finding,
            remedy: self.remedy(finding),
        };
        let fields = Fields {
            invariant: self.invariant,
            promise: self.promise,
            findings: self.findings.iter().map(with_remedy).collect(),
            skipped: self.skipped.as_deref(),
        };
        fields.serialize(serializer)
    }
}

/// How much was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Scope {
    pub orders: usize,
    /// Orders whose saga has not finished.
    pub in_flight: usize,
    pub payments: usize,
    pub reservations: usize,
    /// In all outboxes.
    pub events: usize,
    /// Rows that changed less than so long ago are not judged.
    pub settle_seconds: u64,
}

impl Scope {
    pub(super) fn add(&mut self, page: &Evidence) {
        self.orders += page.orders.len();
        self.in_flight += page.sagas.values().filter(|it| it.is_live()).count();
        self.payments += page.payments.len();
        self.reservations += page.reservations.len();
        self.events += page
            .outboxes
            .iter()
            .map(|it| it.events.len())
            .sum::<usize>();
    }
}

/// The number of findings of each invariant, for Prometheus.
pub(super) fn violations(
    counts: impl Iterator<Item = (&'static str, usize)>,
) -> anyhow::Result<String> {
    let help = "Findings of the last audit, by invariant";
    textfile::gauge("tercet_audit_violations", help, "invariant", counts)
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Whether every invariant that was judged holds.
    pub clean: bool,
    pub scope: Scope,
    /// One for each invariant.
    pub verdicts: Vec<Verdict>,
}

impl Report {
    pub(super) fn new(evidence: &Evidence, settle: Duration, verdicts: Vec<Verdict>) -> Self {
        let mut scope = Scope {
            orders: 0,
            in_flight: 0,
            payments: 0,
            reservations: 0,
            events: 0,
            settle_seconds: settle.as_secs(),
        };
        scope.add(evidence);
        Self {
            clean: verdicts.iter().all(|verdict| verdict.findings.is_empty()),
            scope,
            verdicts,
        }
    }

    /// All findings with the name of the broken invariant.
    pub fn findings(&self) -> impl Iterator<Item = (&'static str, &Finding)> {
        self.verdicts
            .iter()
            .flat_map(|verdict| verdict.findings.iter().map(|f| (verdict.invariant, f)))
    }

    /// For Prometheus: each invariant that could be judged.
    pub fn metrics(&self) -> anyhow::Result<String> {
        let judged = self.verdicts.iter().filter(|it| it.skipped.is_none());
        violations(judged.map(|verdict| (verdict.invariant, verdict.findings.len())))
    }

    pub fn draw(&self, style: TextStyle) -> String {
        format!("{}\n{}", self.draw_verdicts(style), self.summary(style))
    }

    pub(super) fn draw_verdicts(&self, style: TextStyle) -> String {
        let mut text = String::new();
        for verdict in &self.verdicts {
            let symbol = match (&verdict.skipped, verdict.findings.is_empty()) {
                (Some(_), true) => style.dim("–"),
                (None, true) => style.good("✓"),
                (_, false) => style.bad("✗"),
            };
            let name = format!("{:<30}", verdict.invariant);
            let said = verdict.skipped.as_ref().map_or_else(
                || verdict.promise.to_owned(),
                |why| format!("skipped: {why}"),
            );
            let said = hanging(&said, 2 + 30 + 1, style);
            let _ = writeln!(text, "{symbol} {name} {}", style.dim(&said));
            for finding in verdict.findings.iter().take(SHOWN_MAX) {
                let _ = writeln!(text, "    {}", style.bad(&finding.sentence));
                let _ = writeln!(text, "    {}", style.dim(&finding.id_list()));
                let remedy = hanging(&verdict.remedy(finding), 4 + 6, style);
                let _ = writeln!(text, "    {} {remedy}", style.dim("next:"));
            }
            let hidden = verdict.findings.len().saturating_sub(SHOWN_MAX);
            if hidden > 0 {
                let _ = writeln!(text, "    and {hidden} more: --output json shows all");
            }
        }
        text
    }

    /// The last line.
    pub fn summary(&self, style: TextStyle) -> String {
        let it = &self.scope;
        let seen = format!(
            "{} orders ({} in flight), {} payments, {} reservations, {} events",
            it.orders, it.in_flight, it.payments, it.reservations, it.events
        );
        let broken = self.findings().count();
        if self.clean {
            format!("{} over {seen}", style.good("everything adds up"))
        } else if broken == 0 {
            format!("{}; no findings over {seen}", style.bad("incomplete"))
        } else {
            let noun = if broken == 1 { "finding" } else { "findings" };
            format!("{} over {seen}", style.bad(&format!("{broken} {noun}")))
        }
    }
}
