//! The checks that a reconciliation could not make, and what it needs for them.

use serde::Serialize;

use crate::{Reconciliation, tally::differences_in_words, uncompared::Reason};

const ADD_METADATA: &str = "export the report \"Itemized balance change from activity\" with the columns \
                            payment_metadata[payment_id] and refund_metadata[refund_id]";
const ADD_PERIOD: &str = "give the report's period with --from and --until";
const ADD_ZONE: &str = "give the report's time zone, such as --time-zone Europe/Berlin";

/// A check that was not made.
#[derive(Debug, Serialize)]
pub(crate) struct Unchecked {
    reason: Reason,
    count: usize,
    pub message: String,
    advice: String,
}

impl Reconciliation {
    pub(crate) fn unchecked(&self) -> impl Iterator<Item = Unchecked> {
        self.uncompared.sums.iter().filter_map(|(&reason, sum)| {
            let (what, advice) = self.explain(reason)?;
            Some(Unchecked {
                reason,
                count: sum.count,
                message: format!("{} {what}", sum.count),
                advice: advice.to_owned(),
            })
        })
    }

    fn explain(&self, reason: Reason) -> Option<(&'static str, &'static str)> {
        let for_period = if self.contents.times.lacks_zone {
            ADD_ZONE
        } else if self.has_both_bounds && !self.period.certain.is_empty() {
            "export a longer period than that of --from and --until, so that the report has these movements"
        } else {
            ADD_PERIOD
        };
        Some(match reason {
            Reason::OtherProgram => return None,
            Reason::UnidentifiedRow => (
                "rows have no metadata and no id that the payments have: they belong to another program, \
                 to a payment without that id, or to none",
                ADD_METADATA,
            ),
            Reason::MaybeUnidentified => (
                "movements have no row, unless it is an unidentified one",
                ADD_METADATA,
            ),
            Reason::MaybeOutsidePeriod => (
                "movements have no row, and may lie in the report's period",
                for_period,
            ),
            Reason::NoPeriod => (
                "movements have no row, and the report's period is empty or unknown",
                ADD_PERIOD,
            ),
        })
    }

    /// The number of rows and movements that could not be checked.
    pub fn not_checked(&self) -> usize {
        self.unchecked().map(|it| it.count).sum()
    }

    /// Nothing if every check was made and found no difference.
    pub fn problem(&self) -> Option<String> {
        let count = self.tally.differences();
        let differences = differences_in_words(count);
        match (count, self.not_checked()) {
            (0, 0) => None,
            (_, 0) => Some(differences),
            (0, unchecked) => Some(format!("{unchecked} not checked")),
            (_, unchecked) => Some(format!("{differences}, {unchecked} not checked")),
        }
    }

    /// What to do about the problem.
    pub fn advice(&self) -> Vec<String> {
        let has = |kind| self.tally.counts.get(&kind).is_some_and(|count| *count > 0);
        let lacks_rows = has(crate::Kind::MissingThere);
        let of_differences = [
            (
                self.has_other_currency,
                "converted payments need the columns customer_facing_amount and customer_facing_currency",
            ),
            (lacks_rows && self.contents.times.lacks_zone, ADD_ZONE),
            (
                lacks_rows && self.contents.has_payout_column,
                "a payout reconciliation report lacks the rows of other payouts: \
                 export \"Itemized balance change from activity\" instead",
            ),
            (
                has(crate::Kind::MissingHere),
                "tercet payment check PAYMENT_ID reads a payment's refunds and disputes from the card processor",
            ),
            (
                self.tally.differences() > 0,
                "tercet why PAYMENT_ID says what happened to a payment",
            ),
        ];
        let of_differences = of_differences.into_iter().filter(|(applies, _)| *applies);
        let of_differences = of_differences.map(|(_, advice)| advice.to_owned());
        let mut all = Vec::new();
        for advice in self.unchecked().map(|it| it.advice).chain(of_differences) {
            if !all.contains(&advice) {
                all.push(advice);
            }
        }
        all
    }
}
