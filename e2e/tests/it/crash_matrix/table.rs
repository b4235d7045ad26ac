//! The matrix as a table.

use std::{collections::BTreeMap, fmt, time::Duration};

use tercet_harness::stack::Part;

use super::journeys::Journey;

/// Where each crash was survived, and how long it took.
#[derive(Default)]
pub(super) struct Table {
    cells: BTreeMap<(String, Part), Vec<(Journey, Duration)>>,
}

impl Table {
    pub(super) fn survived(&mut self, point: &str, part: Part, journey: Journey, took: Duration) {
        let cell = self.cells.entry((point.to_owned(), part)).or_default();
        cell.push((journey, took));
    }
}

impl FromIterator<Self> for Table {
    fn from_iter<T: IntoIterator<Item = Self>>(tables: T) -> Self {
        let mut joined = Self::default();
        for (place, journeys) in tables.into_iter().flat_map(|table| table.cells) {
            joined.cells.entry(place).or_default().extend(journeys);
        }
        joined
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count: usize = self.cells.values().map(Vec::len).sum();
        writeln!(f, "{count} crashes, each survived:")?;
        for ((point, part), journeys) in &self.cells {
            write!(f, "  {point:<28} {:<18}", part.to_string())?;
            for (journey, took) in journeys {
                write!(f, " {journey:?} {:.1} s ", took.as_secs_f64())?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}
