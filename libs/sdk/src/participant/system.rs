//! Another system with the handlers that call it, and what becomes of a command that one of them gets.
//!
//! A call that may begin at once does so in the commit of its guard. Any other becomes a row in [the queue](super::queue),
//! which all replicas [share](super::dispatch). The saga's next repetition finds it there, and the saga then sleeps.

use std::sync::{Arc, atomic::AtomicBool};

use tercet_batching::{Batcher, Job, Limits};
use tercet_participant::{Ack, Transaction};
use tercet_telemetry::propagation;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::{
    attempts::{Attempt, Plan},
    ends::SaveEnds,
    execute::Admitted,
    handler::{Named, State},
    host::{Answer, Host},
    outside::Outside,
    pace::SharedPace,
    queue::{self, Queue, QueuedCall},
    request::{Queued, Request, Response},
    store::{self, Step},
};
use crate::error::Result;

/// The systems that the handlers of one process call.
#[derive(Clone)]
pub(crate) struct Systems(pub(super) Vec<Arc<System>>);

pub(super) struct System {
    /// The name of this service.
    service: &'static str,
    pub(super) callers: Vec<Arc<Caller>>,
    pub(super) pace: SharedPace,
    pub(super) host: Host,
    /// After this, no attempt begins.
    pub(super) stop: CancellationToken,
    pub(super) ends: Batcher<SaveEnds>,
    /// This process has queued a call, or has room for one again.
    pub(super) has_work: Notify,
    /// Whether the last look at the queue may have left a call in it.
    pub(super) has_backlog: AtomicBool,
}

/// A handler that calls another system.
pub(super) struct Caller {
    /// Its name in the queue, which stays the same if its participant becomes a service.
    pub(super) key: String,
    pub(super) named: Named,
    pub(super) outside: Outside,
    pub(super) state: State,
}

impl Systems {
    /// Takes all handlers of the service, each with its participant's state.
    pub(crate) fn new<'a>(
        service: &'static str,
        handlers: impl Iterator<Item = (&'a Named, State)>,
        host: &Host,
        stop: &CancellationToken,
    ) -> Self {
        let caller = |(named, state): (&Named, State)| {
            Some(Arc::new(Caller {
                key: format!("{}/{}", named.declared_for, named.name),
                outside: named.outside.clone()?,
                named: named.clone(),
                state,
            }))
        };
        let mut callers: Vec<_> = handlers.filter_map(caller).collect();
        callers.sort_by(|left, right| left.key.cmp(&right.key));
        let (mut systems, ends) = (
            Vec::new(),
            Batcher::new(SaveEnds(host.clone()), Limits::default()),
        );
        while let Some(first) = callers.first().cloned() {
            let pace = Arc::clone(&first.outside.pace);
            let own = callers.extract_if(.., |caller| Arc::ptr_eq(&caller.outside.pace, &pace));
            let own: Vec<_> = own.collect();
            systems.push(Arc::new(System {
                service,
                pace: SharedPace {
                    handlers: own.iter().map(|caller| caller.key.clone()).collect(),
                    interval: pace.interval,
                },
                callers: own,
                host: host.clone(),
                stop: stop.clone(),
                ends: ends.clone(),
                has_work: Notify::new(),
                has_backlog: AtomicBool::new(false),
            }));
        }
        Self(systems)
    }

    /// Returns the system that this handler calls, if any.
    pub(super) fn of(&self, named: &Named) -> Option<(Arc<System>, Arc<Caller>)> {
        self.0.iter().find_map(|system| {
            let mut callers = system.callers.iter();
            let caller =
                callers.find(|caller| Arc::ptr_eq(&caller.named.handler, &named.handler))?;
            Some((Arc::clone(system), Arc::clone(caller)))
        })
    }
}

impl System {
    /// Begins or queues the next attempt of each open command, and replaces its ack if there is more to say.
    pub(super) async fn admit(
        self: &Arc<Self>,
        caller: &Arc<Caller>,
        tx: &mut Transaction,
        jobs: &[Job<Request>],
        responses: &mut [Admitted],
    ) -> Result {
        let is = |response: &Admitted, ack| matches!(response, Ok(Response::Ack(given)) if *given == ack);
        let repeated = jobs
            .iter()
            .zip(&*responses)
            .filter(|(_, response)| is(response, Ack::InProgress));
        let repeated: Vec<_> = repeated.map(|(job, _)| job.item.command()).collect();
        let mut locked = Vec::new();
        if !repeated.is_empty() {
            locked = queue::lock_steps(tx.conn(), &repeated).await?;
        }
        let mut open: Vec<_> = jobs.iter().zip(responses).collect();
        open.retain(|(job, response)| {
            is(response, Ack::Accepted) || locked.contains(&job.item.key.saga_id)
        });
        if open.is_empty() {
            return Ok(());
        }
        let commands: Vec<_> = open.iter().map(|(job, _)| job.item.command()).collect();
        let steps = store::read_steps(tx.conn(), &commands).await?;
        let is_open = self.is_open(tx).await?;

        let (mut attempts, mut calls, mut answers) = (Vec::new(), Vec::new(), Vec::new());
        for ((job, response), step) in open.into_iter().zip(steps) {
            let (mut is_queued, call) = (false, self.call(caller, job, &step));
            match Plan::of(&job.item, &step) {
                Plan::Leave => {}
                Plan::Reply(reply) => answers.push(Answer::outside(job, reply)),
                Plan::Call => {
                    let may_begin = is_open && step.queued.is_none();
                    if let Some(permit) = caller.permit().filter(|_| may_begin) {
                        attempts.push(Attempt::new(self, caller, call, &job.span, &step, permit));
                    } else {
                        calls.push(call);
                        is_queued = true;
                    }
                    // An attempt ends after its ack, so its error is the answer to the repetition that causes the next
                    // one. The saga then counts each failed attempt once, and backs off.
                    if let (Some(failed), None) = (&step.failed, step.queued) {
                        *response = Err(super::request::NoAck::Handler(failed.clone()));
                    }
                }
            }
            // The saga asks at any moment. Its budget must not run because that moment is in a call that is put off again.
            if is(response, Ack::InProgress)
                && (is_queued || (step.is_put_off && step.state.is_running))
            {
                let stored = step.queued.filter(|_| is_queued);
                *response = Ok(Response::Queued(stored.unwrap_or(Queued::Briefly)));
            }
        }
        if !calls.is_empty() {
            queue::add(tx.last_statement(), &calls);
            let system = Arc::clone(self);
            tx.after_commit(move || system.has_work.notify_one());
        }
        Attempt::begin_all(tx, attempts);
        self.host.reply(tx, answers).await
    }

    /// Returns whether a call may begin without a place in the queue.
    async fn is_open(&self, tx: &mut Transaction) -> Result<bool> {
        let handlers: Vec<&str> = self.callers.iter().map(|caller| &*caller.key).collect();
        Ok(self.pace.interval.is_zero()
            && !self.stop.is_cancelled()
            && self.queue(&handlers).is_open(tx.conn()).await?)
    }

    pub(super) fn queue<'a>(&'a self, handlers: &'a [&'a str]) -> Queue<'a> {
        Queue {
            service: self.service,
            handlers,
            pace: &self.pace,
        }
    }

    fn call(&self, caller: &Caller, job: &Job<Request>, step: &Step) -> QueuedCall {
        let orchestrator = job.item.orchestrator.as_deref();
        QueuedCall {
            handler: caller.key.clone(),
            orchestrator: orchestrator.unwrap_or(self.service).to_owned(),
            request: job.item.clone(),
            traceparent: job.span.in_scope(propagation::current_stored),
            is_asleep: step.queued.is_some(),
            put_offs: 0,
            put_off_since: None,
            pause: std::time::Duration::ZERO,
        }
    }
}

impl Caller {
    pub(super) fn permit(&self) -> Option<tokio::sync::OwnedSemaphorePermit> {
        Arc::clone(&self.outside.permits).try_acquire_owned().ok()
    }
}
