//! Two instances of a participant on one database. The transactions follow `libs/sdk/src/participant`; the guard's
//! admission and the rules for attempts are the libraries' own.

use std::collections::BTreeMap;

use super::{Message, Setup, Steps, World};
use crate::{
    guard::Guards,
    network::{Answer, Key, Reply},
    sources::{
        admission::Admission,
        attempt_rules::{Forward, Next, StepState, is_refusal_final},
    },
    world::Kind,
};

#[derive(Clone, Debug, Default, PartialEq, Hash)]
pub(super) struct Participant {
    guards: Guards,
    /// The table `outside_calls`, by step.
    latest: BTreeMap<String, Attempt>,
    /// In memory, by command and instance.
    tasks: BTreeMap<(Key, u8), Task>,
}

#[derive(Clone, Copy, Debug, PartialEq, Hash)]
struct Attempt {
    number: i32,
    is_undo: bool,
    has_lease: bool,
    failed: Option<Failed>,
}

/// Why an attempt has no outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Failed {
    NoResult,
    RefusalNotFinal,
}

/// The three steps of an attempt, with its number from the second on.
#[derive(Clone, Debug, PartialEq, Hash)]
enum Task {
    Beginning,
    Calling(i32),
    /// `None`: the handler has failed.
    Ending(i32, Option<Reply>),
}

impl Participant {
    /// Whether a handler runs beside another one of its step, or a command's handler after the outcome of its undo.
    pub(super) fn has_overlap(&self) -> bool {
        let calls = self.tasks.iter();
        let calls = calls.filter(|(_, task)| matches!(task, Task::Calling(_)));
        let calls = calls.map(|((key, _), _)| key);
        calls.clone().any(|key| {
            let of_step = calls.clone().filter(|other| other.step == key.step);
            of_step.count() > 1 || (!key.is_undo && self.read_step(key).is_undo_decided)
        })
    }

    fn read_step(&self, key: &Key) -> StepState {
        let guard = |is_undo| {
            let key = key.clone();
            self.guards.get(&Key { is_undo, ..key })
        };
        let latest = self.latest.get(&key.step);
        StepState {
            forward: match guard(false).and_then(|guard| guard.outcome.as_ref()) {
                None => Forward::Open,
                Some(Reply::StepDone) => Forward::Done,
                Some(_) => Forward::Refused,
            },
            is_undone: guard(false).is_some_and(|guard| guard.undone),
            is_undo_decided: guard(true).is_some_and(|guard| guard.outcome.is_some()),
            attempts: latest.map_or(0, |attempt| attempt.number),
            is_running: latest.is_some_and(|attempt| attempt.has_lease),
        }
    }

    fn next(&self, key: &Key) -> Next {
        let step = self.read_step(key);
        if key.is_undo {
            step.next_for_undo()
        } else {
            step.next_for_command()
        }
    }
}

impl World {
    fn is_in_transaction(&self, key: &Key) -> bool {
        self.setup == Setup::CallInTransaction || (self.setup == Setup::DbUndo && key.is_undo)
    }

    /// The transaction of a command, and its response.
    fn receive_command(&mut self, key: &Key, epoch: i64, instance: u8) -> anyhow::Result<()> {
        let (admission, _) = self.participant.guards.admit(key, epoch)?;
        let answer = |answer| Message::Answer(key.clone(), answer);
        let response = match admission {
            Admission::Fresh => {
                self.continue_command(key, instance)?;
                return Ok(());
            }
            Admission::Open => match self.continue_command(key, instance)? {
                Some(failed) => Message::Error(key.clone(), failed),
                None => answer(Answer::InProgress),
            },
            Admission::Decided(outcome) => answer(Answer::Event(outcome)),
            Admission::Undone => answer(Answer::AlreadyUndone),
            Admission::StaleEpoch { highest } => answer(Answer::StaleEpoch(highest)),
        };
        self.network.insert(response);
        Ok(())
    }

    /// If this starts an attempt, it returns the failure of the previous one.
    fn continue_command(&mut self, key: &Key, instance: u8) -> anyhow::Result<Option<Failed>> {
        if self.is_in_transaction(key) {
            let reply = match self.participant.next(key) {
                Next::Leave => return Ok(None),
                Next::NothingToUndo => Reply::StepDone,
                Next::RunHandler => self.execute_request(key),
            };
            return self.finish(key, reply).map(|()| None);
        }
        let id = (key.clone(), instance);
        if self.participant.tasks.contains_key(&id) {
            return Ok(None);
        }
        self.participant.tasks.insert(id, Task::Beginning);
        let latest = self.participant.latest.get(&key.step);
        let own = latest.filter(|attempt| attempt.is_undo == key.is_undo);
        Ok(own.and_then(|attempt| attempt.failed))
    }

    fn begin_attempt(&mut self, id: &(Key, u8)) -> anyhow::Result<()> {
        let key = &id.0;
        self.participant.tasks.remove(id);
        match self.participant.next(key) {
            Next::Leave => return Ok(()),
            Next::NothingToUndo => return self.finish(key, Reply::StepDone),
            Next::RunHandler => {}
        }
        let attempt = Attempt {
            number: self.participant.read_step(key).attempts + 1,
            is_undo: key.is_undo,
            has_lease: true,
            failed: None,
        };
        self.participant.latest.insert(key.step.clone(), attempt);
        let task = Task::Calling(attempt.number);
        self.participant.tasks.insert(id.clone(), task);
        Ok(())
    }

    fn end_attempt(&mut self, key: &Key, number: i32, reply: Option<Reply>) -> anyhow::Result<()> {
        let is_covered = matches!(self.setup, Setup::StoredRefusals | Setup::UnstoredRefusals);
        let reply = match reply {
            Some(Reply::StepRefused) if !is_refusal_final(number, is_covered) => {
                Err(Failed::RefusalNotFinal)
            }
            reply => reply.ok_or(Failed::NoResult),
        };
        let latest = self.participant.latest.get_mut(&key.step);
        let Some(attempt) = latest.filter(|attempt| attempt.number == number) else {
            return Ok(());
        };
        attempt.has_lease = false;
        attempt.failed = reply.as_ref().err().copied();
        reply.map_or(Ok(()), |reply| self.finish(key, reply))
    }

    fn finish(&mut self, key: &Key, reply: Reply) -> anyhow::Result<()> {
        self.participant.guards.finish(key, reply.clone())?;
        let event = Message::Answer(key.clone(), Answer::Event(reply));
        self.network.insert(event);
        Ok(())
    }

    /// The requests of its handlers may have been sent.
    fn crash(&mut self, instance: u8) {
        let tasks = &mut self.participant.tasks;
        for ((key, _), task) in tasks.extract_if(.., |id, _| id.1 == instance) {
            if let Task::Calling(_) = task {
                self.network.insert(Message::LateRequest(key));
            }
        }
    }
}

impl Steps<'_> {
    pub(super) fn of_command(&mut self, message: &Message, key: &Key, epoch: i64) {
        // Instances without a task are alike.
        let is_idle = self.from.participant.tasks.is_empty();
        for instance in 1..=if is_idle { 1 } else { 2 } {
            self.deliver(message, &format!(" at instance {instance}"), |world| {
                world.receive_command(key, epoch, instance)
            });
        }
        if self.from.setup == Setup::CallInTransaction {
            let text = format_args!("{message} takes effect, fails, and is rolled back");
            self.add(Kind::Fault, text, |world| {
                world.network.remove(message);
                let before = (world.participant.clone(), world.network.clone());
                world.receive_command(key, epoch, 1)?;
                (world.participant, world.network) = before;
                let error = Message::Error(key.clone(), Failed::NoResult);
                world.network.insert(error);
                Ok(())
            });
        }
    }

    pub(super) fn of_participant(&mut self) {
        let participant = &self.from.participant;
        for (id @ (key, instance), task) in &participant.tasks {
            match task {
                Task::Beginning => {
                    let text = format_args!("instance {instance} tries to begin {key}");
                    self.add(Kind::Due, text, |world| world.begin_attempt(id));
                }
                Task::Calling(number) => self.of_call(id, *number),
                Task::Ending(number, reply) => {
                    let text = format_args!("instance {instance} saves the end of {key}");
                    self.add(Kind::Due, text, |world| {
                        world.participant.tasks.remove(id);
                        world.end_attempt(key, *number, reply.clone())
                    });
                }
            }
            let text = format_args!("instance {instance} crashes");
            self.add(Kind::Fault, text, |world| {
                world.crash(*instance);
                Ok(())
            });
        }
        for (step, attempt) in &participant.latest {
            if attempt.has_lease {
                self.of_lease(step, *attempt);
            }
        }
    }

    fn of_call(&mut self, id: &(Key, u8), number: i32) {
        let key = &id.0;
        let mut add = |kind, result, call: fn(&mut World, &Key) -> Option<Reply>| {
            let text = format_args!("the call of attempt {number} of {key} {result}");
            self.add(kind, text, |world| {
                let task = Task::Ending(number, call(world, key));
                world.participant.tasks.insert(id.clone(), task);
                Ok(())
            });
        };
        add(Kind::Due, "is answered", |world, key| {
            Some(world.execute_request(key))
        });
        add(Kind::Fault, "fails after its effect", |world, key| {
            world.execute_request(key);
            None
        });
        add(Kind::Fault, "fails before its effect", |_, _| None);
        add(Kind::Fault, "times out", |world, key| {
            world.network.insert(Message::LateRequest(key.clone()));
            None
        });
        if !key.is_undo {
            add(Kind::Fault, "is refused", |world, key| {
                Some(world.refuse_request(key))
            });
        }
    }

    fn of_lease(&mut self, step: &str, attempt: Attempt) {
        let tasks = self.from.participant.tasks.iter();
        let mut tasks = tasks.filter(|((key, _), _)| key.step == step);
        let holder = tasks.find(|(_, task)| {
            matches!(task, Task::Calling(number) | Task::Ending(number, _) if *number == attempt.number)
        });
        let kind = match holder {
            // A handler is dropped before its lease ends.
            Some((_, Task::Calling(_))) => return,
            Some(_) => Kind::Fault,
            None => Kind::Due,
        };
        self.add(kind, format_args!("the lease of {step} expires"), |world| {
            let expired = Attempt {
                has_lease: false,
                ..attempt
            };
            world.participant.latest.insert(step.to_owned(), expired);
            Ok(())
        });
    }
}
