//! How one movement compares.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use tercet_money::Money;
use tercet_payment_model::Status;
use uuid::Uuid;

use super::{category::Category, recorded::Recorded};
use crate::sorter::Keyed;

/// How the two sides of a movement compare.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Kind {
    /// Both sides agree.
    Matched,
    /// Only the report has it.
    MissingHere,
    /// Only our payments have it.
    MissingThere,
    /// The sums or the currencies differ.
    AmountDiffers,
    /// The report has it again.
    Duplicate,
}

impl Kind {
    pub fn name(self) -> String {
        let value = self.to_possible_value();
        value.map_or_else(String::new, |value| value.get_name().replace('-', " "))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    pub kind: Kind,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payment_id: Option<Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<Uuid>,
    /// The card processor's id of the movement.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transaction: Option<String>,
    /// By our payments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub here: Option<Money>,
    /// By the report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub there: Option<Money>,
    /// The payment's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
}

/// Money that was captured after its payment was closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LateCharge<'a> {
    pub payment_id: Uuid,
    /// The card processor's id of the movement.
    pub transaction: &'a str,
}

/// A difference, and where the report has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    #[serde(flatten)]
    pub difference: Difference,
    pub category: Category,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub row: Option<usize>,
    /// Of a converted payment: the amount in the account's currency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settled: Option<Money>,
}

impl Finding {
    pub(super) fn missing_there(here: Recorded) -> Self {
        Self {
            difference: Difference {
                kind: Kind::MissingThere,
                payment_id: Some(here.payment_id),
                refund_id: here.refund_id,
                transaction: None,
                here: Some(here.money),
                there: None,
                state: Some(here.state),
            },
            category: here.category,
            row: None,
            settled: None,
        }
    }

    pub fn late_charge(&self) -> Option<LateCharge<'_>> {
        let found = &self.difference;
        let state = found.state.as_deref().map(Status::parse);
        let is_closed = matches!(state, Some(Ok(Status::Voided | Status::Declined)));
        let is_unknown_charge =
            found.kind == Kind::MissingHere && self.category == Category::Charge;
        (is_unknown_charge && is_closed).then_some(LateCharge {
            payment_id: found.payment_id?,
            transaction: found.transaction.as_deref()?,
        })
    }
}

/// In the report's order, then what it lacks.
impl Keyed for Finding {
    type Key = usize;

    fn key(&self) -> usize {
        self.row.unwrap_or(usize::MAX)
    }
}
