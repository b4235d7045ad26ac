//! `tercet load` measures what it claims to measure.

use std::{fs, os::unix::fs::PermissionsExt as _, time::Duration};

use serde_json::Value;
use tercet_harness::broker::EmbeddedBroker;
use tercet_order_model::Service;
use tercet_testbed::{kafka, postgres};
use tokio::{process::Command, time::timeout};

use crate::fixture;

/// It starts a system and stops it.
const HANGS_AFTER: Duration = Duration::from_mins(3);

#[test]
#[ignore = "slow: make test-all"]
fn load_reports_its_cost_and_audits() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let output = load(
            &kafka::brokers(),
            &[
                "--orders",
                "40",
                "--concurrency",
                "8",
                "--old-orders",
                "100",
                "--backlog",
                "100",
            ],
        )
        .await;
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{printed}");
        assert!(printed.contains("audit"), "{printed}");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let number = |name: &str| {
            report[name]
                .as_f64()
                .unwrap_or_else(|| panic!("{report:#}"))
        };
        assert_eq!((number("orders"), number("concurrency")), (40.0, 8.0));
        assert!(number("orders_per_second_with_old_orders") > 0.0);
        assert!(number("backlog_events_per_second") > 0.0);
        let rate = 40.0 / number("seconds");
        assert!(
            (number("orders_per_second") - rate).abs() < 0.1,
            "{report:#}"
        );
        for latency in ["place_to_confirmed_ms", "written_to_read_ms"] {
            let at = |name: &str| report[latency][name].as_f64().unwrap();
            assert!(0.0 < at("p50") && at("p50") <= at("p95") && at("p95") <= at("p99"));
        }
        // The servers are the test's own, so only the services are measured. The exact value is not
        // checked: Linux counts in hundredths of a second, and some services use less.
        let processes = report["processes"].as_array().unwrap();
        let measured = processes.iter().filter(|it| it["cpu_ms"].is_number());
        let measured: Vec<&str> = measured.map(|it| it["process"].as_str().unwrap()).collect();
        let mut services = Service::ALL.map(|it| it.facts().program).to_vec();
        services.push("gateway-sim");
        services.sort_unstable();
        assert_eq!(measured, services, "{report:#}");
    });
}

#[test]
fn independent_arrivals_are_all_counted() {
    fixture::run(async {
        let arguments = "--rate 20 --seconds 2 --card-delay-ms 200 --database-delay-ms 1";
        let report = audited_report(arguments).await;
        let count = |name: &str| report[name].as_u64().unwrap();
        // A busy machine may refuse some.
        assert_eq!(
            count("offered"),
            count("accepted") + count("refused"),
            "{report:#}"
        );
        assert!(count("accepted") > 0, "{report:#}");
        assert_eq!(count("confirmed"), count("accepted"), "{report:#}");
        let p50 = report["latency_ms"]["p50"].as_f64().unwrap();
        assert!(
            p50 >= 200.0,
            "the card processor's delay is missing: {report:#}"
        );
        let processes = report["processes"].as_array().unwrap().iter();
        let with_memory = processes.filter(|it| it["memory_mb"]["peak"].is_number());
        assert_eq!(with_memory.count(), Service::ALL.len(), "{report:#}");
    });
}

/// Of a run that must succeed, with an audit.
async fn audited_report(arguments: &str) -> Value {
    let _permit = fixture::reserve_system().await;
    let output = load(&kafka::brokers(), &arguments.split(' ').collect::<Vec<_>>()).await;
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success() && printed.contains("audit"),
        "{printed}"
    );
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Each of these figures is above `least`.
async fn assert_measures(arguments: &str, figures: [&str; 3], least: f64) {
    let report = audited_report(arguments).await;
    for figure in figures {
        let mut rows = report["targets"].as_array().unwrap().iter();
        let row = rows.find(|it| it["figure"] == figure).expect(figure);
        assert!(row["value"].as_f64() > Some(least), "{row}");
    }
}

#[test]
#[ignore = "slow: make test-all"]
fn checkout_compares_flows_and_finishes_its_challenges() {
    let arguments = "--scenario checkout --orders 5 --challenges 20 --rate 10 --seconds 3";
    let figures = [
        "orders per second, hold beside direct",
        "orders per second, JSON beside gRPC",
        "p99 with 20 open challenges, beside none",
    ];
    fixture::run(assert_measures(arguments, figures, 0.0));
}

#[test]
#[ignore = "slow: make test-all"]
fn latency_measures_the_cost_of_an_order() {
    let arguments = "--scenario latency --orders 5 --rate 10 --seconds 8";
    let figures = [
        "CPU time of an order at 10 per second, ms",
        "WAL of an order",
        "stored for an order",
    ];
    fixture::run(assert_measures(arguments, figures, 1.0));
}

#[test]
#[ignore = "slow: make test-all"]
fn aged_tables_are_measured_after_a_checkpoint() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let arguments = "--scenario aged --orders 5 --rate 10 --seconds 8";
        let output = load(&kafka::brokers(), &arguments.split(' ').collect::<Vec<_>>()).await;
        assert!(output.status.success(), "{output:?}");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let aged = &report["aged"];
        assert_eq!(aged["old_orders"], 50);
        assert!(aged["cost"]["wal_bytes"].as_f64() > Some(1_000.0), "{aged}");
        // The server is not its own.
        assert!(aged["compressed"].is_null());
    });
}

/// On private servers, because only those are counted.
#[test]
#[ignore = "slow: make test-all"]
fn slower_base_is_seen_in_every_round_and_both_sides_are_counted() {
    fixture::run(async {
        let _permit = fixture::reserve_system().await;
        let base = tempfile::tempdir().unwrap();
        let services = Service::ALL.map(|it| it.facts().program);
        for name in services.into_iter().chain(["gateway-sim"]) {
            let (program, path) = (fixture::program(name), base.path().join(name));
            let program = program.display();
            let script = format!("#!/bin/sh\nGATEWAY_SLOW_MS=2000 exec '{program}' \"$@\"\n");
            fs::write(&path, script).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let arguments = "load --json --scenario base --rounds 2 --orders 3 --rate 5 --seconds 8 --card-delay-ms 1 --base";
        let mut command = Command::new(fixture::program("tercet"));
        command.args(arguments.split(' ')).arg(base.path());
        let output = timeout(HANGS_AFTER * 3, command.kill_on_drop(true).output()).await;
        let output = output.expect("it hangs").unwrap();
        assert!(output.status.success(), "{output:?}");
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let spread = |name: &str| {
            let figure = format!("{name} of one order alone, beside the base");
            let mut rows = report["targets"].as_array().unwrap().iter();
            let row = rows.find(|it| it["figure"] == figure).expect(name);
            [0, 1].map(|end| row["spread"][end].as_f64().unwrap())
        };
        assert!(spread("p50")[1] < 1.0, "{report:#}");
        // With so few orders, equal builds can have such a ratio too.
        for round in [0, 1] {
            let base = &report["latency_rounds"]["base"][round]["alone"];
            let p50 = base["place_to_confirmed_ms"]["p50"].as_f64();
            assert!(p50 >= Some(2_000.0), "{base:#}");
        }
        for count in ["statements", "commits", "WAL bytes", "Kafka requests"] {
            assert!(spread(count)[0] > 0.0, "{report:#}");
        }
    });
}

#[test]
fn bad_options_are_named_before_anything_starts() {
    fixture::run(async {
        for (arguments, expected) in [
            ("--rate 0", "--rate"),
            ("--seconds 5", "--rate"),
            ("--rate 5 --concurrency 2", "--concurrency"),
            ("--rate 5 --backlog 10", "cannot be used with --rate"),
            ("--waiting 5", "--scenario"),
            ("--scenario flood", "overload-10"),
            ("--scenario latency --base /nowhere", "--base: /nowhere/"),
            ("--scenario base", "--base"),
            ("--scenario all", "cannot use --kafka-brokers"),
        ] {
            let output = load(&kafka::brokers(), &arguments.split(' ').collect::<Vec<_>>()).await;
            let printed = String::from_utf8_lossy(&output.stderr);
            assert_eq!(output.status.code(), Some(2), "{arguments}: {printed}");
            assert!(printed.contains(expected), "{arguments}: {printed}");
        }
    });
}

#[test]
fn load_refuses_the_embedded_broker() {
    fixture::run(async {
        let broker = EmbeddedBroker::start(0, &[]).await.unwrap();
        let address = broker.address().to_string();
        let output = tokio::select! {
            ended = broker.serve() => panic!("the listener closed: {ended:?}"),
            output = load(&address, &[]) => output,
        };
        let printed = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{printed}");
        assert!(printed.contains("embedded broker"), "{printed}");
    });
}

async fn load(brokers: &str, arguments: &[&str]) -> std::process::Output {
    let mut command = Command::new(fixture::program("tercet"));
    command.args(["load", "--json"]).args(arguments);
    command.args(["--kafka-brokers", brokers]);
    command.args(["--postgres-url", &postgres::server_url()]);
    command.env_remove("TERCET_OUTPUT").kill_on_drop(true);
    let output = timeout(HANGS_AFTER, command.output()).await;
    output.expect("it hangs").unwrap()
}
