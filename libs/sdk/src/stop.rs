//! How a service that has started ends.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use tercet_service_kit::shutdown::{Ended, Shutdown};
use tokio::{sync::Mutex, task::JoinHandle};

use crate::error::Result;

type Task = JoinHandle<std::result::Result<(), Ended>>;

/// The part of a [`Running`](crate::Running) that waits for a signal.
#[derive(Debug)]
pub(crate) struct Stop(Arc<Tasks>);

#[derive(Debug)]
struct Tasks {
    shutdown: Shutdown,
    /// `None` once they have ended.
    all: Mutex<Option<Task>>,
    has_grpc_port: bool,
}

impl Stop {
    pub(crate) fn new(shutdown: Shutdown, all: Task, grpc_addr: SocketAddr) -> Self {
        Self(Arc::new(Tasks {
            shutdown,
            all: Mutex::new(Some(all)),
            has_grpc_port: grpc_addr.port() != 0,
        }))
    }

    pub(crate) fn until_signal(&self) -> impl Future<Output = Result> + Send + use<> {
        let stop = Self(Arc::clone(&self.0));
        async move {
            let signal = Shutdown::on_signals(Duration::ZERO)?.begun();
            let failed = stop.0.shutdown.begun();
            signal.run_until_cancelled(failed.cancelled()).await;
            stop.shut_down().await
        }
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.0.shutdown.begun().is_cancelled()
    }

    pub(crate) async fn shut_down(&self) -> Result {
        self.0.shutdown.begin();
        let mut all = self.0.all.lock().await;
        if let Some(running) = all.as_mut() {
            let ended = running.await;
            *all = None;
            ended??;
        }
        Ok(())
    }
}

impl Drop for Tasks {
    fn drop(&mut self) {
        if !self.has_grpc_port && !self.shutdown.begun().is_cancelled() {
            tracing::warn!("service stopping: its `Running` was dropped");
            self.shutdown.begin();
        }
    }
}
