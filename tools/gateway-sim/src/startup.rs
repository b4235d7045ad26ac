//! The composition root: builds the simulator from its parts.

use std::{io, net::SocketAddr, time::Duration};

use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::{
    exposure::check_exposure,
    http::{App, router},
    https,
    settings::{Settings, WebhookSettings},
    store::{Store, StoreError, Writer},
    webhooks,
};

/// Time limit for running requests after a shutdown began.
const DRAIN: Duration = Duration::from_secs(5);

/// Why the simulator cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The address is in use or not available.
    #[error("cannot listen on {addr}")]
    Listen {
        /// The address from the settings.
        addr: SocketAddr,
        /// The system's error.
        #[source]
        source: io::Error,
    },
    /// The address is beyond the loopback, and `AUTH_INSECURE` does not allow that.
    #[error(transparent)]
    Exposed(io::Error),
    /// The data folder cannot be used, or another simulator is using it.
    #[error("cannot open the data folder {folder}")]
    Store {
        /// The folder from the settings.
        folder: String,
        /// The store's error.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

/// A simulator that listens, but does not respond yet.
#[derive(Debug)]
pub struct Application {
    listener: TcpListener,
    addr: SocketAddr,
    store: Store,
    writer: Writer,
    settings: Settings,
    webhooks: WebhookSettings,
}

/// Opens the store and the port.
pub async fn build(settings: Settings) -> Result<Application, StartError> {
    let (store, writer) =
        Store::open(&settings.data_dir).map_err(|source: StoreError| StartError::Store {
            folder: settings.data_dir.display().to_string(),
            source: source.into(),
        })?;
    check_exposure(settings.addr).map_err(StartError::Exposed)?;
    let bound = tercet_service_kit::server::bind(settings.addr).await;
    let (listener, addr) = bound.map_err(|error| StartError::Listen {
        addr: settings.addr,
        // Its text would repeat the address.
        source: error.kind().into(),
    })?;
    Ok(Application {
        listener,
        addr,
        store,
        writer,
        settings,
        webhooks: WebhookSettings::default(),
    })
}

impl Application {
    /// The address it listens on, with the actual port if the settings have port 0.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Makes it send its events as webhooks.
    #[must_use]
    pub fn with_webhooks(self, webhooks: WebhookSettings) -> Self {
        Self { webhooks, ..self }
    }

    /// Serves until `shutdown`, and then finishes running requests within a time limit.
    pub async fn run(self, shutdown: CancellationToken) -> io::Result<()> {
        let app = App::new(self.store, self.settings, shutdown.clone());
        let server = axum::serve(self.listener, router(app.clone()))
            .with_graceful_shutdown(shutdown.clone().cancelled_owned());
        let https = https::serve(router(app.clone()), shutdown.clone());
        let servers = async { tokio::try_join!(https, server.into_future()).map(drop) };
        let drain_timeout = async {
            shutdown.cancelled().await;
            tokio::time::sleep(DRAIN).await;
        };
        tokio::select! {
            served = servers => served?,
            sent = webhooks::send_all(self.webhooks, app.store.clone()) => sent?,
            // A client that keeps its connection open must not keep the process alive.
            () = drain_timeout => {}
        }
        drop(tokio::time::timeout(DRAIN, app.drained()).await);
        drop(app);
        let closed = tokio::task::spawn_blocking(move || self.writer.join());
        // A connection that is still open keeps the store open. Everything it got a response for is written.
        drop(tokio::time::timeout(DRAIN, closed).await);
        Ok(())
    }
}
