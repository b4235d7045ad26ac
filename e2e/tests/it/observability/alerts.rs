//! The alert rules, their promtool tests and their runbooks.

use std::{collections::BTreeSet, fs, process::Command};

use serde_json::Value;

use super::{prometheus, read};
use crate::{
    fixture::{print_line, program},
    layers::root,
};

fn yaml(file: &str) -> Value {
    serde_yaml_ng::from_str(&read(file)).unwrap()
}

pub(super) fn rules() -> Vec<Value> {
    let file = yaml("deploy/helm/tercet/files/alerts.yml");
    let groups = file["groups"].as_array().unwrap().iter();
    groups
        .flat_map(|group| group["rules"].as_array().unwrap().clone())
        .collect()
}

#[test]
#[ignore = "needs prometheus: make test-all"]
fn promtool_accepts_the_configuration_and_passes_the_rule_tests() {
    for line in [
        "check config --lint-fatal prometheus.yml",
        "test rules alerts.test.yml",
    ] {
        let output = Command::new(prometheus::tool("promtool"))
            .args(line.split(' '))
            .current_dir(root().join("observability/prometheus"))
            .output()
            .unwrap();
        print_line(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim());
        assert!(output.status.success(), "promtool {line}");
    }
}

#[test]
fn alerts_rule_tests_and_runbooks_are_the_same_set() {
    let names = |items: &[Value], key: &str| -> BTreeSet<String> {
        items
            .iter()
            .map(|it| it[key].as_str().unwrap().to_owned())
            .collect()
    };
    let alerts = names(&rules(), "alert");
    assert_eq!(
        alerts,
        names(
            yaml("observability/prometheus/alerts.test.yml")["tests"]
                .as_array()
                .unwrap(),
            "name"
        )
    );
    let pages = fs::read_dir(root().join("docs/runbooks")).unwrap();
    let pages = pages.map(|it| {
        it.unwrap()
            .path()
            .file_stem()
            .unwrap()
            .to_string_lossy()
            .into_owned()
    });
    assert_eq!(alerts, pages.filter(|name| name != "README").collect());
}

#[test]
fn every_alert_links_a_runbook_whose_commands_exist() {
    for rule in rules() {
        let text = |pointer| {
            rule.pointer(pointer)
                .and_then(Value::as_str)
                .expect(pointer)
        };
        let (name, severity) = (text("/alert"), text("/labels/severity"));
        assert!(matches!(severity, "page" | "ticket"), "{name}");
        let entry = format!(
            "({name}.md) | {severity} | {}",
            text("/annotations/summary")
        );
        assert!(read("docs/runbooks/README.md").contains(&entry), "{entry}");
        for rest in text("/annotations/description").split("$labels.").skip(1) {
            assert!(
                text("/expr").contains(rest.split(' ').next().unwrap()),
                "{name}: {rest}"
            );
        }
        let path = format!("docs/runbooks/{name}.md");
        assert_eq!(text("/annotations/runbook_url"), path);
        let page = read(&path);
        let headings = page.lines().filter_map(|line| line.strip_prefix("## "));
        assert!(headings.eq(["Symptom", "Cause", "Action"]), "{path}");
        for line in page
            .split('`')
            .filter_map(|code| code.strip_prefix("tercet "))
        {
            let line = line.replace(" ID", " 1");
            let id = uuid::Uuid::nil().to_string();
            let is_placeholder = |word: &str| word.chars().all(|it| it.is_ascii_uppercase());
            let words = line
                .split(' ')
                .map(|word| if is_placeholder(word) { &id } else { word });
            let help = Command::new(program("tercet"))
                .args(words)
                .arg("--help")
                .output()
                .unwrap();
            assert!(help.status.success(), "{path}: {help:?}");
        }
    }
}
