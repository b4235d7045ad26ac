//! The settings, and what all requests share.

use std::{net::SocketAddr, time::Duration};

use clap::Args;
use minijinja::Environment;
use tercet_client::admin::Remotes;
use tercet_service_kit::{cross_site::host_name, settings::http_url};

use crate::{actions::Confirmed, playground::Playground, prefix::Prefix, sessions::Sessions};

const JAEGER_URL: &str = "http://localhost:16686";

/// Where the console listens, and what it links to.
#[derive(Debug, Clone, Args)]
pub struct Settings {
    /// The address to listen on; port 0 takes any free port
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "CONSOLE_ADDR",
        default_value = "127.0.0.1:8080"
    )]
    pub(crate) addr: SocketAddr,
    /// The host names under which browsers reach it, beside localhost and IP addresses
    #[arg(long, value_name = "NAME,…", env = "CONSOLE_HOSTS", value_delimiter = ',', value_parser = host_name)]
    pub(crate) hosts: Vec<String>,
    /// Where Jaeger's web page is, for the links to traces
    #[arg(long, value_name = "URL", env = "TERCET_JAEGER_URL", default_value = JAEGER_URL, value_parser = http_url)]
    pub(crate) jaeger_url: Option<String>,
    /// The remotes are an orchestrator of other sagas than the shop's.
    #[arg(skip)]
    pub(crate) has_only_sagas: bool,
}

impl Settings {
    /// On a free port of the loopback interface.
    pub fn local() -> Self {
        Self::of_demo(0, Some(JAEGER_URL.to_owned()))
    }

    /// On this port of the loopback interface. Without a Jaeger, the link to a trace leads to the playground, which says
    /// how to start one.
    pub fn of_demo(port: u16, jaeger_url: Option<String>) -> Self {
        Self {
            addr: ([127, 0, 0, 1], port).into(),
            hosts: Vec::new(),
            jaeger_url,
            has_only_sagas: false,
        }
    }
}

/// The state that all requests share.
#[derive(Debug)]
pub(crate) struct Console {
    pub(crate) settings: Settings,
    pub(crate) prefix: Prefix,
    pub(crate) has_tls: bool,
    /// Whether a visitor needs a token even if a service would answer without one.
    pub(crate) requires_token: bool,
    pub(crate) remotes: Remotes,
    /// The deadline of a call that changes something.
    pub(crate) timeout: Duration,
    /// Only in the demo.
    pub(crate) playground: Option<Playground>,
    pub(crate) sessions: Sessions,
    pub(crate) confirmed: Confirmed,
    pub(crate) templates: Environment<'static>,
}
