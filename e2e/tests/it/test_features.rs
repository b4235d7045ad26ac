//! After `make test`, `cargo test -p NAME` builds no third-party crate if that package has `e2e/test-features`.

use std::{collections::BTreeSet, process::Command};

use tercet_order_model::Service;

use crate::layers::root;

/// A crate that is also built for macros and build scripts has two sets of features. The first query leaves those out.
const EDGES: [&str; 2] = ["normal,dev,no-proc-macro", "normal,dev,build"];
/// Both builds of tempfile have the same features, so `cargo tree` shows these dependencies for only one of them.
const OF_TEMPFILE: [&str; 3] = ["getrandom", "once_cell", "rustix"];

/// The lines of `cargo tree`: a crate's name, its version and its features.
pub(crate) fn crates(arguments: &str) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args([
            "tree",
            "--locked",
            "--color=never",
            "--prefix=none",
            "--format={p} {f}",
        ])
        .args(arguments.split(' '))
        .current_dir(root())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let lines = String::from_utf8(output.stdout).unwrap();
    lines.lines().map(|it| it.replace(" (*)", "")).collect()
}

fn name_of(line: &str) -> &str {
    line.split(' ').next().unwrap()
}

#[test]
fn one_package_has_the_features_of_the_workspace() {
    let users = crates("--workspace --invert tercet-test-features --depth 1");
    let mut packages: BTreeSet<_> = users.iter().map(|it| name_of(it).to_owned()).collect();
    packages.remove("tercet-test-features");
    packages.extend(Service::ALL.map(|it| format!("tercet-{}", it.facts().name)));
    for edges in EDGES {
        let all = crates(&format!("--workspace --edges {edges}"));
        for package in &packages {
            let own = crates(&format!("--package {package} --edges {edges}"));
            let is_exempt = |line: &str| {
                let is_hidden = edges.ends_with("build") && OF_TEMPFILE.contains(&name_of(line));
                line.starts_with("tercet-") || is_hidden
            };
            if let Some(line) = own.difference(&all).find(|line| !is_exempt(line)) {
                let wanted: Vec<_> = all
                    .iter()
                    .filter(|it| name_of(it) == name_of(line))
                    .collect();
                panic!(
                    "{package} has {line:?}, and the workspace {wanted:?}: add the difference to e2e/test-features/Cargo.toml"
                );
            }
        }
    }
}

#[test]
fn users_and_programs_do_not_get_the_features_of_the_tests() {
    let users = crates("--workspace --invert tercet-test-features --edges normal,build");
    assert_eq!(users.len(), 1, "{users:?}");
    let with = crates("--workspace --edges normal,build");
    let without = crates("--workspace --edges normal,build --exclude tercet-test-features");
    let changed: Vec<_> = without.difference(&with).collect();
    assert!(
        changed.is_empty(),
        "e2e/test-features changes {changed:?}: use its feature `tests`"
    );
}
