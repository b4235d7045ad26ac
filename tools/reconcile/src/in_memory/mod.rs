//! The library's interface: charges and refunds as values, read and compared by the same code as in the command.

use std::{collections::BTreeMap, fs::File, io::Read, ops::Range, path::Path};

use anyhow::Context as _;
use serde::Serialize;
use tercet_client::screen::{TextStyle, table};
use tercet_money::Money;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Difference, Kind,
    category::Category,
    compare::{Comparison, Outcome, Side},
    finding::{Finding, LateCharge},
    recorded::{Recorded, Snapshot},
    settlement::{self, Options, Reported},
    tally::{Tally, Total, differences_in_words},
};
use crate::sorter::Keyed;

#[cfg(test)]
mod tests;

/// A charge or a refund, by the id that both sides have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Movement {
    /// By our payment's id.
    Charge(Uuid),
    /// By our refund's id.
    Refund(Uuid),
}

impl Movement {
    fn variant(category: Category) -> Option<fn(Uuid) -> Self> {
        match category {
            Category::Charge => Some(Self::Charge),
            Category::Refund => Some(Self::Refund),
            _ => None,
        }
    }

    /// The category, the payment's id and the refund's.
    fn parts(self) -> (Category, Option<Uuid>, Option<Uuid>) {
        match self {
            Self::Charge(id) => (Category::Charge, Some(id), None),
            Self::Refund(id) => (Category::Refund, None, Some(id)),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The card processor's id of the movement.
    pub transaction: String,
    /// Nothing if the line names no payment or refund of ours.
    pub movement: Option<Movement>,
    /// Negative if it was refunded.
    pub money: Money,
    /// By the card processor's clock.
    pub created: OffsetDateTime,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settlement {
    /// Charges and refunds, in the report's order.
    pub lines: Vec<Line>,
    /// Lines of other categories: payouts, fees, disputes.
    pub others: usize,
}

impl Settlement {
    pub fn open(path: &Path) -> anyhow::Result<Self> {
        let file = File::open(path).with_context(|| format!("cannot open {}", path.display()))?;
        Self::read(file).with_context(|| format!("cannot read {}", path.display()))
    }

    /// One line that cannot be read is an error: a part would look like the whole report.
    /// Only metadata identifies a line: the card processor's own ids need the payment database.
    pub fn read(report: impl Read) -> anyhow::Result<Self> {
        let (mut lines, mut others) = (BTreeMap::new(), 0);
        let contents = settlement::read(report, &Options::default(), |it, _| {
            if let Some(variant) = Movement::variant(it.category) {
                let line = Line {
                    movement: it.id().map(variant),
                    transaction: it.transaction,
                    money: it.money,
                    created: it.created,
                };
                lines.insert(it.row, line);
            } else {
                others += 1;
            }
            Ok(())
        })?;
        Ok(Self {
            lines: lines.into_values().collect(),
            others: others + contents.rows_not_compared(),
        })
    }
}

/// A charge or a refund as payment-service stores it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordedMovement {
    pub movement: Movement,
    pub payment_id: Uuid,
    /// The payment's.
    pub state: String,
    /// Zero if the card was declined, or the refund is still open.
    pub money: Money,
    /// Not after the card processor moved it.
    pub asked_at: OffsetDateTime,
    /// Not before.
    pub known_at: OffsetDateTime,
}

/// All charges and refunds, from one snapshot.
pub async fn load(database: &str) -> anyhow::Result<Vec<RecordedMovement>> {
    let mut all = Vec::new();
    let mut snapshot = Snapshot::open(database).await?;
    let add = |it: Recorded| {
        all.extend(
            Movement::variant(it.category).map(|variant| RecordedMovement {
                movement: variant(it.refund_id.unwrap_or(it.payment_id)),
                payment_id: it.payment_id,
                state: it.state,
                money: it.money,
                asked_at: it.asked_at,
                known_at: it.known_at,
            }),
        );
        Ok(())
    };
    snapshot.read_movements(add).await?;
    snapshot.close().await?;
    Ok(all)
}

/// Compares a report with our payments. The report must have what moved within `period` by both clocks.
pub fn compare(
    settlement: &Settlement,
    ours: &[RecordedMovement],
    period: &Range<OffsetDateTime>,
) -> Report {
    let here = ours.iter().map(|it| {
        let (category, payment_id, refund_id) = it.movement.parts();
        Side::Recorded(Recorded {
            category,
            payment_id: payment_id.unwrap_or(it.payment_id),
            refund_id,
            state: it.state.clone(),
            money: it.money,
            asked_at: it.asked_at,
            known_at: it.known_at,
        })
    });
    let payments: BTreeMap<_, _> = ours.iter().map(|it| (it.movement, it.payment_id)).collect();
    let there = settlement.lines.iter().enumerate().map(|(row, it)| {
        let unnamed = (Category::Charge, None, None);
        let (category, payment_id, refund_id) = it.movement.map_or(unnamed, Movement::parts);
        Side::Reported(Reported {
            row,
            transaction: it.transaction.clone(),
            category,
            payment_id: payment_id.or_else(|| payments.get(&it.movement?).copied()),
            refund_id,
            lacks_refund_id: false,
            money: it.money,
            settled: None,
            created: it.created,
        })
    });
    let mut sides: Vec<_> = here.chain(there).collect();
    sides.sort_by_key(Keyed::key);
    let mut comparison = Comparison::new(period.clone());
    let mut outcomes: Vec<_> = sides
        .into_iter()
        .flat_map(|it| comparison.add(it))
        .collect();
    outcomes.extend(comparison.finish());
    let findings = outcomes.into_iter().filter_map(|outcome| match outcome {
        Outcome::Compared(finding) => Some(finding),
        Outcome::WithoutRow(here) => here.is_due_in(period).then(|| Finding::missing_there(here)),
    });
    let mut findings: Vec<_> = findings.collect();
    findings.sort_by_key(Keyed::key);
    let mut tally = Tally::new();
    for finding in &findings {
        tally.add(&finding.difference);
    }
    let all = findings.into_iter().map(|it| it.difference);
    Report {
        clean: tally.differences() == 0,
        counts: tally.counts,
        other_lines: settlement.others,
        totals: tally.totals,
        differences: all.filter(|it| it.kind != Kind::Matched).collect(),
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Whether both sides agree on everything.
    pub clean: bool,
    pub counts: BTreeMap<Kind, usize>,
    /// Lines of the settlement report that are neither charges nor refunds.
    pub other_lines: usize,
    /// Charges less refunds, by currency.
    pub totals: BTreeMap<&'static str, Total>,
    pub differences: Vec<Difference>,
}

impl Report {
    pub fn late_charges(&self) -> impl Iterator<Item = LateCharge<'_>> {
        let charges = self.differences.iter().filter(|it| it.refund_id.is_none());
        charges.filter_map(Difference::late_charge)
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let problem = (!self.clean).then(|| differences_in_words(self.differences.len()));
        let tally = self.tally().draw(problem, style);
        if self.clean {
            return tally;
        }
        format!("{}\n\n{tally}", table(&self.differences, style))
    }

    /// For Prometheus.
    pub fn metrics(&self) -> anyhow::Result<String> {
        self.tally().metrics(None)
    }

    fn tally(&self) -> Tally {
        Tally {
            counts: self.counts.clone(),
            totals: self.totals.clone(),
        }
    }
}
