//! The handlers of one participant, and the answer to each command.

use std::{collections::BTreeMap, future::pending, sync::Arc, time::Duration};

use tercet_batching::{Batch as _, Batcher, Job, Limits};
use tercet_participant::Ack;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Span};

use super::{
    attempts::Attempts,
    early,
    execute::Executor,
    handler::{Named, State},
    host::Host,
    in_flight::InFlight,
    outside::Outside,
    request::{NoAck, Request, Response},
    store,
};
use crate::error::{Error, Result};

/// They bound the time for which a batch keeps its locks.
const LIMITS: Limits = Limits {
    items_max: 128,
    bytes_max: 64 * 1024,
};

pub(crate) struct Commands(BTreeMap<&'static str, Arc<Entry>>);

/// Takes the commands of one name.
pub(crate) struct Entry {
    executor: Executor,
    /// If they share transactions.
    batcher: Option<Batcher<Executor>>,
    in_flight: InFlight,
}

impl Commands {
    /// After `stop`, no outside call begins.
    pub(crate) fn new(
        handlers: &[Named],
        state: &State,
        host: &Host,
        stop: CancellationToken,
    ) -> Result<Self> {
        let attempts = Attempts::new(host.clone(), state.clone(), stop);
        let (mut by_name, in_flight) = (BTreeMap::new(), InFlight::default());
        for named in handlers {
            let executor = Executor {
                named: named.clone(),
                host: Host {
                    solo: host.solo.other_kind().without_queue_timeout(),
                    ..host.clone()
                },
                state: state.clone(),
                attempts: attempts.clone(),
            };
            let is_batched = named.shares_transactions || named.outside.is_some();
            let batcher = is_batched.then(|| Batcher::new(executor.clone(), LIMITS));
            let entry = Entry {
                executor,
                batcher,
                in_flight: in_flight.clone(),
            };
            if by_name.insert(named.name, Arc::new(entry)).is_some() {
                return Err(format!("two handlers have the name {}", named.name).into());
            }
        }
        Ok(Self(by_name))
    }

    pub(crate) fn find(&self, name: &str) -> std::result::Result<&Arc<Entry>, String> {
        let names = || self.0.keys().copied().collect::<Vec<_>>().join(", ");
        self.0
            .get(name)
            .ok_or_else(|| format!("must be one of: {}", names()))
    }
}

impl Entry {
    pub(crate) fn named(&self) -> &Named {
        &self.executor.named
    }

    /// A transaction that has not ended `within` this time continues, and the command is in progress. A timeout would
    /// count as one of the step's errors, and slow commands would take all of the engine's sends.
    pub(crate) async fn submit(
        self: &Arc<Self>,
        request: Request,
        within: Duration,
    ) -> std::result::Result<Response, NoAck> {
        let (key, host) = (&request.key, &self.executor.host);
        let span = tracing::info_span!("handler", name = self.named().name, tercet.saga.id = %key.saga_id, tercet.saga.step = key.step);
        let transaction = Arc::clone(self)
            .transaction(request.clone())
            .instrument(span.clone());
        let transaction = self.in_flight.run(
            (key.command_id.clone(), key.epoch),
            |it| host.spawn(it),
            Box::pin(transaction),
        );
        let is_slow = async {
            sleep(within).await;
            // An ack says that the guard has no other answer.
            if !Box::pin(store::is_new(&host.pool, &request))
                .await
                .unwrap_or(false)
            {
                pending::<()>().await;
            }
        };
        let ack = tokio::select! {
            biased;
            ack = transaction => ack?,
            () = is_slow => return Ok(Response::Ack(Ack::InProgress)),
        };
        match ack {
            Ack::InProgress => Box::pin(self.resume(&request)).instrument(span).await,
            ack => Ok(Response::Ack(ack)),
        }
    }

    async fn transaction(self: Arc<Self>, item: Request) -> Result<Ack> {
        let ack = match &self.batcher {
            Some(batcher) => match batcher.submit(item).await {
                Err(tercet_batching::Error::Failed(error)) => return Err(error),
                ack => ack.ok(),
            },
            None => self
                .executor
                .run(&[Job {
                    item,
                    span: Span::current(),
                }])
                .await?
                .pop(),
        };
        Ok(ack.ok_or(tercet_participant::Error::Aborted)??)
    }

    /// Says why a repeated command is still open, and starts its next outside attempt.
    async fn resume(self: &Arc<Self>, request: &Request) -> std::result::Result<Response, NoAck> {
        // Before the progress is read. Otherwise an attempt could fail in between, and the next would erase its error.
        let attempt = self.executor.attempts.reserve(self.named(), request);
        let progress = store::read_progress(&self.executor.host.pool, &request.command())
            .await
            .map_err(Error::from)?;
        if let Some(reason) = progress.waiting_reason {
            if early::catch_up(&self.executor.host, &request.command()).await? {
                return Ok(Response::Ack(
                    Arc::clone(self).transaction(request.clone()).await?,
                ));
            }
            return Ok(Response::Waiting(reason));
        }
        let is_full = self.named().outside.as_ref().is_some_and(Outside::is_busy);
        if let Some(attempt) = attempt.filter(|_| !progress.is_running) {
            attempt.start();
            // An attempt ends after its ack, so its error is the answer to the repetition that starts the next one. The
            // saga then counts each failed attempt once, and backs off.
            if let Some(failed) = progress.failed {
                return Err(NoAck::Handler(failed));
            }
        }
        // The saga asks at any moment. Its budget must not run because that moment is in a call that is put off again.
        Ok(
            if progress.is_put_off || (is_full && !progress.is_running) {
                Response::Queued
            } else {
                Response::Ack(Ack::InProgress)
            },
        )
    }
}
