//! Everything that the scenarios measured. It is also the JSON output.

use std::collections::BTreeMap;

use serde::Serialize;
use tercet_client::screen::TextStyle;

use super::{
    Scenario,
    aged::Aged,
    checkout::{Challenges, Flows},
    cost::Cost,
};
use crate::load::{
    Report, comparisons,
    peer::Peer,
    report::line,
    summary::{Summary, draw_usage},
    usage::Usage,
};

#[derive(Debug, Default, Serialize)]
pub(super) struct Results {
    /// By the number of customers.
    pub(super) customers: BTreeMap<usize, comparisons::Results>,
    /// With old orders or pending events.
    pub(super) large_tables: Option<comparisons::Results>,
    pub(super) peer_alone: Option<Peer>,
    /// Orders per second, by the number of customers.
    pub(super) beside_base: BTreeMap<usize, Sides<f64>>,
    /// All figures of those rounds.
    pub(super) customer_rounds: BTreeMap<usize, Sides<Report>>,
    /// Whether PostgreSQL's counts in the rounds beside the base are those of both sides.
    pub(super) shares_postgres: bool,
    pub(super) flows: Option<Flows>,
    pub(super) challenges: Option<Challenges>,
    pub(super) latency_rounds: Sides<Latency>,
    /// The base's last round.
    pub(super) base_latency: Option<Latency>,
    /// With the machine to itself.
    pub(super) latency: Option<Latency>,
    pub(super) kafka_outage: Option<Disturbance>,
    pub(super) payment_outage: Option<Disturbance>,
    pub(super) capacity: Option<u32>,
    pub(super) capacity_steps: Vec<Summary>,
    pub(super) overload_3: Option<Disturbance>,
    pub(super) overload_10: Option<Disturbance>,
    pub(super) drain: Option<Drain>,
    pub(super) aged: Option<Aged>,
    pub(super) failures: Vec<Failed>,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Latency {
    pub(super) cost: Cost,
    pub(super) alone: Report,
    /// For each order of `alone`. They are counted only beside a base.
    pub(super) kafka_requests: Option<f64>,
    pub(super) steady: Summary,
}

/// The result of each round.
#[derive(Debug, Serialize)]
pub(super) struct Sides<T> {
    pub(super) ours: Vec<T>,
    pub(super) base: Vec<T>,
}

impl<T> Sides<T> {
    pub(super) fn push(&mut self, ours: T, base: T) {
        self.ours.push(ours);
        self.base.push(base);
    }
}

impl<T> Default for Sides<T> {
    fn default() -> Self {
        Self {
            ours: Vec::new(),
            base: Vec::new(),
        }
    }
}

/// An overload or an outage.
#[derive(Debug, Serialize)]
pub(super) struct Disturbance {
    #[serde(flatten)]
    pub(super) during: Summary,
    /// From its end until latency is normal. `None` if it did not become normal.
    pub(super) recovery_seconds: Option<f64>,
}

#[derive(Debug, Serialize)]
pub(super) struct Drain {
    pub(super) sagas: usize,
    pub(super) seconds: f64,
    pub(super) confirmed_per_second: f64,
    pub(super) processes: Vec<Usage>,
}

#[derive(Debug, Serialize)]
pub(super) struct Failed {
    /// `None` for the audit.
    pub(super) scenario: Option<Scenario>,
    pub(super) error: String,
}

impl Results {
    /// The steady load, the steps of the capacity search, and the overloads.
    pub(super) fn loads(&self) -> impl Iterator<Item = &Summary> {
        let steady = self.latency.iter().map(|it| &it.steady);
        let overloads = self.overload_3.iter().chain(&self.overload_10);
        steady
            .chain(&self.capacity_steps)
            .chain(overloads.map(|it| &it.during))
    }

    /// The highest rate at which orders were placed and confirmed, with independent arrivals or by customers.
    pub(super) fn highest_rate(&self) -> f64 {
        let customers = self.customers.values();
        let customers = customers.map(|it| it.report.orders_per_second);
        let loads = self.loads().map(|it| it.confirmed_per_second);
        loads.chain(customers).fold(0.0, f64::max)
    }

    /// Of every process in every scenario with independent arrivals, and in the drain.
    pub(super) fn usages(&self) -> impl Iterator<Item = &Usage> {
        let outages = self.kafka_outage.iter().chain(&self.payment_outage);
        let summaries = self.loads().chain(outages.map(|it| &it.during));
        summaries
            .flat_map(|it| &it.processes)
            .chain(self.drain.iter().flat_map(|it| &it.processes))
    }
}

impl Latency {
    pub(super) fn draw(&self, style: TextStyle) -> String {
        let (alone, steady) = (self.alone.draw(style), self.steady.draw(style));
        format!("{alone}\n\n{steady}\n\n{}", self.cost.draw(style))
    }
}

impl Disturbance {
    pub(super) fn draw(&self, style: TextStyle) -> String {
        let recovery = self
            .recovery_seconds
            .map_or("never".to_owned(), |it| format!("{it:.1} s"));
        format!(
            "{}\n{}",
            self.during.draw(style),
            line(style, "latency back to normal after", &recovery, "")
        )
    }
}

impl Drain {
    pub(super) fn draw(&self, style: TextStyle) -> String {
        let note = format!("{} sagas in {:.1} s", self.sagas, self.seconds);
        let rate = line(
            style,
            "confirmed per second",
            &format!("{:.0}", self.confirmed_per_second),
            &note,
        );
        format!("{rate}\n{}", draw_usage(&self.processes, style))
    }
}

impl Failed {
    pub(super) fn name(&self) -> String {
        self.scenario.map_or("audit".to_owned(), String::from)
    }
}
