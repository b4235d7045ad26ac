//! The fault sweep: runs a saga with every problem at every step, forward and while it compensates.

use std::{fmt, time::Duration};

use super::{Conversation, Dialogue};
use crate::{
    effect::SendCommand,
    input::{Input, Judgement},
    instance::{Direction, Failure, Status},
    retry::Timing,
    step::{Class, Otherwise, Saga},
};

/// A step with a longer budget, such as `Duration::MAX`, is not left unanswered, because that run fires each timer.
const BUDGET_MAX: Duration = Duration::from_hours(366 * 24);

/// What a participant does with a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandResult {
    /// The participant carries the command out.
    Done,
    /// The participant refuses the command, which leaves no effect.
    Refused,
}

/// One run of a sweep. Check that its commands and local steps did all or nothing.
#[derive(Clone, Debug)]
pub struct Run<C, L> {
    /// The injected fault, as a sentence.
    pub fault: String,
    /// The saga's final status, `Completed` or `Compensated`.
    pub status: Status,
    /// The reason why the saga compensated, if it did.
    pub failure: Option<Failure>,
    /// The commands that participants carried out, in order, each once.
    pub commands: Vec<C>,
    /// The actions in the saga's own database, in order.
    pub locals: Vec<L>,
}

/// Runs the saga once for every fault: each step refused, never answered, and cancelled while it is
/// outstanding; and each of these again with every reply repeated, every reply lost, and a crash after every
/// save. Delays pass without waiting, and there is no deadline. A wait is passed as if it were decided, without a
/// reply, and in one run reaches its limit. Conditions see `data`, so sweep once for each case.
///
/// `answer` is what participants reply to a command. `None` means that they never decide so, for example
/// that an undo is never refused.
///
/// Panics with the timeline if a run does not finish as it must, if a repeated reply changes anything, if a
/// command is not the same when it is sent again, or if the saga's data does not survive being saved.
#[track_caller]
pub fn sweep<S: Saga>(
    data: S::Data,
    answer: impl Fn(&S::Command, CommandResult) -> Option<S::Reply>,
) -> Vec<Run<S::Command, S::Local>> {
    let mut runs = Vec::new();
    for (problem, at) in problems::<S>(&data) {
        for message_fault in MessageFault::ALL {
            let fault = match problem {
                Problem::None => message_fault.to_string(),
                _ => format!("{at} {problem}, {message_fault}"),
            };
            let mut saga = Dialogue::start_with::<S>(data.clone(), short_waits());
            saga.title.clone_from(&fault);
            saga.definition.deadline = None;
            for step in &mut saga.definition.steps {
                if problem != Problem::Unanswered || step.name != at {
                    step.otherwise = step.otherwise.and(Some(Otherwise::Continue));
                }
            }
            let simulation = Simulation {
                saga,
                answer: &answer,
                problem,
                at,
                message_fault,
                decided: Vec::new(),
                compensates: false,
            };
            runs.push(simulation.run(fault));
        }
    }
    runs
}

/// Sent again immediately: a lost reply must not spend the budget of a step.
fn short_waits() -> Timing {
    Timing {
        first_try: Duration::from_millis(1),
        ask_first: Duration::from_millis(1),
        ..Timing::default()
    }
}

/// A fault of one step.
#[derive(Clone, Copy, PartialEq)]
enum Problem {
    None,
    Refused,
    Unanswered,
    Cancelled,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "succeeds",
            Self::Refused => "is refused",
            Self::Unanswered => "is never answered",
            Self::Cancelled => "is cancelled",
        })
    }
}

/// A fault of every message.
#[derive(Clone, Copy, PartialEq)]
enum MessageFault {
    None,
    RepliesRepeated,
    RepliesLost,
    Crashes,
}

impl MessageFault {
    const ALL: [Self; 4] = [
        Self::None,
        Self::RepliesRepeated,
        Self::RepliesLost,
        Self::Crashes,
    ];
}

impl fmt::Display for MessageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "every message arrives",
            Self::RepliesRepeated => "every reply is repeated",
            Self::RepliesLost => "every reply is lost once",
            Self::Crashes => "a crash after every save",
        })
    }
}

/// Every problem with every step that has a command. A delay can only be cancelled.
fn problems<S: Saga>(data: &S::Data) -> Vec<(Problem, &'static str)> {
    let saga = Dialogue::start::<S>(data.clone());
    let mut problems = vec![(Problem::None, "")];
    for step in saga.definition.steps() {
        if step.is_command() {
            if step.class != Class::Retriable {
                problems.push((Problem::Refused, step.name));
            }
            let own = saga.definition.budget(step, Direction::Forward);
            if own.min(saga.definition.common_budget(step, data)) <= BUDGET_MAX {
                problems.push((Problem::Unanswered, step.name));
            }
        }
        if step.is_wait() {
            problems.push((Problem::Unanswered, step.name));
        }
        if !step.is_local() {
            problems.push((Problem::Cancelled, step.name));
        }
    }
    problems
}

/// A command when it first arrived, and the participant's decision about it, made once.
struct Decided<S: Saga> {
    command_id: String,
    command: S::Command,
    decision: CommandResult,
    reply: S::Reply,
}

struct Simulation<'a, S: Saga, A> {
    saga: Conversation<S>,
    answer: &'a A,
    problem: Problem,
    at: &'static str,
    message_fault: MessageFault,
    decided: Vec<Decided<S>>,
    compensates: bool,
}

impl<S: Saga, A: Fn(&S::Command, CommandResult) -> Option<S::Reply>> Simulation<'_, S, A> {
    #[track_caller]
    fn run(mut self, fault: String) -> Run<S::Command, S::Local> {
        // Each step is done once and undone once, at most.
        for _ in 0..=2 * self.saga.definition.steps().len() {
            if let Some(delay) = self.saga.delay() {
                self.run_delay(delay);
            } else if self.saga.instance.status.is_live() {
                self.run_command();
            }
        }
        let expected = if self.compensates {
            Status::Compensated
        } else {
            Status::Completed
        };
        if self.saga.instance.status != expected {
            self.saga.fail(&format!("expected it to finish {expected}"));
        }
        let done = |it: Decided<S>| (it.decision == CommandResult::Done).then_some(it.command);
        Run {
            fault,
            status: expected,
            failure: self.saga.instance.failure,
            commands: self.decided.into_iter().filter_map(done).collect(),
            locals: self.saga.locals,
        }
    }

    #[track_caller]
    fn run_delay(&mut self, delay: &str) {
        if self.problem == Problem::Cancelled && self.at == delay {
            let cancel = Input::Cancel(Failure::new("CANCELLED", "cancelled"));
            self.compensates = self.saga.input(cancel) == Judgement::Applied;
        } else if self.message_fault == MessageFault::Crashes {
            self.saga.crashes();
        }
        if self.saga.delay() == Some(delay) {
            self.saga.delay_passes(delay);
        }
        let step = self.saga.definition.find(delay);
        self.compensates |= step.is_some_and(|(_, step)| step.otherwise == Some(Otherwise::Undo));
    }

    /// The next command, from its send to its outcome.
    #[track_caller]
    fn run_command(&mut self) {
        if self.message_fault == MessageFault::Crashes {
            self.saga.crashes();
        }
        let send = self.saga.next_send();
        let is_here = send.direction == Direction::Forward && send.step == self.at;
        let reply = self.decide(&send, is_here && self.problem == Problem::Refused);
        match self.problem {
            Problem::Unanswered if is_here => {
                self.saga.times_out();
            }
            Problem::Cancelled if is_here => {
                let cancel = Input::Cancel(Failure::new("CANCELLED", "cancelled"));
                self.saga.input(cancel);
            }
            Problem::None | Problem::Refused | Problem::Unanswered | Problem::Cancelled => {}
        }
        if !self.saga.instance.awaits(&send.command_id) {
            // It no longer awaits the reply, which arrives anyway.
            self.compensates = true;
            return self.repeat_replies();
        }
        if self.message_fault == MessageFault::RepliesLost {
            self.send_again();
        }
        self.saga.sends.clear();
        self.saga.answer(reply);
        if self.saga.instance.awaits(&send.command_id) {
            let command = &send.command;
            self.saga
                .fail(&format!("the reply to {command:?} is not its outcome"));
        }
        if self.message_fault == MessageFault::RepliesRepeated {
            self.repeat_replies();
        }
    }

    #[track_caller]
    fn decide(&mut self, send: &SendCommand<S::Command>, refuse: bool) -> S::Reply {
        let refusal = refuse.then(|| (self.answer)(&send.command, CommandResult::Refused));
        let (decision, reply) = match refusal.flatten() {
            Some(reply) => (CommandResult::Refused, Some(reply)),
            None => (
                CommandResult::Done,
                (self.answer)(&send.command, CommandResult::Done),
            ),
        };
        let Some(reply) = reply else {
            self.saga
                .fail(&format!("`answer` has no reply to {:?}", send.command));
        };
        self.compensates |= decision == CommandResult::Refused;
        self.decided.push(Decided {
            command_id: send.command_id.clone(),
            command: send.command.clone(),
            decision,
            reply: reply.clone(),
        });
        reply
    }

    /// The participant answers a command that it has decided with the stored reply, so the command must be
    /// the same.
    #[track_caller]
    fn send_again(&mut self) {
        while self.saga.sends.is_empty() {
            self.saga.timer_fires();
        }
        let again = self.saga.next_send();
        let first = self
            .decided
            .iter()
            .find(|it| it.command_id == again.command_id);
        if first.is_none_or(|first| first.command != again.command) {
            self.saga.fail(&format!(
                "a command must be the same when it is sent again, but this one differs: {again:?}"
            ));
        }
    }

    /// All replies so far arrive again, and change nothing.
    #[track_caller]
    fn repeat_replies(&mut self) {
        for decided in &self.decided {
            let before = self.saga.instance.clone();
            let judgement = self.saga.input(Input::Outcome {
                command_id: decided.command_id.clone(),
                reply: decided.reply.clone(),
            });
            if judgement != Judgement::Late || self.saga.instance != before {
                let repeated = &decided.reply;
                self.saga
                    .fail(&format!("a repeated reply was applied: {repeated:?}"));
            }
        }
    }
}
