//! A clone of the repository with its own target folder, in which the bugs are inserted. The developer's
//! working copy is never changed. Each run resets the clone, so an interrupted run leaves no bug in it.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use tokio::{process::Command, time::timeout};

use crate::bug::{Bug, Test};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// A test may find a bug by waiting a minute in vain, and a busy machine stretches that up to tenfold. Longer ones hang.
const TESTS_TIMEOUT: Duration = Duration::from_mins(12);

/// The result of one bug.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Its test failed.
    Caught,
    /// Its test passed.
    Missed,
    /// Its test could not show anything, for this reason.
    Invalid(String),
}

pub(crate) struct Checkout {
    source: PathBuf,
    target: PathBuf,
    /// One run at a time: the bug of another run could make a test fail.
    _lock: File,
}

impl Checkout {
    /// Contains the current sources, including uncommitted changes of tracked files.
    pub(crate) async fn create() -> anyhow::Result<Self> {
        let program = std::env::current_exe()?;
        let targets = program.ancestors().nth(2).context("no target folder")?;
        let (source, target) = (
            targets.join("mutants/source"),
            targets.join("mutants/target"),
        );
        fs::create_dir_all(targets.join("mutants"))?;
        let lock = File::create(targets.join("mutants/lock"))?;
        lock.try_lock()
            .context("another run of `make mutants` is in progress")?;
        let root = Path::new(ROOT);
        let uncommitted = git(root, &["stash", "create"]).await?;
        let commit = if uncommitted.is_empty() {
            git(root, &["rev-parse", "HEAD"]).await?
        } else {
            uncommitted
        };
        if !source.join(".git").exists() {
            let to = source.to_string_lossy();
            git(root, &["clone", "--shared", "--no-checkout", ".", &to]).await?;
        }
        // With `--git-dir`, git never resets the repository around the clone, should the clone have no `.git`.
        git(&source, &["--git-dir=.git", "reset", "--hard", &commit]).await?;
        git(&source, &["--git-dir=.git", "clean", "-fd"]).await?;
        Ok(Self {
            source,
            target,
            _lock: lock,
        })
    }

    /// Returns the tests of these bugs that pass without a bug.
    pub(crate) async fn passing_tests(
        &self,
        bugs: &[&Bug],
    ) -> anyhow::Result<BTreeSet<&'static str>> {
        let mut passing = BTreeSet::new();
        let program_of = |bug: &&Bug| (bug.folder(), matches!(bug.test, Test::Unit(_)));
        let mut bugs = bugs.to_vec();
        bugs.sort_by_key(program_of);
        for bugs in bugs.chunk_by(|a, b| program_of(a) == program_of(b)) {
            let Some(bug) = bugs.first() else { continue };
            let program = self.build(bug).await?.map_err(anyhow::Error::msg)?;
            let names: BTreeSet<&str> = bugs.iter().map(|bug| bug.test.name()).collect();
            let output = self.run(&program, bug, &names).await?;
            passing.extend(names.iter().filter(|name| output.contains(&passed(name))));
        }
        Ok(passing)
    }

    /// Inserts the bug, runs its test, and restores the file.
    pub(crate) async fn try_bug(&self, bug: &Bug) -> anyhow::Result<Verdict> {
        let file = self.source.join(bug.file);
        let original = fs::read_to_string(&file).context(bug.file)?;
        let changed = match bug.insert_into(&original) {
            Ok(changed) => changed,
            Err(error) => return Ok(Verdict::Invalid(error.to_string())),
        };
        fs::write(&file, changed)?;
        let verdict = self.run_test(bug).await;
        fs::write(&file, original)?;
        verdict
    }

    async fn run_test(&self, bug: &Bug) -> anyhow::Result<Verdict> {
        let program = match self.build(bug).await? {
            Ok(program) => program,
            Err(error) => return Ok(Verdict::Invalid(error)),
        };
        let name = bug.test.name();
        let output = self.run(&program, bug, &BTreeSet::from([name])).await?;
        Ok(if output.contains(&passed(name)) {
            Verdict::Missed
        } else if output.contains(&format!("test {name} ... FAILED")) {
            Verdict::Caught
        } else {
            Verdict::Invalid("its test did not finish".to_owned())
        })
    }

    /// Returns the test program, or the compiler's errors.
    async fn build(&self, bug: &Bug) -> anyhow::Result<Result<PathBuf, String>> {
        let manifest = format!("{}/Cargo.toml", bug.folder());
        let kind: &[&str] = match bug.test {
            Test::Unit(_) => &["--lib"],
            Test::It(_) | Test::Interleavings => &["--test", "it"],
        };
        let build = Command::new("cargo")
            .args([
                "test",
                "--no-run",
                "--color",
                "never",
                "--manifest-path",
                &manifest,
            ])
            .args(kind)
            .current_dir(&self.source)
            .env("CARGO_TARGET_DIR", &self.target)
            .output()
            .await
            .context("cargo")?;
        let log = String::from_utf8_lossy(&build.stderr).into_owned();
        let program = log.lines().find_map(|line| {
            let (_, path) = line.trim().strip_prefix("Executable ")?.rsplit_once('(')?;
            path.strip_suffix(')').map(PathBuf::from)
        });
        Ok(program.ok_or(log))
    }

    /// Runs the tests with these names, and returns their output.
    async fn run(
        &self,
        program: &Path,
        bug: &Bug,
        names: &BTreeSet<&str>,
    ) -> anyhow::Result<String> {
        let run = Command::new(program)
            .args(["--include-ignored", "--exact"])
            .args(names)
            .current_dir(self.source.join(bug.folder()))
            .kill_on_drop(true)
            .output();
        match timeout(TESTS_TIMEOUT, run).await {
            Ok(output) => Ok(String::from_utf8_lossy(&output?.stdout).into_owned()),
            Err(_) => Ok(String::new()),
        }
    }
}

fn passed(name: &str) -> String {
    format!("test {name} ... ok")
}

async fn git(folder: &Path, arguments: &[&str]) -> anyhow::Result<String> {
    let mut git = Command::new("git");
    let output = git.arg("-C").arg(folder).args(arguments).output().await;
    let output = output.context("git")?;
    let (stdout, stderr) = (output.stdout, String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), "git {arguments:?}: {stderr}");
    Ok(String::from_utf8_lossy(&stdout).trim().to_owned())
}
