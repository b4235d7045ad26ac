//! The dashboard, the alerts and the list of metrics against what a running system exports.

use serde_json::Value;
use tercet_client::service::Service;
use tercet_harness::stack::Part;

use super::{alerts, logs::fail_two_calls, prometheus::Prometheus, read};
use crate::fixture::{self, Fixture, canaries, receiver::Receiver};

use crate::recover::scene::as_owner;

const SKU: &str = "E2E-DASHBOARD";
/// In a query, these words are followed by a list of labels.
const BEFORE_LABELS: [&str; 6] = [
    "by",
    "without",
    "on",
    "ignoring",
    "group_left",
    "group_right",
];

#[test]
#[ignore = "needs prometheus: make test-all"]
fn dashboard_and_alerts_select_metrics_that_are_exported() {
    fixture::run(async {
        let shop = Receiver::start(|_| Some(200)).await;
        let mut fixture = Fixture::start("dashboard", |options| shop.add_to(options)).await;
        let folder = tempfile::tempdir().unwrap();
        let prometheus = Prometheus::start(&fixture, folder.path()).await;
        fixture.api.offer(SKU, 5).await;
        for card in ["pm_card_visa", "pm_card_chargeDeclined"] {
            let order = fixture.api.place(card, &[(SKU, 1)]).await;
            fixture.api.ended(&order.order_id).await;
        }
        fail_two_calls(&fixture, SKU).await;
        let path = folder.path().display();
        let without_rows = "balance_transaction_id,created_utc,currency,gross,reporting_category";
        std::fs::write(format!("{path}/report"), without_rows).unwrap();
        let reconcile =
            format!("reconcile --report {path}/report --from 2000-01-01 --until 2999-01-01");
        for (name, line, exit) in [
            ("audit", "audit --skip-topics", 0),
            ("reconcile", &reconcile, 1),
        ] {
            let line = format!("{line} --metrics {path}/tercet-{name}.prom");
            let (code, output) = fixture.tercet(&line, &[("NO_COLOR", "1")]).await;
            assert_eq!(code, exit, "{output}");
        }

        // A small, new finding.
        let change = async |sign| {
            as_owner(
                &fixture,
                Service::Order,
                &format!("UPDATE orders SET total_minor = total_minor {sign} 1"),
            )
            .await;
        };
        change('+').await;
        let line = format!(
            "audit --skip-topics --settle 0 --since 26h --metrics {path}/tercet-audit.prom"
        );
        assert_eq!(fixture.tercet(&line, &[("NO_COLOR", "1")]).await.0, 1);
        change('-').await;
        prometheus
            .labels_of(r#"ALERTS{alertname="AuditFindings"}"#)
            .await;

        check_dashboard(&prometheus).await;
        check_documented(&fixture).await;

        let firing = prometheus
            .labels_of(r#"ALERTS{alertstate="firing",alertname!="AuditFindings"}"#)
            .await;
        assert_eq!(firing["result"], "missing_there", "{firing}");
        fixture.audit().await;
        check_alerts(&fixture, &prometheus).await;
        let down = r#"ALERTS{alertname="ServiceDown",job="inventory-service"}"#;
        prometheus.labels_of(&format!("absent({down})")).await;
        let panel = instances_down();
        prometheus.labels_of(&format!("{panel} == 0")).await;
        fixture.stack.kill9(Part::Inventory).await.unwrap();
        prometheus.labels_of(down).await;
        prometheus.labels_of(&format!("{panel} == 1")).await;
        // As for a service that has never been up.
        let unseen = panel.replace("tercet_build_info", "no_such_metric");
        prometheus.labels_of(&format!("{unseen} == 1")).await;
        fixture.remove().await;
    });
}

fn dashboard() -> Value {
    serde_json::from_str(&read("observability/grafana/tercet.json")).unwrap()
}

/// The query of the panel that counts the instances that are down.
fn instances_down() -> String {
    let dashboard = dashboard();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let mut queries = panels.filter_map(|panel| panel["targets"][0]["expr"].as_str());
    queries.find(|it| it.contains("1 - up")).unwrap().to_owned()
}

/// Every query has a result, with the labels that its legend shows.
async fn check_dashboard(prometheus: &Prometheus) {
    let dashboard = dashboard();
    let panels = dashboard["panels"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["type"] != "row");
    for target in panels.flat_map(|panel| panel["targets"].as_array().unwrap()) {
        let query = target["expr"]
            .as_str()
            .unwrap()
            .replace("$__rate_interval", "1m");
        let labels = prometheus.labels_of(&query).await;
        for rest in target["legendFormat"]
            .as_str()
            .unwrap_or_default()
            .split("{{")
            .skip(1)
        {
            let (label, _) = rest.split_once("}}").unwrap();
            assert!(
                labels[label].is_string(),
                "{query} has no {label}: {labels}"
            );
        }
    }
}

/// Every metric of every alert is exported. That of the mark appears only with a mark.
async fn check_alerts(fixture: &Fixture, prometheus: &Prometheus) {
    let as_if_restored = "UPDATE installation SET location = 'elsewhere'";
    as_owner(fixture, Service::Inventory, as_if_restored).await;
    prometheus
        .labels_of(r#"ALERTS{alertname="DatabaseMarked"}"#)
        .await;
    for rule in alerts::rules() {
        let selectors = selectors(rule["expr"].as_str().unwrap());
        assert!(!selectors.is_empty(), "{rule}");
        for selector in selectors {
            prometheus.labels_of(selector).await;
        }
    }
}

async fn check_documented(fixture: &Fixture) {
    let page = read("docs/operate/observability.md");
    for part in Service::ALL.map(Part::of) {
        let (_, metrics) = fixture.admin(part, "/metrics").await;
        canaries::assert_none_in("/metrics", &metrics);
        for line in metrics
            .lines()
            .filter_map(|line| line.strip_prefix("# TYPE "))
        {
            let (name, _) = line.split_once(' ').unwrap();
            assert!(
                page.split(['`', '{']).any(|it| it == name),
                "docs/operate/observability.md lacks {name}"
            );
        }
    }
}

/// The metrics of a rule with their matchers. Each is the argument of a function or an aggregation.
fn selectors(expression: &str) -> Vec<&str> {
    let ends_name = |it: char| !it.is_ascii_lowercase() && it != '_';
    let arguments = expression
        .match_indices('(')
        .map(|(at, _)| expression.split_at(at + 1));
    arguments
        .filter(|(before, _)| {
            let before = before.strip_suffix('(').unwrap().trim_end();
            let word = before.rsplit(ends_name).next().unwrap();
            !before.ends_with('"') && !BEFORE_LABELS.contains(&word)
        })
        .filter_map(|(_, argument)| {
            let argument = argument.trim_start();
            let end = argument.find(ends_name)?;
            match argument.as_bytes()[end] {
                b'{' => argument.split_inclusive('}').next(),
                b')' | b'[' if end > 0 => Some(&argument[..end]),
                _ => None,
            }
        })
        .collect()
}

#[test]
fn selectors_are_found_with_their_matchers() {
    let rule =
        r#"time() - sum by (job) (rate(a_b{c=~"(d|e)"}[5m])) / max( f) and on (job) rate(g[1m])"#;
    assert_eq!(selectors(rule), [r#"a_b{c=~"(d|e)"}"#, "f", "g"]);
    let rule =
        "sum without(a) (b) / ignoring (c) group_left (d) max(e) * on (f) group_right(g) (h)";
    assert_eq!(selectors(rule), ["b", "e", "h"]);
    assert_eq!(selectors("fraction(a) / on(b) max(c)"), ["a", "c"]);
}
