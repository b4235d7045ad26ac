//! The profile `observability`. Grafana's container is not started: its files are compared with docker-compose.yml.

use std::fs;

use serde_yaml_ng::Value;
use tercet_client::service::Service;
use tercet_testbed::eventually;

use super::file::{services, stage_of};
use crate::{
    fixture::{self, FINISHES_WITHIN},
    layers::root,
};

fn service(name: &str) -> Value {
    let (_, service) = services()
        .into_iter()
        .find(|(it, _)| it == name)
        .expect(name);
    assert_eq!(service["profiles"][0], "observability");
    service
}

/// The file of this checkout that a container finds at `path`.
fn copied(service: &Value, path: &str) -> Value {
    let stage = stage_of(service);
    let copy = stage
        .lines()
        .find(|line| line.ends_with(&format!(" {path}")));
    let source = copy.and_then(|line| line.rsplit(' ').nth(1));
    let text = fs::read_to_string(root().join(source.expect(path))).unwrap();
    serde_yaml_ng::from_str(&text).unwrap()
}

#[test]
fn prometheus_finds_its_rules_and_the_admin_ports() {
    let (prometheus, services) = (service("prometheus"), services());
    let config = copied(&prometheus, "/etc/prometheus/prometheus.yml");
    let rules = format!(
        "/etc/prometheus/{}",
        config["rule_files"][0].as_str().unwrap()
    );
    assert!(copied(&prometheus, &rules)["groups"].is_sequence());
    for job in config["scrape_configs"].as_sequence().unwrap() {
        let target = job["static_configs"][0]["targets"][0].as_str().unwrap();
        let (host, port) = target.split_once(':').unwrap();
        let (_, service) = services.iter().find(|(name, _)| name == host).expect(host);
        let variable = host.replace("-service", "_admin_addr").to_uppercase();
        assert_eq!(service["environment"][variable], format!("0.0.0.0:{port}"));
    }
}

#[test]
fn grafana_finds_prometheus_and_the_dashboard() {
    let grafana = service("grafana");
    let sources = copied(&grafana, "/etc/grafana/provisioning/datasources/tercet.yml");
    assert_eq!(sources["datasources"][0]["url"], "http://prometheus:9090");
    let providers = copied(&grafana, "/etc/grafana/provisioning/dashboards/tercet.yml");
    let folder = providers["providers"][0]["options"]["path"]
        .as_str()
        .unwrap();
    let dashboard = format!("{folder}/tercet.json");
    assert_eq!(copied(&grafana, &dashboard)["uid"], "tercet");
    assert_eq!(
        grafana["environment"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"],
        dashboard
    );
}

#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
#[expect(clippy::disallowed_methods, reason = "as in docker-compose.yml")]
fn prometheus_scrapes_all_services_and_has_the_alerts() {
    let port = std::env::var("PROMETHEUS_PORT").unwrap_or_else(|_| "9090".to_owned());
    let get = async |path: &str| {
        let answer = reqwest::get(format!("http://127.0.0.1:{port}/api/v1/{path}"))
            .await
            .ok()?;
        answer.json::<serde_json::Value>().await.ok()
    };
    let count = Service::ALL.len().to_string();
    fixture::run(async {
        eventually("all services are scraped", FINISHES_WITHIN, async || {
            let answer = get("query?query=count(tercet_build_info)").await?;
            (answer["data"]["result"][0]["value"][1] == count).then_some(())
        })
        .await;
        assert!(
            get("rules")
                .await
                .unwrap()
                .to_string()
                .contains("SagasStuck")
        );
    });
}
