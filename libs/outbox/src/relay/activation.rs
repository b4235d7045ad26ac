//! Runs the relay while it is needed: always, unless Debezium publishes.

use std::pin::pin;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{health::Health, maintenance::purge_regularly, state::Relay};
use crate::{
    Publisher,
    debezium::{
        Mode,
        watch::{Activation, Watcher},
    },
};

impl<P: Publisher> Relay<P> {
    /// Publishes events until `shutdown`. Then publishes the remaining ones for a short while, and releases
    /// its partitions. Errors are logged and retried.
    ///
    /// With [`RelayOptions::mode`](crate::RelayOptions::mode), it is idle while Debezium publishes.
    pub async fn run(mut self, shutdown: CancellationToken) {
        let Some(mode) = self.options.mode else {
            return self.publish_until(&shutdown).await;
        };
        let is_idle = mode == Mode::Debezium;
        let (sender, activation) = watch::channel(Activation {
            is_idle,
            problem: is_idle.then(|| "starting".to_owned()),
        });
        self.problems.activation = activation;
        let watcher = Watcher::new(
            self.sessions.service_pool.clone(),
            self.options.clone(),
            sender,
        );
        let follow = async {
            while !shutdown.is_cancelled() {
                shutdown.run_until_cancelled(self.wait_until_needed()).await;
                if !self.problems.activation.borrow().is_idle {
                    self.publish_while_needed(&shutdown).await;
                }
            }
        };
        tokio::select! {
            biased;
            () = follow => {}
            never = watcher.run() => match never {},
        }
    }

    /// Meanwhile it purges old events, and reports the problem of the connector as its health.
    async fn wait_until_needed(&mut self) {
        let mut purge = pin!(purge_regularly(
            self.sessions.pool.clone(),
            self.options.keep
        ));
        loop {
            let Activation { is_idle, problem } =
                self.problems.activation.borrow_and_update().clone();
            if !is_idle {
                return;
            }
            self.problems
                .health
                .send_replace(problem.map_or(Health::Ready, Health::NotReady));
            tokio::select! {
                _ = self.problems.activation.changed() => {}
                () = &mut purge => {}
            }
        }
    }

    /// Afterwards the relay can start again.
    async fn publish_while_needed(&mut self, shutdown: &CancellationToken) {
        let stop = shutdown.child_token();
        let mut activation = self.problems.activation.clone();
        let relieved = async {
            stop.run_until_cancelled(activation.wait_for(|state| state.is_idle))
                .await;
            stop.cancel();
        };
        // Debezium has published the events that were handed over meanwhile.
        drop(self.wake.take());
        tokio::join!(self.publish_until(&stop), relieved);
        self.sessions.replace();
    }
}
