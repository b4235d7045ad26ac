//! The counts and sums of a comparison.

use std::{collections::BTreeMap, fmt::Write as _};

use clap::ValueEnum as _;
use serde::Serialize;
use tercet_client::{
    screen::{TextStyle, Tone},
    textfile,
    view::money,
};
use tercet_money::Money;

use super::{Difference, Kind};

#[derive(Debug, Serialize)]
pub struct Tally {
    pub counts: BTreeMap<Kind, usize>,
    /// By currency.
    pub totals: BTreeMap<&'static str, Total>,
}

/// Of everything that was compared, by our payments and by the settlement report.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Total {
    pub here_minor: i128,
    pub there_minor: i128,
}

impl Tally {
    pub(super) fn new() -> Self {
        let none = Kind::value_variants().iter().map(|kind| (*kind, 0));
        Self {
            counts: none.collect(),
            totals: BTreeMap::new(),
        }
    }

    pub(super) fn add(&mut self, found: &Difference) {
        *self.counts.entry(found.kind).or_default() += 1;
        let mut count = |money: Option<Money>, side: fn(&mut Total) -> &mut i128| {
            if let Some(money) = money {
                let total = self.totals.entry(money.currency.code()).or_default();
                *side(total) += i128::from(money.minor);
            }
        };
        // Of two rows about the same movement, ours was counted with the first.
        if found.kind != Kind::Duplicate {
            count(found.here, |total| &mut total.here_minor);
        }
        count(found.there, |total| &mut total.there_minor);
    }

    fn matched(&self) -> usize {
        self.counts.get(&Kind::Matched).copied().unwrap_or_default()
    }

    pub fn differences(&self) -> usize {
        self.counts.values().sum::<usize>() - self.matched()
    }

    /// `problem` is the verdict, unless all is well.
    pub(super) fn draw(&self, problem: Option<String>, style: TextStyle) -> String {
        let mut text = String::new();
        for (currency, total) in &self.totals {
            let (here, there) = (total.here_minor, total.there_minor);
            let tone = if here == there { Tone::Dim } else { Tone::Bad };
            let sums = format!(
                "{} here, {} there",
                sum(here, currency),
                sum(there, currency)
            );
            let _ = writeln!(text, "{}", style.paint(tone, &sums));
        }
        let verdict = problem.map_or_else(|| style.good("no difference"), |it| style.bad(&it));
        let _ = write!(text, "{verdict}, {} movements matched", self.matched());
        text
    }

    /// For Prometheus.
    pub(super) fn metrics(&self, not_checked: usize) -> anyhow::Result<String> {
        let counts = self.counts.iter();
        let counts = counts.map(|(kind, count)| (kind.name().replace(' ', "_"), *count));
        textfile::gauge(
            "tercet_settlement_movements",
            "Movements of money, by the result of the last reconciliation",
            "result",
            counts.chain([("not_checked".to_owned(), not_checked)]),
        )
    }
}

pub(super) fn sum(minor: i128, currency: &str) -> String {
    match i64::try_from(minor) {
        Ok(minor) => money(minor, currency),
        Err(_) => format!("{minor} minor units of {currency}"),
    }
}

pub(crate) fn differences_in_words(count: usize) -> String {
    format!("{count} difference{}", if count == 1 { "" } else { "s" })
}
