//! The routes and the HTTP server.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use anyhow::Context as _;
use axum::{
    Router,
    http::header::CONTENT_TYPE,
    middleware::from_fn_with_state,
    response::Redirect,
    routing::{get, post},
};
use tercet_client::{admin::Remotes, failure::Failure};
use tercet_connect::{Insecure, Variables, tls::ServerTls};
use tercet_service_kit::server::{bind, http_listener};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::{
    actions, guard,
    pages::{
        self, bulk_jobs, messages, orders, overview, payments, playground, products, sagas,
        sign_in, stock,
    },
    playground::Playground,
    prefix::{HEALTH_PATHS, Prefix},
    serve::serve,
    sessions::Sessions,
    state::{Console, Settings},
    templates,
};

/// For running requests at shutdown. An idle connection must not delay it for longer.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// A console that listens, but does not answer yet.
#[derive(Debug)]
pub struct Server {
    listener: TcpListener,
    tls: Option<ServerTls>,
    url: String,
    console: Box<Console>,
}

impl Server {
    /// `timeout` is the deadline of a call that changes something.
    pub async fn bind(
        settings: Settings,
        remotes: Remotes,
        timeout: Duration,
    ) -> Result<Self, Failure> {
        let variables = Variables::from_env();
        let prefix = variables.parse("CONSOLE_PATH_PREFIX");
        let prefix = prefix.map_err(|error| Failure::usage(error.to_string()))?;
        let prefix: Prefix = prefix.unwrap_or_default();
        let tls = ServerTls::read(&variables, "CONSOLE_TLS", "http/1.1");
        let tls = tls.map_err(|error| Failure::usage(error.to_string()))?;
        let requires_token = requires_token(settings.addr, tls.is_some(), &variables)?;
        // It passes its visitors' tokens on.
        for (_, remote) in remotes.iter() {
            remote.check_takes_tokens()?;
        }
        let bound = bind(settings.addr)
            .await
            .context("the console cannot start");
        let (listener, address) = bound.map_err(|error| {
            Failure::from(error).advise("choose another address with CONSOLE_ADDR")
        })?;
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{address}{prefix}");
        let console = Console {
            settings,
            has_tls: tls.is_some(),
            requires_token,
            remotes,
            timeout,
            playground: None,
            sessions: Sessions::default(),
            confirmed: actions::Confirmed::default(),
            templates: templates::load(&prefix).context("a template is invalid")?,
            prefix,
        };
        Ok(Self {
            url,
            listener,
            tls,
            console: Box::new(console),
        })
    }

    /// Adds the page on which any visitor can kill processes. Only the demo does.
    #[must_use]
    pub fn with_playground(mut self, playground: Playground) -> Self {
        self.console.playground = Some(playground);
        self
    }

    /// Where a browser finds it.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Serves until `shutdown`, then finishes the running requests within a time limit.
    pub async fn run(self, shutdown: CancellationToken) -> io::Result<()> {
        let serving = axum::serve(
            http_listener(self.listener, self.tls)?,
            router(self.console.into()),
        )
        .with_graceful_shutdown(shutdown.clone().cancelled_owned());
        let drain_timeout = async {
            shutdown.cancelled().await;
            tokio::time::sleep(DRAIN_TIMEOUT).await;
        };
        tokio::select! {
            served = serving.into_future() => served,
            () = drain_timeout => Ok(()),
        }
    }
}

/// The console would otherwise open services that listen only on the loopback, or that trust its client certificate.
///
/// # Errors
/// The tokens would arrive in clear text.
fn requires_token(
    address: SocketAddr,
    has_tls: bool,
    variables: &Variables,
) -> Result<bool, Failure> {
    let allowed =
        Insecure::allowed(variables).map_err(|error| Failure::usage(error.to_string()))?;
    if Insecure::Unauthenticated.check(address, allowed).is_ok() {
        return Ok(false);
    }
    if !has_tls {
        let checked = Insecure::PlaintextTokens.check(address, allowed);
        checked.map_err(|error| {
            Failure::usage(error.to_string()).advise(
                "CONSOLE_TLS_CERT_FILE turns on TLS; if the services have no authentication, \
                 AUTH_INSECURE=unauthenticated makes every visitor an operator",
            )
        })?;
    }
    Ok(true)
}

fn router(console: Arc<Console>) -> Router {
    let prefix = console.prefix.to_string();
    let (mut router, mut health) = (pages(&console), HEALTH_PATHS.map(String::from).to_vec());
    if !prefix.is_empty() {
        let home = Redirect::temporary(&format!("{prefix}/"));
        let home = get(move || std::future::ready(home.clone()));
        router = Router::new().nest_service(&prefix, router).route("/", home);
        health.extend(HEALTH_PATHS.map(|path| format!("{prefix}{path}")));
    }
    let router = router.layer(from_fn_with_state(console, guard::check));
    // The console is most needed when a service is down, so no health check depends on one.
    (health.iter()).fold(router, |it, path| it.route(path, get(async || "ok\n")))
}

fn shop_pages() -> Router {
    Router::new()
        .route("/", get(overview::show))
        .route("/search", get(overview::search))
        .route("/audit-log", get(overview::audit_log))
        .route("/orders", get(orders::list))
        .route("/orders/{id}", get(orders::show))
        .route("/dead-letters", get(messages::dead_letters))
        .route("/dead-letters/{id}", get(messages::dead_letter))
        .route("/quarantined-events", get(messages::quarantined_events))
        .route("/webhooks", get(messages::webhooks))
        .route("/shipping", get(orders::waiting))
        .route("/bulk-jobs", get(bulk_jobs::list).post(bulk_jobs::prepare))
        .route("/bulk-jobs/{id}", get(bulk_jobs::show))
        .route("/products", get(products::list))
        .route("/stock", get(stock::list))
        .route("/disputes", get(payments::disputes))
        .route("/payments", get(payments::list))
        .route("/payments/{id}", get(payments::show))
}

fn pages(console: &Arc<Console>) -> Router {
    let asset = |kind: &'static str, text: &'static str| {
        get(move || async move { ([(CONTENT_TYPE, kind)], text) })
    };
    let own = if console.settings.has_only_sagas {
        Router::new()
            .route("/", get(async || Redirect::to("/sagas")))
            .route("/search", get(sagas::search))
    } else {
        shop_pages()
    };
    own.route("/sagas", get(sagas::list))
        .route("/sagas/{id}", get(sagas::show))
        .route(
            "/actions/{name}",
            get(actions::preview).post(actions::perform),
        )
        .route("/playground", get(playground::show).post(playground::play))
        .route(sign_in::PATH, post(sign_in::sign_in))
        .route("/sign-out", post(sign_in::sign_out))
        .fallback(async || pages::not_found())
        .layer(from_fn_with_state(Arc::clone(console), serve))
        .route(
            "/console.css",
            asset(
                "text/css; charset=utf-8",
                include_str!("../assets/console.css"),
            ),
        )
        .route(
            "/console.js",
            asset(
                "text/javascript; charset=utf-8",
                include_str!("../assets/console.js"),
            ),
        )
        .route(
            "/icon.svg",
            asset("image/svg+xml", include_str!("../assets/icon.svg")),
        )
}
