//! The listings' text, and the check that a test fails without each of their rules.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{env, process::Command};

use tercet_payment_model::API_VERSION;
use tercet_testbed::print_line;

use crate::mutations::{BY_TEST, Mutation};
use crate::process::{NO_ANSWER, PROGRAM_VARIABLE, build_folder};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// The library's files, each with its path below `src`.
fn sources() -> Vec<(PathBuf, String)> {
    let src = root().join("mini/src");
    let (mut paths, mut files) = (vec![src.clone()], Vec::new());
    while let Some(path) = paths.pop() {
        if path.is_file() {
            let text = fs::read_to_string(&path).unwrap();
            files.push((path.strip_prefix(&src).unwrap().into(), text));
        } else if !path.ends_with("bin") {
            paths.extend(fs::read_dir(path).unwrap().map(|it| it.unwrap().path()));
        }
    }
    files
}

/// The text of these files and folders. The empty path stands for all.
fn text_of(paths: &[&str]) -> String {
    let mut files = sources();
    files.retain(|(file, _)| paths.iter().any(|path| file.starts_with(path)));
    files.into_iter().map(|(_, text)| text).collect()
}

pub(crate) fn crash_points(paths: &[&str]) -> BTreeSet<String> {
    let name = |rest: &str| rest.split_once('"').unwrap().0.to_owned();
    text_of(paths)
        .split("crash_point(\"")
        .skip(1)
        .map(name)
        .collect()
}

fn mutations() -> impl Iterator<Item = (&'static str, Mutation)> {
    let groups = BY_TEST.iter();
    groups.flat_map(|(test, all)| all.iter().map(move |it| (*test, *it)))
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
    assert!(text_of(&["payment"]).contains(&header));
}

#[test]
fn every_rule_has_a_mutation_a_test_and_an_explanation() {
    let (text, tests) = (text_of(&[""]), run_tests(&["--list"]));
    let pages = fs::read_dir(root().join("docs/learn")).unwrap();
    let chapters: String = pages
        .map(|it| fs::read_to_string(it.unwrap().path()).unwrap())
        .collect();
    for (test, (rule, before, _)) in mutations() {
        assert_eq!(text.matches(before).count(), 1, "{rule}: {before}");
        assert!(tests.contains(&format!("{test}: test")), "no test {test}");
        assert!(
            chapters.contains(&format!("`{rule}`")),
            "no chapter has {rule}"
        );
    }
}

#[test]
fn package_needs_nothing_outside_its_folder() {
    let is_setting = |line: &&str| !line.starts_with('#') && *line != "[workspace]";
    for line in manifest().lines().filter(is_setting) {
        assert!(
            !line.starts_with("tercet") && !line.contains("workspace") && !line.contains("../"),
            "{line}"
        );
    }
}

/// By the manifest, because in this workspace other crates turn the codecs on too.
#[test]
fn consumer_has_the_codecs_that_any_producer_may_choose() {
    let manifest = manifest();
    let rdkafka = manifest.lines().find(|line| line.starts_with("rdkafka "));
    for codec in [r#""libz""#, r#""zstd""#] {
        assert!(rdkafka.unwrap().contains(codec), "{codec}");
    }
}

#[test]
fn each_public_function_has_a_sentence() {
    for (file, text) in sources() {
        let lines = text.lines().map(str::trim);
        let lines: Vec<_> = lines.filter(|line| !line.starts_with("#[")).collect();
        for [comment, line] in lines.array_windows() {
            let is_sentence = comment.starts_with("///") && comment.ends_with('.');
            let is_function = line.starts_with("pub") && line.contains(" fn ");
            assert!(is_sentence || !is_function, "{}: {line}", file.display());
        }
    }
}

fn manifest() -> String {
    fs::read_to_string(root().join("mini/Cargo.toml")).unwrap()
}

/// The driver is its program. It has the workspace's versions, features and profiles, so that the built
/// dependencies are used.
fn write_package(package: &Path) {
    let workspace = fs::read_to_string(root().join("Cargo.toml")).unwrap();
    let own = manifest().replace("tercet-mini", "listings-mutant");
    let (without_tests, _) = own.split_once("[dev-dependencies]").unwrap();
    let manifest = format!(
        "{}[workspace]\n[dependencies.tercet-test-features]\npath = {}\nfeatures = ['tests', 'service']\n{}",
        without_tests,
        serde_json::json!(root().join("e2e/test-features")),
        &workspace[workspace.find("\n[profile").unwrap()..],
    );
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    for (from, to) in [
        ("Cargo.lock", "Cargo.lock"),
        ("labs/driver.rs", "src/main.rs"),
        ("mini/build.rs", "build.rs"),
        ("mini/shop.proto", "shop.proto"),
    ] {
        fs::copy(root().join(from), package.join(to)).unwrap();
    }
    let _ = fs::remove_file(package.join("migrations"));
    symlink(root().join("mini/migrations"), package.join("migrations")).unwrap();
}

fn build(package: &Path, change: impl Fn(String) -> String) {
    for (name, text) in sources() {
        let file = package.join("src").join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, change(text)).unwrap();
    }
    let mut cargo = Command::new("cargo");
    // Each build differs from the last in one line.
    cargo.current_dir(root()).env("CARGO_INCREMENTAL", "1");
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
    let rules: BTreeSet<_> = mutations().map(|(_, (rule, ..))| rule).collect();
    assert!(
        chosen().count() > 0,
        "RULES is {only}: use all, or one of {rules:?}"
    );
    let package = build_folder().with_file_name("listings");
    fs::create_dir_all(package.join("src")).unwrap();
    let lock = File::create(package.join("lock")).unwrap();
    lock.lock().unwrap();
    write_package(&package);

    build(&package, |text| text);
    for test in chosen().map(|(test, _)| test).collect::<BTreeSet<_>>() {
        let output = run_tests(&["--exact", test]);
        assert!(output.contains(" 1 passed;"), "with all rules: {output}");
    }
    let mut missed = Vec::new();
    for (test, (rule, before, after)) in chosen() {
        build(&package, |it| {
            it.replace(before, &after.replace('@', before))
        });
        let output = run_tests(&["--exact", test]);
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
