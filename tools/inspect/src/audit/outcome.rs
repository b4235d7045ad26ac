//! The results of all pages together.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    time::Duration,
};

use serde::Serialize;
use tercet_client::{
    screen::TextStyle,
    textfile::{self, Gauge},
};
use tercet_money::Currency;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Evidence, Finding, LeftOut, Report, UncheckedTypes, former::FormerPrefix, gaps::Gaps,
    invariants,
};
use crate::models::Sales;

/// Of one invariant. A wrong key makes a finding of every order, and those must not fill the memory.
const LISTED_MAX: usize = 10_000;

/// An audit's report, and what it does not cover.
#[derive(Debug, Clone, Serialize)]
pub struct Outcome {
    /// Not clean if a source was left out.
    #[serde(flatten)]
    pub report: Report,
    pub left_out: Vec<LeftOut>,
    /// Only what has changed since then, or is unfinished, was checked.
    #[serde(with = "time::serde::rfc3339::option")]
    pub since: Option<OffsetDateTime>,
    /// The charges of other programs and installations at the card processor. They are not checked.
    pub other_charges: usize,
    /// The types of aggregates that the audit does not know.
    pub(super) unchecked_types: UncheckedTypes,
    /// The findings beyond those that the report lists.
    pub unlisted_findings: usize,
    /// The other values of `TOPIC_PREFIX` whose topics were read, because stored events name them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) former_prefixes: Vec<FormerPrefix>,
    #[serde(skip)]
    tallies: Vec<Tally>,
}

/// Of one invariant.
#[derive(Debug, Clone, Default)]
struct Tally {
    count: usize,
    /// An aggregate that two rows name is in two pages.
    listed: BTreeSet<(String, String)>,
    /// The earliest of the last changes of the orders and payments in its findings. The epoch if one has none.
    oldest: Option<OffsetDateTime>,
    /// Their totals, by currency.
    minor: BTreeMap<String, i64>,
}

impl Outcome {
    pub(super) fn new(empty: Report, since: Option<OffsetDateTime>) -> Self {
        Self {
            tallies: vec![Tally::default(); empty.verdicts.len()],
            report: empty,
            left_out: Vec::new(),
            since,
            other_charges: 0,
            unchecked_types: UncheckedTypes::default(),
            unlisted_findings: 0,
            former_prefixes: Vec::new(),
        }
    }

    /// Applies every invariant whose sources were read.
    pub(super) fn judge(&mut self, page: &Evidence, sales: &Sales, settle: Duration, gaps: &Gaps) {
        self.report.scope.add(page);
        let results = self.report.verdicts.iter_mut().zip(&mut self.tallies);
        for (invariant, (verdict, tally)) in invariants::ALL.iter().zip(results) {
            if invariant.needs.iter().any(|it| gaps.has(*it)) {
                continue;
            }
            for finding in (invariant.check)(page, sales, settle) {
                let finding = invariant.name_extra_charges(finding, sales);
                if tally.count >= LISTED_MAX {
                    self.unlisted_findings += 1;
                    tally.add(&finding, page);
                } else if (tally.listed).insert((finding.id_list(), finding.sentence.clone())) {
                    tally.add(&finding, page);
                    verdict.findings.push(finding);
                }
            }
        }
    }

    /// Adds findings that belong to no page.
    pub(super) fn add_findings(&mut self, invariant: &str, findings: Vec<Finding>) {
        let mut results = self.report.verdicts.iter_mut().zip(&mut self.tallies);
        if let Some((verdict, tally)) = results.find(|(it, _)| it.invariant == invariant) {
            for finding in findings {
                tally.add(&finding, &Evidence::default());
                verdict.findings.push(finding);
            }
        }
    }

    pub(super) fn finish(mut self, gaps: Gaps) -> Self {
        for (invariant, verdict) in invariants::ALL.iter().zip(&mut self.report.verdicts) {
            if let Some(part) = invariant.needs.iter().find(|it| gaps.has(**it)) {
                verdict.skipped = Some(format!("{part} not read"));
            }
        }
        self.left_out = gaps.0;
        self.report.clean = self.left_out.is_empty() && self.finding_count() == 0;
        self
    }

    /// An error if a source was left out.
    pub fn into_complete_report(self) -> anyhow::Result<Report> {
        Gaps(self.left_out).require_none().map(|()| self.report)
    }

    pub fn finding_count(&self) -> usize {
        self.tallies.iter().map(|it| it.count).sum()
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let mut notes = String::new();
        for it in &self.left_out {
            let _ = writeln!(
                notes,
                "{} {}: {}",
                style.bad("left out:"),
                it.source,
                it.reason
            );
        }
        if self.unlisted_findings > 0 {
            let _ = writeln!(
                notes,
                "more findings, which are not listed: {}",
                self.unlisted_findings
            );
        }
        if self.other_charges > 0 {
            let _ = writeln!(
                notes,
                "charges of other programs, not checked: {}",
                self.other_charges
            );
        }
        if let Some(note) = self.unchecked_types.note() {
            let _ = writeln!(notes, "{note}");
        }
        for FormerPrefix { prefix, skipped } in &self.former_prefixes {
            let result = skipped.as_ref().map_or_else(
                || "checked on its topics".to_owned(),
                |why| format!("not all checked, because {why}"),
            );
            let _ = writeln!(
                notes,
                "events of the former TOPIC_PREFIX {prefix}: {result}"
            );
        }
        if self.since.is_some() {
            notes.push_str("only what is unfinished or has changed was checked (--since)\n");
        }
        let (verdicts, summary) = (self.report.draw_verdicts(style), self.report.summary(style));
        format!("{verdicts}\n{notes}{summary}")
    }

    /// For Prometheus: each invariant that could be judged or has findings.
    #[expect(clippy::cast_precision_loss, reason = "a gauge is a float")]
    pub fn metrics(&self) -> anyhow::Result<String> {
        let all = self.report.verdicts.iter().zip(&self.tallies);
        let judged = all.filter(|(verdict, tally)| verdict.skipped.is_none() || tally.count > 0);
        let judged = judged.map(|(verdict, tally)| (verdict.invariant, tally));
        let oldest = Gauge::new(
            "tercet_audit_oldest_finding_timestamp_seconds",
            "When the oldest order or payment with a finding last changed; 0 if a finding has neither",
            &["invariant"],
        )?;
        let amounts = Gauge::new(
            "tercet_audit_findings_amount",
            "The totals of the orders and payments with findings, in whole units",
            &["invariant", "currency"],
        )?;
        for (name, tally) in judged.clone() {
            if let Some(time) = tally.oldest {
                oldest.set(&[name], time.unix_timestamp() as f64);
            }
            for (code, &minor) in &tally.minor {
                let money =
                    Currency::parse(code).map(|currency| tercet_money::Money { minor, currency });
                let amount = money.ok().and_then(|it| it.decimal().parse().ok());
                amounts.set(&[name, code], amount.unwrap_or(minor as f64));
            }
        }
        let help = "Sources that the last audit could not read";
        let left_out = Gauge::new("tercet_audit_sources_left_out", help, &[])?;
        left_out.set(&[], self.left_out.len() as f64);
        let counts = super::report::violations(judged.map(|(name, it)| (name, it.count)))?;
        Ok(counts + &textfile::encode([oldest, amounts, left_out])?)
    }
}

impl Tally {
    fn add(&mut self, finding: &Finding, page: &Evidence) {
        let id = |kind| finding.ids.get(kind)?.parse::<Uuid>().ok();
        let order = id("order").and_then(|id| page.orders.get(&id));
        let payment = id("payment").and_then(|id| page.payments.get(&id));
        let charge = id("payment").and_then(|id| page.books.of(id).charges.first());
        let changed = order
            .map(|it| it.changed.at)
            .max(payment.map(|it| it.changed.at));
        let changed = changed.unwrap_or(OffsetDateTime::UNIX_EPOCH);
        let total = (order.map(|it| (&it.currency, it.total_minor)))
            .or(payment.map(|it| (&it.currency, it.amount_minor)))
            .or(charge.map(|it| (&it.currency, it.amount)));
        self.count += 1;
        self.oldest = Some(self.oldest.map_or(changed, |it| it.min(changed)));
        if let Some((currency, minor)) = total {
            let sum = self.minor.entry(currency.to_uppercase()).or_default();
            *sum = sum.saturating_add(minor);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::{FOREIGN_EVENTS_BREAK, judge};

    #[test]
    fn foreign_events_fail_the_audit_without_blaming_a_restore() {
        let mut outcome = Outcome::new(judge(&Evidence::default(), Duration::ZERO), None);
        let finding = Finding::about(crate::audit::finding::INSTALLATION, "other", "3 events");
        outcome.add_findings(FOREIGN_EVENTS_BREAK, vec![finding]);
        let report = outcome.finish(Gaps(Vec::new())).report;
        let broken = report.verdicts.iter().find(|it| !it.findings.is_empty());
        let text = serde_json::to_string(&broken).unwrap();
        assert!(!report.clean && text.contains("TOPIC_PREFIX"), "{text}");
        assert!(
            !text.contains("restore") && !text.contains("recover"),
            "{text}"
        );
    }
}
