//! The deployment files have each service of the list, with its default ports.

use std::{fs, process::Command};

use serde_yaml_ng::Value;
use tercet_client::service::Service;

use crate::layers::root;

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap()
}

fn containers(path: &str) -> Value {
    let mut file: Value = serde_yaml_ng::from_str(&read(path)).unwrap();
    // An anchor that merges another one needs a second pass.
    file.apply_merge().unwrap();
    file.apply_merge().unwrap();
    file["services"].clone()
}

/// A default address as another container writes it.
fn inside(address: &str, service: Service) -> String {
    address.replace("127.0.0.1", service.facts().program)
}

#[track_caller]
fn assert_variable(containers: &Value, container: &str, variable: &str, expected: &str) {
    let value = containers[container]["environment"][variable].as_str();
    assert_eq!(value, Some(expected), "{variable} of {container}");
}

/// The order service and the tools call `service` at `url`.
#[track_caller]
fn assert_callers(containers: &Value, service: Service, url: &str) {
    let facts = service.facts();
    for tool in ["console", "tercet"] {
        assert_variable(containers, tool, facts.client_url_variable, url);
    }
    if service.is_participant() {
        let order = Service::Order.facts().program;
        assert_variable(containers, order, facts.participant_url_variable, url);
    }
}

#[test]
#[ignore = "needs the system in Docker: make compose-e2e"]
fn database_without_its_role_is_not_healthy() {
    let check = &containers("docker-compose.yml")["order-db"]["healthcheck"]["test"][1];
    let check = check.as_str().unwrap().replace("$$", "$");
    for (database, is_healthy) in [("POSTGRES_DB=order", true), ("POSTGRES_DB=postgres", false)] {
        let output = Command::new("docker")
            .args(["compose", "exec", "-T", "-e", database, "order-db"])
            .args(["sh", "-c", &check])
            .current_dir(root())
            .output()
            .unwrap();
        assert_eq!(output.status.success(), is_healthy, "{output:?}");
    }
}

#[test]
fn compose_runs_each_service_with_its_database() {
    let containers = containers("docker-compose.yml");
    for service in Service::ALL {
        let (facts, database) = (service.facts(), format!("{service}-db"));
        let check = |container, name, expected: &str| {
            assert_variable(&containers, container, &service.variable(name), expected);
        };
        let local = format!("127.0.0.1:{}", facts.database_port);
        for (name, url) in [
            ("DATABASE_URL", facts.database_url),
            ("MIGRATE_URL", facts.owner_database_url),
        ] {
            check(facts.program, name, &url.replace(&local, &database));
        }
        for (name, address) in [
            ("GRPC_ADDR", facts.grpc_addr),
            ("ADMIN_ADDR", facts.admin_addr),
        ] {
            check(
                facts.program,
                name,
                &address.replace("127.0.0.1", "0.0.0.0"),
            );
        }
        assert_eq!(containers[facts.program]["command"][0], facts.program);
        assert_variable(&containers, &database, "POSTGRES_DB", facts.name);
        let published = containers[&database]["ports"][0].as_str().unwrap();
        assert!(
            published.ends_with(&format!("-{}}}:5432", facts.database_port)),
            "{published}"
        );

        assert_callers(&containers, service, &inside(facts.url, service));
        check(
            "tercet",
            "DATABASE_URL",
            &facts.database_url.replace(&local, &database),
        );
        check("tercet", "ADMIN_ADDR", &inside(facts.admin_addr, service));
    }
}

#[test]
fn compose_with_tls_encrypts_each_service_and_database() {
    let containers = containers("docker-compose.tls.yml");
    for service in Service::ALL {
        let facts = service.facts();
        assert_variable(
            &containers,
            facts.program,
            "GRPC_TLS_CERT_FILE",
            "/tls/tls.crt",
        );
        let entrypoint = containers[format!("{service}-db")]["entrypoint"][2].as_str();
        assert!(
            entrypoint.is_some_and(|it| it.contains("ssl=on")),
            "{service}-db"
        );
        let url = inside(facts.url, service).replace("http:", "https:");
        assert_callers(&containers, service, &url);
    }
}

/// The Dockerfile builds the package `tercet-NAME` of each `services/NAME/src/main.rs`.
#[test]
fn image_has_the_program_of_each_service() {
    for service in Service::ALL {
        assert!(
            root()
                .join(format!("services/{service}/src/main.rs"))
                .is_file(),
            "{service}"
        );
        let manifest = read(&format!("services/{service}/Cargo.toml"));
        for name in [&format!("tercet-{service}"), service.facts().program] {
            assert!(manifest.contains(&format!("name = \"{name}\"")), "{name}");
        }
    }
}

/// The tools take these defaults from the list, and the service from its own settings.
#[test]
fn each_service_has_the_default_addresses_of_the_list() {
    for service in Service::ALL {
        let (facts, path) = (
            service.facts(),
            format!("services/{service}/src/settings.rs"),
        );
        let settings = read(&path);
        for (name, value) in [
            ("prefix", facts.prefix),
            ("grpc_addr", facts.grpc_addr),
            ("admin_addr", facts.admin_addr),
            ("database_url", facts.database_url),
            ("migrate_url", facts.owner_database_url),
        ] {
            let default = format!("{name}: \"{value}\",");
            assert!(settings.contains(&default), "{path} lacks {default}");
        }
    }
}

#[test]
fn each_service_has_its_database_roles() {
    let roles = read("migrations/roles.sql");
    for service in Service::ALL {
        assert!(
            roles.contains(&format!("'{service}'")),
            "migrations/roles.sql lacks {service}"
        );
    }
}

#[test]
fn each_service_is_scraped_and_alerted_on() {
    let config = read("observability/prometheus/prometheus.yml");
    let alerts = read("deploy/helm/tercet/files/alerts.yml");
    for service in Service::ALL {
        let target = inside(service.facts().admin_addr, service);
        assert!(config.contains(&target), "prometheus.yml lacks {target}");
        let absent = format!("absent(up{{job=\"{}\"}})", service.facts().program);
        assert!(alerts.contains(&absent), "ServiceDown lacks {absent}");
    }
}

#[test]
fn testbed_uses_the_same_images_as_compose() {
    let compose = read("docker-compose.yml") + &read("deploy/compose/Dockerfile");
    for (name, file, before_tag) in [
        ("postgres:", "local/docker.rs", "\"postgres:"),
        ("jaegertracing/jaeger:", "local/jaeger.rs", "/jaeger:"),
        ("apache/kafka:", "local/docker.rs", "\"apache/kafka:"),
    ] {
        let source = read(&format!("libs/testbed/src/{file}"));
        let (_, rest) = source.split_once(before_tag).expect(file);
        let image = format!("{name}{}", rest.split_once('"').unwrap().0);
        let is_used = compose.split_whitespace().any(|word| word == image);
        assert!(is_used, "{file} has {image}, and Compose does not");
    }
}
