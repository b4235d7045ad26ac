//! The listings' text, and the check that a test fails without each `// Rule` in it.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::{env, process::Command};

use tercet_payment_model::API_VERSION;
use tercet_testbed::print_line;

use crate::mutations::{BY_TEST, Mutation};
use crate::process::{NO_ANSWER, PROGRAM_VARIABLE, build_folder};

const DEPENDENCIES: &str = "anyhow rdkafka reqwest serde serde_json sqlx tokio uuid";

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// Each file's name and text.
fn sources() -> impl Iterator<Item = (PathBuf, String)> {
    let files = fs::read_dir(root().join("labs/listings")).unwrap();
    files
        .map(Result::unwrap)
        .filter(|it| it.path().extension() == Some("rs".as_ref()))
        .map(|it| {
            (
                it.file_name().into(),
                fs::read_to_string(it.path()).unwrap(),
            )
        })
}

fn all_text() -> String {
    sources().map(|(_, text)| text).collect()
}

pub(crate) fn names_between(start: &str, end: char) -> BTreeSet<String> {
    let name = |rest: &str| rest.split_once(end).unwrap().0.to_owned();
    all_text().split(start).skip(1).map(name).collect()
}

/// With the full name of its test.
fn mutations() -> impl Iterator<Item = (String, Mutation)> {
    let groups = BY_TEST.iter();
    groups.flat_map(|(test, all)| all.iter().map(move |it| (format!("listings::{test}"), *it)))
}

/// The output of this test program, with the mutant as the program under test.
fn run_tests(arguments: &[&str]) -> String {
    let mut tests = Command::new(env::current_exe().unwrap());
    // A relative path, which needs no quotes.
    tests.current_dir(build_folder().with_file_name("debug"));
    tests.env(PROGRAM_VARIABLE, "./listings-mutant");
    String::from_utf8(tests.args(arguments).output().unwrap().stdout).unwrap()
}

#[test]
fn listings_ask_for_the_same_stripe_version_as_the_service() {
    let header = format!(r#".header("Stripe-Version", "{API_VERSION}")"#);
    assert!(sources().any(|(_, text)| text.contains(&header)));
}

#[test]
fn every_rule_has_a_mutation_and_a_test() {
    let (text, tests) = (all_text(), run_tests(&["--list"]));
    let mut rules = BTreeSet::new();
    for (test, (rule, before, _)) in mutations() {
        assert_eq!(text.matches(before).count(), 1, "{rule}: {before}");
        assert!(tests.contains(&format!("{test}: test")), "no test {test}");
        rules.insert(rule.to_owned());
    }
    assert_eq!(rules, names_between("// Rule ", ':'));
}

#[test]
fn code_needs_nothing_of_tercet() {
    for line in all_text().lines() {
        assert!(
            !line.contains("tercet_") && !line.contains("crate::"),
            "{line}"
        );
    }
}

/// With the workspace's versions, features and profiles, so that its built dependencies are used.
fn write_manifest(package: &Path) {
    let workspace = fs::read_to_string(root().join("Cargo.toml")).unwrap();
    let line_of = |name| {
        workspace
            .lines()
            .find(|it| it.starts_with(&format!("{name} = ")))
    };
    let lines: Vec<_> = DEPENDENCIES.split(' ').filter_map(line_of).collect();
    let manifest = format!(
        "[package]\nname = 'listings-mutant'\nedition = '2024'\n[workspace]\n[dependencies]\n{}\n\
         tercet-test-features = {{ path = {}, features = ['tests', 'service'] }}\n{}",
        lines.join("\n"),
        serde_json::json!(root().join("e2e/test-features")),
        &workspace[workspace.find("\n[profile").unwrap()..],
    );
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    fs::copy(root().join("Cargo.lock"), package.join("Cargo.lock")).unwrap();
}

fn build(package: &Path, change: impl Fn(String) -> String) {
    for (name, text) in sources() {
        fs::write(package.join("src").join(name), change(text)).unwrap();
    }
    let mut cargo = Command::new("cargo");
    cargo.current_dir(root());
    cargo.args(["build", "--quiet", "--offline", "--manifest-path"]);
    cargo.arg(package.join("Cargo.toml"));
    cargo.arg("--target-dir").arg(package.parent().unwrap());
    let built = cargo.output().unwrap();
    let errors = String::from_utf8_lossy(&built.stderr);
    assert!(built.status.success(), "{errors}");
}

#[test]
#[ignore = "takes minutes: make listings RULES=all"]
fn each_rule_is_needed() {
    let only = env::var("TERCET_LISTINGS_RULES").unwrap_or("all".to_owned());
    let chosen = || mutations().filter(|(_, (rule, ..))| only == "all" || only == *rule);
    let rules = names_between("// Rule ", ':');
    assert!(
        chosen().count() > 0,
        "RULES is {only}: use all, or one of {rules:?}"
    );
    let package = build_folder().with_file_name("listings");
    fs::create_dir_all(package.join("src")).unwrap();
    let lock = File::create(package.join("lock")).unwrap();
    lock.lock().unwrap();
    write_manifest(&package);

    build(&package, |text| text);
    for test in chosen().map(|(test, _)| test).collect::<BTreeSet<_>>() {
        let output = run_tests(&["--exact", &test]);
        assert!(output.contains(" 1 passed;"), "with all rules: {output}");
    }
    let mut missed = Vec::new();
    for (test, (rule, before, after)) in chosen() {
        build(&package, |it| {
            it.replace(before, &after.replace('@', before))
        });
        let output = run_tests(&["--exact", &test]);
        let place = output.lines().find_map(|it| it.split_once("panicked at "));
        let place = place.unwrap_or_default().1.trim_end_matches(':');
        // A failure of the servers shows nothing about the rule.
        if place.starts_with("labs/") && !output.contains(NO_ANSWER) {
            print_line(&format!("without {rule}: {test} fails at {place}"));
        } else {
            print_line(&format!("without {rule}: NOT DETECTED\n{output}"));
            missed.push((rule, before));
        }
    }
    assert!(missed.is_empty(), "not detected: {missed:?}");
}
