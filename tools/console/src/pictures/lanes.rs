//! A saga over time: a lane for its orchestrator and for each participant, with a bar for each command.
//! An order also has a lane for the card processor.

use serde_json::{Value, json};
use tercet_client::{
    timeline::resend_count,
    view::{SagaLogView, SagaView, figure, timestamp},
};
use tercet_contracts::current::payment::v1::GatewayCall;
use tercet_payment_model::{CallFailure, SHOWN_CALLS_MAX};
use tercet_saga::{Entry, STEP_SKIPPED};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{outline::Outline, percent, shortened, step_lines};

const CARD_PROCESSOR: &str = "card processor";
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

    let mut bars = vec![Bar::new(
        outline.orchestrator,
        format!("saga {}", shortened(&saga.kind)),
        0.0,
    )];
    bars.extend(commands(log, outline, offset));
    let is_during = |it: &&GatewayCall| {
        (-CLOCK_SKEW_SECONDS..=total + CLOCK_SKEW_SECONDS).contains(&call_offset(it))
    };
    let is_cut = calls.len() >= SHOWN_CALLS_MAX.into();
    let operations = operations(calls.iter().filter(is_during), call_offset);
    bars.extend(operations.into_iter().map(|it| Bar { is_cut, ..it }));

    let lanes = names.into_iter().map(|name| {
        let bars = bars.iter().filter(|it| it.lane == name);
        json!({ "name": name, "bars": bars.map(|it| it.shown(saga, total)).collect::<Vec<_>>() })
    });
    let ticks = [0.0, 25.0, 50.0, 75.0, 100.0].map(|x| {
        json!({ "x": x, "label": if x > 0.0 { duration(total * x / 100.0) } else { "0".to_owned() } })
    });
    json!({ "total": duration(total), "ticks": ticks, "lanes": lanes.collect::<Vec<_>>() })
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
            let undo = if entry == Entry::UndoStarted {
                "undo "
            } else {
                ""
            };
            bars.push(Bar::new(
                step.lane,
                format!("{undo}{}", shortened(step.name)),
                at,
            ));
        } else if let Some(bar) = bars.last_mut().filter(|it| it.end.is_none()) {
            match entry {
                Entry::AskedAgain | Entry::Retried => {
                    bar.retries.push(at);
                    bar.resends = resend_count(&it.detail).or(bar.resends);
                }
                Entry::StepSucceeded | Entry::UndoSucceeded => bar.finish(at, None),
                Entry::StepRefused => bar.finish(at, Some("refused")),
                Entry::StepUnknown => bar.finish(at, Some("unknown")),
                Entry::ClosedByHand => bar.finish(at, Some("closed")),
                Entry::Stuck => bar.problem = Some("stuck".to_owned()),
                Entry::Unstuck => bar.problem = None,
                _ => {}
            }
        }
    }
    bars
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
        let is_failure = CallFailure::ALL.iter().any(|it| it.as_str() == call.result);
        let problem = is_failure.then(|| words(&call.result));
        if let Some(bar) = bars.iter_mut().find(|it| it.name == name) {
            bar.retries.push(at);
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
        }
    }

    fn finish(&mut self, at: f64, problem: Option<&str>) {
        (self.end, self.problem) = (Some(at), problem.map(str::to_owned));
    }

    fn shown(&self, saga: &SagaView, total: f64) -> Value {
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
        words.extend(
            self.problem
                .clone()
                .or(is_running.then(|| "running".to_owned())),
        );
        json!({
            "label": words.join(" · "),
            "x": percent(self.start, total),
            "width": percent(took, total),
            "retries": self.retries.iter().map(|it| percent(*it, total)).collect::<Vec<_>>(),
            "tone": if self.problem.is_some() { "bad" } else if is_running { "warn" } else { "good" },
        })
    }
}

fn duration(seconds: f64) -> String {
    figure("_seconds", seconds)
}

#[cfg(test)]
mod tests {
    use tercet_contracts::{
        message,
        saga::v1::{Saga, SagaLogEntry, saga::Status},
    };

    use super::*;

    fn at(ms: i64) -> OffsetDateTime {
        OffsetDateTime::UNIX_EPOCH + time::Duration::milliseconds(ms)
    }

    #[test]
    fn retries_are_counted_as_the_saga_counts_them() {
        let saga = SagaView::from(Saga {
            kind: "place-order".to_owned(),
            definition_version: 1,
            status: Status::Running.into(),
            ..Saga::default()
        });
        let entry = |entry: &str, count| {
            SagaLogView::from(SagaLogEntry {
                entry: entry.to_owned(),
                step: "charge-payment".to_owned(),
                detail: format!("command of charge-payment sent again ({count})"),
                ..SagaLogEntry::default()
            })
        };
        let mut log = vec![entry("STEP_STARTED", 0)];
        log.extend([1, 2, 4, 7].map(|it| entry("ASKED_AGAIN", it)));
        let label = |log: &[SagaLogView]| {
            of(&saga, log, &Outline::of_order(&saga), None, at(0))["lanes"][2]["bars"][0]["label"]
                .clone()
        };
        assert_eq!(label(&log), "charge-payment · 7 retries · running");
        log[4] = entry("STEP_SUCCEEDED", 0);
        assert_eq!(label(&log), "charge-payment · 4+ retries");
    }

    #[test]
    fn each_lane_has_its_durations_and_retries() {
        let saga = SagaView::from(Saga {
            kind: "place-order".to_owned(),
            definition_version: 1,
            status: Status::Running.into(),
            create_time: Some(at(0).into()),
            ..Saga::default()
        });
        let log = [
            (0, "STEP_STARTED", "reserve-stock"),
            (500, "STEP_SUCCEEDED", "reserve-stock"),
            (500, "STEP_STARTED", "charge-payment"),
            (1_500, "ASKED_AGAIN", "charge-payment"),
        ];
        let log = log.map(|(ms, entry, step)| {
            SagaLogView::from(SagaLogEntry {
                time: Some(at(ms).into()),
                entry: entry.to_owned(),
                step: step.to_owned(),
                ..SagaLogEntry::default()
            })
        });
        // The last one belongs to another saga.
        let calls = [1_000, 1_600, 9_000].map(|ms| {
            message!(GatewayCall {
                operation: "CONFIRM".to_owned(),
                result: "TIMED_OUT".to_owned(),
                record_time: Some(at(ms).into()),
            })
        });
        let bar = |label, x: f64, width: f64, retries: &[f64], tone| json!([{ "label": label, "x": x, "width": width, "retries": retries, "tone": tone }]);
        assert_eq!(
            of(
                &saga,
                &log,
                &Outline::of_order(&saga),
                Some(&calls),
                at(2_000)
            )["lanes"],
            json!([
                { "name": "order-service", "bars": bar("saga place-order · 2.0 s · running", 0.0, 100.0, &[], "warn") },
                { "name": "inventory-service", "bars": bar("reserve-stock · 500 ms", 0.0, 25.0, &[], "good") },
                { "name": "payment-service", "bars": bar("charge-payment · 1.5 s · 1 retry · running", 25.0, 75.0, &[75.0], "warn") },
                { "name": "card processor", "bars": bar("confirm · 600 ms · 1 retry · timed out", 50.0, 30.0, &[80.0], "bad") },
            ])
        );
    }
}
