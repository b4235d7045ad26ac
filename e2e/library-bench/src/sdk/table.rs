//! The medians of the rounds, beside a peer and the project's targets.

use std::collections::BTreeMap;

use super::contestants::Contestant;
use crate::median;

const HEADINGS: [&str; 7] = [
    "CALLERS",
    "CONTESTANT",
    "P50 MS",
    "PER SECOND",
    "COMMITS",
    "RATIO",
    "TARGET",
];
pub(super) const LEGEND: &str = "\
Figures are medians of the rounds. COMMITS are those that write, per saga.
RATIO is to durare, or to DBOS where durare does not run: of the p50 for one caller, otherwise of the sagas per second.";

/// Limits of the ratio to the peer, by the number of callers: an upper one for one caller, otherwise a lower one.
const TARGETS: [(usize, Contestant, f64); 5] = [
    (1, Contestant::Local, 1.3),
    (32, Contestant::Local, 1.0),
    (128, Contestant::Local, 1.0),
    (32, Contestant::Shared, 1.3),
    (128, Contestant::Shared, 1.3),
];

pub(super) struct Figures {
    pub(super) p50_ms: f64,
    pub(super) per_second: f64,
    /// Per saga.
    pub(super) commits: f64,
}

/// The rounds, by the number of callers and the contestant.
#[derive(Default)]
pub(super) struct Table(BTreeMap<(usize, Contestant), Vec<Figures>>);

impl Table {
    pub(super) fn add(&mut self, callers: usize, contestant: Contestant, figures: Figures) {
        self.0
            .entry((callers, contestant))
            .or_default()
            .push(figures);
    }

    pub(super) fn print(&self, steps: &str) {
        println!("\nEach step: {steps}");
        print_row(&HEADINGS.map(str::to_owned));
        for &(callers, contestant) in self.0.keys() {
            print_row(&self.row(callers, contestant));
        }
    }

    fn row(&self, callers: usize, contestant: Contestant) -> [String; 7] {
        let has_durare = self.0.contains_key(&(callers, Contestant::Durare));
        let peer = if has_durare {
            Contestant::Durare
        } else {
            Contestant::Dbos
        };
        let [own, peer] = [contestant, peer].map(|it| self.medians(callers, it));
        let is_alone = callers == 1;
        let ratio = if is_alone {
            own.p50_ms / peer.p50_ms
        } else {
            own.per_second / peer.per_second
        };
        let target = TARGETS
            .iter()
            .find(|it| (it.0, it.1) == (callers, contestant));
        let target = target.map(|&(_, _, limit)| {
            let (sign, is_met) = if is_alone {
                ('≤', ratio <= limit)
            } else {
                ('≥', ratio >= limit)
            };
            let verdict = if is_met { "met" } else { "missed" };
            format!("{sign} {limit:.1} ×  {verdict}")
        });
        [
            callers.to_string(),
            contestant.name().to_owned(),
            format!("{:.1}", own.p50_ms),
            format!("{:.0}", own.per_second),
            format!("{:.2}", own.commits),
            format!("{ratio:.2} ×"),
            target.unwrap_or_default(),
        ]
    }

    fn medians(&self, callers: usize, contestant: Contestant) -> Figures {
        let rounds = &self.0[&(callers, contestant)];
        Figures {
            p50_ms: median(rounds.iter().map(|it| it.p50_ms)),
            per_second: median(rounds.iter().map(|it| it.per_second)),
            commits: median(rounds.iter().map(|it| it.commits)),
        }
    }
}

fn print_row([callers, name, p50, rate, commits, ratio, target]: &[String; 7]) {
    println!("{callers:>7}  {name:<23}  {p50:>7}  {rate:>10}  {commits:>7}  {ratio:>7}  {target}");
}
