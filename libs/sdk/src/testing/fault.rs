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

tokio::task_local! {
    /// The handler that this task runs. Not global, because the tests of one program run concurrently.
    static HANDLER: (Script, Target);
}

/// Whether the [`fault_point`](crate::fault_point()) of this name fails now.
pub(crate) fn fails_at(name: &'static str) -> bool {
    let trouble =
        HANDLER.try_with(|(script, target)| script.pass(&Moment::Inside(target.clone(), name)));
    matches!(trouble, Ok(Some(_)))
}

/// A run's moments, in their order. A fault strikes at one that a run without it has passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Moment {
    /// A commit or a call has ended, with this name.
    Point(&'static str),
    /// The orchestrator sends a command for this handler.
    Send(&'static str),
    /// A handler is called.
    Handler(Target),
    /// A handler passes the author's fault point of this name.
    Inside(Target, &'static str),
    /// The command of this step is about to reach a local participant. Such steps have no pause between them.
    InFlight(String),
    /// Nothing is in progress, and the saga is at this step.
    Pause(String),
    /// The saga is at a wait, or the handler of its pivot or of a later step waits.
    Sleep(String),
    /// The saga has started, and this step will get a decision that can be kept.
    Ahead(&'static str),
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
    Expires,
    DecidedEarly,
    FailsBefore(Times),
    /// As with a 504: the handler has run, and its result is replaced by an error.
    FailsAfter(Times),
    FailsInside(Times),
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
            Self::Pause(_) | Self::InFlight(_) => vec![Trouble::Cancel],
            Self::Sleep(_) => vec![Trouble::Expires],
            Self::Ahead(_) => vec![Trouble::DecidedEarly],
            Self::Inside(..) => [Times::Once, Times::Always]
                .map(Trouble::FailsInside)
                .to_vec(),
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
    pub(super) fn is_in_handler(&self) -> bool {
        matches!(self.moment, Moment::Handler(_) | Moment::Inside(..))
    }

    /// Whether this fault lets `undo` run without the result of a step that has taken effect.
    pub(super) fn hides_result_from(&self, undo: &Target) -> bool {
        self.trouble == Trouble::FailsAfter(Times::Always)
            && undo.direction == Direction::Backward
            && matches!(&self.moment, Moment::Handler(it) if it.step == undo.step && it != undo)
    }

    fn lasts(&self) -> bool {
        use Trouble::{FailsAfter, FailsBefore, FailsInside};
        matches!(
            self.trouble,
            FailsBefore(Times::Always) | FailsAfter(Times::Always) | FailsInside(Times::Always)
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
            let continues = fault.lasts() && fault.occurrence < earlier;
            fault.moment == *moment && (fault.occurrence == earlier || continues)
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
            let trouble = self.script.pass(&Moment::Handler(target.clone()));
            match trouble {
                Some(Trouble::Refuses) => return Ok(Reply::refused("TEST", "the test refuses")),
                Some(Trouble::FailsBefore(_)) => return Err("a fault before the effect".into()),
                _ => {}
            }
            let run = self.handler.run(db, call, payload);
            let run = HANDLER.scope((self.script.clone(), target), run);
            // A crash point, so that a crash also comes between a handler's effects and its commit.
            let reply = around("handler", run).await?;
            match trouble {
                Some(Trouble::FailsAfter(_)) => Err("a fault after the effect".into()),
                _ => Ok(reply),
            }
        })
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.direction {
            Direction::Forward => write!(f, "the handler of {}", self.step),
            Direction::Backward => write!(f, "the undo of {}", self.step),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.occurrence + 1;
        let point = match &self.moment {
            Moment::Point(name) => format!("{name} number {number}"),
            Moment::Send(handler) => format!("send {number} of {handler}"),
            Moment::Pause(step) => format!("pause {number} at {step}"),
            Moment::Sleep(step) => format!("the wait of {step}"),
            Moment::Ahead(step) => format!("the decision of {step}"),
            Moment::InFlight(step) => format!("send {number} of the step {step}"),
            Moment::Handler(target) => target.to_string(),
            Moment::Inside(target, name) if number == 1 => format!("the point {name} in {target}"),
            Moment::Inside(target, name) => format!("the point {name} (pass {number}) in {target}"),
        };
        let always = if self.lasts() { "always" } else { "once" };
        match self.trouble {
            Trouble::Crash => write!(f, "a crash after {point}"),
            Trouble::CommandLost => write!(f, "{point} is lost"),
            Trouble::ReplyLost => write!(f, "the reply to {point} is lost"),
            Trouble::Cancel => write!(f, "a cancel in {point}"),
            Trouble::Expires => write!(f, "{point} reaches its limit"),
            Trouble::DecidedEarly => write!(f, "{point} comes before that step waits"),
            Trouble::Refuses => write!(f, "{point} refuses"),
            Trouble::FailsBefore(_) => write!(f, "{point} fails {always} before its effect"),
            Trouble::FailsAfter(_) => write!(f, "{point} fails {always} after its effect"),
            Trouble::FailsInside(_) => write!(f, "{point} fails {always}"),
        }
    }
}
