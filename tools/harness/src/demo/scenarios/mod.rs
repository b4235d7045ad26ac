//! The scenarios: one file for each way in which an order can finish.

mod cancelled;
mod challenge_abandoned;
mod challenge_passed;
mod charge_lost;
mod charge_unknown;
mod confirmed;
mod crash;
mod declined;
mod expired;
mod out_of_stock;
mod repeated;
mod returned;
mod shipped;

use futures::future::LocalBoxFuture;
use tercet_client::view::{MissingView, OrderView};

use super::{Check, ending::Ending, scenario_run::ScenarioRun};

/// A way in which an order can finish.
#[derive(Debug, Clone, Copy)]
pub(super) struct Scenario {
    /// For the JSON output and the customer's ID.
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    /// Its description, in one to three sentences.
    pub(super) story: &'static str,
    /// Runs the scenario until its order is finished.
    pub(super) run: for<'a> fn(&'a ScenarioRun<'a>) -> LocalBoxFuture<'a, anyhow::Result<Outcome>>,
}

/// A finished order, and how it must have finished.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) order: OrderView,
    pub(super) ending: Ending,
    /// Additional checks of this scenario.
    pub(super) checks: Vec<Check>,
}

impl Outcome {
    fn new(order: OrderView, ending: Ending) -> Self {
        Self {
            order,
            ending,
            checks: Vec::new(),
        }
    }

    fn and(mut self, check: Check) -> Self {
        self.checks.push(check);
        self
    }
}

/// All scenarios, in the order of the report.
pub(super) const ALL: [Scenario; 13] = [
    confirmed::SCENARIO,
    declined::SCENARIO,
    out_of_stock::SCENARIO,
    expired::SCENARIO,
    repeated::SCENARIO,
    charge_lost::SCENARIO,
    charge_unknown::SCENARIO,
    cancelled::SCENARIO,
    returned::SCENARIO,
    shipped::SCENARIO,
    challenge_passed::SCENARIO,
    challenge_abandoned::SCENARIO,
    crash::SCENARIO,
];
/// It would disturb the others, so it runs after them. The short report shows its timeline.
pub(super) const CRASH: &str = crash::SCENARIO.name;

pub(crate) fn names() -> [&'static str; ALL.len()] {
    ALL.map(|it| it.name)
}

// The demo's products. No two scenarios need the same stock: there are a thousand of most products, and the two
// scenarios that check a product's stock are the only ones that order it.
pub(super) const GREEN_TEA: &str = "TEA-GREEN-100G";
const BLACK_TEA: &str = "TEA-BLACK-100G";
const MUG: &str = "MUG-STONE";
pub(super) const KETTLE: &str = "KETTLE-GLASS-1L";
/// Only for [`out_of_stock`].
const TEAPOT: &str = "TEAPOT-CLAY";
/// Only for [`expired`]. There are few of them.
const SCALE: &str = "SCALE-POCKET";

/// Checks which stock is reported as missing.
fn check_missing(order: &OrderView, sku: &str, requested: i64, available: i64) -> Check {
    let expected = MissingView {
        sku: sku.to_owned(),
        requested,
        available,
    };
    let reasons = order.cancel_reason.iter();
    let found = reasons.flat_map(|reason| &reason.missing_lines);
    let found: Vec<_> = found.map(MissingView::sentence).collect();
    Check::equal("missing", expected.sentence(), found.join("; "))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_valid_in_a_customer_id() {
        let names: BTreeSet<_> = ALL.iter().map(|scenario| scenario.name).collect();
        assert_eq!(names.len(), ALL.len());
        for name in names {
            assert!(
                name.chars().all(|c| c.is_ascii_lowercase() || c == '-'),
                "{name}"
            );
        }
    }
}
