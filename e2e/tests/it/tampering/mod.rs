//! Something changes one fact in a database, at the processor or on a topic, or a database is
//! restored from a backup. The audit finds exactly that, names the promise that it breaks, and
//! gives the IDs to look it up by.

mod in_database;
mod old_backup;
mod outside_databases;
mod scene;

use std::collections::BTreeSet;

use futures::{StreamExt as _, stream};
use serde_json::Value;
use tercet_inspect::audit::invariants;
use tercet_order_model::Service;
use tokio::process::Command;

use crate::fixture::{self, Fixture, IN_USE, print_line, program};
use scene::Scene;

/// Copies that are audited together.
const AT_ONCE: usize = 3;
/// An unchanged copy, from which the others are made.
const SOUND: &str = "sound";
/// Backups, made while an order was in progress and before the other orders.
const MINUTES_AGO: &str = "minutes_ago";

#[test]
#[ignore = "slow: make test-all"]
fn audit_finds_every_tampered_fact() {
    fixture::run(async {
        let fixture = Fixture::start("tampering", |options| options).await;
        let scene = Scene::play(&fixture).await;
        fixture.published().await;
        let (exit, found) = audit(&fixture, None).await;
        assert_eq!((exit, found), (0, Vec::new()), "nothing was changed yet");

        for service in Service::ALL.map(|it| it.facts().name) {
            fixture.copy_database(service, IN_USE, SOUND).await;
        }
        let pools = in_database::ALL.iter().enumerate().map(|(number, change)| {
            let (fixture, scene) = (&fixture, &scene);
            async move { change.is_found(number, fixture, scene).await }
        });
        stream::iter(pools)
            .buffer_unordered(AT_ONCE)
            .collect::<()>()
            .await;
        print_line(&format!(
            "tampering: {} changes, each found",
            in_database::ALL.len()
        ));

        for service in Service::ALL {
            old_backup::is_found(service, &fixture, &scene).await;
        }

        // The processor and the topics cannot be reset, so only new findings count.
        let mut known = Vec::new();
        for change in outside_databases::ALL {
            change.act(&fixture, &scene).await;
            let (exit, found) = audit(&fixture, None).await;
            assert_eq!(exit, 1, "{}", change.what);
            let new = found.iter().filter(|finding| !known.contains(*finding));
            expect(change.what, change.found, new, &scene);
            known = found;
        }
        print_line(&format!(
            "tampering: {} changes outside the databases, each found",
            outside_databases::ALL.len()
        ));
        as_a_table(&fixture, &known).await;

        for service in Service::ALL.map(|it| it.facts().name) {
            fixture.drop_copy(service, SOUND).await;
            fixture.drop_copy(service, MINUTES_AGO).await;
        }
        fixture.remove().await;
    });
}

/// A promise that no change here breaks may be one that the audit never checks.
#[test]
fn every_promise_has_a_violation_test() {
    let by_hand = in_database::ALL.iter().flat_map(|change| change.found);
    let elsewhere = outside_databases::ALL
        .iter()
        .flat_map(|change| change.found);
    let lost = old_backup::ALL.iter().flat_map(|past| past.lost);
    let broken: BTreeSet<&str> = by_hand
        .chain(elsewhere)
        .chain(lost)
        .filter_map(|found| found.split(' ').next())
        .collect();
    let promises: BTreeSet<&str> = invariants::ALL.iter().map(|it| it.name).collect();
    assert_eq!(broken, promises);
}

/// The audit's findings: the broken promise, and every ID in it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Found {
    promise: String,
    ids: Vec<(String, String)>,
}

/// Runs `tercet audit` over the databases in use, with one of them replaced by a copy.
async fn audit(fixture: &Fixture, copy: Option<(&str, &str)>) -> (i32, Vec<Found>) {
    let output = command(fixture, copy).arg("--json").output().await.unwrap();
    let printed = String::from_utf8_lossy(&output.stderr);
    let report: Value =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{printed}"));
    let mut found = Vec::new();
    for verdict in report["verdicts"].as_array().unwrap() {
        assert_eq!(verdict.get("skipped"), None, "{verdict}");
        for finding in verdict["findings"].as_array().unwrap() {
            let remedy = finding["remedy"].as_str().unwrap();
            assert!(!remedy.is_empty() && !remedy.contains('{'), "{finding}");
            let ids = finding["ids"].as_object().unwrap().iter();
            let text = |value: &Value| value.as_str().unwrap().to_owned();
            found.push(Found {
                promise: text(&verdict["invariant"]),
                ids: ids.map(|(kind, id)| (kind.clone(), text(id))).collect(),
            });
        }
    }
    assert_eq!(report["clean"], found.is_empty());
    (output.status.code().unwrap(), found)
}

fn command(fixture: &Fixture, copy: Option<(&str, &str)>) -> Command {
    let mut command = Command::new(program("tercet"));
    command
        .args(["audit", "--settle", "0"])
        .envs(fixture.stack.endpoints());
    if let Some((service, copy)) = copy {
        let variable = format!("{}_DATABASE_URL", service.to_uppercase());
        let mut variables = fixture.stack.endpoints().into_iter();
        let (_, url) = variables.find(|(name, _)| *name == variable).unwrap();
        let (in_use, copy) = (
            fixture.name_of(service, IN_USE),
            fixture.name_of(service, copy),
        );
        command.env(variable, url.replace(&in_use, &copy));
    }
    command
}

/// The findings are exactly `expected`, each as `PROMISE kind id`.
fn expect<'a>(
    what: &str,
    expected: &[&str],
    found: impl Iterator<Item = &'a Found>,
    scene: &Scene,
) {
    let expected: BTreeSet<String> = expected.iter().map(|it| scene.named(it)).collect();
    let mut seen = BTreeSet::new();
    for Found { promise, ids } in found {
        let names = ids
            .iter()
            .map(|(kind, id)| format!("{promise} {kind} {id}"));
        let names: BTreeSet<String> = names.collect();
        let mut of_them = names.intersection(&expected).cloned().peekable();
        assert!(of_them.peek().is_some(), "{what}: not expected: {names:?}");
        seen.extend(of_them);
    }
    assert_eq!(seen, expected, "{what}");
}

/// The text output contains the same findings, and the Prometheus file their numbers.
async fn as_a_table(fixture: &Fixture, found: &[Found]) {
    let file = fixture.stack.directory().join("audit.prom");
    let mut command = command(fixture, None);
    let output = command.arg("--metrics").arg(&file).output().await.unwrap();
    assert_eq!(output.status.code(), Some(1));
    let table = String::from_utf8(output.stdout).unwrap();
    let metrics = std::fs::read_to_string(file).unwrap();
    for Found { promise, ids } in found {
        assert!(
            table.contains(&format!("✗ {promise}")),
            "{promise}: {table}"
        );
        for (kind, id) in ids {
            assert!(
                table.contains(&format!("{kind} {id}")),
                "{kind} {id}: {table}"
            );
        }
        let count = found
            .iter()
            .filter(|other| other.promise == *promise)
            .count();
        let metric = format!("tercet_audit_violations{{invariant=\"{promise}\"}} {count}\n");
        assert!(metrics.contains(&metric), "{metric}: {metrics}");
    }
    assert!(
        table.contains(&format!("{} finding", found.len())),
        "{table}"
    );
}
