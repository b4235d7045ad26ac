//! The infrastructure that all services share.
//!
//! | Module | Contents |
//! |---|---|
//! | [`program`] | runs a service as a program, from its arguments to its exit code |
//! | [`settings`] | parses command line and environment, and reports all invalid settings together |
//! | [`server`] | a gRPC server with health checks, reflection, deadlines and limits |
//! | [`access`] | authentication by JWT or client certificate, and the roles of each method |
//! | [`cross_site`] | recognises requests that another web site sends through a browser |
//! | [`client`] | channels that detect dead connections, requests with deadline and trace context |
//! | [`breaker`] | a circuit breaker |
//! | [`admin_http`] | `/metrics`, `/healthz`, `/readyz`, and the `healthcheck` command |
//! | [`work`] | loops and writes report their results for `/readyz` |
//! | [`shutdown`] | supervised tasks and graceful shutdown with a time limit |
//! | [`owned`] | runs a transaction that a cancelled request does not cancel |
//! | [`startup`] | starts a service and its outbox relay, and waits for its dependencies |
//! | [`installation`] | refuses a second installation on the same topics |
//! | [`database`] | PostgreSQL: connection pool, migrations, transient errors |
//! | [`page_token`], [`clock`] | page tokens (AIP-158); a clock that tests can replace |

#![warn(missing_docs)]

pub mod access;
pub mod admin_http;
pub mod breaker;
pub mod client;
pub mod clock;
mod code;
pub mod cross_site;
pub mod database;
pub mod installation;
mod owned;
pub mod page_token;
pub mod program;
mod relay;
pub mod server;
pub mod settings;
pub mod shutdown;
pub mod startup;

pub use owned::{Aborted, owned};

/// Background loops, and the check `work`.
pub mod work {
    pub use tercet_work::{
        Board, Entry, Loop, Queue, Rounds, call_failed, inherit, polled, progressed, repeat,
        sqlstate, write_failed, wrote,
    };
}
