//! The saga, run by `tercet_saga::advance`. Its inputs follow `libs/sdk/src/orchestrator.rs`.

use std::{
    hash::{Hash, Hasher},
    sync::OnceLock,
};

use anyhow::Context as _;
use tercet_saga::{
    Definition, Direction, Effect, Failure, Input, Instance, Jitter, Rules, Saga, SendFailure,
    Status, Step, Timing, Transition, Verdict,
};
use time::Duration;
use uuid::Uuid;

use super::{Message, Steps, World, participant::Failed};
use crate::{
    identity,
    network::{Answer, Key, Reply},
    rows::NOW,
    sagas::{EARLY, LATE},
    world::Kind,
};

pub(super) const COMPENSATABLE: &str = "create-contact";
pub(super) const PIVOT: &str = "charge";
pub(super) const RETRIABLE: &str = "send-mail";

struct Onboarding;

#[derive(Clone, Copy, Debug)]
enum Outcome {
    Done,
    Refused { is_result_unknown: bool },
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Orchestrator(Instance<()>);

impl Saga for Onboarding {
    const NAME: &'static str = "onboarding";
    type Data = ();
    type Command = ();
    type Local = ();
    type Reply = Outcome;

    fn steps() -> Vec<Step<Self>> {
        vec![
            Step::compensatable(COMPENSATABLE, |()| ()).undo(|()| ()),
            Step::pivot(PIVOT, |()| ()),
            Step::retriable(RETRIABLE, |()| ()),
        ]
    }
}

impl tercet_saga::Reply for Outcome {
    const RULES: Rules = Rules::SDK;

    fn verdict(&self) -> Verdict {
        match self {
            Self::Done => Verdict::Succeeded,
            Self::Refused { .. } => Verdict::refused("REFUSED", ""),
        }
    }

    fn may_have_taken_effect(&self) -> bool {
        matches!(self, Self::Refused { is_result_unknown } if *is_result_unknown)
    }
}

/// Built once: that takes longer than a transition.
fn definition() -> anyhow::Result<&'static Definition<Onboarding>> {
    static BUILT: OnceLock<Definition<Onboarding>> = OnceLock::new();
    if let Some(built) = BUILT.get() {
        return Ok(built);
    }
    let built = Definition::build(Timing::default())?;
    Ok(BUILT.get_or_init(|| built))
}

impl Orchestrator {
    /// With the first command.
    pub(super) fn start() -> anyhow::Result<(Self, Option<Message>)> {
        Self::commit(tercet_saga::start(definition()?, Uuid::nil(), (), NOW))
    }

    pub(super) fn status(&self) -> Status {
        self.0.status
    }

    fn commit(transition: Transition<Onboarding>) -> anyhow::Result<(Self, Option<Message>)> {
        // These only decide how long a timer is, and here a timer may fire at any moment.
        let saga = Instance {
            step_since: NOW,
            next_action_at: None,
            asks: 0,
            version: 1,
            failure: None,
            ..transition.instance
        };
        let Some(Effect::Send(send)) = transition.effects.last() else {
            return Ok((Self(saga), None));
        };
        // The id has the step under which a command that replaces a refused one is guarded.
        let step = send.command_id.split(':').nth(1);
        let key = Key {
            saga_id: saga.saga_id,
            step: step.context("the command's id has no step")?.to_owned(),
            is_undo: send.direction == Direction::Backward,
        };
        Ok((Self(saga), Some(Message::Command(key, send.epoch))))
    }
}

impl Hash for Orchestrator {
    fn hash<H: Hasher>(&self, to: &mut H) {
        identity::saga(&self.0, to);
        self.0.command_id.hash(to);
    }
}

impl World {
    pub(super) fn receive_answer(&mut self, key: &Key, answer: &Answer) -> anyhow::Result<()> {
        let input = answer.to_input(key).try_map(|reply| match reply {
            Reply::StepDone => Ok(Outcome::Done),
            Reply::StepRefused => Ok(Outcome::Refused {
                is_result_unknown: false,
            }),
            other => Err(anyhow::anyhow!("the saga cannot read {other:?}")),
        })?;
        self.advance(input, EARLY)
    }

    pub(super) fn receive_error(&mut self, key: &Key, failed: Failed) -> anyhow::Result<()> {
        let command_id = key.command_id();
        // As in `libs/saga-postgres/src/sender.rs`: for a resumed saga, a handler's error is also an ack.
        if failed == Failed::NoResult && self.orchestrator.0.epoch > 1 {
            let command_id = command_id.clone();
            self.advance(Input::Acked { command_id }, EARLY)?;
        }
        let kind = match failed {
            Failed::NoResult => SendFailure::NoAck,
            Failed::RefusalNotFinal if key.step == COMPENSATABLE => {
                let reply = Outcome::Refused {
                    is_result_unknown: true,
                };
                return self.advance(Input::Outcome { command_id, reply }, EARLY);
            }
            Failed::RefusalNotFinal => SendFailure::Rejected(String::new()),
        };
        self.advance(Input::SendFailed { command_id, kind }, EARLY)
    }

    fn advance(&mut self, input: Input<Outcome>, elapsed: Duration) -> anyhow::Result<()> {
        let now = NOW + elapsed;
        let before = &mut self.orchestrator.0;
        before.next_action_at = Some(now);
        let transition = tercet_saga::advance(definition()?, before, input, now, Jitter::NONE)?;
        let after = &transition.instance;
        if after.step != before.step || after.direction != before.direction {
            self.waits = 0;
        }
        let (orchestrator, command) = Orchestrator::commit(transition)?;
        self.orchestrator = orchestrator;
        self.network.extend(command);
        Ok(())
    }
}

impl Steps<'_> {
    pub(super) fn of_saga(&mut self) {
        let saga = &self.from.orchestrator.0;
        if !saga.status.is_live() {
            return;
        }
        let retry = || Input::Retry {
            actor: String::new(),
        };
        if self.found.iter().all(|step| step.kind != Kind::Due) {
            let (text, input) = match saga.stuck_reason {
                Some(_) => ("an operator retries the stuck saga", retry()),
                None => ("time passes, and the timer fires", Input::Timer),
            };
            self.add(Kind::Due, format_args!("{text}"), |world| {
                world.waits += 1;
                world.advance(input, EARLY)
            });
        }
        let cancel = Input::Cancel(Failure::new("CANCELLED", ""));
        for (kind, text, input, elapsed) in [
            (Kind::Optional, "the saga is cancelled", cancel, EARLY),
            (Kind::Fault, "the timer fires early", Input::Timer, EARLY),
            (Kind::Fault, "the step's time is up", Input::Timer, LATE),
            (Kind::Fault, "an operator retries", retry(), EARLY),
            (Kind::Fault, "the saga is resumed", Input::Resume, EARLY),
        ] {
            self.add(kind, format_args!("{text}"), |world| {
                world.advance(input, elapsed)
            });
        }
    }
}
