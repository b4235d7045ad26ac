//! Checks the entries against the sources, without compiling them.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use super::{ALL, IN_INTERLEAVINGS, for_interleavings};
use crate::bug::{Bug, Test};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn all() -> impl Iterator<Item = &'static Bug> {
    ALL.iter().copied().flatten()
}

/// If this fails, the code of a bug was changed: update `file`, `before` and `after` of its entry.
#[test]
fn code_of_every_bug_exists_once() {
    let mut names = BTreeSet::new();
    for bug in all() {
        let source = fs::read_to_string(root().join(bug.file)).expect(bug.file);
        assert_ne!(bug.insert_into(&source).unwrap(), source, "{}", bug.name);
        assert!(
            names.insert(bug.name),
            "two bugs have this name: {}",
            bug.name
        );
    }
}

/// If this fails, a test was renamed or moved: update `test` of the bug's entry.
#[test]
fn test_of_every_bug_exists() {
    let missing: Vec<String> = all()
        .filter(|bug| !test_exists(&root().join(bug.folder()), bug.test))
        .map(|bug| format!("{}: {:?}", bug.folder(), bug.test))
        .collect();
    assert!(missing.is_empty(), "no such tests: {missing:#?}");
}

#[test]
fn every_bug_for_the_interleavings_exists() {
    assert_eq!(for_interleavings().len(), IN_INTERLEAVINGS.len());
}

/// Whether a module's file contains the test. A module `tests` may be inside its parent's file.
fn test_exists(package: &Path, test: Test) -> bool {
    let (sources, path) = match test {
        // The order service mounts its folders below this module.
        Test::Unit(path) => (package.join("src"), path),
        Test::It(path) => (package.join("tests/it"), path),
        Test::Interleavings => {
            let source = fs::read_to_string(package.join("tests/it/main.rs"));
            return source.is_ok_and(|source| contains_test(&source, test.name()));
        }
    };
    let Some((module, function)) = path.rsplit_once("::") else {
        return false;
    };
    let parent = module.strip_suffix("::tests");
    [Some(module), parent]
        .into_iter()
        .flatten()
        .map(|module| sources.join(module.replace("::", "/")))
        .flat_map(|path| [path.with_extension("rs"), path.join("mod.rs")])
        .filter_map(|file| fs::read_to_string(file).ok())
        .any(|source| contains_test(&source, function))
}

/// Whether `source` has a function of this name with a `#[test]` or `#[tokio::test]` attribute.
fn contains_test(source: &str, function: &str) -> bool {
    let signature = format!("fn {function}(");
    let is_test = |item: &str| item.contains("#[test]") || item.contains("#[tokio::test");
    source
        .split("\n\n")
        .any(|item| item.contains(&signature) && is_test(item))
}
