//! The startup of every service: first the admin HTTP server, then the database, then the gRPC server.
//!
//! If a dependency is unavailable, at startup or later, the process waits for it: `/healthz` stays 200, `/readyz`
//! names the dependency, and the service continues as soon as it is available. `/readyz` is 503 only if the service
//! cannot take requests without it. Errors that waiting cannot
//! resolve end the startup: a wrong password, a schema that does not support the program.

mod open_database;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use tercet_connect::Variables;
use tercet_postgres_check::Trial;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::admin_http::{self, Readiness};
use crate::client::Peer;
use crate::database::{self, DatabaseHealth};
use crate::installation::Decision;
use crate::server::{GrpcServer, Reserved, bind};
use crate::settings::{Retention, Security};
use crate::shutdown::{Ended, Shutdown, Tasks};

pub use open_database::{Database, SharedDatabase, migrate_only};

const DATABASE: &str = "database";
/// In errors, if the prefix of the variables is not known.
const ANY_PREFIX: &str = "*";
const GRPC: &str = "grpc";
const WORK: &str = "work";
/// Of a server that was not started.
const NO_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);
/// Between two checks while a dependency is unavailable.
const CHECK_PAUSE: Duration = Duration::from_secs(1);

/// Another system that the service needs. Implement [`check`](Self::check).
pub trait Dependency: Send + 'static {
    /// The time between two checks while it is available.
    const EVERY: Duration;
    /// Whether the service cannot take requests without it.
    const IS_REQUIRED: bool = true;

    /// Checks once whether it is available, within its own timeout. The error is shown by `/readyz`.
    fn check(&mut self) -> impl Future<Output = Result<(), String>> + Send;
}

/// A service during its startup.
#[derive(Debug)]
pub struct Startup {
    /// The graceful shutdown. It also ends the waiting for dependencies.
    pub shutdown: Shutdown,
    /// The tasks of the process.
    pub tasks: Tasks,
    /// Read from the environment. [`serve`](Self::serve) applies it.
    pub security: Security,
    /// Read from the environment.
    pub retention: Retention,
    pub(crate) outbox_mode: tercet_outbox::debezium::Mode,
    pub(crate) event_headers: BTreeMap<String, String>,
    /// Whether the relay may publish.
    pub(crate) decision: watch::Receiver<Decision>,
    prefix: &'static str,
    readiness: Readiness,
    grpc: Option<Reserved>,
    admin_addr: SocketAddr,
    database: Option<DatabaseHealth>,
    runs_trials: bool,
    trials: Option<Vec<Trial>>,
    calls_finished: CancellationToken,
    /// Ends the checks of `/readyz`, and so closes their connections.
    pub(crate) checks: CancellationToken,
}

// A panic cannot leave its shared state inconsistent: locks and channels only hold whole values.
impl std::panic::UnwindSafe for Startup {}
impl std::panic::RefUnwindSafe for Startup {}

/// A service that has started.
#[derive(Debug)]
pub struct Application {
    /// The address of the gRPC server, with the actual port if the settings had 0.
    pub grpc_addr: SocketAddr,
    /// The address of `/metrics`, `/healthz` and `/readyz`.
    pub admin_addr: SocketAddr,
    tasks: Tasks,
}

impl Startup {
    /// Binds both addresses and starts the admin HTTP server. Connections to the gRPC address are refused until
    /// [`serve`](Self::serve), so that no call waits for a service without a database.
    ///
    /// # Errors
    /// An address cannot be used; the error names it.
    pub async fn begin(
        grpc: SocketAddr,
        admin: SocketAddr,
        shutdown: Shutdown,
    ) -> std::io::Result<Self> {
        Self::begin_optional(Some(grpc), Some(admin), shutdown).await
    }

    /// Like [`begin`](Self::begin), but a server without an address is not started. [`Application`] then has
    /// `127.0.0.1:0` for it.
    ///
    /// # Errors
    /// An address cannot be used; the error names it.
    pub async fn begin_optional(
        grpc: Option<SocketAddr>,
        admin: Option<SocketAddr>,
        shutdown: Shutdown,
    ) -> std::io::Result<Self> {
        Self::begin_with(&Variables::from_env(), grpc, admin, shutdown).await
    }

    /// Like [`begin_optional`](Self::begin_optional), for a service to which not all of the environment belongs.
    ///
    /// # Errors
    /// An address cannot be used, or a variable is invalid; the error names it.
    pub async fn begin_with(
        variables: &Variables,
        grpc: Option<SocketAddr>,
        admin: Option<SocketAddr>,
        shutdown: Shutdown,
    ) -> std::io::Result<Self> {
        let invalid = |problems: Vec<String>| std::io::Error::other(problems.join("; "));
        let security = Security::read(variables).map_err(invalid)?;
        let retention = Retention::read(variables).map_err(invalid)?;
        let runs_trials = database::runs_trials(variables).map_err(std::io::Error::other)?;
        let outbox_mode =
            crate::settings::outbox::mode(variables).map_err(std::io::Error::other)?;
        if let Some(address) = grpc {
            let checked = security.exposure.check(address);
            checked.map_err(std::io::Error::other)?;
        }
        let grpc = grpc.map(Reserved::new).transpose()?;
        let readiness = Readiness::new([DATABASE, GRPC]);
        let mut tasks = Tasks::new(shutdown.clone());
        tasks.board = readiness.board.clone();
        let admin_addr = if let Some(admin) = admin {
            let (admin, address) = bind(admin).await?;
            let serving = admin_http::serve(admin, readiness.clone(), shutdown.clone());
            tasks.spawn("admin-http", serving);
            address
        } else {
            NO_ADDRESS
        };
        let mut startup = Self {
            checks: shutdown.workers().child_token(),
            shutdown,
            tasks,
            security,
            retention,
            outbox_mode,
            event_headers: BTreeMap::new(),
            decision: watch::channel(Decision::Work).1,
            prefix: ANY_PREFIX,
            readiness,
            grpc,
            admin_addr,
            database: None,
            runs_trials,
            trials: None,
            calls_finished: CancellationToken::new(),
        };
        if let Some(authenticator) = startup.security.authenticator.clone() {
            authenticator.report_to(&mut startup);
        }
        Ok(startup)
    }

    /// Sets the prefix of the service's variables. Errors then name them, and `{prefix}_DATABASE_URL_FILE` may be
    /// rotated.
    #[must_use]
    pub fn with_prefix(mut self, prefix: &'static str) -> Self {
        self.prefix = prefix;
        self
    }

    /// The checks of `/readyz`.
    pub fn readiness(&self) -> Readiness {
        self.readiness.clone()
    }

    /// For work that runs outside of this service's tasks.
    pub fn board(&self) -> crate::work::Board {
        self.readiness.board.clone()
    }

    /// Cancelled when the gRPC server has answered its last call, between [`Shutdown::intake`] and
    /// [`Shutdown::workers`]. For an intake task to which calls pass their work.
    pub fn calls_finished(&self) -> CancellationToken {
        self.calls_finished.clone()
    }

    /// Checks a dependency regularly for `/readyz`.
    pub fn watch<D: Dependency>(&mut self, name: &'static str, mut dependency: D) {
        let readiness = self.readiness.clone();
        self.spawn_check(async move {
            loop {
                let state = dependency.check().await;
                let pause = if state.is_ok() { D::EVERY } else { CHECK_PAUSE };
                if D::IS_REQUIRED {
                    readiness.set(name, state);
                } else {
                    readiness.set_optional(name, state);
                }
                sleep(pause).await;
            }
        });
    }

    /// Shows the health of a part of this process in `/readyz`: `state` of the current value of `health`.
    pub fn follow<H: Send + Sync + 'static>(
        &mut self,
        name: &'static str,
        health: watch::Receiver<H>,
        state: fn(&H) -> Result<(), String>,
    ) {
        self.on_change(health, move |readiness, it| readiness.set(name, state(it)));
    }

    /// Like [`follow`](Self::follow), for a part without which the service can still take requests.
    pub fn follow_optional<H: Send + Sync + 'static>(
        &mut self,
        name: &'static str,
        health: watch::Receiver<H>,
        state: fn(&H) -> Result<(), String>,
    ) {
        self.on_change(health, move |readiness, it| {
            readiness.set_optional(name, state(it));
        });
    }

    /// Finds the instances of another service until the shutdown, and shows in `/readyz` if it refuses this one.
    pub fn follow_peer(&mut self, name: &'static str, peer: &Peer) {
        self.follow_optional(name, peer.refusal(), Clone::clone);
        let (peer, workers) = (peer.clone(), self.shutdown.workers());
        self.tasks.spawn(name, async move {
            workers.run_until_cancelled(peer.follow_instances()).await;
        });
    }

    fn on_change<H: Send + Sync + 'static>(
        &mut self,
        mut health: watch::Receiver<H>,
        set: impl Fn(&Readiness, &H) + Send + 'static,
    ) {
        let readiness = self.readiness.clone();
        set(&readiness, &health.borrow_and_update());
        self.spawn_check(async move {
            while health.changed().await.is_ok() {
                set(&readiness, &health.borrow_and_update());
            }
            // The sender was dropped: that part has shut down.
        });
    }

    /// Shows in `/readyz` if a loop or a write keeps failing.
    fn watch_work(&mut self) {
        let readiness = self.readiness.clone();
        self.spawn_check(async move {
            loop {
                // All work fails during an outage of the database, which has a check of its own.
                if !readiness.is_ready() {
                    readiness.board.forgive();
                }
                let state = readiness.board.tick();
                let state = state.map_err(|why| format!("{why}; see tercet explain WorkStopped"));
                readiness.set_optional(WORK, state);
                // Not an interval, which would catch up after the process was suspended.
                sleep(Duration::from_secs(1)).await;
            }
        });
    }

    fn spawn_check(&mut self, check: impl Future<Output = ()> + Send + 'static) {
        let (checks, shutdown) = (self.checks.clone(), self.shutdown.workers());
        self.tasks.spawn("readiness", async move {
            checks.run_until_cancelled(check).await;
            shutdown.cancelled().await;
        });
    }

    /// Starts the gRPC server. Call it last, when everything else is ready.
    ///
    /// # Errors
    /// Another process listens on the address.
    pub fn serve(mut self, grpc: GrpcServer) -> std::io::Result<Application> {
        let Some(reserved) = self.grpc.take() else {
            return Ok(self.without_grpc());
        };
        let grpc_addr = reserved.address;
        let listener = reserved.listen()?;
        self.watch_work();
        let grpc = grpc.database(self.database).security(self.security);
        self.readiness.set(GRPC, Ok(()));
        let serving = grpc
            .readiness(self.readiness)
            .serve(listener, self.shutdown);
        let finished = self.calls_finished.drop_guard();
        self.tasks.intake("grpc", async move {
            let _finished = finished;
            serving.await
        });
        tracing::info!(grpc = %grpc_addr, admin = %self.admin_addr, "serving");
        Ok(Application {
            grpc_addr,
            admin_addr: self.admin_addr,
            tasks: self.tasks,
        })
    }

    pub(crate) fn without_grpc(mut self) -> Application {
        self.watch_work();
        self.readiness.set(GRPC, Ok(()));
        let (intake, finished) = (self.shutdown.intake(), self.calls_finished.drop_guard());
        self.tasks.intake("grpc", async move {
            let _finished = finished;
            intake.cancelled().await;
        });
        let admin = (self.admin_addr != NO_ADDRESS).then(|| self.admin_addr.to_string());
        tracing::info!(admin, "started without a gRPC server");
        Application {
            grpc_addr: NO_ADDRESS,
            admin_addr: self.admin_addr,
            tasks: self.tasks,
        }
    }
}

impl Application {
    /// Runs until the shutdown is complete.
    ///
    /// # Errors
    /// As for [`Tasks::run`].
    pub async fn run(self) -> Result<(), Ended> {
        self.tasks.run().await
    }
}
