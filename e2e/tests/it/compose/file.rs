//! The properties of docker-compose.yml that users rely on.

use std::{collections::BTreeSet, fs};

use serde_yaml_ng::Value;
use tercet_client::service::Service;

use crate::{
    fixture::{self, Fixture},
    layers::root,
};

/// Its services, with anchors merged.
pub(super) fn services() -> Vec<(String, Value)> {
    let mut file: Value = serde_yaml_ng::from_str(&text()).unwrap();
    // An anchor that merges another one needs a second pass.
    file.apply_merge().unwrap();
    file.apply_merge().unwrap();
    let services = file["services"].as_mapping().unwrap();
    services
        .iter()
        .map(|(name, service)| (name.as_str().unwrap().to_owned(), service.clone()))
        .collect()
}

/// The stage of a Dockerfile that builds the service's image, from the name of its base image on.
pub(super) fn stage_of(service: &Value) -> String {
    let build = |key: &str| service["build"][key].as_str().unwrap();
    let file = fs::read_to_string(root().join(build("dockerfile"))).unwrap();
    let name = format!(" AS {}\n", build("target"));
    let stage = file.split("\nFROM ").find(|stage| stage.contains(&name));
    stage.expect(&name).to_owned()
}

fn text() -> String {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docker-compose.yml");
    fs::read_to_string(path).unwrap()
}

/// `docker compose up --wait` fails for a container that exits, also with code 0, unless a running
/// service waits for it to complete.
#[test]
fn every_one_shot_service_is_awaited() {
    let services = services();
    let waited_for: BTreeSet<&str> = services
        .iter()
        .filter_map(|(_, service)| service["depends_on"].as_mapping())
        .flatten()
        .filter(|(_, how)| how["condition"] == "service_completed_successfully")
        .filter_map(|(name, _)| name.as_str())
        .collect();
    let ending: BTreeSet<&str> = services
        .iter()
        .filter(|(_, service)| service["restart"] == "no" && service["profiles"].is_null())
        .map(|(name, _)| name.as_str())
        .collect();
    assert_eq!(ending, BTreeSet::from(["topics"]));
    assert_eq!(ending, waited_for);
}

/// A service exits if one of its tasks fails, and relies on being restarted.
#[test]
fn every_long_running_service_restarts() {
    let services = services();
    let stays = services
        .iter()
        .filter(|(_, service)| service["restart"] != "no");
    let mut count = 0;
    for (name, service) in stays {
        assert_eq!(service["restart"], "unless-stopped", "{name}");
        count += 1;
    }
    assert_eq!(count, services.len() - 2, "but for `topics` and `tercet`");
}

#[test]
fn every_port_is_on_loopback_and_configurable() {
    let mut variables = BTreeSet::new();
    let mut ports = BTreeSet::new();
    for (name, service) in services() {
        for port in service["ports"].as_sequence().into_iter().flatten() {
            let port = port.as_str().unwrap();
            let inner = port.strip_prefix("127.0.0.1:${").and_then(|rest| {
                let (outer, _inner) = rest.split_once("}:")?;
                outer.split_once(":-")
            });
            let (variable, outer) = inner.unwrap_or_else(|| panic!("{name}: {port}"));
            assert!(variable.ends_with("_PORT"), "{name}: {port}");
            assert!(variables.insert(variable.to_owned()), "{name}: {port}");
            assert!(
                ports.insert(outer.parse::<u16>().unwrap()),
                "{name}: {port}"
            );
        }
    }
    // Each service has gRPC, its admin port and its database.
    assert_eq!(ports.len(), 8 + 3 * Service::ALL.len());
}

#[test]
fn no_variable_is_required() {
    let text = text();
    let variables: Vec<&str> = text.split("${").skip(1).collect();
    assert!(!variables.is_empty());
    for variable in variables {
        let (variable, _) = variable.split_once('}').unwrap();
        let default = variable.split_once(":-").map(|(_, default)| default);
        assert!(default.is_some_and(|it| !it.is_empty()), "{variable}");
    }
}

/// After the demo's `source` line, the shell has the variables of another system.
#[test]
fn no_variable_of_the_demo_is_taken_from_the_shell() {
    fixture::run(async {
        let fixture = Fixture::start("compose-shell", |options| options).await;
        let exported = [fixture.stack.endpoints(), fixture.service_urls()].concat();
        assert!(exported.iter().any(|(name, _)| name == "TOPIC_PREFIX"));
        for file in ["", ".tls", ".debezium"].map(|overlay| format!("docker-compose{overlay}.yml"))
        {
            let text = fs::read_to_string(root().join(&file)).unwrap();
            for (name, _) in &exported {
                let is_read =
                    text.contains(&format!("${{{name}")) || text.contains(&format!("${name}"));
                assert!(!is_read, "{file} reads {name}");
            }
        }
        fixture.close().await;
    });
}

#[test]
fn every_program_on_all_addresses_has_the_choice() {
    for (name, service) in services() {
        let variables = &service["environment"];
        let mut values = variables
            .as_mapping()
            .into_iter()
            .flat_map(|mapping| mapping.values().filter_map(Value::as_str));
        let listens = values.any(|value| value.starts_with("0.0.0.0:"));
        let choice = variables["AUTH_INSECURE"].as_str();
        assert_eq!(choice, listens.then_some("unauthenticated"), "{name}");
    }
}

#[test]
fn images_are_pinned_and_containers_are_limited() {
    for (name, service) in services() {
        let stage = service["image"].is_null().then(|| stage_of(&service));
        let image = match &stage {
            Some(stage) => stage.split(' ').next().unwrap(),
            None => service["image"].as_str().unwrap(),
        };
        let tag = image
            .split_once(':')
            .map(|(_, tag)| tag.trim_start_matches('v'));
        let is_pinned = tag.is_some_and(|tag| tag.starts_with(|c: char| c.is_ascii_digit()));
        // No registry is searched for our own images.
        let is_ours = image.starts_with("tercet") && service["pull_policy"] == "never";
        assert!(is_pinned != is_ours, "{name}: {image}");
        assert!(service["mem_limit"].is_string(), "{name}: memory");
        assert!(
            service["logging"]["options"]["max-size"].is_string(),
            "{name}: logs"
        );
    }
}

/// A Dockerfile's default applies to `docker build`, and so to the chart's image and to releases.
#[test]
fn only_compose_builds_without_optimisation_and_says_so_in_the_tag() {
    let read = |name| fs::read_to_string(root().join(name)).unwrap();
    assert!(read("Dockerfile").contains("\nARG PROFILE=release\n"));
    // The programs' warning and their version are compiled in by this variable.
    assert!(read("Dockerfile").contains(" TERCET_UNOPTIMISED="));
    for reader in [
        "libs/internal/telemetry/src/init/resource.rs",
        "tools/client/src/settings.rs",
    ] {
        assert!(
            read(reader).contains(r#"option_env!("TERCET_UNOPTIMISED")"#),
            "{reader}"
        );
    }
    let profile = "${TERCET_PROFILE:-dev}";
    for (name, service) in services() {
        if service["pull_policy"] == "never" {
            let image = service["image"].as_str().unwrap();
            assert!(image.ends_with(&format!(":{profile}")), "{name}");
            let build = &service["build"];
            assert!(
                build.is_null() || build["args"]["PROFILE"] == profile,
                "{name}"
            );
        }
    }
    assert!(read("docker-compose.debezium.yml").contains(&format!("image: tercet:{profile}\n")));
}

/// A container's user may be unable to read it: its mode depends on the umask of the clone.
#[test]
fn no_file_of_the_clone_is_mounted() {
    for (name, service) in services() {
        assert!(service["configs"].is_null(), "{name}");
        for volume in service["volumes"].as_sequence().into_iter().flatten() {
            assert!(!volume.as_str().unwrap().starts_with('.'), "{name}");
        }
    }
}

/// In its container, `localhost` is not where the browser finds Jaeger.
#[test]
fn trace_finds_jaeger_at_the_address_that_its_container_has() {
    let (_, cli) = services()
        .into_iter()
        .find(|(name, _)| name == "tercet")
        .unwrap();
    let variable = "TERCET_JAEGER_CHECK_URL";
    assert_eq!(cli["environment"][variable], "http://jaeger:16686");
    fixture::run(async {
        let fixture = Fixture::start("trace-link", |options| options).await;
        fixture.api.offer("E2E-LINK", 1).await;
        let order = fixture.api.place("pm_card_visa", &[("E2E-LINK", 1)]).await;
        let jaeger = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let open = format!("http://{}", jaeger.local_addr().unwrap());
        let closed = format!("http://127.0.0.1:{}", tercet_testbed::local::free_port());
        for (checked, is_missed) in [(&open, false), (&closed, true)] {
            let variables = [("TERCET_JAEGER_URL", &*closed), (variable, checked)];
            let (_, output) = fixture
                .tercet(&format!("trace {}", order.order_id), &variables)
                .await;
            assert!(output.contains("/trace/"), "{output}");
            assert_eq!(output.contains("no Jaeger answers"), is_missed, "{output}");
        }
        fixture.api.ended(&order.order_id).await;
        fixture.close().await;
    });
}
