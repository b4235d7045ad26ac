//! The next steps for each order. No IO.
//!
//! The order decides: a confirmed one gets its payment and its stock back, and a cancelled or lost one keeps neither.
//! One that is being placed is left to its saga, unless the saga cannot go on.

mod after_sale;
mod payment;
mod stock;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use tercet_client::service::Service;
use tercet_contracts::current::events::v1::{OrderCancelled, OrderCancelling};
use tercet_inventory_model::State;
use tercet_order_model::{OrderState, recovery::Order};
use tercet_payment_model::HoldStage;

use crate::{facts::Facts, step::Step};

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

    pub(crate) fn actions(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(|it| it.is_action())
    }

    /// The most that its steps, and those that follow from them, send to the customer: minor units and their currency.
    pub(crate) fn refund(&self) -> Option<(i64, &str)> {
        let is_undone = (self.facts.order.as_ref()).is_none_or(|it| {
            it.is_compensating()
                || matches!(
                    it.state(),
                    Some(OrderState::Cancelling | OrderState::Cancelled)
                )
        });
        let refunds = |step: &Step| match step {
            Step::RestorePayment(_) | Step::CheckPayment | Step::Wait(_) => is_undone,
            _ => matches!(step, Step::Cancel | Step::Compensate) || step.refund().is_some(),
        };
        let refund = payment::refundable(&self.facts).filter(|(minor, _)| *minor > 0);
        let share = self.steps.iter().find_map(|step| match step {
            Step::RepeatReturn(it) => {
                Some((it.amount_minor, &*self.facts.order.as_ref()?.currency))
            }
            _ => None,
        });
        refund.filter(|_| self.steps.iter().any(refunds)).or(share)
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
    let order = facts.order.as_ref();
    let is_left_out = facts.is_excepted || facts.is_kept;
    let mut steps =
        Vec::from_iter((is_left_out && order.is_none() && !facts.is_kept).then_some(Step::Keep));
    if let Some(wanted) = wanted(order).filter(|_| !facts.is_moving && !is_left_out) {
        steps.extend(order.and_then(|order| order_step(facts, order)));
        steps.extend(payment::step(facts, wanted));
        steps.extend(stock::step(facts, wanted, available));
        if steps.is_empty() && has_missed_a_debt(facts) {
            steps.push(Step::ShowDebt);
        }
    }
    let behind = facts.behind_topics();
    if order.is_none() {
        let latest = facts.published.get(&Service::Order);
        let has_not_ended = latest.is_some_and(|it| !it.is::<OrderCancelled>());
        if behind.contains(&Service::Order) && has_not_ended && !is_left_out {
            steps.push(Step::AnnounceLostOrder);
        } else if !behind.is_empty() {
            steps.push(Step::RecordLostEvents(behind));
        }
    } else if steps.is_empty() && !behind.is_empty() && !is_left_out {
        // Last, because the other steps publish most of these events again.
        let is_running = order.is_some_and(|it| it.is_live() && !it.waits_for_customer());
        steps.push(if facts.is_moving || is_running {
            Step::Wait("its saga repeats lost steps")
        } else {
            Step::RecordLostEvents(behind)
        });
    }
    match after_sale::question(facts) {
        Some(question) if !is_left_out && !steps.is_empty() => vec![question],
        _ => steps,
    }
}

/// `None` if it is not for this program to say.
fn wanted(order: Option<&Order>) -> Option<Wanted<'_>> {
    let Some(order) = order else {
        return Some(Wanted::Undone);
    };
    Some(match order.state().filter(|_| !order.was_closed())? {
        OrderState::Pending => Wanted::Open(order),
        OrderState::Confirmed | OrderState::Cancelling => Wanted::Kept(order),
        OrderState::Cancelled => Wanted::Undone,
    })
}

fn order_step(facts: &Facts, order: &Order) -> Option<Step> {
    match order.state()? {
        OrderState::Pending if order.is_stuck_after_restore() => Some(Step::Compensate),
        OrderState::Pending if order.waits_for_customer() => {
            let hold = facts.payment.as_ref()?.open_hold();
            hold.is_none_or(|it| it > HoldStage::Challenged)
                .then_some(Step::Wake)
        }
        OrderState::Confirmed => after_sale::step(facts, order).or_else(|| {
            // After the returns, so that it takes back only the rest.
            let is_due = stock::lost_returns(facts).is_empty();
            (is_due && has_lost_its_cancellation(facts, order)).then_some(Step::Cancel)
        }),
        _ => None,
    }
}

fn has_lost_its_cancellation(facts: &Facts, order: &Order) -> bool {
    let refunded_by = facts.payment.as_ref().and_then(|it| it.refund_saga_id);
    let latest = facts.published.get(&Service::Order);
    let lost_event = latest.filter(|it| it.state_version > order.version);
    refunded_by.is_some_and(|saga| !order.saga_ids.contains(&saga))
        || (facts.reservation.as_ref()).is_some_and(|it| it.state() == Some(State::Returned))
        || lost_event.is_some_and(|it| it.is::<OrderCancelling>() || it.is::<OrderCancelled>())
}

/// An order ignores its payment's events up to the version that it has seen, and a restored payment uses those again.
fn has_missed_a_debt(facts: &Facts) -> bool {
    let both = facts.order.as_ref().zip(facts.payment.as_ref());
    both.is_some_and(|(order, payment)| {
        order.has_refund_failure != (payment.owed_minor > 0)
            || order.payment_version > payment.version
            || order.after_sale.withdrawn_version > payment.version
    })
}

fn ask(found: impl Into<String>, next: impl Into<String>) -> Step {
    Step::Ask {
        found: found.into(),
        next: next.into(),
    }
}
