//! The saga's steps. Those that can be undone come first, then the pivot, which cannot.

use serde::{Deserialize, Serialize};
use tercet_sdk::{
    Local, Saga, Step,
    untyped::{Command, Reply},
};

/// What the commands are made of. It is saved with the saga.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Wish {
    pub seat: String,
}

pub struct Booking;

impl Saga for Booking {
    const NAME: &str = "booking";
    type Data = Wish;
    type Command = Command;
    type Local = Local;
    type Reply = Reply;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable("hold-seat", |it| venue("hold", it))
                .undo(|it| venue("release", it)),
            Step::pivot("issue-ticket", |it| venue("issue", it)),
        ]
    }
}

fn venue(handler: &'static str, wish: &Wish) -> Command {
    Command::new("venue", handler, &*wish.seat)
}

#[cfg(test)]
mod tests {
    use tercet_sdk::{
        Status,
        testing::{CommandResult, sweep},
    };

    use super::*;

    /// Each command that can be undone, and its undo.
    const UNDOS: &[(&str, &str)] = &[("hold", "release")];

    /// The sweep ignores and cancels each step, and refuses each up to the pivot, also with lost replies, repeated
    /// replies and crashes. A run's `commands` are those that took effect.
    #[test]
    fn every_fault_ends_with_all_or_nothing() {
        let wish = Wish { seat: "A1".into() };
        let runs = sweep::<Booking>(wish, |command, decision| {
            let is_undo = UNDOS.iter().any(|(_, undo)| *undo == command.name);
            match decision {
                CommandResult::Done => Some(Reply::done()),
                CommandResult::Refused => {
                    (!is_undo).then(|| Reply::refused("NO", "the test refuses"))
                }
            }
        });
        assert!(runs.iter().any(|it| it.status == Status::Compensated));
        for run in runs {
            let mut effects = Vec::new();
            for command in &run.commands {
                match UNDOS.iter().find(|(_, undo)| *undo == command.name) {
                    Some((undone, _)) => effects.retain(|it| it != undone),
                    None => effects.push(command.name),
                }
            }
            let expected: &[&str] = match run.status {
                Status::Completed => &["hold", "issue"],
                _ => &[],
            };
            assert_eq!(effects, expected, "{}", run.fault);
        }
    }
}
