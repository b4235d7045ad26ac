//! Which layer may use which: the rule that keeps an order's path through the code in one
//! direction.
//!
//! It reads sources and manifests, not types: a path that begins with `crate::` names the module it
//! uses, and a dependency's name before `::` is a use of that dependency.

mod schemas;
mod subjects;
mod tools;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use tercet_order_model::Service;

use crate::test_features::crates;

fn services() -> impl Iterator<Item = &'static str> {
    Service::ALL.into_iter().map(|it| it.facts().name)
}

/// The dependencies of domain code: no IO, no clock, no transport. JSON values are part of a saga's
/// failure. A service's domain also takes its states from its model crate.
const PURE: [&str; 8] = [
    "serde",
    "serde_json",
    "tercet_money",
    "tercet_saga",
    "tercet_typed_id",
    "thiserror",
    "time",
    "uuid",
];

/// A service's modules. Each may use only those before it, so there are no cycles. Modules that are not
/// listed are the composition root (`main`, `lib`, `run`, `settings`, `startup`) and `inbox`, and may use all.
const LAYERS: [&str; 8] = [
    "domain", "error", "outbox", "gateway", "store", "saga", "app", "grpc",
];

/// The two amounts are equal here, so no other test would notice the wrong one. In a fork they may differ.
#[test]
fn code_that_moves_or_checks_money_does_not_read_the_price() {
    let mut search = std::process::Command::new("grep");
    search.current_dir(root()).args([
        "-rnF",
        "--exclude=tests.rs",
        ".total_minor",
        "services/order/src/saga",
        "services/order/src/domain/after_sale/shares.rs",
        "tools/inspect/src/audit/invariants",
        "tools/inspect/src/ending",
        "tools/recover/src",
    ]);
    let output = search.output().unwrap();
    assert!(output.stderr.is_empty(), "{output:?}");
    for line in String::from_utf8(output.stdout).unwrap().lines() {
        assert!(line.contains("card_minor("), "use card_minor: {line}");
    }
}

#[test]
fn layers_use_only_allowed_layers() {
    let mut wrong = Vec::new();
    for file in services().flat_map(sources_of) {
        let Some(position) = LAYERS.iter().position(|layer| file.is_in(layer)) else {
            continue;
        };
        let allowed = &LAYERS[..=position];
        let layer = LAYERS[position];
        for used in file.modules_used() {
            if !allowed.contains(&used.as_str()) {
                wrong.push(format!("{}: {layer} must not use {used}", file.shown()));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn domain_and_saga_definitions_are_pure() {
    let mut wrong = Vec::new();
    for service in services().chain(["order/model"]) {
        let dependencies = dependencies(&root().join("services").join(service));
        assert!(dependencies.contains(&"sqlx".to_owned()), "{service}");
        let model = format!("tercet_{service}_model");
        for file in sources_of(service) {
            if !file.is_in("domain") && !file.is_definition() {
                continue;
            }
            let impure =
                |it: &&String| !PURE.contains(&it.as_str()) && **it != model && file.uses(it);
            for dependency in dependencies.iter().filter(impure) {
                wrong.push(format!("{}: uses {dependency}", file.shown()));
            }
            for io in ["std::env", "std::fs", "std::net", "now_utc(", "SystemTime"] {
                if file.text.contains(io) {
                    wrong.push(format!("{}: uses {io}", file.shown()));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn only_store_app_and_saga_run_sql() {
    let mut wrong = Vec::new();
    for file in services().flat_map(sources_of) {
        let may = ["store", "app", "saga", "startup.rs", "lib.rs"];
        if !may.iter().any(|it| file.is_in(it)) && file.text.contains("sqlx::query") {
            wrong.push(file.shown());
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn libraries_do_not_depend_on_services() {
    let packages = ["services", "services/shared", "tools"].map(|it| folders_in(&root().join(it)));
    let packages = packages.concat().into_iter().filter(|it| is_package(it));
    let mut outside: Vec<String> = packages.map(|it| package_name(&it)).collect();
    outside.push("tercet_contracts".to_owned());
    outside.extend(services().map(|it| format!("tercet_{it}_model")));
    let strangers = |name: &String| outside.contains(name);
    for library in libraries_and_helpers() {
        let known: Vec<_> = dependencies(&library)
            .into_iter()
            .filter(strangers)
            .collect();
        assert!(
            known.is_empty(),
            "{} depends on {known:?}",
            library.display()
        );
    }
}

#[test]
fn no_service_depends_on_another() {
    for service in services() {
        let dependencies = dependencies(&root().join("services").join(service));
        for other in services() {
            let other = format!("tercet_{other}");
            assert!(
                !dependencies.contains(&other),
                "{service} depends on {other}"
            );
            let model = format!("{other}_model");
            let is_own = other == format!("tercet_{service}");
            assert_eq!(dependencies.contains(&model), is_own, "{service}: {model}");
        }
    }
}

#[test]
fn no_service_builds_the_sdk_and_no_participant_the_engine() {
    for service in services() {
        let built = crates(&format!(
            "--package tercet-{service} --edges normal,build,dev"
        ));
        let has = |name: &str| built.iter().any(|line| line.starts_with(name));
        assert!(!has("tercet-sdk"), "{service}");
        assert_eq!(has("tercet-saga"), service == "order", "{service}");
    }
}

#[test]
fn violations_are_detected() {
    let file = Source {
        service: "order".into(),
        path: "domain/money.rs".into(),
        text: without_comments_and_tests(
            "#[cfg(test)]\nmod fixture;\nuse crate::{\n    app::{App, Error},\n    store,\n};\n// crate::grpc\n\
             fn f() { crate::outbox::events(); my_sqlx::no(); sqlx::query(); }\n\
             #[cfg(test)]\nmod tests { use tokio::test; }",
        ),
    };
    let used: Vec<_> = file.modules_used().into_iter().collect();
    assert_eq!(used, ["app", "outbox", "store"]);
    assert!(file.uses("sqlx") && !file.uses("tokio") && !file.uses("query"));
}

struct Source {
    service: String,
    /// Path below `src`.
    path: PathBuf,
    text: String,
}

impl Source {
    fn is_in(&self, layer: &str) -> bool {
        self.path.starts_with(layer) || self.path == Path::new(&format!("{layer}.rs"))
    }

    fn is_definition(&self) -> bool {
        let definitions = [
            "saga/place",
            "saga/cancel",
            "saga/after_sale/returns",
            "saga/data",
        ];
        match self.service.as_str() {
            "order/model" => self.is_in("saga"),
            "order" => definitions.iter().any(|file| self.is_in(file)),
            _ => false,
        }
    }

    fn shown(&self) -> String {
        format!("services/{}/src/{}", self.service, self.path.display())
    }

    /// The first names after each `crate::`, also within braces.
    fn modules_used(&self) -> BTreeSet<String> {
        let paths = self.text.split("crate::").skip(1);
        paths
            .flat_map(first_words)
            .filter(|it| !it.is_empty())
            .collect()
    }

    fn uses(&self, dependency: &str) -> bool {
        let path = format!("{dependency}::");
        self.text.match_indices(&path).any(|(at, _)| {
            let before = self.text[..at].chars().next_back();
            !before.is_some_and(|it| it.is_alphanumeric() || it == '_' || it == ':')
        })
    }
}

fn first_words(path: &str) -> Vec<String> {
    let word = |text: &str| {
        let end = |it: char| !it.is_alphanumeric() && it != '_';
        text.trim_start()
            .split(end)
            .next()
            .unwrap_or_default()
            .to_owned()
    };
    let Some(inside) = path.strip_prefix('{') else {
        return vec![word(path)];
    };
    let mut words = vec![word(inside)];
    let mut depth = 1;
    for (at, character) in inside.char_indices() {
        match character {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 1 => words.push(word(&inside[at + 1..])),
            _ => {}
        }
        if depth == 0 {
            break;
        }
    }
    words
}

fn sources_of(service: &str) -> Vec<Source> {
    let src = root().join("services").join(service).join("src");
    let found: Vec<Source> = code_below(&src)
        .into_iter()
        .map(|(file, text)| Source {
            service: service.to_owned(),
            path: file.strip_prefix(&src).unwrap().to_owned(),
            text,
        })
        .collect();
    assert!(found.len() > 5, "no sources in {}", src.display());
    found
}

/// All source files in a folder, without comments and tests. Tests may use whatever they need.
pub(crate) fn code_below(top: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut folders = vec![top.to_owned()];
    while let Some(folder) = folders.pop() {
        let inner = folders_in(&folder).into_iter();
        folders.extend(inner.filter(|it| !it.ends_with("tests")));
        for file in entries(&folder).into_iter().filter(|it| it.is_file()) {
            if file.file_name().is_some_and(|name| name != "tests.rs") {
                // A crate may have binary files.
                let bytes = fs::read(&file).unwrap();
                let text = String::from_utf8_lossy(&bytes);
                found.push((file, without_comments_and_tests(&text)));
            }
        }
    }
    found
}

/// A module of tests comes last in its file, unless it is only declared there.
fn without_comments_and_tests(text: &str) -> String {
    let is_declaration = |rest: &&str| rest.lines().next().is_some_and(|it| it.ends_with(';'));
    let mut parts = text.split("#[cfg(test)]\nmod ");
    let mut code = parts.next().unwrap_or_default().to_owned();
    code.extend(parts.take_while(is_declaration));
    let lines = code.lines().filter(|it| !it.trim_start().starts_with("//"));
    lines.collect::<Vec<_>>().join("\n")
}

/// The names as used in code, including dependencies for tests and builds.
fn dependencies(package: &Path) -> Vec<String> {
    let manifest = fs::read_to_string(package.join("Cargo.toml")).unwrap();
    let mut in_dependencies = false;
    let mut found = Vec::new();
    for line in manifest.lines() {
        if line.starts_with('[') {
            in_dependencies = line.ends_with("dependencies]");
        } else if in_dependencies && let Some(name) = line.split(['.', ' ', '=']).next() {
            found.push(name.replace('-', "_"));
        }
    }
    found.retain(|name| !name.is_empty() && !name.starts_with('#'));
    found
}

fn is_package(folder: &Path) -> bool {
    folder.join("Cargo.toml").exists()
}

/// As it is used in code.
fn package_name(package: &Path) -> String {
    let manifest = fs::read_to_string(package.join("Cargo.toml")).unwrap();
    let name = manifest.lines().find_map(|it| it.strip_prefix("name = "));
    name.unwrap().trim_matches('"').replace('-', "_")
}

/// The folders of the libraries that users install.
pub(crate) fn libraries() -> Vec<PathBuf> {
    let mut folders = folders_in(&root().join("libs"));
    folders.retain(|folder| is_package(folder));
    folders
}

fn libraries_and_helpers() -> Vec<PathBuf> {
    [libraries(), folders_in(&root().join("libs/internal"))].concat()
}

pub(crate) fn folders_in(folder: &Path) -> Vec<PathBuf> {
    entries(folder)
        .into_iter()
        .filter(|it| it.is_dir())
        .collect()
}

pub(crate) fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

/// The root folder of the repository.
pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}
