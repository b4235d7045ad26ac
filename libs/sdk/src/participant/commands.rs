//! The handlers of one participant, and the answer to each command.

use std::{collections::BTreeMap, future::pending, sync::Arc, time::Duration};

use tercet_batching::{Batch as _, Batcher, Job, Limits};
use tercet_participant::Ack;
use tokio::time::sleep;
use tracing::{Instrument as _, Span};

use super::{
    early,
    execute::{Admitted, Executor},
    handler::{Named, State},
    host::Host,
    in_flight::InFlight,
    request::{Request, Response},
    store,
    system::Systems,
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
    pub(crate) fn new(
        handlers: &[Named],
        state: &State,
        host: &Host,
        systems: &Systems,
    ) -> Result<Self> {
        let (mut by_name, in_flight) = (BTreeMap::new(), InFlight::default());
        for named in handlers {
            let executor = Executor {
                named: named.clone(),
                host: Host {
                    solo: host.solo.other_kind().without_queue_timeout(),
                    ..host.clone()
                },
                state: state.clone(),
                system: systems.of(named),
            };
            let batcher = named
                .is_batched()
                .then(|| Batcher::new(executor.clone(), LIMITS));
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
    pub(crate) async fn submit(self: &Arc<Self>, request: Request, within: Duration) -> Admitted {
        let (key, host) = (&request.key, &self.executor.host);
        // In the lost time its saga has either finished or been undone, and only an operator can find out which.
        if request.is_behind && request.is_late() {
            let is_decided = store::has_outcome(&host.pool, &request.command()).await;
            if !is_decided.map_err(Error::from)? {
                return Ok(Response::Ack(Ack::InProgress));
            }
        }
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
        let response = tokio::select! {
            biased;
            response = transaction => response?,
            () = is_slow => return Ok(Response::Ack(Ack::InProgress)),
        };
        match response {
            Response::Ack(Ack::InProgress) => {
                Box::pin(self.resume(&request)).instrument(span).await
            }
            response => Ok(response),
        }
    }

    async fn transaction(self: Arc<Self>, item: Request) -> Admitted {
        let response = if let Some(batcher) = &self.batcher {
            match batcher.submit(item).await {
                Err(tercet_batching::Error::Failed(error)) => return Err(error.into()),
                response => response.ok(),
            }
        } else {
            let span = Span::current();
            self.executor.run(&[Job { item, span }]).await?.pop()
        };
        response.ok_or_else(|| Error::from(tercet_participant::Error::Aborted))?
    }

    /// Says whether a repeated command that is still open waits for a decision.
    async fn resume(self: &Arc<Self>, request: &Request) -> Admitted {
        let (host, command) = (&self.executor.host, request.command());
        match store::waiting_reason(&host.pool, &command)
            .await
            .map_err(Error::from)?
        {
            Some(_) if early::catch_up(host, &command).await? => {
                Arc::clone(self).transaction(request.clone()).await
            }
            Some(reason) => Ok(Response::Waiting(reason)),
            // It may just have been refused. An ack without that outcome would flag its saga as stuck.
            None if request.is_late() => Arc::clone(self).transaction(request.clone()).await,
            None => Ok(Response::Ack(Ack::InProgress)),
        }
    }
}
