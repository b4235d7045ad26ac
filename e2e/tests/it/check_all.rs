//! `make check-all` repeats a job that has passed only if a change can affect it.

use std::{fs, process::Command};

use tempfile::TempDir;

use crate::layers::root;

const JOBS: [&str; 4] = ["tests", "crashes", "listings", "mini"];

/// A repository that has only the scripts of `.ci`.
struct Repository(TempDir);

impl Repository {
    fn new() -> Self {
        let repository = Self(TempDir::new().unwrap());
        fs::create_dir(repository.0.path().join(".ci")).unwrap();
        for script in [".ci/inputs", ".ci/run"] {
            fs::copy(root().join(script), repository.0.path().join(script)).unwrap();
        }
        repository.run("git init");
        repository.commit("README.md");
        repository
    }

    fn run(&self, script: &str) -> String {
        let mut shell = Command::new("bash");
        shell.args(["-euc", script]).current_dir(&self.0);
        let output = shell.env_remove("GITHUB_ACTIONS").output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn commit(&self, file: &str) {
        self.run(&format!(
            "mkdir -p $(dirname {file}); echo change >>{file}; git add .
             git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m change"
        ));
    }

    fn hashes(&self, variables: &str) -> [String; JOBS.len()] {
        JOBS.map(|job| self.run(&format!("{variables} bash .ci/inputs {job}")))
    }
}

#[test]
fn change_repeats_the_jobs_that_it_can_affect() {
    let repository = Repository::new();
    for (file, expected) in [
        ("docs/operate/audit.md", "tests"),
        ("libs/sdk/src/lib.rs", "tests crashes"),
        ("libs/outbox/src/enqueue.rs", "tests crashes listings mini"),
        ("mini/README.md", "tests mini"),
        ("Cargo.lock", "tests crashes listings mini"),
        ("unknown/file", "tests crashes listings mini"),
    ] {
        let before = repository.hashes("");
        repository.commit(file);
        let changes = JOBS.into_iter().zip(before).zip(repository.hashes(""));
        let repeated = changes.filter_map(|((job, old), new)| (old != new).then_some(job));
        assert_eq!(repeated.collect::<Vec<_>>().join(" "), expected, "{file}");
    }
}

#[test]
fn narrowed_run_edited_file_or_release_reuses_no_pass() {
    let repository = Repository::new();
    let [_, whole, ..] = repository.hashes("");
    let [_, narrowed, ..] = repository.hashes("TERCET_CRASH_ONLY=outbox");
    assert_ne!(whole, narrowed);

    for change in ["touch new", "rm new; git -c tag.gpgsign=false tag v1.0.0"] {
        repository.run(change);
        assert_eq!(repository.hashes("").concat(), "", "{change}");
    }
}

#[test]
fn only_a_pass_is_reused_and_a_later_failure_revokes_it() {
    let repository = Repository::new();
    let makefile =
        "all: ; @.ci/run --all histories\nsetup: ;\nhistories: ; @echo it ran; exit $(STATUS)\n";
    fs::write(repository.0.path().join("Makefile"), makefile).unwrap();
    repository.commit("README.md");
    let cache = TempDir::new().unwrap();
    for (command, runs) in [
        ("make -i STATUS=1", true),
        ("make STATUS=0", true),
        ("make STATUS=0", false),
        ("GITHUB_ACTIONS=true make STATUS=1", true),
        ("make STATUS=0", true),
    ] {
        let cache = cache.path().display();
        let output = repository.run(&format!("export TERCET_CACHE={cache}; {command} || true"));
        assert_eq!(output.contains("it ran"), runs, "{command}: {output}");
    }
}
