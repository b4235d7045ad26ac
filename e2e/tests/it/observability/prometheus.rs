//! A real Prometheus with the project's configuration, and a node exporter for the files of `--metrics`.

use std::{
    fmt::Write as _,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use serde_json::Value;
use tercet_client::service::Service;
use tercet_harness::stack::Part;
use tercet_testbed::{
    eventually,
    local::{built, free_port},
    process::{Process, ProcessOptions, Ready},
};

use super::read;
use crate::fixture::{Fixture, SOON};

pub(super) fn tool(name: &str) -> PathBuf {
    built(name).unwrap_or_else(|| name.into())
}

pub(super) struct Prometheus {
    address: SocketAddr,
    _processes: [Process; 2],
}

impl Prometheus {
    /// Scrapes the services and the `.prom` files in `folder` every second.
    pub(super) async fn start(fixture: &Fixture, folder: &Path) -> Self {
        let path = folder.display();
        let textfiles = format!("--collector.textfile.directory={path}");
        let arguments = [
            "--collector.disable-defaults",
            "--collector.textfile",
            &textfiles,
        ];
        let (node, exporter) = serve("node_exporter", &arguments, "/metrics", folder).await;
        let mut config = read("observability/prometheus/prometheus.yml").replace("15s", "1s");
        for service in Service::ALL {
            let facts = service.facts();
            let target = facts.admin_addr.replace("127.0.0.1", facts.program);
            assert!(config.contains(&target), "{target}");
            let address = fixture.stack.admin_address(Part::of(service));
            config = config.replace(&target, &address.to_string());
        }
        writeln!(
            config,
            "  - {{ job_name: node, static_configs: [{{ targets: ['{node}'] }}] }}"
        )
        .unwrap();
        fs::write(folder.join("prometheus.yml"), config).unwrap();
        fs::write(
            folder.join("alerts.yml"),
            read("deploy/helm/tercet/files/alerts.yml"),
        )
        .unwrap();
        let (config, data) = (
            format!("--config.file={path}/prometheus.yml"),
            format!("--storage.tsdb.path={path}/data"),
        );
        let (address, server) = serve("prometheus", &[&config, &data], "/-/ready", folder).await;
        Self {
            address,
            _processes: [server, exporter],
        }
    }

    /// Waits until the query has a result, and returns the labels of its first series.
    pub(super) async fn labels_of(&self, query: &str) -> Value {
        let url = format!("http://{}/api/v1/query", self.address);
        let url = reqwest::Url::parse_with_params(&url, [("query", query)]).unwrap();
        eventually(&format!("{query} has a result"), SOON, async || {
            let answer: Value = reqwest::get(url.clone())
                .await
                .unwrap()
                .json()
                .await
                .unwrap();
            assert_eq!(answer["status"], "success", "{query}: {answer}");
            answer.pointer("/data/result/0/metric").cloned()
        })
        .await
    }
}

async fn serve(
    name: &str,
    arguments: &[&str],
    ready: &str,
    folder: &Path,
) -> (SocketAddr, Process) {
    let address = SocketAddr::from(([127, 0, 0, 1], free_port()));
    let arguments = arguments.iter().map(ToString::to_string);
    let mut process = Process::start(ProcessOptions {
        name: name.to_owned(),
        program: tool(name),
        arguments: arguments
            .chain([format!("--web.listen-address={address}")])
            .collect(),
        variables: Vec::new(),
        log: folder.join(format!("{name}.log")),
        ready: Ready::Http {
            address,
            path: ready.to_owned(),
        },
    })
    .unwrap();
    process.wait_ready(SOON).await.unwrap();
    (address, process)
}
