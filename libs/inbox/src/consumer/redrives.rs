//! Runs the redrives that operators have [requested](dead_letters::request_redrive).
#![allow(
    clippy::disallowed_methods,
    reason = "a JoinSet would cancel the handler when it is dropped"
)]

use std::sync::Arc;

use tercet_error_chain::chain;
use tercet_work::{inherit, write_failed, wrote};
use tokio::{sync::Notify, task::JoinHandle};
use tokio_util::sync::CancellationToken;

use super::worker::Shared;
use crate::{Envelope, HandleError, Handler, dead_letters};

/// The name in the service's health.
const WORK: &str = "redrive";

/// After `shutdown`, the task ends when its current attempt has logged its result.
pub(super) fn start<H: Handler>(
    shared: Arc<Shared<H>>,
    has_dead_letters: Arc<Notify>,
    shutdown: CancellationToken,
) -> JoinHandle<()> {
    tokio::spawn(inherit(run(shared, has_dead_letters, shutdown)))
}

/// Looks for requests only when `has_dead_letters` is notified, so a consumer without any sends no statement for it.
async fn run<H: Handler>(
    shared: Arc<Shared<H>>,
    has_dead_letters: Arc<Notify>,
    shutdown: CancellationToken,
) {
    while shutdown
        .run_until_cancelled(has_dead_letters.notified())
        .await
        .is_some()
    {
        let requested = dead_letters::requested(&shared.pool, &shared.options.group).await;
        let requested = requested.unwrap_or_else(|error| {
            tracing::warn!(error = chain(&error), "reading redrive requests failed");
            write_failed(WORK, &error);
            Vec::new()
        });
        for id in requested {
            let _permit = shared.permits.acquire().await;
            if shutdown.is_cancelled() {
                return;
            }
            redrive(Arc::clone(&shared), id).await;
        }
    }
}

async fn redrive<H: Handler>(shared: Arc<Shared<H>>, id: i64) {
    let own = Arc::clone(&shared);
    let handle = move |envelope: Envelope| async move {
        let task = tokio::spawn(inherit(async move { own.handler.handle(envelope).await }));
        let joined = task.await;
        joined.unwrap_or_else(|panic| Err(HandleError::Transient(panic.into())))
    };
    let redriven = dead_letters::redrive_requested(&shared.pool, &shared.options, id, handle);
    if let Err(error) = redriven.await {
        tracing::warn!(id, error = chain(&error), "requested redrive failed");
        write_failed(WORK, &error);
    } else {
        wrote(WORK);
    }
}
