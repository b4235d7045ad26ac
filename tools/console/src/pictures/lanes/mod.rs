//! A saga over time: a lane for its orchestrator and for each participant, with a bar for each command.
//! An order also has a lane for the card processor.

use serde_json::{Value, json};
use tercet_client::{
    timeline::resend_count,
    view::{SagaLogView, SagaView, figure, timestamp},
};
use tercet_contracts::{payment::v1::GatewayCall, saga::v1::saga::Status};
use tercet_order_model::saga::steps::CHALLENGE_OPEN;
use tercet_payment_model::{CallFailure, SHOWN_CALLS_MAX};
use tercet_saga::{CALL_QUEUED, DECISION, DELAY, Entry, STEP_SKIPPED, Wait};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{outline::Outline, percent, ruler, shortened, step_lines};

const CARD_PROCESSOR: &str = "card processor";
const QUEUE: &str = "earlier calls";
/// The payment database has another clock.
const CLOCK_SKEW_SECONDS: f64 = 1.0;

/// Its times are seconds since the saga's start.
#[derive(Debug, Clone, PartialEq)]
struct Bar<'a> {
    lane: &'a str,
    name: String,
    start: f64,
    /// `None` while it runs.
    end: Option<f64>,
    /// When it was sent again.
    retries: Vec<f64>,
    /// The log's own count: it has an entry only for some of them.
    resends: Option<usize>,
    /// Whether there may have been more of them than are known.
    is_cut: bool,
    /// Its result, unless that is success.
    problem: Option<String>,
    /// Since when it has waited for someone else, and the words for that. It lasts until the bar's end.
    wait: Option<(f64, String)>,
    /// How often the result was asked for during the wait. Nothing has failed, so these are no retries.
    checks: usize,
    /// An undo, or a saga that was undone: it has worked, but the saga has not succeeded.
    is_undone: bool,
}

/// `calls` is `None` for a saga that has nothing to do with the card processor.
pub(crate) fn of(
    saga: &SagaView,
    log: &[SagaLogView],
    outline: &Outline<'_>,
    calls: Option<&[GatewayCall]>,
    now: OffsetDateTime,
) -> Value {
    let time = |text: Option<&str>| OffsetDateTime::parse(text?, &Rfc3339).ok();
    let start = time(saga.create_time.as_deref()).unwrap_or(now);
    let offset = |at: Option<&str>| (time(at).unwrap_or(start) - start).as_seconds_f64();
    let call_offset = |call: &GatewayCall| offset(timestamp(call.record_time).as_deref());
    let total = if saga.is_live() {
        (now - start).as_seconds_f64()
    } else {
        offset(saga.update_time.as_deref())
    };
    let total = total.max(0.0);

    let mut names = vec![outline.orchestrator];
    names.extend(&outline.participants);
    names.extend(calls.map(|_| CARD_PROCESSOR));
    let calls = calls.unwrap_or_default();

    let mut bars = commands(log, outline, offset);
    let waits: Vec<_> = bars.iter().filter_map(|it| it.waited(total)).collect();
    let is_during = |it: &&GatewayCall| {
        (-CLOCK_SKEW_SECONDS..=total + CLOCK_SKEW_SECONDS).contains(&call_offset(it))
    };
    let is_cut = calls.len() >= SHOWN_CALLS_MAX.into();
    let operations = operations(calls.iter().filter(is_during), call_offset);
    bars.extend(operations.into_iter().map(|it| Bar { is_cut, ..it }));

    let whole = Bar {
        is_undone: saga.saga_status() == Status::Compensated,
        problem: (saga.saga_status() == Status::Failed).then(|| "closed".to_owned()),
        ..Bar::new(
            outline.orchestrator,
            format!("saga {}", shortened(&saga.kind)),
            0.0,
        )
    };
    let lanes = names.into_iter().map(|name| {
        let whole = (name == whole.lane).then(|| whole.shown(saga, total, &waits));
        let bars = bars.iter().filter(|it| it.lane == name);
        let bars = bars.map(|it| it.shown(saga, total, it.waited(total).as_slice()));
        json!({ "name": name, "bars": whole.into_iter().chain(bars).collect::<Vec<_>>() })
    });
    json!({ "total": duration(total), "ticks": ruler::ticks(total), "lanes": lanes.collect::<Vec<_>>() })
}

/// From the first send of each command until the saga has its outcome.
fn commands<'a>(
    log: &[SagaLogView],
    outline: &Outline<'a>,
    offset: impl Fn(Option<&str>) -> f64,
) -> Vec<Bar<'a>> {
    let mut bars = Vec::<Bar<'_>>::new();
    for it in step_lines(log) {
        let at = offset(it.time.as_deref());
        if let Some(bar) = bars.last_mut().filter(|_| it.entry == STEP_SKIPPED) {
            bar.finish(at, Some("skipped"));
        }
        let (Ok(entry), Some(step)) = (it.entry.parse(), outline.step(&it.step)) else {
            continue;
        };
        if matches!(entry, Entry::StepStarted | Entry::UndoStarted) {
            let is_undone = entry == Entry::UndoStarted;
            let undo = if is_undone { "undo " } else { "" };
            let name = format!("{undo}{}", shortened(step.name));
            bars.push(Bar {
                is_undone,
                ..Bar::new(step.lane, name, at)
            });
        } else if let Some(bar) = bars.last_mut().filter(|it| it.end.is_none()) {
            match entry {
                // A command leaves the queue before its outcome.
                Entry::Waiting if bar.wait.as_ref().is_none_or(|(_, what)| what == QUEUE) => {
                    bar.wait = wait(&it.detail).map(|words| (at, words));
                }
                Entry::AskedAgain if bar.wait.is_some() => bar.checks += 1,
                Entry::AskedAgain | Entry::Retried => {
                    bar.retries.push(at);
                    bar.resends = resend_count(&it.detail).or(bar.resends);
                }
                Entry::StepSucceeded | Entry::UndoSucceeded => bar.finish(at, None),
                Entry::StepRefused => bar.finish(at, Some("refused")),
                Entry::StepUnknown => bar.finish(at, Some("unknown")),
                // Only a delay is still open here.
                Entry::TurnedBack => bar.finish(at, Some("cancelled")),
                Entry::ClosedByHand => bar.finish(at, Some("closed")),
                Entry::Stuck => bar.problem = Some("stuck".to_owned()),
                Entry::Unstuck => bar.problem = None,
                _ => {}
            }
        }
    }
    bars
}

/// The words for a participant's reason to wait. `None` for an entry that only says how the command's send went.
fn wait(reason: &str) -> Option<String> {
    let is_of_the_send = reason.parse::<Wait>().is_ok() || reason == "OUTCOME_PENDING";
    match reason {
        CHALLENGE_OPEN => Some("the customer at the bank".to_owned()),
        DELAY => Some("the end of the delay".to_owned()),
        DECISION => Some("a decision".to_owned()),
        CALL_QUEUED => Some(QUEUE.to_owned()),
        _ if is_of_the_send || reason.contains(' ') => None,
        _ => Some(shortened(reason)),
    }
}

/// From the first call of each operation to its last. Only the end of a call is recorded.
fn operations<'a>(
    calls: impl Iterator<Item = &'a GatewayCall>,
    offset: impl Fn(&GatewayCall) -> f64,
) -> Vec<Bar<'static>> {
    let words = |code: &str| code.to_lowercase().replace('_', " ");
    let mut bars = Vec::<Bar<'_>>::new();
    for call in calls {
        let (name, at) = (words(&call.operation), offset(call));
        let is_it = |it: &CallFailure| *it != CallFailure::Pending && it.as_str() == call.result;
        let is_failure = CallFailure::ALL.iter().any(is_it);
        let problem = is_failure.then(|| words(&call.result));
        if let Some(bar) = bars.iter_mut().find(|it| it.name == name) {
            if bar.problem.is_some() {
                bar.retries.push(at);
            } else {
                // The last call was answered, so this one polls.
                bar.checks += 1;
                bar.wait
                    .get_or_insert((bar.end.unwrap_or(at), String::new()));
            }
            (bar.end, bar.problem) = (Some(at), problem);
        } else {
            bars.push(Bar {
                end: Some(at),
                problem,
                ..Bar::new(CARD_PROCESSOR, name, at)
            });
        }
    }
    bars
}

impl<'a> Bar<'a> {
    fn new(lane: &'a str, name: String, start: f64) -> Self {
        Self {
            lane,
            name,
            start,
            end: None,
            retries: Vec::new(),
            resends: None,
            is_cut: false,
            problem: None,
            wait: None,
            checks: 0,
            is_undone: false,
        }
    }

    fn finish(&mut self, at: f64, problem: Option<&str>) {
        (self.end, self.problem) = (Some(at), problem.map(str::to_owned));
    }

    fn waited(&self, total: f64) -> Option<(f64, f64)> {
        let (since, _) = self.wait.as_ref()?;
        Some((*since, self.end.unwrap_or(total)))
    }

    /// The bar is interrupted during `waits`, which are in order.
    fn shown(&self, saga: &SagaView, total: f64, waits: &[(f64, f64)]) -> Value {
        let (took, is_running) = (
            self.end.unwrap_or(total) - self.start,
            self.end.is_none() && saga.is_live(),
        );
        let mut words = vec![self.name.clone()];
        words.extend((took > 0.0).then(|| duration(took)));
        // Only of the outstanding command is the present count known.
        let is_cut = self.is_cut || (!is_running && self.resends > Some(1));
        let known = self.resends.unwrap_or(self.retries.len());
        match if is_running {
            known
        } else {
            known.max(self.retries.len())
        } {
            0 => {}
            count if is_cut => words.push(format!("{count}+ retries")),
            1 => words.push("1 retry".to_owned()),
            count => words.push(format!("{count} retries")),
        }
        if let Some((_, what)) = self.wait.as_ref().filter(|(_, what)| !what.is_empty()) {
            words.push(format!(
                "{} for {what}",
                if is_running { "waits" } else { "waited" }
            ));
        } else if self.checks > 0 {
            words.push(format!(
                "asked {}{} times",
                self.checks + 1,
                if self.is_cut { "+" } else { "" }
            ));
        }
        words.extend(
            (self.is_undone && self.end.is_none() && !is_running).then(|| "compensated".to_owned()),
        );
        words.extend(
            self.problem
                .clone()
                .or((is_running && self.wait.is_none()).then(|| "running".to_owned())),
        );
        let tone = match self {
            Self {
                problem: Some(_), ..
            } => "bad",
            _ if is_running => "warn",
            Self {
                is_undone: true, ..
            } => "plain",
            _ => "good",
        };
        let part = |from, to, tone| json!({ "from": percent(from, total), "to": percent(to, total), "tone": tone });
        let (mut parts, mut at) = (Vec::new(), self.start);
        for &(from, to) in waits {
            parts.extend([part(at, from, tone), part(from, to, "waits")]);
            at = to;
        }
        parts.push(part(at, self.start + took, tone));
        json!({
            "label": words.join(" · "),
            "parts": parts,
            "retries": self.retries.iter().map(|it| percent(*it, total)).collect::<Vec<_>>(),
        })
    }
}

fn duration(seconds: f64) -> String {
    figure("_seconds", seconds)
}

#[cfg(test)]
mod tests;
