//! The project's targets, and whether the results meet them. What was not measured has no row.

use serde::Serialize;
use tercet_client::{
    screen::{Record, Tone},
    service::Service,
};

use self::Target::{AtLeast, AtMost};
use super::{
    checkout::Rounds,
    results::{Disturbance, Latency, Results, Sides},
    sizes::{FEW_CUSTOMERS, MANY_CUSTOMERS},
};
use crate::load::{Report, round::float, usage::Usage};

type Figure = fn(&Latency) -> Option<f64>;

/// For what an order costs, relative to the base.
const NO_WORSE: Target = AtMost(1.05);

#[derive(Debug, Serialize)]
pub(super) struct Row {
    figure: String,
    /// In the unit of the target.
    value: Option<f64>,
    /// The lowest and the highest ratio of a round beside the base.
    #[serde(skip_serializing_if = "Option::is_none")]
    spread: Option<[f64; 2]>,
    measured: String,
    target: String,
    verdict: Option<Verdict>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    Met,
    Missed,
    Failed,
}

#[derive(Debug, Clone, Copy)]
enum Target {
    None,
    AtLeast(f64),
    AtMost(f64),
}

impl Record for Row {
    const HEADINGS: &'static [&'static str] = &["FIGURE", "MEASURED", "TARGET", "RESULT"];
    const EMPTY: &'static str = "nothing was measured";

    fn cells(&self) -> Vec<(String, Tone)> {
        let (verdict, tone) = match self.verdict {
            Some(Verdict::Met) => ("met", Tone::Good),
            Some(Verdict::Missed) => ("missed", Tone::Warn),
            Some(Verdict::Failed) => ("failed", Tone::Bad),
            None => ("", Tone::Plain),
        };
        let cells =
            [&self.figure, &self.measured, &self.target].map(|it| (it.clone(), Tone::Plain));
        cells
            .into_iter()
            .chain([(verdict.to_owned(), tone)])
            .collect()
    }
}

impl Row {
    fn new(figure: impl Into<String>, value: f64, unit: &str, target: Target) -> Self {
        let (is_met, target) = match target {
            Target::None => (None, String::new()),
            AtLeast(limit) => (Some(value >= limit), format!("≥ {limit}{unit}")),
            AtMost(limit) => (Some(value <= limit), format!("≤ {limit}{unit}")),
        };
        let decimals = if value < 10.0 { 2 } else { 1 };
        Self {
            figure: figure.into(),
            value: Some(value),
            spread: None,
            measured: format!("{value:.decimals$}{unit}"),
            target,
            verdict: is_met.map(|it| if it { Verdict::Met } else { Verdict::Missed }),
        }
    }

    fn ratio(figure: impl Into<String>, ours: f64, other: f64, unit: &str, target: Target) -> Self {
        let mut row = Self::new(figure, ours / other, " ×", target);
        let decimals = usize::from(other < 100.0);
        row.measured = format!(
            "{} ({ours:.decimals$} / {other:.decimals$}{unit})",
            row.measured
        );
        row
    }

    /// `None` unless every round has the figure.
    fn beside_base<T>(
        name: &str,
        sides: &Sides<T>,
        figure: impl Fn(&T) -> Option<f64>,
        unit: &str,
        target: Target,
    ) -> Option<Self> {
        let rounds = sides.ours.iter().zip(&sides.base);
        let rounds = rounds.map(|(ours, base)| figure(ours).zip(figure(base)));
        let rounds: Vec<_> = rounds.collect::<Option<_>>()?;
        let ratios = rounds.iter().map(|(ours, base)| ours / base);
        let (low, high) = (ratios.clone().reduce(f64::min)?, ratios.reduce(f64::max)?);
        let (ours, base) = (mean(&rounds, |it| it.0), mean(&rounds, |it| it.1));
        let row = Self::ratio(format!("{name}, beside the base"), ours, base, unit, target);
        Some(Self {
            spread: Some([low, high]),
            measured: format!("{}, rounds {low:.2} to {high:.2}", row.measured),
            ..row
        })
    }

    fn without_target(figure: String, value: Option<f64>, verdict: Option<Verdict>) -> Self {
        let measured = value.map(|it| format!("{it:.0}")).unwrap_or_default();
        Self {
            figure,
            value,
            spread: None,
            measured,
            target: String::new(),
            verdict,
        }
    }
}

pub(super) fn rows(results: &Results) -> Vec<Row> {
    let mut rows = Vec::new();
    under_load(results, &mut rows);
    beside_base(results, &mut rows);
    of_one_order(results, &mut rows);
    of_aged_tables(results, &mut rows);
    beside_others(results, &mut rows);
    of_flows(results, &mut rows);
    beside_challenges(results, &mut rows);
    of_memory(results, &mut rows);
    let failures = results.failures.iter();
    rows.extend(failures.map(|it| Row::without_target(it.name(), None, Some(Verdict::Failed))));
    rows
}

fn under_load(results: &Results, rows: &mut Vec<Row>) {
    let capacity = results.capacity.map(f64::from);
    if capacity.is_some() {
        let source = if results.capacity_steps.is_empty() {
            ", as given"
        } else {
            ""
        };
        rows.push(Row::without_target(
            format!("capacity, orders per second{source}"),
            capacity,
            None,
        ));
    }
    let recovery = |after: &str, it: &Disturbance, limit| {
        Some(Row::new(
            format!("back to normal after {after}"),
            it.recovery_seconds?,
            " s",
            AtMost(limit),
        ))
    };
    for (load, it, [of_capacity, of_highest]) in [
        ("3 × capacity", &results.overload_3, [Some(0.9), None]),
        ("10 × capacity", &results.overload_10, [None, Some(0.85)]),
    ] {
        let Some(it) = it else { continue };
        let (confirmed, p99) = (
            it.during.confirmed_per_second,
            it.during.latency_ms.p99 / 1_000.0,
        );
        let highest = Some(results.highest_rate());
        for (beside, other, limit) in [
            ("", capacity, of_capacity),
            (", beside the highest", highest, of_highest),
        ] {
            let figure = format!("confirmed per second at {load}{beside}");
            let target = limit.map_or(Target::None, AtLeast);
            rows.extend(other.map(|other| Row::ratio(figure, confirmed, other, "", target)));
        }
        rows.push(Row::new(
            format!("p99 of accepted orders at {load}"),
            p99,
            " s",
            AtMost(3.0),
        ));
        rows.extend(recovery(load, it, 5.0));
    }
    for (away, it) in [
        ("Kafka was away", &results.kafka_outage),
        ("payment was away", &results.payment_outage),
    ] {
        rows.extend(it.as_ref().and_then(|it| recovery(away, it, 10.0)));
    }
    if let (Some(it), Some(capacity)) = (&results.drain, capacity) {
        let figure = format!("draining {} sagas, beside the capacity", it.sagas);
        rows.push(Row::ratio(
            figure,
            it.confirmed_per_second,
            capacity,
            "",
            AtLeast(1.0),
        ));
    }
}

fn beside_base(results: &Results, rows: &mut Vec<Row>) {
    for (customers, sides) in &results.customer_rounds {
        let name = format!("orders per second, {customers} customers");
        let rate = |it: &Report| Some(it.orders_per_second);
        rows.extend(Row::beside_base(&name, sides, rate, "", AtLeast(0.95)));
        // A side that needs more CPU time can take it from the other, and keep its rate.
        let name = format!("CPU time of an order, {customers} customers");
        let cpu = |it: &Report| Some(it.cpu_ms());
        rows.extend(Row::beside_base(&name, sides, cpu, " ms", NO_WORSE));
    }
    let sides = &results.latency_rounds;
    for (name, figure) in sides.ours.first().into_iter().flat_map(times) {
        rows.extend(Row::beside_base(&name, sides, figure, " ms", Target::None));
    }
    let mut cost = |name, unit, figure: Figure| {
        let name = format!("{name} of one order alone");
        rows.extend(Row::beside_base(&name, sides, figure, unit, NO_WORSE));
    };
    cost("CPU time", " ms", |it| Some(it.alone.cpu_ms()));
    if !results.shares_postgres {
        cost("statements", "", |it| it.alone.database.round_trips);
        cost("commits", "", |it| Some(it.alone.database.transactions));
        cost("WAL bytes", "", |it| Some(it.alone.database.wal_bytes));
    }
    cost("Kafka requests", "", |it| it.kafka_requests);
}

fn times(round: &Latency) -> [(String, Figure); 4] {
    let [low, steady] =
        [&round.cost.load, &round.steady].map(|it| format!("at {} per second", it.rate));
    let alone: Figure = |it| Some(it.alone.place_to_confirmed_ms.p50);
    [
        (format!("CPU time of an order {low}"), |it| {
            Some(it.cost.cpu_ms)
        }),
        ("p50 of one order alone".to_owned(), alone),
        (format!("p50 {low}"), |it| Some(it.cost.load.latency_ms.p50)),
        (format!("p50 {steady}"), |it| Some(it.steady.latency_ms.p50)),
    ]
}

fn of_one_order(results: &Results, rows: &mut Vec<Row>) {
    let Some(it) = &results.latency else { return };
    for (name, figure) in times(it) {
        rows.push(Row::without_target(format!("{name}, ms"), figure(it), None));
    }
    rows.push(kilobytes("WAL of an order", it.cost.wal_bytes));
    rows.push(kilobytes("stored for an order", it.cost.stored_bytes));
    if let Some(other) = results.peer_alone.and_then(|it| it.p50_ms) {
        let figure = "p50 of one order alone, beside the peer";
        let ours = it.alone.place_to_confirmed_ms.p50;
        rows.push(Row::ratio(figure, ours, other, " ms", Target::None));
    }
}

fn of_aged_tables(results: &Results, rows: &mut Vec<Row>) {
    let Some(it) = &results.aged else { return };
    let p50 = Some(it.cost.load.latency_ms.p50);
    rows.push(Row::without_target(
        "p50 on aged tables, ms".to_owned(),
        p50,
        None,
    ));
    rows.push(kilobytes(
        "WAL of an order on aged tables",
        it.cost.wal_bytes,
    ));
    let compressed = it.compressed.iter();
    rows.extend(compressed.map(|it| kilobytes("the same with lz4", it.wal_bytes)));
}

fn kilobytes(figure: &str, bytes: f64) -> Row {
    Row::new(figure, bytes / 1_000.0, " kB", Target::None)
}

fn beside_others(results: &Results, rows: &mut Vec<Row>) {
    for customers in [MANY_CUSTOMERS, FEW_CUSTOMERS] {
        let Some(it) = results.customers.get(&customers) else {
            continue;
        };
        let baseline = it.report.floor.filter(|_| customers == MANY_CUSTOMERS);
        let others = [
            (
                "SQL baseline",
                baseline.map(|it| it.orders_per_second),
                AtLeast(1.3),
            ),
            // No target, because the peer is one process. e2e/library-bench compares the engines.
            ("peer", it.peer_orders_per_second, Target::None),
        ];
        for (name, other, target) in others {
            let figure = format!("{customers} customers, beside the {name}");
            rows.extend(
                other.map(|other| {
                    Row::ratio(figure, it.report.orders_per_second, other, "", target)
                }),
            );
        }
    }
}

fn of_flows(results: &Results, rows: &mut Vec<Row>) {
    let Some(flows) = &results.flows else { return };
    let figures = |Rounds { alone, concurrent }: &Rounds| {
        [
            (
                "p50 of one order alone",
                mean(alone, |it| it.place_to_confirmed_ms.p50),
                " ms",
            ),
            (
                "orders per second",
                mean(concurrent, |it| it.orders_per_second),
                "",
            ),
            (
                "CPU time per order",
                mean(concurrent, Report::cpu_ms),
                " ms",
            ),
        ]
    };
    for (name, rounds) in [
        ("hold beside direct", &flows.hold),
        ("JSON beside gRPC", &flows.json),
    ] {
        for ((figure, ours, unit), (_, direct, _)) in
            figures(rounds).into_iter().zip(figures(&flows.direct))
        {
            let ratio = ours / direct;
            rows.push(Row {
                measured: format!("{ratio:.2} × ({ours:.1} / {direct:.1}{unit})"),
                ..Row::without_target(format!("{figure}, {name}"), Some(ratio), None)
            });
        }
    }
}

fn beside_challenges(results: &Results, rows: &mut Vec<Row>) {
    let Some(it) = &results.challenges else {
        return;
    };
    let [beside, without] = [&it.beside, &it.without].map(|it| mean(it, |it| it.latency_ms.p99));
    let figure = format!("p99 with {} open challenges, beside none", it.open);
    rows.push(Row::ratio(figure, beside, without, " ms", AtMost(1.2)));
    // A refused call has no latency, so it would improve the p99.
    let lost = it.beside.iter().map(|it| it.offered - it.confirmed).sum();
    rows.push(Row::new(
        "calls not confirmed meanwhile",
        float(lost),
        "",
        AtMost(0.0),
    ));
}

fn mean<T>(rounds: &[T], figure: impl Fn(&T) -> f64) -> f64 {
    rounds.iter().map(figure).sum::<f64>() / float(rounds.len())
}

fn of_memory(results: &Results, rows: &mut Vec<Row>) {
    let programs = Service::ALL.map(|it| it.facts().program);
    for program in programs {
        let peak = peak_of(program, results.usages());
        rows.extend(peak.map(|it| {
            Row::new(
                format!("peak memory of {program}"),
                it,
                " MB",
                AtMost(128.0),
            )
        }));
    }
    // Memory is flat if a much higher overload needs hardly more. The row has the service that grew most.
    // Not the peaks: they may stem from an earlier scenario.
    let sizes = programs.into_iter().filter_map(|program| {
        let at_end = |it: &Option<Disturbance>| {
            let mut usages = it.as_ref()?.during.processes.iter();
            Some(usages.find(|it| it.process == program)?.memory_mb?.end)
        };
        at_end(&results.overload_10).zip(at_end(&results.overload_3))
    });
    if let Some((high, low)) = sizes.max_by(|a, b| (a.0 / a.1).total_cmp(&(b.0 / b.1))) {
        rows.push(Row::ratio(
            "memory after 10 ×, beside 3 × capacity",
            high,
            low,
            " MB",
            AtMost(1.1),
        ));
    }
}

fn peak_of<'a>(program: &str, usages: impl IntoIterator<Item = &'a Usage>) -> Option<f64> {
    let usages = usages.into_iter().filter(|it| it.process == program);
    usages
        .filter_map(|it| Some(it.memory_mb?.peak))
        .reduce(f64::max)
}

#[cfg(test)]
mod tests;
