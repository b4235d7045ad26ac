//! The fault sweep detects what it claims to detect.

use std::sync::atomic::{AtomicU32, Ordering};

use tercet_saga::{
    Saga, Status, Step, Verdict,
    testing::{CommandResult, sweep},
};

use crate::trip::{Command, Local, Reply, Trip, a_trip};

fn reply(command: &Command, decision: CommandResult) -> Option<Reply> {
    match (decision, command) {
        (CommandResult::Done, _) => Some(Reply::Done),
        (CommandResult::Refused, Command::CheckVisa) => None,
        (CommandResult::Refused, _) => Some(Reply::Refused("REFUSED")),
    }
}

#[test]
fn sweep_runs_every_fault_at_every_step() {
    let runs = sweep::<Trip>(a_trip(), reply);
    // One without a problem; three problems with each of four steps; the last step cannot be refused.
    assert_eq!(runs.len(), (1 + 3 * 4 + 2) * 4);
    let compensated = runs.iter().filter(|run| run.status == Status::Compensated);
    // Three steps can be given up, and three can be refused: the visa never is.
    assert_eq!(compensated.count(), (3 * 2 + 3) * 4);
    for run in runs {
        let gave_up = run.locals.last() == Some(&Local::GiveUpTrip);
        assert_eq!(gave_up, run.status == Status::Compensated, "{}", run.fault);
    }
}

/// A step that is not a pure function of the saga's data: sent again, its command differs.
struct Impure;

static CALLS: AtomicU32 = AtomicU32::new(0);

impl Saga for Impure {
    const NAME: &'static str = "impure";
    const VERSION: u32 = 1;
    type Data = ();
    type Command = u32;
    type Local = ();
    type Reply = Verdict;

    fn steps() -> Vec<Step<Self>> {
        vec![Step::pivot("a", |()| CALLS.fetch_add(1, Ordering::Relaxed))]
    }
}

#[test]
#[should_panic(expected = "a command must be the same when it is sent again")]
fn step_that_is_not_pure_is_detected() {
    sweep::<Impure>((), |_, decision| {
        (decision == CommandResult::Done).then_some(Verdict::Succeeded)
    });
}

/// The reply to the undo is wrongly a refusal, so that the undo never finishes.
#[test]
#[should_panic(expected = "the reply to RefundCard { seat_known: false } is not its outcome")]
fn saga_that_cannot_be_undone_is_detected() {
    sweep::<Trip>(a_trip(), |command, decision| match command {
        Command::RefundCard { .. } => Some(Reply::Refused("NO_REFUNDS")),
        _ => reply(command, decision),
    });
}
