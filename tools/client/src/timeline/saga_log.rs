//! The entries of a saga's log as text.

use tercet_saga::{Entry, STEP_ERROR, STEP_LEFT_OUT, STEP_SKIPPED};

use crate::screen::Tone;

/// From the detail of an entry `ASKED_AGAIN`. Not every resend has an entry.
pub fn resend_count(detail: &str) -> Option<usize> {
    detail.strip_suffix(')')?.rsplit_once('(')?.1.parse().ok()
}

/// An entry of a saga's log as text; nothing if an event of a service says the same.
pub(super) fn describe(
    entry: &str,
    (step, is_undo): (&str, bool),
    detail: &str,
) -> Option<(Tone, String)> {
    // A refund that is named after its step alone would read as another charge.
    let command = if is_undo {
        format!("undo {step}")
    } else {
        step.to_owned()
    };
    let with_detail = |tone, what: &str| {
        let text = match detail {
            "" => what.to_owned(),
            detail => format!("{what}: {detail}"),
        };
        Some((tone, text))
    };
    match entry {
        STEP_ERROR => return with_detail(Tone::Warn, &format!("{command} failed")),
        STEP_SKIPPED => return Some((Tone::Warn, format!("{command} skipped manually"))),
        STEP_LEFT_OUT => return Some((Tone::Dim, format!("{step} left out by its condition"))),
        _ => {}
    }
    match entry.parse().ok()? {
        Entry::StepStarted => Some((Tone::Dim, format!("▸ {step}"))),
        Entry::UndoStarted => Some((Tone::Dim, format!("◂ undo {step}"))),
        Entry::AskedAgain => {
            let count = resend_count(detail).filter(|it| *it > 1);
            let count = count
                .map(|it| format!(", {it} times so far"))
                .unwrap_or_default();
            Some((
                Tone::Dim,
                format!("command sent again: {command} (it takes effect once){count}"),
            ))
        }
        Entry::CancelRequested => with_detail(Tone::Warn, "cancel requested"),
        Entry::TurnedBack => with_detail(Tone::Warn, "compensates"),
        // What a close leaves out.
        Entry::StepUnknown if detail.starts_with("not ") => Some((Tone::Warn, detail.to_owned())),
        Entry::StepUnknown => with_detail(Tone::Warn, &format!("{step} unknown")),
        Entry::Waiting => with_detail(Tone::Dim, &format!("waits at {command}")),
        Entry::Stuck => with_detail(Tone::Bad, "STUCK"),
        Entry::Unstuck => with_detail(Tone::Plain, "no longer stuck"),
        Entry::LateOutcome => with_detail(Tone::Dim, "late outcome"),
        Entry::Resumed => with_detail(Tone::Warn, "resumed"),
        Entry::EpochRaised => with_detail(Tone::Warn, "epoch raised"),
        Entry::Retried => with_detail(Tone::Warn, "retried manually"),
        Entry::ClosedByHand => with_detail(Tone::Bad, "closed manually"),
        Entry::Completed => Some((Tone::Good, "saga completed".to_owned())),
        Entry::Compensated if detail.starts_with("not ") => {
            with_detail(Tone::Warn, "saga compensated")
        }
        Entry::Compensated => Some((
            Tone::Good,
            "saga compensated: everything is undone".to_owned(),
        )),
        Entry::SagaStarted
        | Entry::LocalStepDone
        | Entry::LocalUndoDone
        | Entry::NothingToUndo
        | Entry::StepSucceeded
        | Entry::StepRefused
        | Entry::UndoSucceeded => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saga_entry_is_left_out_if_an_event_says_the_same() {
        let saga_entry = |entry, step, detail| describe(entry, (step, false), detail);
        assert_eq!(saga_entry("STEP_SUCCEEDED", "reserve-stock", ""), None);
        let (_, text) = saga_entry("TURNED_BACK", "charge-payment", "CARD_DECLINED").unwrap();
        assert_eq!(text, "compensates: CARD_DECLINED");
        let (_, text) = saga_entry("UNDO_STARTED", "reserve-stock", "").unwrap();
        assert_eq!(text, "◂ undo reserve-stock");
    }

    #[test]
    fn repeated_or_awaited_refund_does_not_read_as_a_charge() {
        let text = |entry, is_undo| describe(entry, ("charge-payment", is_undo), "").unwrap().1;
        assert_eq!(
            text("ASKED_AGAIN", true),
            "command sent again: undo charge-payment (it takes effect once)"
        );
        assert_eq!(
            text("ASKED_AGAIN", false),
            "command sent again: charge-payment (it takes effect once)"
        );
        assert_eq!(text("WAITING", true), "waits at undo charge-payment");
    }
}
