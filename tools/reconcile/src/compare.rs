//! The comparison, without IO: every row of the report, and every recorded movement.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use time::{Duration, OffsetDateTime};
use uuid::Uuid;

use super::{
    Difference, Kind, category::Category, finding::Finding, recorded::Recorded,
    settlement::Reported,
};
use crate::sorter::Keyed;

/// A row's time may be off by so much: it may lack the time of day and the time zone.
const ROW_TIME_ERROR_MAX: Duration = Duration::days(2);

/// A movement, by one of the two sides.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Side {
    Recorded(Recorded),
    Reported(Reported),
}

/// The key of a movement on both sides: its category and its payment.
type Name = (Category, Option<Uuid>);

/// By name; the recorded ones first, then the rows that name a refund, then the others.
impl Keyed for Side {
    type Key = (Name, Option<(bool, Option<Uuid>, usize)>);

    fn key(&self) -> Self::Key {
        match self {
            Self::Recorded(it) => ((it.category, Some(it.payment_id)), None),
            Self::Reported(it) => (
                (it.category, it.payment_id.or(it.refund_id)),
                Some((it.refund_id.is_none(), it.refund_id, it.row)),
            ),
        }
    }
}

#[derive(Debug)]
pub(super) enum Outcome {
    /// Of a row, matches included.
    Compared(Finding),
    /// Money moved, and no row has it.
    WithoutRow(Recorded),
}

/// Takes both sides in the order of their keys. Several movements may have one name: a payment can be refunded or
/// disputed twice.
#[derive(Debug)]
pub(super) struct Comparison {
    /// Of equal movements, a row is paired with one in this period.
    period: Range<OffsetDateTime>,
    name: Option<Name>,
    /// The recorded movements of this name, each with the transaction that it was paired with.
    recorded: Vec<(Recorded, Option<String>)>,
    /// The id of this name's last row.
    last_row: Option<Uuid>,
}

impl Comparison {
    pub(super) fn new(period: Range<OffsetDateTime>) -> Self {
        Self {
            period,
            name: None,
            recorded: Vec::new(),
            last_row: None,
        }
    }

    /// Returns what is decided with this movement.
    pub(super) fn add(&mut self, side: Side) -> Vec<Outcome> {
        let (name, _) = side.key();
        let is_same = self.name.replace(name) == Some(name) && name.1.is_some();
        let mut outcomes = if is_same { Vec::new() } else { self.finish() };
        match side {
            Side::Recorded(here) => self.recorded.push((here, None)),
            Side::Reported(there) => outcomes.push(Outcome::Compared(self.pair(there))),
        }
        outcomes
    }

    /// Returns what the report lacks of the last name.
    pub(super) fn finish(&mut self) -> Vec<Outcome> {
        self.last_row = None;
        let recorded = self.recorded.drain(..);
        recorded
            .filter(|(here, paired)| paired.is_none() && here.money.minor != 0)
            .map(|(here, _)| Outcome::WithoutRow(here))
            .collect()
    }

    fn pair(&mut self, there: Reported) -> Finding {
        let is_repeated = self
            .recorded
            .iter()
            .any(|(_, it)| it.as_ref() == Some(&there.transaction));
        let before = std::mem::replace(&mut self.last_row, there.id());
        let is_reported = before.is_some() && before == there.id() && !there.lacks_refund_id;
        let candidates = self.recorded.iter_mut();
        let best = candidates
            .filter(|(here, _)| can_pair(here, &there))
            .max_by_key(|(here, paired)| {
                (
                    paired.is_none(),
                    here.money == there.money,
                    here.is_due_in(&self.period),
                )
            });
        let (kind, here) = match best {
            Some((here, paired)) if paired.is_some() || is_repeated => {
                (Kind::Duplicate, Some(&*here))
            }
            Some((here, paired)) => {
                *paired = Some(there.transaction.clone());
                let kind = match here.money {
                    money if money == there.money => Kind::Matched,
                    money if money.minor == 0 => Kind::MissingHere,
                    _ => Kind::AmountDiffers,
                };
                (kind, Some(&*here))
            }
            None if is_reported => (Kind::Duplicate, None),
            None => (Kind::MissingHere, None),
        };
        Finding {
            difference: Difference {
                kind,
                payment_id: there.payment_id,
                refund_id: here.and_then(|here| here.refund_id).or(there.refund_id),
                transaction: Some(there.transaction),
                here: here.map(|here| here.money),
                there: Some(there.money),
                state: here.map(|here| here.state.clone()),
            },
            category: there.category,
            row: Some(there.row),
            settled: there.settled,
        }
    }
}

/// Of a row and a movement with the same name. A report without the ids of refunds has only their amounts and times.
fn can_pair(here: &Recorded, there: &Reported) -> bool {
    if !there.lacks_refund_id {
        return here.refund_id == there.refund_id;
    }
    let around = there.created - ROW_TIME_ERROR_MAX..there.created + ROW_TIME_ERROR_MAX;
    let is_converted = here.money.currency != there.money.currency;
    (here.money == there.money || is_converted) && here.may_be_in(&around)
}

#[cfg(test)]
mod tests {
    use tercet_money::{Currency, Money};

    use super::*;

    const START: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;

    fn money(minor: i64, code: &str) -> Money {
        let currency = Currency::parse(code).unwrap();
        Money { minor, currency }
    }

    fn recorded(payment: u128, minor: i64, state: &str) -> Recorded {
        Recorded {
            category: Category::Charge,
            payment_id: Uuid::from_u128(payment),
            refund_id: None,
            state: state.into(),
            money: money(minor, "EUR"),
            asked_at: START + Duration::minutes(1),
            known_at: START + Duration::minutes(2),
        }
    }

    fn reported(payment: u128, minor: i64, code: &str) -> Side {
        Side::Reported(Reported {
            row: 0,
            transaction: format!("txn_{payment}"),
            category: Category::Charge,
            payment_id: Some(Uuid::from_u128(payment)),
            refund_id: None,
            lacks_refund_id: false,
            money: money(minor, code),
            settled: None,
            created: START + Duration::minutes(1),
        })
    }

    #[test]
    fn each_kind_of_difference_is_found_with_its_payment() {
        let charged = (1..=5).map(|payment| recorded(payment, 100, "CHARGED"));
        let closed = [recorded(6, 0, "VOIDED"), recorded(7, 0, "DECLINED")];
        let mut sides: Vec<_> = charged.chain(closed).map(Side::Recorded).collect();
        sides.extend([1, 4, 4, 6, 8].map(|payment| reported(payment, 100, "EUR")));
        sides.extend([reported(2, 101, "EUR"), reported(3, 100, "USD")]);
        sides.sort_by_key(Keyed::key);
        let mut comparison = Comparison::new(START..START + Duration::hours(1));
        let outcomes = sides.into_iter().flat_map(|side| comparison.add(side));
        let mut outcomes: Vec<_> = outcomes.collect();
        outcomes.extend(comparison.finish());
        let found = outcomes.into_iter().map(|outcome| {
            let finding = match outcome {
                Outcome::Compared(finding) => finding,
                Outcome::WithoutRow(here) => Finding::missing_there(here),
            };
            let payment = finding.difference.payment_id.unwrap().as_u128();
            (
                payment,
                finding.difference.kind,
                finding.late_charge().is_some(),
            )
        });
        let expected = [
            (1, Kind::Matched, false),
            (2, Kind::AmountDiffers, false),
            (3, Kind::AmountDiffers, false),
            (4, Kind::Matched, false),
            (4, Kind::Duplicate, false),
            (5, Kind::MissingThere, false),
            (6, Kind::MissingHere, true),
            (8, Kind::MissingHere, false),
        ];
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn report_must_have_only_what_certainly_moved_in_its_period() {
        let is_due = |start, end| {
            let period = START + Duration::seconds(start)..START + Duration::seconds(end);
            recorded(1, 100, "CHARGED").is_due_in(&period)
        };
        assert!(is_due(0, 121));
        assert!(!is_due(61, 121), "sent before");
        assert!(!is_due(0, 120), "stored after");
    }
}
