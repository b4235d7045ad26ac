//! A deterministic simulation with faults: two engines over one database, participants behind a network, and
//! an external system that answers late or never. Messages are lost, repeated and reordered; processes crash
//! between a save and its send, or are suspended for minutes. After a while the faults end, and then every
//! saga must complete or be compensated.
//!
//! The seed determines the whole run. A failing run prints the command that repeats it.

mod checks;
mod engines;
mod participants;
mod random;
mod restore;
mod seeds;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tercet_saga::{Definition, Failure, Input, Rules, SendCommand, start};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::shape::{Data, Operation, RandomSaga, Reply, StepKind, shape};
use engines::{Cause, Database, Engine, Prepared, Process};
use participants::{Ack, Outcome, Participants};
use random::Random;

/// More than any saga needs: a saga that never finishes is a failure, too.
const EVENTS_MAX: usize = 20_000;

/// A missing safety measure. The checks must notice each: otherwise they prove nothing.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Missing {
    /// Participants run every command, even if they have run it before.
    Guard,
    /// An undo does not reject a forward command that arrives after it.
    Tombstone,
    /// The external system may still act after an undo.
    Fence,
    /// An engine overwrites what another one has saved.
    VersionCheck,
}

enum Event {
    Start(usize),
    Crash(usize),
    /// An engine fires due timers.
    Timers(usize),
    /// An engine resumes orphaned sagas.
    Resume(Process),
    Commit(Process, Box<Prepared>),
    Send(Process, SendCommand<Operation>),
    /// A command reaches its participant. `None`: the ack is lost.
    Arrive(Option<Process>, SendCommand<Operation>),
    Answer(Process, SendCommand<Operation>, Ack),
    Input(Process, Input<Reply>),
    Work(usize),
    ExternalActs(Operation),
    Deliver(Outcome),
    /// An operator's input reaches an engine that is running.
    Operator(Input<Reply>),
    Backup,
    Restore,
    /// An operator inspects the saga if it has not finished.
    Inspect,
}

struct Simulation {
    random: Random,
    missing: Option<Missing>,
    now: OffsetDateTime,
    /// Messages are lost, processes crash, and the saga may be cancelled.
    has_faults: bool,
    faults_end_at: OffsetDateTime,
    /// By time, then by the order in which they were scheduled.
    events: BTreeMap<(OffsetDateTime, usize), Event>,
    scheduled: usize,
    shape: Vec<StepKind>,
    /// A bit for each step whose participant needs the external system.
    external_steps: u32,
    definition: Definition<RandomSaga>,
    database: Database,
    engines: [Engine; 2],
    participants: Participants,
    backup: Option<Database>,
    /// Everything that took effect, in order.
    effects: Vec<Operation>,
    violations: Vec<&'static str>,
    /// Written only if it is printed.
    trace: Option<Vec<String>>,
}

impl Simulation {
    fn new(seed: u64, rules: Rules, missing: Option<Missing>, trace: Option<Vec<String>>) -> Self {
        let mut simulation = Self::without_faults(seed, rules, missing, trace);
        simulation.has_faults = true;
        simulation.faults_end_at = simulation.now + simulation.random.some_time() * 2;
        simulation.schedule_faults();
        simulation
    }

    /// One in which every message arrives.
    fn without_faults(
        seed: u64,
        rules: Rules,
        missing: Option<Missing>,
        trace: Option<Vec<String>>,
    ) -> Self {
        let mut random = Random::new(seed);
        let shape = shape(random.below(u32::MAX));
        let definition = RandomSaga::definition(&shape).with_rules(rules);
        let now = OffsetDateTime::UNIX_EPOCH;
        let started = start(&definition, Uuid::from_u128(9), Data::default(), now);
        let mut simulation = Self {
            missing,
            now,
            has_faults: false,
            faults_end_at: now,
            events: BTreeMap::new(),
            scheduled: 0,
            shape,
            external_steps: random.below(64),
            definition,
            database: Database {
                saga: started.instance.clone(),
                lease_until: None,
                inbox: BTreeSet::new(),
            },
            engines: Default::default(),
            participants: Participants::default(),
            backup: None,
            effects: Vec::new(),
            violations: Vec::new(),
            trace,
            random,
        };
        simulation.start(0);
        simulation.start(1);
        if let Some(process) = simulation.process(0) {
            simulation.save(process, started);
        }
        simulation
    }

    fn schedule_faults(&mut self) {
        for engine in 0..self.engines.len() {
            for _ in 0..self.random.below(3) {
                let when = self.random.some_time();
                self.after(when, Event::Crash(engine));
            }
        }
        let cancel = Input::Cancel(Failure::new("CANCELLED", "cancelled"));
        let actor = "ann".to_owned();
        for (percent, input) in [(40, cancel), (20, Input::Retry { actor })] {
            if self.random.percent(percent) {
                let when = self.random.some_time();
                self.after(when, Event::Operator(input));
            }
        }
    }

    /// Handles all events, and returns what is wrong in the end.
    fn run(&mut self) -> Result<(), String> {
        for _ in 0..EVENTS_MAX {
            let Some(((at, _), event)) = self.events.pop_first() else {
                return self.check();
            };
            self.now = at;
            self.handle(event);
        }
        Err(format!("never finishes: {:?}", self.database.saga))
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Start(engine) => self.start(engine),
            Event::Crash(engine) => self.crash(engine),
            Event::Timers(engine) => {
                if let Some(process) = self.process(engine) {
                    self.prepare(process, Cause::Timer);
                }
            }
            Event::Resume(process) => self.resume(process),
            Event::Commit(process, prepared) => self.commit(process, *prepared),
            Event::Send(process, send) => self.send(process, send),
            Event::Arrive(process, send) => {
                let ack = self.receive(&send);
                self.log(|| format!("{:?} arrives: {ack:?}", send.command));
                if let Some(process) = process {
                    let late = self.pause();
                    self.after(late, Event::Answer(process, send, ack));
                }
            }
            Event::Answer(process, send, ack) => self.answered(process, &send, ack),
            Event::Input(process, input) => self.prepare(process, Cause::Input(input)),
            Event::Work(step) => self.work(step),
            Event::ExternalActs(operation) => {
                self.call_external(operation);
            }
            Event::Deliver(outcome) => self.consume(outcome),
            Event::Operator(input) => {
                if let Some(process) = self.process(0).or_else(|| self.process(1)) {
                    self.prepare(process, Cause::Input(input));
                }
            }
            Event::Backup => self.backup = Some(self.database.clone()),
            Event::Restore => self.restore(),
            Event::Inspect => self.inspect(),
        }
    }

    fn after(&mut self, pause: Duration, event: Event) {
        self.at(self.now + pause, event);
    }

    fn at(&mut self, at: OffsetDateTime, event: Event) {
        self.scheduled += 1;
        let key = (at.max(self.now), self.scheduled);
        self.events.insert(key, event);
    }

    fn faults_have_ended(&self) -> bool {
        self.now >= self.faults_end_at
    }

    /// A random number below `end`. Zero means no fault, and is the only one once the faults have ended.
    fn fault(&mut self, end: u32) -> usize {
        if self.faults_have_ended() {
            0
        } else {
            self.random.below(end) as usize
        }
    }

    /// `true` with this probability, and always once the faults have ended.
    fn succeeds(&mut self, percent: u32) -> bool {
        self.faults_have_ended() || self.random.percent(percent)
    }

    fn pause(&mut self) -> Duration {
        if self.faults_have_ended() {
            self.random.within(Duration::from_millis(20))
        } else {
            self.random.pause()
        }
    }

    fn took_effect(&mut self, operation: Operation) {
        self.log(|| format!("{operation:?} takes effect"));
        self.effects.push(operation);
    }

    fn violation(&mut self, what: &'static str) {
        self.violations.push(what);
    }

    fn log(&mut self, line: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            let after = self.now - OffsetDateTime::UNIX_EPOCH;
            trace.push(format!("{:>10.3} {}", after.as_seconds_f64(), line()));
        }
    }
}
