use super::{
    super::{Scenario, results::Failed},
    *,
};
use crate::load::{Cost, Percentiles, comparisons, summary::Summary, usage::Memory};

fn overload(
    confirmed_per_second: f64,
    p99: f64,
    memory: f64,
    recovery_seconds: Option<f64>,
) -> Disturbance {
    let usage = Usage {
        process: "order-service".to_owned(),
        cpu_percent: None,
        memory_mb: Some(Memory {
            start: 1.0,
            end: memory,
            peak: 130.0,
        }),
    };
    let latency_ms = Percentiles {
        p99,
        ..Percentiles::default()
    };
    let during = Summary {
        confirmed_per_second,
        latency_ms,
        processes: vec![usage],
        ..Summary::default()
    };
    Disturbance {
        during,
        recovery_seconds,
    }
}

fn table(results: &Results) -> Vec<String> {
    let text = |row: &Row| row.cells().into_iter().map(|it| it.0).collect::<Vec<_>>();
    rows(results).iter().map(|it| text(it).join("|")).collect()
}

#[test]
fn table_has_met_missed_and_failed_rows() {
    let results = Results {
        capacity: Some(500),
        overload_3: Some(overload(450.0, 3_000.0, 100.0, Some(5.5))),
        overload_10: Some(overload(360.0, 61_000.0, 130.0, None)),
        failures: vec![Failed {
            scenario: Some(Scenario::Overload10),
            error: String::new(),
        }],
        ..Results::default()
    };
    assert_eq!(
        table(&results),
        [
            "capacity, orders per second, as given|500||",
            "confirmed per second at 3 × capacity|0.90 × (450 / 500)|≥ 0.9 ×|met",
            "confirmed per second at 3 × capacity, beside the highest|1.00 × (450 / 450)||",
            "p99 of accepted orders at 3 × capacity|3.00 s|≤ 3 s|met",
            "back to normal after 3 × capacity|5.50 s|≤ 5 s|missed",
            "confirmed per second at 10 × capacity|0.72 × (360 / 500)||",
            "confirmed per second at 10 × capacity, beside the highest|0.80 × (360 / 450)|≥ 0.85 ×|missed",
            "p99 of accepted orders at 10 × capacity|61.0 s|≤ 3 s|missed",
            "peak memory of order-service|130.0 MB|≤ 128 MB|missed",
            "memory after 10 ×, beside 3 × capacity|1.30 × (130 / 100 MB)|≤ 1.1 ×|missed",
            "overload-10|||failed",
        ]
    );
    assert!(rows(&Results::default()).is_empty());
}

#[test]
fn highest_rate_is_also_that_of_customers_but_never_the_peers() {
    let mut results = Results {
        overload_10: Some(overload(300.0, 0.0, 0.0, None)),
        ..Results::default()
    };
    let beside = |results: &Results| rows(results)[0].measured.clone();
    let customers = comparisons::Results {
        report: Report {
            orders_per_second: 600.0,
            ..Report::default()
        },
        orders_per_second_with_old_orders: None,
        backlog_events_per_second: None,
        peer_orders_per_second: Some(900.0),
    };
    results.customers.insert(128, customers);
    assert_eq!(beside(&results), "0.50 × (300 / 600)");
    let without_target = "128 customers, beside the peer|0.67 × (600 / 900)||";
    assert!(table(&results).iter().any(|it| it == without_target));
}

#[test]
fn equal_rates_do_not_hide_more_cpu_time() {
    let round = |orders_per_second, cpu_ms| Report {
        orders_per_second,
        processes: vec![Cost {
            process: String::new(),
            cpu_ms: Some(cpu_ms),
        }],
        ..Report::default()
    };
    let mut results = Results::default();
    let sides = results.customer_rounds.entry(32).or_default();
    sides.push(round(90.0, 24.0), round(100.0, 20.0));
    sides.push(round(210.0, 12.0), round(200.0, 10.0));
    assert_eq!(
        table(&results),
        [
            "orders per second, 32 customers, beside the base|1.00 × (150 / 150), rounds 0.90 to 1.05|≥ 0.95 ×|met",
            "CPU time of an order, 32 customers, beside the base|1.20 × (18.0 / 15.0 ms), rounds 1.20 to 1.20|≤ 1.05 ×|missed",
        ]
    );
}

#[test]
fn latency_compares_the_means_of_both_sides() {
    let p50 = |p50| Percentiles {
        p50,
        ..Percentiles::default()
    };
    let at = |rate, ms| Summary {
        rate,
        latency_ms: p50(ms),
        ..Summary::default()
    };
    let round = |cpu_ms, alone, steady| Latency {
        kafka_requests: None,
        cost: super::super::cost::Cost {
            cpu_ms,
            wal_bytes: 30_000.0,
            stored_bytes: 12_000.0,
            load: at(25, 2.0 * cpu_ms),
        },
        alone: Report {
            place_to_confirmed_ms: p50(alone),
            ..Report::default()
        },
        steady: at(100, steady),
    };
    let latency_rounds = Sides {
        ours: vec![round(10.0, 20.0, 60.0), round(30.0, 40.0, 80.0)],
        base: vec![round(40.0, 30.0, 50.0); 2],
    };
    let latency = latency_rounds.ours.first().cloned();
    let table = table(&Results {
        latency_rounds,
        latency,
        ..Results::default()
    });
    for row in [
        "CPU time of an order at 25 per second, beside the base|0.50 × (20.0 / 40.0 ms)",
        "p50 of one order alone, beside the base|1.00 × (30.0 / 30.0 ms)",
        "p50 at 25 per second, beside the base|0.50 × (40.0 / 80.0 ms)",
        "p50 at 100 per second, beside the base|1.40 × (70.0 / 50.0 ms)",
        "WAL of an order|30.0 kB",
        "stored for an order|12.0 kB",
    ] {
        assert!(
            table.iter().any(|it| it.starts_with(row)),
            "{row}: {table:#?}"
        );
    }
}
