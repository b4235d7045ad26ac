//! What goes wrong in one run, and the handler that makes it go wrong.

use std::{
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use futures::future::BoxFuture;
use sqlx::PgConnection;
use tercet_crash_point::around;
use tercet_participant::Direction;
use tercet_saga::RETRY_INFIX;

use crate::{
    command::Reply,
    error::Result,
    participant::{AnyHandler, OutsideCall},
};

/// A run's moments, in their order. A fault strikes at one that a run without it has passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Moment {
    /// A commit or a call has ended, with this name.
    Point(&'static str),
    /// The orchestrator sends a command for this handler.
    Send(&'static str),
    /// A handler is called.
    Handler(Target),
    /// Nothing is in progress, and the saga is at this step.
    Pause(String),
}

/// The handler of one step, or of its undo.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Target {
    pub(super) step: String,
    pub(super) direction: Direction,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    Crash,
    CommandLost,
    ReplyLost,
    Cancel,
    Refuses,
    FailsBefore(Times),
    /// As with a 504: the handler has run, and its result is replaced by an error.
    FailsAfter(Times),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Times {
    Once,
    /// Until the saga gives the step up, or is stuck and an operator has fixed the cause.
    Always,
}

#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) trouble: Trouble,
    pub(super) moment: Moment,
    /// The moment may come several times. From 0.
    pub(super) occurrence: usize,
}

impl Moment {
    pub(super) fn troubles(&self) -> Vec<Trouble> {
        match self {
            Self::Point(_) => vec![Trouble::Crash],
            Self::Send(_) => vec![Trouble::CommandLost, Trouble::ReplyLost],
            Self::Pause(_) => vec![Trouble::Cancel],
            Self::Handler(target) => {
                let times = [Times::Once, Times::Always];
                let failures = [Trouble::FailsBefore, Trouble::FailsAfter];
                let failures = failures.into_iter().flat_map(|failure| times.map(failure));
                let refusal = (target.direction == Direction::Forward).then_some(Trouble::Refuses);
                failures.chain(refusal).collect()
            }
        }
    }
}

impl Fault {
    fn lasts(&self) -> bool {
        use Trouble::{FailsAfter, FailsBefore};
        matches!(
            self.trouble,
            FailsBefore(Times::Always) | FailsAfter(Times::Always)
        )
    }
}

/// The faults of one run, and the moments that it has passed. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Script(Arc<Mutex<Progress>>);

#[derive(Default)]
struct Progress {
    faults: Vec<Fault>,
    moments: Vec<Moment>,
}

impl Script {
    pub(super) fn new(faults: &[Fault]) -> Self {
        let script = Self::default();
        script.progress().faults = faults.to_vec();
        script
    }

    /// Records the moment, and returns what goes wrong in it.
    pub(super) fn pass(&self, moment: &Moment) -> Option<Trouble> {
        let mut progress = self.progress();
        let earlier = progress.moments.iter().filter(|it| *it == moment).count();
        progress.moments.push(moment.clone());
        let strikes = |fault: &&Fault| {
            fault.moment == *moment && (fault.occurrence == earlier || fault.lasts())
        };
        progress
            .faults
            .iter()
            .find(strikes)
            .map(|fault| fault.trouble)
    }

    /// Ends the faults that last.
    pub(super) fn repair(&self) {
        self.progress().faults.retain(|fault| !fault.lasts());
    }

    pub(super) fn moments(&self) -> Vec<Moment> {
        self.progress().moments.clone()
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The author's handler, with the faults of a script.
pub(super) struct FaultyHandler {
    pub(super) handler: Arc<dyn AnyHandler>,
    pub(super) direction: Direction,
    pub(super) script: Script,
}

impl AnyHandler for FaultyHandler {
    fn check(&self, payload: &str) -> serde_json::Result<()> {
        self.handler.check(payload)
    }

    fn run<'a>(
        &'a self,
        db: Option<&'a mut PgConnection>,
        call: OutsideCall,
        payload: &'a str,
    ) -> BoxFuture<'a, Result<Reply>> {
        let step = call.id.split(':').nth(1).unwrap_or_default();
        let target = Target {
            step: step.split(RETRY_INFIX).next().unwrap_or(step).to_owned(),
            direction: self.direction,
        };
        Box::pin(async move {
            let trouble = self.script.pass(&Moment::Handler(target));
            match trouble {
                Some(Trouble::Refuses) => return Ok(Reply::refused("TEST", "the test refuses")),
                Some(Trouble::FailsBefore(_)) => return Err("a fault before the effect".into()),
                _ => {}
            }
            // A crash point, so that a crash also comes between a handler's effects and its commit.
            let reply = around("handler", self.handler.run(db, call, payload)).await?;
            match trouble {
                Some(Trouble::FailsAfter(_)) => Err("a fault after the effect".into()),
                _ => Ok(reply),
            }
        })
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.occurrence + 1;
        let place = match &self.moment {
            Moment::Point(name) => format!("{name} number {number}"),
            Moment::Send(handler) => format!("send {number} of {handler}"),
            Moment::Pause(step) => format!("pause {number} at {step}"),
            Moment::Handler(Target { step, direction }) => match direction {
                Direction::Forward => format!("the handler of {step}"),
                Direction::Backward => format!("the undo of {step}"),
            },
        };
        let always = if self.lasts() { "always" } else { "once" };
        match self.trouble {
            Trouble::Crash => write!(f, "a crash after {place}"),
            Trouble::CommandLost => write!(f, "{place} is lost"),
            Trouble::ReplyLost => write!(f, "the reply to {place} is lost"),
            Trouble::Cancel => write!(f, "a cancel in {place}"),
            Trouble::Refuses => write!(f, "{place} refuses"),
            Trouble::FailsBefore(_) => write!(f, "{place} fails {always} before its effect"),
            Trouble::FailsAfter(_) => write!(f, "{place} fails {always} after its effect"),
        }
    }
}
