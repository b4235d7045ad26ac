//! The result of a measurement.

use std::fmt::Write as _;

use serde::Serialize;
use tercet_client::screen::TextStyle;

use super::{Percentiles, SqlBaseline, Writes};

/// The result of a measurement.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(Default))]
pub struct Report {
    /// Orders placed. All were confirmed.
    pub orders: usize,
    /// Concurrent customers.
    pub concurrency: usize,
    /// From the first call to the last confirmation.
    pub seconds: f64,
    /// Orders confirmed each second.
    pub orders_per_second: f64,
    /// From the client's call until it reads the confirmation.
    pub place_to_confirmed_ms: Percentiles,
    /// From the write of an event, shortly before its commit, until a consumer reads it.
    pub written_to_read_ms: Percentiles,
    /// CPU time of each process.
    pub processes: Vec<Cost>,
    /// An order's cost on the database server.
    pub database: Writes,
    /// Plain SQL clients that write the same rows, if that was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub floor: Option<SqlBaseline>,
}

/// The CPU time of one process.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Cost {
    /// Its name.
    pub process: String,
    /// CPU time for each order. `None` if it cannot be measured.
    pub cpu_ms: Option<f64>,
}

impl Report {
    /// CPU time for each order, of all measured processes.
    pub fn cpu_ms(&self) -> f64 {
        self.processes.iter().filter_map(|cost| cost.cpu_ms).sum()
    }

    /// As text for people.
    pub fn draw(&self, style: TextStyle) -> String {
        let mut text = String::new();
        let mut line = |what: &str, value: &str, note: &str| {
            let _ = writeln!(text, "{}", line(style, what, value, note));
        };
        let ms = |p: &Percentiles| {
            let others = format!("p95 {:.1}, p99 {:.1}", p.p95, p.p99);
            (format!("{:.1} ms", p.p50), others)
        };
        line(
            "orders per second",
            &format!("{:.0}", self.orders_per_second),
            &format!("{} orders, {} concurrent", self.orders, self.concurrency),
        );
        let (p50, others) = ms(&self.place_to_confirmed_ms);
        line("place → confirmed", &p50, &others);
        let (p50, others) = ms(&self.written_to_read_ms);
        line("event written → read", &p50, &others);
        line(
            "CPU time per order",
            &format!("{:.2} ms", self.cpu_ms()),
            "",
        );
        for cost in &self.processes {
            let name = format!("  {}", cost.process);
            match cost.cpu_ms {
                Some(ms) => line(&name, &format!("{ms:.2} ms"), ""),
                None => line(&name, "–", "not measured"),
            }
        }
        let database = &self.database;
        let each =
            |count: Option<f64>| count.map_or("–".to_owned(), |count| format!("{count:.1}"));
        line(
            "transactions per order",
            &each(Some(database.transactions)),
            "read-only ones not counted",
        );
        line(
            "round trips",
            &each(database.round_trips),
            "statements, including BEGIN and COMMIT",
        );
        line(
            "WAL flushes",
            &each(database.flushes),
            "concurrent commits share them",
        );
        line(
            "WAL",
            &format!("{:.1} kB", database.wal_bytes / 1_000.0),
            "",
        );
        if let Some(floor) = self.floor {
            line(
                "SQL baseline",
                &format!("{:.0}", floor.orders_per_second),
                &format!(
                    "orders per second; Tercet: {:.2}×",
                    self.orders_per_second / floor.orders_per_second
                ),
            );
            if let Some(ms) = floor.cpu_ms {
                let times = format!("CPU time per order; Tercet: {:.2}×", self.cpu_ms() / ms);
                line("", &format!("{ms:.2} ms"), &times);
            }
        }
        text.trim_end().to_owned()
    }
}

pub(super) fn line(style: TextStyle, what: &str, value: &str, note: &str) -> String {
    let value = style.bold(&format!("{value:>9}"));
    format!("{what:<28}{value}  {}", style.dim(note))
        .trim_end()
        .to_owned()
}
