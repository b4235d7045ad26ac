//! The result of the demo, as text and as JSON.

use std::{fmt::Write as _, time::Duration};

use serde::Serialize;
use tercet_client::{
    screen::{TextStyle, seconds, wrap},
    timeline::Timeline,
    view::OrderView,
};
use tercet_inspect::audit;

use super::{Check, scenarios::Scenario};

/// The result of one scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct ScenarioReport {
    /// Its number, from 1.
    pub number: usize,
    /// Its name.
    pub name: &'static str,
    /// Its title.
    pub title: &'static str,
    /// Its description.
    pub story: &'static str,
    /// Whether all checks passed.
    pub ok: bool,
    /// The order, if it was placed.
    pub order: Option<OrderView>,
    /// The expected values, beside the actual ones.
    pub checks: Vec<Check>,
    /// Why the scenario stopped early.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The events of the order.
    pub timeline: Timeline,
    /// How long it took.
    pub milliseconds: u128,
}

impl ScenarioReport {
    pub(super) fn new(number: usize, scenario: &Scenario, took: Duration) -> Self {
        Self {
            number,
            name: scenario.name,
            title: scenario.title,
            story: scenario.story,
            ok: false,
            order: None,
            checks: Vec::new(),
            error: None,
            timeline: Timeline::default(),
            milliseconds: took.as_millis(),
        }
    }

    /// Sets [`ok`](Self::ok) by the checks.
    pub(super) fn with_verdict(mut self) -> Self {
        self.ok = self.error.is_none() && self.checks.iter().all(|check| check.holds);
        self
    }

    fn draw(&self, style: TextStyle, text: &mut String) {
        let heading = format!("{}  {}", self.number, self.title);
        let _ = writeln!(text, "{}", style.bold(&heading));
        for line in wrap(self.story, style.columns() - 3) {
            let _ = writeln!(text, "   {}", style.dim(&line));
        }
        if let Some(order) = &self.order {
            let _ = writeln!(text, "   {} {}", style.dim("order"), order.order_id);
        }
        if !self.timeline.moments().is_empty() {
            let _ = writeln!(text, "{}", self.timeline.draw(style));
        }
        for check in &self.checks {
            let _ = writeln!(text, "   {}", check.draw(style));
        }
        if let Some(error) = &self.error {
            let _ = writeln!(text, "   {} {}", style.bad("✗"), style.bad(error));
        }
    }
}

/// The addresses of the system, and its logs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Addresses {
    /// `host:port` of each process: gRPC or HTTP.
    pub listen: std::collections::BTreeMap<String, String>,
    /// Kafka.
    pub brokers: String,
    /// The first part of the topics' names.
    pub topic_prefix: String,
    /// The directory with a log for each process.
    pub logs: String,
}

/// The result of the demo.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Report {
    /// Whether all scenarios passed and the audit found nothing.
    pub ok: bool,
    /// One for each scenario.
    pub scenarios: Vec<ScenarioReport>,
    /// The audit over all orders; missing if it failed.
    pub audit: Option<audit::Report>,
    /// Why the audit failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit_error: Option<String>,
    /// The addresses of the system.
    pub stack: Addresses,
}

impl Report {
    pub(super) fn new(
        scenarios: Vec<ScenarioReport>,
        audit: anyhow::Result<audit::Report>,
        stack: Addresses,
    ) -> Self {
        let (audit, audit_error) = match audit {
            Ok(report) => (Some(report), None),
            Err(error) => (None, Some(format!("{error:#}"))),
        };
        let clean = audit.as_ref().is_some_and(|report| report.clean);
        Self {
            ok: clean && scenarios.iter().all(|scenario| scenario.ok),
            scenarios,
            audit,
            audit_error,
            stack,
        }
    }

    /// As text for people.
    pub(crate) fn draw(&self, style: TextStyle) -> String {
        let mut text = String::new();
        for scenario in &self.scenarios {
            scenario.draw(style, &mut text);
            text.push('\n');
        }
        let _ = writeln!(text, "{}", style.bold("Audit"));
        match (&self.audit, &self.audit_error) {
            (Some(report), _) => text.push_str(&report.draw(style)),
            (None, why) => {
                let why = why.as_deref().unwrap_or_default();
                let _ = write!(text, "{} {}", style.bad("✗"), style.bad(why));
            }
        }
        let _ = write!(text, "\n\n{}", self.summary(style));
        text
    }

    /// A line for each scenario and for the audit, and the details of `detailed` and of whatever has failed.
    pub(super) fn draw_short(&self, detailed: &str, style: TextStyle) -> String {
        let Some(audit) = self.audit.as_ref().filter(|it| it.clean) else {
            return self.draw(style);
        };
        let mut text = format!("\n{}\n\n", self.summary(style));
        for scenario in self
            .scenarios
            .iter()
            .filter(|it| it.name == detailed || !it.ok)
        {
            scenario.draw(style, &mut text);
            text.push('\n');
        }
        let checked = audit
            .verdicts
            .iter()
            .filter(|it| it.skipped.is_none())
            .count();
        let heading = style.bold(&format!("Audit of {checked} guarantees"));
        format!("{text}{heading}\n{}", audit.summary(style))
    }

    /// A line for each scenario: title, result, duration.
    fn summary(&self, style: TextStyle) -> String {
        let mut text = String::new();
        for scenario in &self.scenarios {
            let symbol = if scenario.ok {
                style.good("✓")
            } else {
                style.bad("✗")
            };
            let took = u64::try_from(scenario.milliseconds).unwrap_or(u64::MAX);
            let took = seconds(Duration::from_millis(took));
            let _ = writeln!(
                text,
                "{symbol} {:>2} {} {:<62} {}",
                scenario.number,
                style.dim(&format!("{:<19}", scenario.name)),
                scenario.title,
                style.dim(&took)
            );
        }
        text.trim_end().to_owned()
    }

    /// The failed checks and errors, with the name of the scenario or invariant.
    pub(crate) fn faults(&self) -> Vec<(String, String)> {
        let mut faults = Vec::new();
        for scenario in &self.scenarios {
            let name = format!("{} {}", scenario.number, scenario.name);
            let failed = scenario
                .checks
                .iter()
                .filter(|check| !check.holds)
                .map(|check| {
                    let Check {
                        what,
                        expected,
                        found,
                        ..
                    } = check;
                    format!("{what}: expected {expected}, found {found}")
                });
            let failed = failed.chain(scenario.error.clone());
            faults.extend(failed.map(|what| (name.clone(), what)));
        }
        let findings = self.audit.iter().flat_map(audit::Report::findings);
        faults.extend(findings.map(|(invariant, f)| (invariant.to_owned(), f.sentence.clone())));
        faults.extend(
            self.audit_error
                .clone()
                .map(|why| ("audit".to_owned(), why)),
        );
        faults
    }
}

#[cfg(test)]
mod tests {
    use tercet_client::{
        screen::Tone,
        timeline::{Moment, Who},
    };
    use tercet_contracts::order::v1::Order;
    use time::{Duration as Span, OffsetDateTime, macros::datetime};

    use super::*;
    use crate::demo::scenarios;

    const START: OffsetDateTime = datetime!(2026-11-30 10:00:00 UTC);

    fn moment(milliseconds: i64, who: Who, what: &str, tone: Tone) -> Moment {
        Moment::new(START + Span::milliseconds(milliseconds), who, what).toned(tone)
    }

    fn declined() -> ScenarioReport {
        let mut report = ScenarioReport::new(2, &scenarios::ALL[1], Duration::from_millis(412));
        report.order = Some(OrderView::from(Order {
            order_id: "0193a1b2-0000-7000-8000-000000000002".to_owned(),
            ..Default::default()
        }));
        report.timeline = Timeline::new(vec![
            moment(
                0,
                Who::Order,
                "placed: 3 × TEA-BLACK-100G, 26.70 EUR",
                Tone::Plain,
            ),
            moment(0, Who::Saga, "▸ reserve-stock", Tone::Dim),
            moment(
                14,
                Who::Inventory,
                "reserved 3 × TEA-BLACK-100G",
                Tone::Plain,
            ),
            moment(31, Who::Saga, "▸ charge-payment", Tone::Dim),
            moment(52, Who::Gateway, "confirm: declined", Tone::Plain),
            moment(54, Who::Payment, "declined: CARD_DECLINED", Tone::Bad),
            moment(71, Who::Saga, "compensates: CARD_DECLINED", Tone::Warn),
            moment(72, Who::Saga, "◂ undo reserve-stock", Tone::Dim),
            moment(90, Who::Inventory, "stock released", Tone::Plain),
            moment(104, Who::Order, "cancelled: CARD_DECLINED", Tone::Bad),
        ]);
        report.checks = vec![
            Check::equal(
                "order",
                "CANCELLED, CARD_DECLINED",
                "CANCELLED, CARD_DECLINED",
            ),
            Check::one_of("payment", &["DECLINED"], "DECLINED"),
        ];
        report.with_verdict()
    }

    fn timed_out() -> ScenarioReport {
        let mut report = ScenarioReport::new(6, &scenarios::ALL[5], Duration::from_secs(40));
        report.checks = vec![Check::equal("order", "CONFIRMED", "PENDING")];
        report.error = Some("not seen within 40 s: the order is finished".to_owned());
        report.with_verdict()
    }

    fn report(scenarios: Vec<ScenarioReport>) -> Report {
        let evidence = audit::Evidence::default();
        let stack = Addresses {
            listen: std::collections::BTreeMap::new(),
            brokers: "127.0.0.1:19092".to_owned(),
            topic_prefix: "demo".to_owned(),
            logs: "/tmp/tercet-demo".to_owned(),
        };
        Report::new(
            scenarios,
            Ok(audit::judge(&evidence, Duration::ZERO)),
            stack,
        )
    }

    // UPDATE_GOLDEN=1 cargo test -p tercet-harness writes the file.
    #[test]
    fn text_equals_the_golden_file() {
        let drawn = report(vec![declined(), timed_out()]).draw(TextStyle::PLAIN);
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/demo/golden/report.txt");
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, format!("{drawn}\n")).unwrap();
        }
        let golden = std::fs::read_to_string(path).unwrap();
        assert_eq!(drawn, golden.trim_end());
    }

    #[test]
    fn short_text_has_the_details_of_a_failure() {
        let drawn = report(vec![declined(), timed_out()]).draw_short("crash", TextStyle::PLAIN);
        assert!(
            drawn.contains("expected CONFIRMED, found PENDING"),
            "{drawn}"
        );
        assert!(!drawn.contains("stock released\n   +"), "{drawn}");
    }

    #[test]
    fn one_failed_scenario_fails_the_demo() {
        assert!(report(vec![declined()]).ok);
        let report = report(vec![declined(), timed_out()]);
        assert!(!report.ok);
        assert_eq!(
            report.faults(),
            [
                (
                    "6 charge-lost".into(),
                    "order: expected CONFIRMED, found PENDING".into()
                ),
                (
                    "6 charge-lost".into(),
                    "not seen within 40 s: the order is finished".into()
                ),
            ]
        );
    }

    #[test]
    fn json_field_names_are_stable() {
        let json = serde_json::to_value(report(vec![declined()])).unwrap();
        assert_eq!(json["ok"], true);
        assert_eq!(json["scenarios"][0]["name"], "declined");
        assert_eq!(json["scenarios"][0]["checks"][0]["holds"], true);
        assert_eq!(json["scenarios"][0]["timeline"][0]["who"], "order");
        assert_eq!(json["audit"]["clean"], true);
    }
}
