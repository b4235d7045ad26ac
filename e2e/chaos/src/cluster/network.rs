//! Faults of links: nftables drops packets, and Toxiproxy delays and closes connections.

use std::{fs, net::SocketAddr, path::PathBuf, time::Duration};

use anyhow::{Context as _, ensure};
use reqwest::{Client, Method};
use serde_json::{Value, json};
use tercet_testbed::{
    local,
    process::{Process, Ready},
};
use tokio::process::Command;

use super::{
    addresses::{Link, TOXIPROXY},
    start_process,
};
use crate::{command, wait::WAIT_MAX};

const HTTP_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) fn toxiproxy_program() -> anyhow::Result<PathBuf> {
    let found = local::built("toxiproxy-server");
    found.context("Toxiproxy is not in Tercet's cache: scripts/setup.sh chaos builds it")
}

/// Toxiproxy, with a proxy for each route. A proxy is named after its port.
#[derive(Debug)]
pub(crate) struct Network {
    pub(crate) http: Client,
    _server: Process,
}

impl Network {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let mut server = start_process(
            "toxiproxy",
            &toxiproxy_program()?,
            vec![
                format!("-host={}", TOXIPROXY.ip()),
                format!("-port={}", TOXIPROXY.port()),
            ],
            vec![("LOG_LEVEL".to_owned(), "error".to_owned())],
            Ready::Tcp(TOXIPROXY),
        )?;
        server.wait_ready(WAIT_MAX).await?;
        let http = Client::builder().no_proxy().timeout(HTTP_TIMEOUT);
        let network = Self {
            http: http.pool_max_idle_per_host(0).build()?,
            _server: server,
        };
        for (proxy, server) in Link::all().flat_map(Link::routes) {
            let name = proxy.port().to_string();
            let route = json!({"name": name, "listen": proxy, "upstream": server});
            network.send(Method::POST, "", &route).await?;
        }
        Ok(network)
    }

    /// Delays every request, also on open connections.
    pub(crate) async fn delay(&self, link: Link, by: Duration) -> anyhow::Result<()> {
        let latency = json!({"latency": by.as_millis()});
        let toxic = json!({"name": "delay", "type": "latency", "stream": "upstream", "attributes": latency});
        self.change(link, Method::POST, "/toxics", &toxic).await
    }

    pub(crate) async fn end_delay(&self, link: Link) -> anyhow::Result<()> {
        (self.change(link, Method::DELETE, "/toxics/delay", &Value::Null)).await
    }

    /// A disabled link closes its connections and refuses new ones.
    pub(crate) async fn enable(&self, link: Link, is_enabled: bool) -> anyhow::Result<()> {
        (self.change(link, Method::PATCH, "", &json!({"enabled": is_enabled}))).await
    }

    /// Closes its connections, and leads new ones to `server`.
    pub(crate) async fn redirect(&self, link: Link, server: SocketAddr) -> anyhow::Result<()> {
        (self.change(link, Method::PATCH, "", &json!({"upstream": server}))).await
    }

    /// The number of open connections, as the kernel lists them.
    pub(crate) fn connections(link: Link) -> anyhow::Result<usize> {
        const OPEN: &str = "01";
        let proxies = link.proxies().into_iter();
        let ports: Vec<_> = proxies.map(|it| format!(":{:04X}", it.port())).collect();
        let is_of_link = |line: &&str| {
            let columns: Vec<_> = line.split_ascii_whitespace().take(4).collect();
            matches!(columns[..], [_, local, _, OPEN] if ports.iter().any(|it| local.ends_with(it)))
        };
        let sockets = fs::read_to_string("/proc/net/tcp")?;
        Ok(sockets.lines().filter(is_of_link).count())
    }

    async fn change(
        &self,
        link: Link,
        method: Method,
        path: &str,
        body: &Value,
    ) -> anyhow::Result<()> {
        for proxy in link.proxies() {
            let path = format!("/{}{path}", proxy.port());
            self.send(method.clone(), &path, body).await?;
        }
        Ok(())
    }

    async fn send(&self, method: Method, path: &str, body: &Value) -> anyhow::Result<()> {
        let url = format!("http://{TOXIPROXY}/proxies{path}");
        let response = self.http.request(method, &url).json(body).send().await?;
        let (status, text) = (response.status(), response.text().await?);
        ensure!(status.is_success(), "Toxiproxy, {url}: {status} {text}");
        Ok(())
    }
}

/// Which packets of a link are dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    Both,
    Requests,
    /// The server goes on executing what it gets.
    Responses,
}

/// A table of nftables that drops the packets from or to some addresses. No connection is closed.
#[derive(Debug)]
#[must_use = "the cut lasts until it is ended"]
pub(crate) struct Cut {
    table: String,
}

impl Cut {
    pub(crate) async fn begin(addresses: &[SocketAddr], way: Way) -> anyhow::Result<Self> {
        let first = addresses.first().context("no address to cut")?;
        let table = format!("ip cut_{}", first.port());
        // On input: on output the sender would get an error, unlike on a real network.
        let mut rules = vec![
            format!("add table {table}"),
            format!("add chain {table} packets {{ type filter hook input priority 0; }}"),
        ];
        let ends: &[&str] = match way {
            Way::Both => &["d", "s"],
            Way::Requests => &["d"],
            Way::Responses => &["s"],
        };
        for address in addresses {
            let (ip, port) = (address.ip(), address.port());
            rules.extend(ends.iter().map(|end| {
                format!("add rule {table} packets ip {end}addr {ip} tcp {end}port {port} drop")
            }));
        }
        nft(&rules.join("; ")).await?;
        Ok(Self { table })
    }

    pub(crate) async fn end(self) -> anyhow::Result<()> {
        nft(&format!("delete table {}", self.table)).await
    }
}

async fn nft(commands: &str) -> anyhow::Result<()> {
    command::output(Command::new("nft").arg(commands)).await?;
    Ok(())
}
