//! Which slow tests CI runs, and in which order: those of what was changed, and one in twelve of the others.
//!
//! - `TERCET_SAMPLE`: a commit, whose hash chooses those others. Without it, all slow tests run.
//! - `TERCET_BASE`: the changes are those since this commit. [`default_base`] has the default.
//! - `TERCET_SAMPLE_SECONDS`: no round of tests starts after this time. By default there is no limit.
//! - `TERCET_SAMPLE_WITHOUT`: a part that takes too long to install, so that its tests are left out.
//! - `TERCET_SAMPLE_PARTS`: the parts that this machine can install. If one fails to, its tests fail.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use anyhow::Context as _;

use crate::subjects;

const RATIO: u64 = 12;
/// A clone does not show which commits were pushed together. Those within this time before the last one count.
const SERIES: Duration = Duration::from_hours(6);

/// Why a test is in the sample. The first runs first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Relevance {
    OwnFile,
    /// Its package, or the subject of an end-to-end test.
    Subject,
    Hash,
}

/// The folders of a test program, from the root of the repository.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sources {
    pub(crate) package: PathBuf,
    /// Has its `main.rs` or `lib.rs`.
    pub(crate) modules: PathBuf,
}

#[derive(Debug)]
pub(crate) struct Sample {
    seed: String,
    changed: Vec<PathBuf>,
    pub(crate) budget: Duration,
    pub(crate) without_part: Option<String>,
    pub(crate) installable_parts: Vec<String>,
}

impl Sample {
    pub(crate) fn of_environment() -> anyhow::Result<Option<Self>> {
        let Some(seed) = variable("TERCET_SAMPLE") else {
            return Ok(None);
        };
        let seconds = variable("TERCET_SAMPLE_SECONDS").map(|it| it.parse::<u64>());
        let seconds = (seconds.transpose()).context("TERCET_SAMPLE_SECONDS must be a number")?;
        let base = given_base().or_else(default_base);
        let files = match &base {
            Some(base) => git(&["diff", "--name-only", "--no-renames", "-z", base, "--"]),
            None => git(&["ls-files", "-z"]),
        };
        let files = files.context("git cannot list the changed files")?;
        let changed: Vec<_> = files.split_terminator('\0').map(PathBuf::from).collect();
        let since = base.as_deref().unwrap_or("the start of this history");
        println!("{} files have changed since {since}", changed.len());
        let parts = variable("TERCET_SAMPLE_PARTS").unwrap_or_default();
        Ok(Some(Self {
            seed,
            changed,
            budget: seconds.map_or(Duration::MAX, Duration::from_secs),
            without_part: variable("TERCET_SAMPLE_WITHOUT"),
            installable_parts: parts.split_whitespace().map(str::to_owned).collect(),
        }))
    }

    /// `None` if the test is not in the sample. The hash also orders tests of equal relevance, so that the budget
    /// does not always leave out the same ones.
    pub(crate) fn rank(&self, sources: &Sources, test: &str) -> Option<(Relevance, u64)> {
        let mut hasher = DefaultHasher::new();
        (&self.seed, test).hash(&mut hasher);
        let hash = hasher.finish();
        let by_hash = hash.is_multiple_of(RATIO).then_some(Relevance::Hash);
        let by_change = (self.changed.iter()).filter_map(|file| relevance(file, sources, test));
        Some((by_change.chain(by_hash).min()?, hash))
    }
}

/// Gives every fourth place to one of `others`, so that a wide change does not push them all out of the budget.
pub(crate) fn mix<T>(mut changed: Vec<T>, others: Vec<T>) -> Vec<T> {
    for (index, other) in others.into_iter().enumerate() {
        changed.insert(changed.len().min(4 * index + 3), other);
    }
    changed
}

/// How a change of `file` concerns the test with this full name.
fn relevance(file: &Path, sources: &Sources, test: &str) -> Option<Relevance> {
    let (module, _) = test.rsplit_once("::").unwrap_or_default();
    let module = sources.modules.join(module.replace("::", "/"));
    let mut changed = file.with_extension("");
    if ["mod", "lib", "main"]
        .iter()
        .any(|it| changed.ends_with(it))
    {
        changed.pop();
    }
    if module == changed || module == changed.join("tests") {
        return Some(Relevance::OwnFile);
    }
    let is_subject = if sources.modules == Path::new(subjects::MODULES) {
        subjects::is_subject(file, test.split("::").next()?)
    } else {
        // A service's package has only a link to its migrations.
        let migrations = Path::new("migrations").join(sources.package.file_name()?);
        let is_code = file.extension().is_some_and(|it| it != "md");
        is_code && (file.starts_with(&sources.package) || file.starts_with(migrations))
    };
    is_subject.then_some(Relevance::Subject)
}

/// An unknown commit is no error, because the first push of a branch and a forced push name one.
fn given_base() -> Option<String> {
    let given = variable("TERCET_BASE")?;
    let base = git(&["merge-base", "HEAD", &given]);
    if base.is_none() {
        println!("TERCET_BASE={given} is not in this clone's history, so the default is used");
    }
    base
}

/// The upstream branch if there are commits that it lacks, or else the last commit before the [`SERIES`].
fn default_base() -> Option<String> {
    let upstream = git(&["merge-base", "HEAD", "@{upstream}"]);
    if upstream.is_some() && upstream != git(&["rev-parse", "HEAD"]) {
        return upstream;
    }
    let time: u64 = git(&["log", "-1", "--format=%ct"])?.parse().ok()?;
    let before = format!("--min-age={}", time.saturating_sub(SERIES.as_secs()));
    git(&["rev-list", "-1", "--first-parent", &before, "HEAD"]).filter(|it| !it.is_empty())
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    output.status.success().then(|| text.trim().to_owned())
}

#[expect(clippy::disallowed_methods, reason = "the tests' own switches")]
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|it| !it.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: Option<Relevance> = Some(Relevance::OwnFile);
    const SUBJECT: Option<Relevance> = Some(Relevance::Subject);

    fn sources(package: &str, modules: &str) -> Sources {
        Sources {
            package: package.into(),
            modules: Path::new(package).join(modules),
        }
    }

    #[test]
    fn package_test_is_selected_by_its_file_or_its_package() {
        let order = sources("services/order", "src");
        for (file, test, expected) in [
            ("services/order/src/tests/a.rs", "tests::a::t", OWN),
            ("services/order/src/tests/a/mod.rs", "tests::a::t", OWN),
            ("services/order/src/a.rs", "a::tests::t", OWN),
            ("services/order/src/lib.rs", "t", OWN),
            ("services/order/src/tests/ab.rs", "tests::a::t", SUBJECT),
            ("services/order/model/src/lib.rs", "tests::a::t", SUBJECT),
            ("migrations/order/0001_a.sql", "tests::a::t", SUBJECT),
            ("services/order/README.md", "tests::a::t", None),
            ("services/order-two/src/tests/a.rs", "tests::a::t", None),
        ] {
            assert_eq!(relevance(Path::new(file), &order, test), expected, "{file}");
        }
    }

    #[test]
    fn end_to_end_test_is_selected_by_its_file_or_its_subject() {
        let e2e = sources("e2e", "tests/it");
        for (file, test, expected) in [
            ("e2e/tests/it/recover/money.rs", "recover::money::t", OWN),
            ("e2e/tests/it/recover/a.rs", "recover::money::t", SUBJECT),
            ("tools/recover/src/lib.rs", "recover::money::t", SUBJECT),
            ("e2e/tests/it/recovery.rs", "recover::money::t", None),
            ("tools/console/src/lib.rs", "recover::money::t", None),
            ("services/order/src/run.rs", "kill::t", SUBJECT),
            ("services/order/src/tests/a.rs", "kill::t", None),
            ("services/order/README.md", "kill::t", None),
            ("libs/README.md", "manual::t", SUBJECT),
        ] {
            assert_eq!(relevance(Path::new(file), &e2e, test), expected, "{file}");
        }
    }

    #[test]
    fn every_fourth_place_goes_to_the_others() {
        let mixed = mix("abcdefg".chars().collect(), "1234".chars().collect());
        assert_eq!(String::from_iter(mixed), "abc1def2g34");
    }

    #[test]
    fn changed_tests_rank_before_a_twelfth_of_the_others() {
        let sample = Sample {
            seed: "a commit".to_owned(),
            changed: vec!["libs/a/src/lib.rs".into(), "libs/a/tests/own.rs".into()],
            budget: Duration::MAX,
            without_part: None,
            installable_parts: Vec::new(),
        };
        let (changed, unchanged) = (sources("libs/a", "tests"), sources("libs/b", "tests"));
        let own = sample.rank(&changed, "own::t").unwrap();
        let subject = sample.rank(&changed, "other::t").unwrap();
        let others = (0..1200).filter_map(|it| sample.rank(&unchanged, &format!("own::t{it}")));
        let others: Vec<_> = others.collect();
        assert!(own < subject && others.iter().all(|it| subject < *it));
        assert!((50..150).contains(&others.len()), "{}", others.len());
    }
}
