//! The plan and the result: one line for each step.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use tercet_client::{
    screen::{Record, Tone},
    service::Service,
    view::money,
};
use uuid::Uuid;

use crate::{plan::Case, step::Step};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum State {
    Planned,
    Done,
    /// It was tried, or waited for, and has not ended.
    Unfinished,
    /// An operator must decide.
    Undecided,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
pub(crate) struct Line {
    order_id: Option<Uuid>,
    payment_id: Option<Uuid>,
    state: State,
    step: &'static str,
    found: String,
    action: String,
}

impl Line {
    pub(crate) fn new(case: &Case, step: &Step, state: State) -> Self {
        let (found, action) = case.describe(step);
        Self {
            order_id: case.facts.id_in(Service::Order),
            payment_id: case.facts.id_in(Service::Payment),
            state: if step.needs_operator() {
                State::Undecided
            } else {
                state
            },
            step: step.name(),
            found,
            action,
        }
    }

    /// For a step that has not ended: the next step of the operator, after the latest error if there was one.
    pub(crate) fn unfinished(case: &Case, step: &Step, error: Option<&String>) -> Self {
        let mut line = Self::new(case, step, State::Unfinished);
        if line.state == State::Unfinished {
            let error = error.map(|it| format!("{it}; ")).unwrap_or_default();
            line.action = format!("{error}tercet why {}, then run this again", case.facts.id);
        }
        line
    }
}

impl Record for Line {
    const HEADINGS: &'static [&'static str] = &["ORDER", "STATE", "FOUND", "ACTION"];
    const EMPTY: &'static str = "nothing is lost";

    fn cells(&self) -> Vec<(String, Tone)> {
        let (state, tone) = match self.state {
            State::Planned => ("planned", Tone::Plain),
            State::Done => ("done", Tone::Good),
            State::Unfinished => ("unfinished", Tone::Bad),
            State::Undecided => ("undecided", Tone::Bad),
        };
        vec![
            (
                self.order_id.map(|it| it.to_string()).unwrap_or_default(),
                Tone::Plain,
            ),
            (state.to_owned(), tone),
            (self.found.clone(), Tone::Plain),
            (self.action.clone(), Tone::Plain),
        ]
    }
}

pub(crate) fn plan(cases: &[Case]) -> Vec<Line> {
    let lines = cases.iter().map(|case| {
        let steps = case.steps.iter();
        steps.map(move |step| Line::new(case, step, State::Planned))
    });
    lines.flatten().collect()
}

/// `cases: 3; lost orders: 2; these steps refund 20.00 EUR`.
pub(crate) fn summary(cases: &[Case]) -> String {
    let lost = cases.iter().filter(|it| it.facts.order.is_none());
    let lost: BTreeSet<_> = lost
        .filter_map(|it| it.facts.id_in(Service::Order))
        .collect();
    let mut sums = BTreeMap::<_, i64>::new();
    for (minor, currency) in cases.iter().filter_map(Case::refund) {
        *sums.entry(currency).or_default() += minor;
    }
    let sums: Vec<_> = sums
        .into_iter()
        .map(|(currency, minor)| money(minor, currency))
        .collect();
    let sums = if sums.is_empty() {
        "nothing".to_owned()
    } else {
        sums.join(" and ")
    };
    let (cases, lost) = (cases.len(), lost.len());
    format!("cases: {cases}; lost orders: {lost}; these steps refund {sums}")
}
