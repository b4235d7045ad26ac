//! One plain sentence about any saga, for `tercet why`, `tercet saga show` and the console.

use tercet_contracts::saga::v1::saga::Status;
use tercet_saga::{CALL_QUEUED, Direction};

use super::{WholeSagaView, clock, one_line};

pub(super) fn sentence(whole: &WholeSagaView) -> String {
    let saga = &whole.saga;
    let failure = whole.failure();
    let state = match saga.saga_status() {
        Status::Completed => completed(whole),
        Status::Compensated => format!("is compensated because of {failure}"),
        Status::Failed => closed(whole),
        _ if !saga.stuck_reason.is_empty() => format!(
            "is STUCK at {} because of {}{}",
            command(whole),
            whole.stuck_cause,
            last_error(whole)
        ),
        Status::Compensating => format!(
            "is being compensated because of {failure}; it {}",
            waits(whole)
        ),
        _ => waits(whole),
    };
    let state = state.trim_end_matches(['.', ' ']);
    let undos = match skipped(whole, Direction::Backward).join(", ").as_str() {
        "" => String::new(),
        steps => format!("; an operator skipped the undo of {steps}"),
    };
    one_line(&format!("The {} saga {state}{undos}.", saga.kind))
}

fn skipped(whole: &WholeSagaView, direction: Direction) -> Vec<&str> {
    let lines = whole
        .log
        .iter()
        .filter(|line| line.skipped() == Some(direction));
    lines.map(|line| line.step.as_str()).collect()
}

fn completed(whole: &WholeSagaView) -> String {
    let skipped = skipped(whole, Direction::Forward);
    if skipped.is_empty() {
        match whole.left_out().join(", ").as_str() {
            "" => "is completed: every step is done".to_owned(),
            steps => format!("is completed; left out by a condition: {steps}"),
        }
    } else {
        format!(
            "is completed, but an operator skipped {}",
            skipped.join(", ")
        )
    }
}

fn closed(whole: &WholeSagaView) -> String {
    let mut interventions = whole.interventions.iter();
    let close = interventions.find_map(|it| Some((it, it.action.strip_prefix("CLOSE_AS_")?)));
    match close {
        Some((close, end)) => format!(
            "was closed as {} by {}: {}",
            end.to_lowercase(),
            close.actor,
            close.reason
        ),
        None => "was closed by an operator".to_owned(),
    }
}

fn waits(whole: &WholeSagaView) -> String {
    let command = command(whole);
    let participant = whole.participant().unwrap_or("its participant");
    match whole.waiting_reason() {
        _ if whole.is_delayed() => {
            let end = clock(whole.saga.next_action_time.as_deref());
            format!("waits at the delay {command} until {end}")
        }
        _ if whole.awaits_decision() => {
            let end = clock(whole.saga.next_action_time.as_deref());
            format!("waits at {command} for a decision, until {end}")
        }
        Some(CALL_QUEUED) => format!(
            "waits at {command}, which {participant} has queued behind other calls{}",
            last_error(whole)
        ),
        _ if whole.saga.attempt > 0 => {
            format!(
                "retries {command}, which {participant} has not acknowledged{}",
                last_error(whole)
            )
        }
        Some(reason) => format!("waits at {command} for {reason}"),
        None => format!(
            "waits for {participant} to finish {command}{}",
            last_error(whole)
        ),
    }
}

/// The outstanding command.
fn command(whole: &WholeSagaView) -> String {
    let step = &whole.saga.step;
    if whole.saga.is_backward() {
        format!("the undo of {step}")
    } else {
        step.clone()
    }
}

/// A clause, or nothing if the step had no error or the stuck cause already has it.
fn last_error(whole: &WholeSagaView) -> String {
    let error = whole.last_errors.get(&whole.saga.step);
    let error = error.filter(|error| !whole.stuck_cause.contains(*error));
    error.map_or_else(String::new, |error| {
        format!("; the step's last error was: {error}")
    })
}
