//! A saga's steps and undos from its outline, each with its state from the saga's log.

use serde_json::{Value, json};
use tercet_client::view::{SagaLogView, SagaView};
use tercet_contracts::saga::v1::saga::Status;
use tercet_saga::{Class, Direction, Entry, STEP_LEFT_OUT};

use super::{
    outline::{Outline, Step},
    shortened, step_lines,
};

/// The measures of a box, in the picture's units.
const BOX_WIDTH_MIN: usize = 150;
const BOX_PADDING: usize = 20;
const CHAR_WIDTH: usize = 7;
const BOLD_CHAR_WIDTH: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    ToCome,
    Running,
    Stuck,
    Done,
    Refused,
    /// An operator left it out.
    Skipped,
    /// Its condition did not hold.
    LeftOut,
    /// A delay that a cancel has ended.
    Cancelled,
    /// It may have taken effect, so it is undone.
    Unknown,
    /// It was outstanding when an operator closed the saga.
    Closed,
    /// An undo that runs if the saga compensates.
    IfNeeded,
    NotRun,
}

impl Progress {
    /// The words, and the CSS class.
    fn shown(self) -> (&'static str, &'static str) {
        match self {
            Self::ToCome => ("to come", "planned"),
            Self::Running => ("running", "warn"),
            Self::Stuck => ("stuck", "bad"),
            Self::Done => ("done", "good"),
            Self::Refused => ("refused", "bad"),
            Self::Skipped => ("skipped", "warn"),
            Self::LeftOut => ("left out", "unused"),
            Self::Cancelled => ("cancelled", "warn"),
            Self::Unknown => ("unknown", "warn"),
            Self::Closed => ("closed", "bad"),
            Self::IfNeeded => ("if needed", "unused"),
            Self::NotRun => ("not run", "unused"),
        }
    }
}

/// A row for each step, and a width of their boxes that fits every text.
pub(crate) fn of(saga: &SagaView, log: &[SagaLogView], outline: &Outline<'_>) -> Value {
    let steps = progress(saga, log, outline);
    let widths = steps.iter().flat_map(|(step, forward, _)| {
        let below = format!("{} · {}", shortened(step.service), forward.shown().0);
        [
            shortened(step.name).chars().count() * BOLD_CHAR_WIDTH,
            below.chars().count() * CHAR_WIDTH,
        ]
    });
    let box_width = BOX_WIDTH_MIN.max(widths.max().unwrap_or_default() + BOX_PADDING);
    let row = |(step, forward, undo): (&Step<'_>, Progress, Option<Progress>)| {
        let node = |progress: Progress| {
            let (state, tone) = progress.shown();
            let is_current = matches!(progress, Progress::Running | Progress::Stuck);
            json!({ "words": state, "tone": tone, "is_current": is_current })
        };
        json!({
            "name": step.name,
            "title": shortened(step.name),
            "service": shortened(step.service),
            "is_pivot": step.class == Some(Class::Pivot),
            "step": node(forward),
            "undo": undo.map(node),
        })
    };
    json!({ "box_width": box_width, "rows": steps.into_iter().map(row).collect::<Vec<_>>() })
}

fn progress<'a>(
    saga: &SagaView,
    log: &[SagaLogView],
    outline: &'a Outline<'a>,
) -> Vec<(&'a Step<'a>, Progress, Option<Progress>)> {
    let can_compensate = outline
        .step(&saga.step)
        .is_some_and(|step| step.class != Some(Class::Retriable));
    let steps = outline.steps.iter().map(|step| {
        let known = |direction| known(saga, log, step.name, direction);
        let forward = known(Direction::Forward).unwrap_or(match saga.saga_status() {
            Status::Running => Progress::ToCome,
            _ => Progress::NotRun,
        });
        let undo = known(Direction::Backward).unwrap_or(match (saga.saga_status(), forward) {
            (_, Progress::LeftOut) => Progress::NotRun,
            (Status::Running, _) if can_compensate => Progress::IfNeeded,
            (Status::Compensating, Progress::Done | Progress::Unknown) => Progress::ToCome,
            _ => Progress::NotRun,
        });
        (step, forward, step.has_undo.then_some(undo))
    });
    steps.collect()
}

/// The saga's row says what is outstanding, and its log what has ended.
fn known(
    saga: &SagaView,
    log: &[SagaLogView],
    step: &str,
    direction: Direction,
) -> Option<Progress> {
    if saga.is_live() && saga.step == step && saga.direction == direction.as_str() {
        let is_stuck = !saga.stuck_reason.is_empty();
        return Some(if is_stuck {
            Progress::Stuck
        } else {
            Progress::Running
        });
    }
    let mut lines = step_lines(log).rev().filter(|line| line.step == step);
    lines.find_map(|line| {
        if line.skipped() == Some(direction) {
            return Some(Progress::Skipped);
        }
        if line.entry == STEP_LEFT_OUT && direction == Direction::Forward {
            return Some(Progress::LeftOut);
        }
        match (line.entry.parse().ok()?, direction) {
            (Entry::StepSucceeded | Entry::LocalStepDone, Direction::Forward)
            | (Entry::UndoSucceeded | Entry::LocalUndoDone, Direction::Backward) => {
                Some(Progress::Done)
            }
            (Entry::CancelRequested, Direction::Forward) => Some(Progress::Cancelled),
            (Entry::StepRefused, Direction::Forward) => Some(Progress::Refused),
            (Entry::StepUnknown, Direction::Forward) => Some(Progress::Unknown),
            // The saga's row does not say so: closing runs the remaining local steps, and moves on to them.
            (Entry::StepStarted, Direction::Forward)
            | (Entry::UndoStarted, Direction::Backward) => {
                (saga.saga_status() == Status::Failed).then_some(Progress::Closed)
            }
            _ => None,
        }
    })
}

#[cfg(test)]
mod tests {
    use tercet_contracts::saga::v1::{Direction, Saga, SagaLogEntry};

    use super::{Progress::*, *};

    fn drawn(
        status: Status,
        at: (&str, Direction),
        stuck: &str,
        log: &[(&str, &str)],
    ) -> Vec<(Progress, Option<Progress>)> {
        let saga = Saga {
            kind: "place-order".to_owned(),
            definition_version: 1,
            status: status.into(),
            step: at.0.to_owned(),
            direction: at.1.into(),
            stuck_reason: stuck.to_owned(),
            ..Saga::default()
        };
        let entry = |(entry, step): &(&str, &str)| SagaLogEntry {
            entry: (*entry).to_owned(),
            step: (*step).to_owned(),
            ..SagaLogEntry::default()
        };
        let log: Vec<_> = log.iter().map(entry).map(Into::into).collect();
        let saga = SagaView::from(saga);
        progress(&saga, &log, &Outline::of_order(&saga))
            .into_iter()
            .map(|(_, step, undo)| (step, undo))
            .collect()
    }

    #[test]
    fn running_saga_shows_what_is_to_come() {
        let log = [("STEP_SUCCEEDED", "reserve-stock")];
        assert_eq!(
            drawn(
                Status::Running,
                ("charge-payment", Direction::Forward),
                "",
                &log
            ),
            [
                (Done, Some(IfNeeded)),
                (Running, Some(IfNeeded)),
                (ToCome, None),
                (ToCome, None)
            ]
        );
    }

    #[test]
    fn stuck_undo_shows_the_undos_after_it() {
        let log = [
            ("STEP_SUCCEEDED", "reserve-stock"),
            ("STEP_SUCCEEDED", "charge-payment"),
            ("STEP_REFUSED", "commit-stock"),
        ];
        assert_eq!(
            drawn(
                Status::Compensating,
                ("charge-payment", Direction::Backward),
                "REFUSED",
                &log
            ),
            [
                (Done, Some(ToCome)),
                (Done, Some(Stuck)),
                (Refused, None),
                (NotRun, None)
            ]
        );
    }

    #[test]
    fn closed_undo_leaves_its_step_done() {
        let log = [
            ("STEP_SUCCEEDED", "reserve-stock"),
            ("STEP_UNKNOWN", "charge-payment"),
            ("TURNED_BACK", "charge-payment"),
            ("UNDO_SUCCEEDED", "charge-payment"),
            ("UNDO_STARTED", "reserve-stock"),
            ("STEP_UNKNOWN", "reserve-stock"),
            ("CLOSED_BY_HAND", "reserve-stock"),
        ];
        let at = ("reserve-stock", Direction::Backward);
        assert_eq!(
            drawn(Status::Failed, at, "", &log)[..2],
            [(Done, Some(Closed)), (Unknown, Some(Done))]
        );
    }

    #[test]
    fn step_that_was_left_out_needs_no_undo() {
        let log = [(STEP_LEFT_OUT, "reserve-stock")];
        let at = ("charge-payment", Direction::Forward);
        assert_eq!(
            drawn(Status::Running, at, "", &log)[0],
            (LeftOut, Some(NotRun))
        );
    }

    #[test]
    fn cancel_without_an_unknown_outcome_shows_as_cancelled() {
        let log =
            ["STEP_STARTED", "CANCEL_REQUESTED", "TURNED_BACK"].map(|it| (it, "reserve-stock"));
        let at = ("reserve-stock", Direction::Backward);
        assert_eq!(drawn(Status::Compensated, at, "", &log)[0].0, Cancelled);
    }

    #[test]
    fn refused_step_is_not_undone() {
        let log = [
            ("STEP_SUCCEEDED", "reserve-stock"),
            ("STEP_REFUSED", "charge-payment"),
            ("UNDO_SUCCEEDED", "reserve-stock"),
        ];
        assert_eq!(
            drawn(
                Status::Compensated,
                ("reserve-stock", Direction::Backward),
                "",
                &log
            ),
            [
                (Done, Some(Done)),
                (Refused, Some(NotRun)),
                (NotRun, None),
                (NotRun, None)
            ]
        );
    }
}
