//! The next steps for each order. No IO.
//!
//! The order decides: a confirmed one gets its payment and its stock back, and a cancelled or lost one keeps neither.
//! An open saga is continued last, when the participants have all that it relies on. Everything is matched by its id.
//! What no id proves is a question for an operator.

mod order;
mod payment;
mod stock;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use tercet_client::service::Service;
use tercet_order_model::{OrderState, recovery::Order};

use crate::{facts::Facts, step::Step};
pub(crate) use order::with_balance;

/// An order that needs steps. They do not depend on each other; more may follow from them.
#[derive(Debug, Clone)]
pub(crate) struct Case {
    pub(crate) facts: Facts,
    pub(crate) steps: Vec<Step>,
}

impl Case {
    /// Whether it can go on without an operator.
    pub(crate) fn can_advance(&self) -> bool {
        self.steps.iter().any(|it| !it.needs_operator())
    }

    /// Whether its order may still lack changes of the lost time.
    pub(crate) fn stays_paused(&self) -> bool {
        !matches!(self.steps[..], [Step::FailedExchange(_)])
    }

    pub(crate) fn actions(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(|it| it.is_action())
    }

    /// The most that its steps, and those that follow from them, send to the customer: minor units and their currency.
    pub(crate) fn refund(&self) -> Option<(i64, &str)> {
        let facts = &self.facts;
        // A lost order's refund is a step of its own, which `--except` and a question leave out.
        let may_refund = |step: &Step| match step {
            Step::CheckPayment | Step::ContinuePayment | Step::RestoreCredit(_) | Step::Wait(_) => {
                true
            }
            _ => step.refund().is_some() || (facts.order.is_some() && step.is_action()),
        };
        let (rest, currency) = payment::refundable(facts)?;
        let minor = match &facts.order {
            Some(order) if !order::may_be_undone(facts, order) => {
                rest.min(order::returning_minor(facts, order) + payment::paused_minor(facts, order))
            }
            _ => rest,
        };
        (minor > 0 && self.steps.iter().any(may_refund)).then_some((minor, currency))
    }

    /// Whether it is about the money of a lost order that has no event. To a copy on another Kafka, each later order
    /// of its original looks like that.
    pub(crate) fn is_unpublished_charge(&self) -> bool {
        let facts = &self.facts;
        facts.order.is_none()
            && facts.published.is_empty()
            && payment::refundable(facts).is_some_and(|(minor, _)| minor > 0)
    }

    /// What was found for a step, and what is done about it.
    pub(crate) fn describe(&self, step: &Step) -> (String, String) {
        step.describe(&match &self.facts.order {
            Some(order) => format!("the order is {}", order.state),
            None if self.facts.is_foreign() => "no order is known".to_owned(),
            None => "the order is lost".to_owned(),
        })
    }
}

/// What the order wants of its payment and its reservation.
#[derive(Debug, Clone, Copy)]
enum Wanted<'a> {
    /// It is confirmed, or a saga is cancelling it after that.
    Kept(&'a Order),
    /// It is cancelled or lost.
    Undone,
    /// It is being placed.
    Open(&'a Order),
}

/// `available` has the free stock by SKU; the older orders get it first.
pub(crate) fn cases(all: Vec<Facts>, mut available: BTreeMap<String, i64>) -> Vec<Case> {
    let mut planned: Vec<_> = all.iter().map(|it| steps(it, &mut available)).collect();
    stock::name_later_orders(&all, &mut planned);
    let cases = all
        .into_iter()
        .zip(planned)
        .filter(|(_, steps)| !steps.is_empty());
    cases.map(|(facts, steps)| Case { facts, steps }).collect()
}

fn steps(facts: &Facts, available: &mut BTreeMap<String, i64>) -> Vec<Step> {
    match &facts.order {
        None => of_lost_order(facts, available),
        Some(order) if facts.is_excepted => Vec::from_iter(order::keep_paused(facts, order)),
        Some(order) if facts.is_moving => {
            let is_paused = order.is_paused || payment::continue_paused(facts).is_some();
            let is_due = is_paused || !facts.behind_topics().is_empty();
            Vec::from_iter(is_due.then_some(order::REPEATING))
        }
        Some(order) => of_order(facts, order, available),
    }
}

fn of_lost_order(facts: &Facts, available: &mut BTreeMap<String, i64>) -> Vec<Step> {
    let is_left_out = facts.is_excepted || facts.is_kept;
    let is_open = facts.story().is_some_and(|story| !story.is_cancelled);
    let mut steps = Vec::new();
    if !is_left_out {
        steps.extend(payment::step(facts, Wanted::Undone));
    }
    // Goods that may have left do not come back with their money. Later runs leave a kept order out, so that is last.
    let is_sold = facts.has_left() || (facts.is_excepted && is_open);
    if is_sold && !facts.is_kept {
        let sale = facts.sale();
        steps.extend(sale.and_then(|order| stock::step(facts, Wanted::Kept(&order), available)));
    } else if !is_left_out {
        steps.extend(stock::step(facts, Wanted::Undone, available));
    }
    if steps.is_empty() && (is_sold || facts.is_excepted) && !facts.is_kept {
        steps.push(Step::Keep);
    }
    let behind = facts.behind_topics();
    if behind.contains(&Service::Order) && is_open && !is_left_out {
        steps.push(Step::AnnounceLostOrder);
    } else if !behind.is_empty() {
        steps.push(Step::RecordLostEvents(behind));
    }
    if !is_left_out {
        ask_if_shipped(facts, &mut steps);
    }
    steps
}

fn of_order(facts: &Facts, order: &Order, available: &mut BTreeMap<String, i64>) -> Vec<Step> {
    let mut steps = Vec::new();
    if let Some(wanted) = wanted(order) {
        let own = order::step(facts, order);
        if own == Some(Step::Compensate) {
            return vec![Step::Compensate];
        }
        steps.extend(own);
        steps.extend(payment::step(facts, wanted));
        steps.extend(stock::step(facts, wanted, available));
        if steps.iter().all(|step| matches!(step, Step::Wait(_))) {
            steps.extend(order::continue_saga(facts, order));
        }
        // A saga that runs changes the amounts by itself.
        if steps.is_empty() && !order::is_running(facts, order) {
            let credit = payment::restore_credit(facts, wanted);
            steps.extend(credit.or_else(|| order::show_payment(facts, order)));
        }
    } else {
        steps.extend(payment::continue_paused(facts));
    }
    // Last, because the other steps publish most of these events again.
    let behind = facts.behind_topics();
    if steps.is_empty() && !behind.is_empty() {
        steps.push(if order::is_running(facts, order) {
            order::REPEATING
        } else {
            Step::RecordLostEvents(behind)
        });
    }
    if order.state() == Some(OrderState::Cancelled) {
        ask_if_shipped(facts, &mut steps);
    }
    steps.extend(order::failed_exchange(facts, order));
    steps
}

/// Goods that may have left are not refunded unless an operator says so. Their stock is taken in either case.
fn ask_if_shipped(facts: &Facts, steps: &mut Vec<Step>) {
    let found = match (facts.has_left(), facts.has_shipped_replacement) {
        (true, _) => "its topic shows it as claimed or shipped",
        (_, true) if facts.order.is_none() => "its topic shows a replacement as claimed or shipped",
        _ => return,
    };
    if !facts.may_refund_shipped && !steps.is_empty() {
        steps.retain(|step| step.needs_stock() || matches!(step, Step::Restock(_)));
        let next = format!(
            "keep its money with --except {0}, or refund it with --refund-shipped {0}",
            facts.id
        );
        steps.push(ask(found, next));
    }
}

/// `None` if it is not for this program to say.
fn wanted(order: &Order) -> Option<Wanted<'_>> {
    Some(match order.state().filter(|_| !order.was_closed())? {
        OrderState::Pending => Wanted::Open(order),
        OrderState::Confirmed | OrderState::Cancelling => Wanted::Kept(order),
        OrderState::Cancelled => Wanted::Undone,
    })
}

fn ask(found: impl Into<String>, next: impl Into<String>) -> Step {
    Step::Ask {
        found: found.into(),
        next: next.into(),
    }
}
