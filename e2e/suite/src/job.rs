//! One run of a test program.

use std::{
    cmp::Reverse,
    collections::BTreeSet,
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::Value;

use crate::{
    capacity::{Capacity, SYSTEMS_VARIABLE},
    results,
    sample::Sources,
};

/// The end-to-end tests limit how many systems run. The other threads run tests that share a system or need none.
const E2E_THREADS_PER_SYSTEM: usize = 6;
/// Slow tests put servers under load, and some have deadlines.
const IGNORED_THREADS: usize = 2;
/// A program prints a line for each test that ends. Without a limit, one that hangs would hide all later results.
pub(crate) const SILENCE_MAX: Duration = Duration::from_mins(15);
/// The program whose tests are named after the guarantees that they show.
const MISSION: &str = "e2e-mission";
const WATCH_EVERY: Duration = Duration::from_millis(50);

#[derive(Debug, Clone)]
pub(crate) struct Job {
    /// Also of its log.
    pub(crate) name: String,
    program: PathBuf,
    arguments: Vec<String>,
    /// Of its package.
    folder: PathBuf,
    pub(crate) sources: Sources,
    threads: usize,
    systems: usize,
}

impl Job {
    pub(crate) fn of_workspace(capacity: Capacity) -> anyhow::Result<Vec<Self>> {
        Self::build(&["--workspace"], capacity)
    }

    /// The tests of the three services, of our crates that they depend on, and the main end-to-end tests.
    pub(crate) fn of_mission(capacity: Capacity) -> anyhow::Result<Vec<Self>> {
        let tree = Command::new("cargo")
            .args(["tree", "--edges=normal", "--prefix=none", "--color=never"])
            .args(["order", "payment", "inventory"].map(|it| format!("--package=tercet-{it}")))
            .stderr(Stdio::inherit())
            .output()
            .context("cannot run cargo")?;
        ensure!(
            tree.status.success(),
            "the services' crates cannot be listed"
        );
        let tree = String::from_utf8(tree.stdout)?;
        let names = tree.lines().filter_map(|line| line.split(' ').next());
        // Of the SDK they use only the admin API and the protocol, which order's tests cover.
        let ours = names.filter(|name| name.starts_with("tercet-") && *name != "tercet-sdk");
        let selection: Vec<_> = ours
            .flat_map(|name| ["--package", name])
            .chain(["--tests"])
            .collect();
        let mut jobs = Self::build(&["--workspace", "--test=mission"], capacity)?;
        jobs.extend(Self::build(&selection, capacity)?);
        Ok(jobs)
    }

    /// The large programs run longest and come first, so that the small ones fill the time beside them.
    fn build(selection: &[&str], capacity: Capacity) -> anyhow::Result<Vec<Self>> {
        let cargo = Command::new("cargo")
            .args(["test", "--no-run"])
            .args(selection)
            .args(["--message-format", "json-render-diagnostics"])
            .stderr(Stdio::inherit())
            .output()
            .context("cannot run cargo")?;
        ensure!(cargo.status.success(), "the tests cannot be built");
        let messages = String::from_utf8(cargo.stdout)?;
        let root = std::env::current_dir()?;
        let of_message = |message| Self::of_artifact(message, &root, capacity);
        let mut jobs: Vec<Self> = messages.lines().filter_map(of_message).collect();
        ensure!(!jobs.is_empty(), "cargo named no test program");
        let mut names = BTreeSet::new();
        for Self { name, .. } in &jobs {
            ensure!(names.insert(name), "two test programs would log as {name}");
        }
        jobs.sort_by_cached_key(|it| Reverse(it.program.metadata().map(|it| it.len()).ok()));
        Ok(jobs)
    }

    fn of_artifact(message: &str, root: &Path, capacity: Capacity) -> Option<Self> {
        let message: Value = serde_json::from_str(message).ok()?;
        let text = |path| message.pointer(path)?.as_str();
        message.pointer("/profile/test")?.as_bool()?.then_some(())?;
        let folder = Path::new(text("/manifest_path")?).parent()?;
        let modules = Path::new(text("/target/src_path")?).parent()?;
        let target = match text("/target/kind/0")? {
            "lib" => "lib",
            _ => text("/target/name")?,
        };
        let mut name = format!("{}-{target}", folder.file_name()?.display());
        if folder.ends_with("model") {
            name = format!("{}-{name}", folder.parent()?.file_name()?.display());
        }
        Some(Self {
            name,
            program: text("/executable")?.into(),
            arguments: Vec::new(),
            folder: folder.to_owned(),
            sources: Sources {
                package: folder.strip_prefix(root).unwrap_or(folder).to_owned(),
                modules: modules.strip_prefix(root).unwrap_or(modules).to_owned(),
            },
            threads: if folder.ends_with("e2e") {
                E2E_THREADS_PER_SYSTEM * capacity.systems
            } else {
                capacity.threads
            },
            systems: capacity.systems,
        })
    }

    pub(crate) fn of_docs(capacity: Capacity) -> Self {
        let arguments = ["test", "--workspace", "--doc", "--no-fail-fast"];
        Self {
            name: "docs".to_owned(),
            program: "cargo".into(),
            arguments: arguments.map(str::to_owned).into(),
            folder: ".".into(),
            sources: Sources::default(),
            threads: capacity.compilers,
            systems: capacity.systems,
        }
    }

    pub(crate) fn skip(&mut self, names: &[impl AsRef<str>]) {
        if self.arguments.is_empty() {
            self.arguments.push("--exact".to_owned());
        }
        self.arguments
            .extend(names.iter().map(|it| format!("--skip={}", it.as_ref())));
    }

    /// Leaves out the tests that one of `others` has too, and returns whether any is left. By their names, because
    /// a program may have more tests with the workspace's features.
    pub(crate) fn without(&mut self, others: &[Self]) -> anyhow::Result<bool> {
        for other in others {
            if other.sources.modules == self.sources.modules {
                self.skip(&other.list(&[])?);
            }
        }
        Ok(!self.list(&[])?.is_empty())
    }

    /// The same program with these ignored tests.
    pub(crate) fn only_ignored(&self, names: Vec<String>, suffix: &str) -> Self {
        Self {
            name: format!("{}-{suffix}", self.name),
            arguments: [vec!["--ignored".to_owned(), "--exact".to_owned()], names].concat(),
            threads: IGNORED_THREADS,
            ..self.clone()
        }
    }

    /// The name and the reason of each ignored test. `--list` has no reasons, but a run that selects only them has.
    pub(crate) fn ignored(&self) -> anyhow::Result<Vec<(String, String)>> {
        let names = self.list(&["--ignored"])?;
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let names = names.iter().map(String::as_str);
        let arguments: Vec<_> = names.chain(["--exact"]).collect();
        Ok(results::ignored(&self.output(&arguments)?).collect())
    }

    fn list(&self, options: &[&str]) -> anyhow::Result<Vec<String>> {
        let list = self.output(&[&["--list"], options].concat())?;
        let names = list.lines().filter_map(|it| it.strip_suffix(": test"));
        Ok(names.map(str::to_owned).collect())
    }

    fn output(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let output = self.command().args(arguments).output()?;
        ensure!(
            output.status.success(),
            "{} cannot list its tests",
            self.name
        );
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Returns whether it succeeded, and its output. That goes to a file: a pipe would stay open for as long as any
    /// process that a test has left behind.
    pub(crate) fn run(&self, log: &Path, silence_max: Duration) -> anyhow::Result<(bool, String)> {
        let file = File::create(log).with_context(|| format!("cannot write {}", log.display()))?;
        let mut command = self.command();
        if self.name == MISSION {
            // Only then does it end with a list of the tests that passed. Its lines for single tests can be torn by other output.
            command.arg("--show-output");
        }
        let child = command
            .stdout(file.try_clone()?)
            .stderr(file.try_clone()?)
            .spawn();
        let mut child = child.with_context(|| format!("cannot run {}", self.program.display()))?;
        let (mut printed, mut silence) = (0, Duration::ZERO);
        while child.try_wait()?.is_none() {
            thread::sleep(WATCH_EVERY);
            silence += WATCH_EVERY;
            let length = file.metadata()?.len();
            if length > printed {
                (printed, silence) = (length, Duration::ZERO);
            } else if silence > silence_max {
                writeln!(
                    &file,
                    "\nkilled, because it has printed nothing for {silence_max:?}"
                )?;
                child.kill()?;
            }
        }
        let status = child.wait()?;
        // After a crash at the exit, its own output ends with "ok".
        if status.code().is_none() {
            writeln!(&file, "\nended by {status}")?;
        }
        let output = String::from_utf8_lossy(&fs::read(log)?).into_owned();
        Ok((status.success(), output))
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(&self.arguments)
            .current_dir(&self.folder)
            .env("RUST_TEST_THREADS", self.threads.to_string())
            .env(SYSTEMS_VARIABLE, self.systems.to_string())
            .env_remove(tercet_suite::SLICE)
            // With it, the end-to-end tests would build all programs.
            .env_remove("CARGO")
            .stdin(Stdio::null());
        command
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn job(program: impl Into<PathBuf>, arguments: &[&str]) -> Job {
        Job {
            program: program.into(),
            arguments: arguments.iter().map(ToString::to_string).collect(),
            ..Job::of_docs(Capacity::of_cores(1, None))
        }
    }

    #[test]
    fn silent_program_is_killed() {
        let log = std::env::current_exe().unwrap().with_extension("log");
        let (is_success, output) = job("sleep", &["60"]).run(&log, WATCH_EVERY).unwrap();
        assert!(!is_success && output.contains("killed"), "{output}");
    }

    #[test]
    fn signal_that_ends_a_program_is_named() {
        let log = std::env::current_exe()
            .unwrap()
            .with_extension("signal.log");
        let crashing = job("sh", &["-c", "echo ok; kill -TERM $$"]);
        let (is_success, output) = crashing.run(&log, SILENCE_MAX).unwrap();
        assert!(!is_success && output.contains("SIGTERM"), "{output}");
    }

    #[test]
    fn each_test_runs_in_one_of_two_programs() {
        let this = std::env::current_exe().unwrap();
        let (all, part) = (job(&this, &[]), [job(&this, &["sample::"])]);
        let mut rest = all.clone();
        assert!(rest.without(&part).unwrap());
        let mut both = [&rest, &part[0]].map(|it| it.list(&[]).unwrap()).concat();
        both.sort();
        assert_eq!(both, all.list(&[]).unwrap());
        assert!(!rest.without(&[all]).unwrap());
    }
}
