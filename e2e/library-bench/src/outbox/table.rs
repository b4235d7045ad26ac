//! The medians of the rounds, beside the project's targets.

use super::{Shape, meter::Figures};
use crate::median;

const HEADINGS: [&str; 7] = [
    "SHAPE",
    "EVENTS",
    "LIBRARY",
    "LOOP",
    "TO THE LOOP",
    "TO A TENTH",
    "MEMORY",
];
const LEGEND: &str = "\
LIBRARY and LOOP are events per second from the first event on, as medians of the rounds.
With one aggregate, the loop waits for each acknowledgement.
TO A TENTH is the ratio to the library's rate in the row above.
MEMORY is the largest growth of the resident memory in one round, on Linux. Reused memory is not counted.";
const TO_A_TENTH_MIN: f64 = 0.8;
/// Memory counts as flat if ten times the backlog takes at most this much more.
const MORE_MIB_MAX: f64 = 16.0;

#[derive(Default)]
pub(super) struct Rounds {
    pub(super) events: u32,
    pub(super) library: Vec<Figures>,
    /// Events per second. Empty for the inbox.
    pub(super) by_hand: Vec<f64>,
}

impl Rounds {
    fn rate(&self) -> f64 {
        median(self.library.iter().map(|it| it.per_second))
    }

    fn growth_mib(&self) -> Option<f64> {
        self.library
            .iter()
            .filter_map(|it| it.growth_mib)
            .reduce(f64::max)
    }
}

pub(super) fn print(results: &[(Shape, [Rounds; 2])]) {
    println!();
    print_row(&HEADINGS.map(str::to_owned));
    for (shape, [small, large]) in results {
        print_row(&row(*shape, small, None));
        print_row(&row(*shape, large, Some(small)));
    }
    println!("\n{LEGEND}");
}

fn row(shape: Shape, own: &Rounds, tenth: Option<&Rounds>) -> [String; 7] {
    let rate = own.rate();
    let by_hand = (!own.by_hand.is_empty()).then(|| median(own.by_hand.iter().copied()));
    let target = match shape {
        Shape::Distinct | Shape::Interleaved => Some(0.8),
        Shape::One | Shape::Requeued => Some(0.7),
        // In a run, the relay waits for each acknowledgement and the loop does not.
        _ => None,
    };
    let mib_max = tenth
        .and_then(Rounds::growth_mib)
        .map(|it| it + MORE_MIB_MAX);
    let memory = own.growth_mib().map(|mib| match mib_max {
        Some(max) => format!("{mib:.1} MiB (≤ {max:.1} {})", verdict(mib <= max)),
        None => format!("{mib:.1} MiB"),
    });
    [
        Some(shape.name()),
        Some(own.events.to_string()),
        Some(format!("{rate:.0}")),
        by_hand.map(|it| format!("{it:.0}")),
        by_hand.map(|it| ratio(rate / it, target)),
        tenth.map(|it| ratio(rate / it.rate(), Some(TO_A_TENTH_MIN))),
        memory,
    ]
    .map(Option::unwrap_or_default)
}

pub(super) fn ratio(value: f64, target: Option<f64>) -> String {
    match target {
        Some(min) => format!("{value:.2} × (≥ {min:.1} {})", verdict(value >= min)),
        None => format!("{value:.2} ×"),
    }
}

fn verdict(is_met: bool) -> &'static str {
    if is_met { "met" } else { "missed" }
}

fn print_row([shape, events, rate, by_hand, to_loop, to_tenth, memory]: &[String; 7]) {
    println!(
        "{shape:<14}  {events:>8}  {rate:>7}  {by_hand:>7}  {to_loop:<21}  {to_tenth:<21}  {memory}"
    );
}
