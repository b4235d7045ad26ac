//! A second model: one saga whose three steps call a third party, with two instances of their participant.
//!
//! Messages arrive in any order and at either instance, and the saga may be cancelled at any moment. Each of these
//! counts as one fault:
//!
//! - A command, a reply or an error is lost, or arrives twice.
//! - A call fails before its effect, or after it. Or it times out, and the third party executes the request at any
//!   later moment or never.
//! - The third party refuses a command's call, also after an earlier attempt has taken effect.
//! - An instance crashes before, during or after a call. A lease expires before the end of its attempt is saved.
//! - The saga's timer fires early, or its step's time is up. Another orchestrator resumes it, or an operator retries it
//!   early.
//!
//! These rules must hold in every state, so also after each late request:
//!
//! - No step takes effect twice, also if an operator's retry has replaced its command.
//! - If the saga is COMPENSATED, the third party has no effect. If it is COMPLETED, it has one of each step.
//! - No two calls of one step run concurrently, so no undo runs beside an attempt. No attempt runs after its undo.
//! - The saga ends. When nothing else is left, its timer fires, or an operator retries it if it is stuck. Without a
//!   further fault, it must reach its next step within three such rounds.
//!
//! In the safe setups, an undo leaves a tombstone at the third party even if no object exists yet, so that a late
//! request creates nothing. With `--outside 2`, as in `cargo test`, `plain` has 66,371 states, `stored-refusals` 66,281
//! and `db-undo` 37,230. With three faults `plain` has 958,650, and the three take about 80 s of CPU time and 450 MB on
//! a virtual machine with two cores.
//!
//! The model's limits:
//!
//! - The model assumes that a handler is dropped before its lease ends. It does not check the SDK's timeout, its SQL or
//!   its limit of concurrent calls.
//! - A call is one request, and the third party executes it atomically. Keys do not expire.
//! - A refusal is a fault, so the third party accepts in the end. If it keeps refusing the pivot or a later step after
//!   an unknown result, the saga stays stuck until an operator acts.
//! - Handlers that wait for a decision, results of steps, an operator's skip and close, restored databases and several
//!   versions of a saga are not modelled.

mod participant;
mod saga;
mod search;
mod third_party;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

pub(crate) use search::run;
use tercet_saga::Status;

use self::{
    participant::{Failed, Participant},
    saga::{COMPENSATABLE, Orchestrator, PIVOT, RETRIABLE},
    third_party::Stored,
};
use crate::{
    network::{Answer, Key},
    world::Kind,
};

/// The rounds of timers and retries within which the saga must reach its next step, if no fault comes between.
const WAITS_MAX: u8 = 3;

/// How the handlers are written, and what the third party offers. Only the first three are safe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, clap::ValueEnum)]
pub(crate) enum Setup {
    /// All handlers are outside calls. The third party may refuse any request
    Plain,
    /// The third party stores a refusal under its key, and the handlers rely on that
    StoredRefusals,
    /// The undo runs in the transaction of its command
    DbUndo,
    /// Unsafe: all handlers call the third party inside the transaction of their command
    CallInTransaction,
    /// Unsafe: the third party forgets a key when its object is deleted
    ForgottenKey,
    /// Unsafe: an undo that finds no object leaves no tombstone at the third party
    NoTombstone,
    /// Unsafe: the handlers rely on stored refusals, and the third party stores none
    UnstoredRefusals,
}

impl Setup {
    pub(crate) const SAFE: [Self; 3] = [Self::Plain, Self::StoredRefusals, Self::DbUndo];
}

#[derive(Clone, Debug, PartialEq, Hash)]
struct World {
    setup: Setup,
    orchestrator: Orchestrator,
    participant: Participant,
    /// By idempotency key, which is the step as the command names it.
    third_party: BTreeMap<String, Stored>,
    network: BTreeSet<Message>,
    faults_left: u8,
    /// How often only the timer was left, since the saga's last step or the last fault.
    waits: u8,
    /// Of the step that led here. In a service it would be a failed transaction.
    error: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Message {
    /// With its epoch.
    Command(Key, i64),
    Answer(Key, Answer),
    /// In place of an ack.
    Error(Key, Failed),
    /// To the third party. No handler waits for it, and it may never arrive.
    LateRequest(Key),
}

#[derive(Clone, Debug, PartialEq)]
struct Step {
    kind: Kind,
    text: String,
    to: World,
}

struct Steps<'a> {
    from: &'a World,
    found: Vec<Step>,
}

impl World {
    fn steps(&self) -> Vec<Step> {
        let mut steps = Steps {
            from: self,
            found: Vec::new(),
        };
        for message in &self.network {
            steps.of_message(message);
        }
        steps.of_participant();
        // Last, because the timer is due only if nothing else is.
        steps.of_saga();
        steps.found
    }

    fn broken_rule(&self) -> Option<&str> {
        let effects = [COMPENSATABLE, PIVOT, RETRIABLE].map(|step| self.effects_of(step));
        let status = self.orchestrator.status();
        let rules = [
            (
                effects.iter().any(|count| *count > 1),
                "a step has taken effect twice",
            ),
            (
                status == Status::Compensated && effects != [0; 3],
                "the saga is COMPENSATED, and an effect is left",
            ),
            (
                status == Status::Completed && effects != [1; 3],
                "the saga is COMPLETED, and an effect is missing",
            ),
            (
                self.participant.has_overlap(),
                "a call runs beside another call of its step, or after its undo",
            ),
            (self.waits > WAITS_MAX, "the saga does not end"),
        ];
        let mut rules = rules.into_iter();
        let broken = rules.find_map(|(is_broken, rule)| is_broken.then_some(rule));
        self.error.as_deref().or(broken)
    }
}

impl Steps<'_> {
    fn add(
        &mut self,
        kind: Kind,
        text: fmt::Arguments<'_>,
        change: impl FnOnce(&mut World) -> anyhow::Result<()>,
    ) {
        if kind == Kind::Fault && self.from.faults_left == 0 {
            return;
        }
        let mut to = self.from.clone();
        if kind == Kind::Fault {
            to.faults_left -= 1;
            to.waits = 0;
        }
        to.error = change(&mut to).err().map(|error| format!("{error:#}"));
        if !to.orchestrator.status().is_live() {
            // Nothing reads the answers any more, so worlds that differ only in them are one.
            let is_request = |message: &Message| {
                matches!(message, Message::Command(..) | Message::LateRequest(_))
            };
            to.network.retain(is_request);
        }
        let text = text.to_string();
        self.found.push(Step { kind, text, to });
    }

    fn of_message(&mut self, message: &Message) {
        match message {
            Message::Command(key, epoch) => self.of_command(message, key, *epoch),
            Message::Answer(key, answer) => {
                self.deliver(message, "", |world| world.receive_answer(key, answer));
            }
            Message::Error(key, failed) => {
                self.deliver(message, "", |world| world.receive_error(key, *failed));
            }
            Message::LateRequest(key) => {
                return self.add(Kind::Optional, format_args!("{message} arrives"), |world| {
                    world.network.remove(message);
                    world.execute_request(key);
                    Ok(())
                });
            }
        }
        self.add(Kind::Fault, format_args!("{message} is lost"), |world| {
            world.network.remove(message);
            Ok(())
        });
    }

    /// The message arrives, for the last time or not.
    fn deliver(
        &mut self,
        message: &Message,
        place: &str,
        receive: impl Fn(&mut World) -> anyhow::Result<()>,
    ) {
        let text = format_args!("{message} arrives{place}");
        self.add(Kind::Due, text, |world| {
            world.network.remove(message);
            receive(world)
        });
        let text = format_args!("{text}, and a copy is still on its way");
        self.add(Kind::Fault, text, receive);
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Command(key, 1) => write!(f, "{key}"),
            Self::Command(key, epoch) => write!(f, "{key} under epoch {epoch}"),
            Self::Answer(key, Answer::Event(reply)) => write!(f, "the reply {reply:?} to {key}"),
            Self::Answer(key, ack) => write!(f, "the ack {ack:?} of {key}"),
            Self::Error(key, failed) => write!(f, "the error {failed:?} of {key}"),
            Self::LateRequest(key) => write!(f, "the late request of {key}"),
        }
    }
}
