//! The rules. Each is a pure function of the [`Facts`] and says whether its cause holds.
//!
//! They are applied in the order of `RULES`: first what makes the others impossible to judge (a lock, an
//! unknown id, no database), then what only an operator can end, then what the order waits for, in the
//! direction in which its saga works (order-service, the outcome's way to it, the participant, the card
//! processor), and last what is normal. The first cause that holds is the answer; the others stand beside it.

mod budget;
mod connector;
mod context;
mod databases;
mod debts;
mod events;
mod normal;
mod operators;
mod outbox;
mod payment;
mod pending_refund;
mod services;
#[cfg(test)]
mod tests;

use tercet_client::{service::Service, stuck, view::money};
use tercet_order_model::{
    ADMISSION_CHECK, OrderState, archive::Tombstone, domain::AfterSale, saga::StepInfo,
};
use tercet_processor::ExtraCharge;
use uuid::Uuid;

pub(super) use self::databases::add_stall;
use super::{
    cause::Cause,
    facts::Facts,
    report::{Also, Diagnosis, Evidence},
    words::{awaited, due},
};
use crate::{
    extra_charges,
    records::{Guard, Order, Saga},
};

const RULES: [fn(&Facts) -> Option<Finding>; 19] = [
    databases::open_lock,
    databases::unknown_id,
    databases::down,
    operators::stuck,
    services::orchestrator_down,
    events::awaited_outcome,
    services::participant_down,
    pending_refund::waits,
    payment::open,
    services::reservation_expired,
    services::no_ack,
    services::engine_stalled,
    debts::owed,
    debts::disputed,
    debts::unclear,
    debts::overpaid,
    operators::closed,
    events::unpublished,
    normal::state,
];

/// Says why.
pub(crate) fn diagnose(facts: &Facts) -> Diagnosis {
    let mut findings = RULES.iter().filter_map(|rule| rule(facts));
    let first = findings
        .next()
        .or_else(|| databases::not_read(facts))
        .unwrap_or_else(|| normal::unexplained(facts));
    let mut also: Vec<Also> = Vec::new();
    for Finding {
        cause, sentence, ..
    } in findings
    {
        let is_known = cause == first.cause || also.iter().any(|also| also.cause == cause);
        if !cause.is_normal() && !is_known {
            also.push(Also { cause, sentence });
        }
    }
    let mut evidence = first.evidence;
    for fact in context::evidence(facts) {
        if !evidence.contains(&fact) {
            evidence.push(fact);
        }
    }
    Diagnosis {
        asked: facts.asked.clone(),
        kind: facts.found.as_ref().map(|ids| ids.kind),
        order_id: facts.found.as_ref().map(|ids| ids.order),
        cause: first.cause,
        sentence: first.sentence,
        evidence,
        next: first.next,
        advice: first.advice,
        also,
    }
}

pub(super) fn add_after_sale(diagnosis: &mut Diagnosis, order: &Order, after: &AfterSale) {
    let mut phrases = after.phrases(&order.lines);
    if diagnosis.cause == Cause::Confirmed && !phrases.is_empty() {
        let sold = diagnosis.sentence.trim_end_matches('.');
        diagnosis.sentence = format!("{sold}; {}.", phrases.join("; "));
    }
    let refunds = after.shown_refunds(
        (order.state() == Some(OrderState::Cancelled)).then_some(order.card_minor()),
        order.cancel_saga_id.is_some(),
        order.refund_failure.is_some(),
    );
    let amount = |minor| money(minor, &order.currency);
    // The order counts a closed saga's refund as made.
    let also = diagnosis.also.iter().map(|also| also.cause);
    if !also
        .chain([diagnosis.cause])
        .any(|cause| cause == Cause::ClosedByPerson)
    {
        phrases.push(format!("{} refunded", amount(refunds.paid_back_minor)));
    }
    if refunds.owed_minor > 0 {
        phrases.push(format!("{} owed", amount(refunds.owed_minor)));
    }
    if !phrases.is_empty() {
        let fact = format!("after the sale: {}", phrases.join("; "));
        (diagnosis.evidence).push(evidence(fact, "order database, orders"));
    }
}

pub(super) fn add_extra_charges(
    diagnosis: &mut Diagnosis,
    search: anyhow::Result<(Vec<ExtraCharge>, bool)>,
) {
    let fact = match search {
        Ok((found, _)) if !found.is_empty() => {
            let fact = extra_charges::describe(&found);
            let state = diagnosis.sentence.replace(normal::NO_MONEY_KEPT, "");
            diagnosis.sentence = format!("{}; but {fact}.", state.trim_end_matches('.'));
            diagnosis
                .advice
                .push(extra_charges::remedy(&extra_charges::ids(&found)));
            fact
        }
        Ok((_, true)) => return,
        Ok(_) => "extra charges: too many intents to search; tercet audit reads all".to_owned(),
        Err(error) => format!("extra charges: not searched: {error:#}"),
    };
    diagnosis.evidence.push(evidence(fact, "card processor"));
}

/// Of an archived order only its last state is known.
pub(super) fn diagnose_archived(facts: &Facts, tombstone: &Tombstone) -> Diagnosis {
    let (order, state, file) = (tombstone.order_id, &tombstone.state, &tombstone.file);
    Diagnosis {
        asked: facts.asked.clone(),
        kind: facts.found.as_ref().map(|ids| ids.kind),
        order_id: Some(order),
        cause: match OrderState::parse(state) {
            Ok(OrderState::Confirmed) => Cause::Confirmed,
            _ => Cause::Cancelled,
        },
        sentence: format!("order {order} was {state} and is archived"),
        evidence: vec![evidence(
            format!("its rows are in {file}"),
            "order database, archived_orders",
        )],
        next: Vec::new(),
        advice: vec![format!("in the archive's folder: grep {order} {file}")],
        also: Vec::new(),
    }
}

/// A cause that holds.
struct Finding {
    cause: Cause,
    /// One sentence.
    sentence: String,
    evidence: Vec<Evidence>,
    /// The next automatic actions, and their times.
    next: Vec<String>,
    /// An operator's options.
    advice: Vec<String>,
}

impl Finding {
    fn new(cause: Cause, sentence: impl Into<String>) -> Self {
        Self {
            cause,
            sentence: sentence.into(),
            evidence: Vec::new(),
            next: Vec::new(),
            advice: Vec::new(),
        }
    }

    fn because(mut self, fact: impl Into<String>, source: impl Into<String>) -> Self {
        self.evidence.push(evidence(fact, source));
        self
    }

    fn next(mut self, what: impl Into<String>) -> Self {
        self.next.push(what.into());
        self
    }

    fn advise(mut self, what: impl Into<String>) -> Self {
        self.advice.push(what.into());
        self
    }
}

fn evidence(fact: impl Into<String>, source: impl Into<String>) -> Evidence {
    Evidence {
        fact: fact.into(),
        source: source.into(),
    }
}

/// `Order 0192…`, to begin a sentence with.
fn order_name(facts: &Facts) -> String {
    match &facts.found {
        Some(ids) => format!("Order {}", ids.order),
        None => format!("The order of {}", facts.asked),
    }
}

/// Why order-service refuses new orders, if it does.
fn overload(facts: &Facts) -> Option<&str> {
    let health = facts.parts.services[Service::Order].as_ref().ok()?;
    let mut lacks = health.lacks.iter();
    lacks.find_map(|it| it.strip_prefix(ADMISSION_CHECK)?.strip_prefix(": "))
}

/// A saga that has not finished.
#[derive(Clone, Copy)]
struct Live<'a> {
    saga: &'a Saga,
    /// `None` if only another version of order-service has its step.
    step: Option<&'static StepInfo>,
}

impl<'a> Live<'a> {
    fn of(facts: &'a Facts) -> Option<Self> {
        let saga = facts.saga().filter(|saga| saga.is_live())?;
        Some(Self {
            saga,
            step: StepInfo::find(&saga.step),
        })
    }

    /// Whether order-service cannot run it. Then it applies no outcome and fires no timer, however healthy the rest is.
    fn is_unrunnable(&self) -> bool {
        let reason = self.saga.stuck_reason.as_deref();
        reason.is_some_and(stuck::is_unrunnable)
    }

    /// The service that must act next, if it is known.
    fn service(&self) -> Option<Service> {
        self.step.map(|step| step.service)
    }

    /// `payment-service`.
    fn program(&self) -> &'static str {
        self.service()
            .map_or("the step's participant", |it| it.facts().program)
    }

    /// `waits for its payment`.
    fn waits(&self) -> String {
        format!("waits for {}", awaited(self.saga))
    }

    /// The next action of order-service, and its time.
    fn next_action(&self) -> String {
        match self.saga.next_action {
            Some(when) => format!("order-service calls {} again {}", self.program(), due(when)),
            None => "order-service has set no timer".to_owned(),
        }
    }

    /// The participant's decision that the saga waits for, if there is one.
    fn outcome(&self, facts: &'a Facts) -> Option<(Uuid, &'a str)> {
        let guards = facts.rows(self.service()?)?.guards.iter();
        let is_ours =
            |it: &&Guard| it.step == self.saga.step && it.direction == self.saga.direction;
        let guard = guards.clone().find(is_ours)?;
        guard.outcome_id.zip(guard.outcome_type.as_deref())
    }
}
