//! A user's project: it is outside the workspace, so it gets only the features that it names.

use std::{
    fs,
    path::{Path, PathBuf},
};

use tempfile::TempDir;
use tercet_testbed::postgres::TestDatabase;
use tokio::process::Command;

use crate::layers::{entries, root};

pub(crate) struct Project {
    folder: TempDir,
    /// Also for `query!`.
    pub(crate) database: TestDatabase,
}

impl Project {
    /// With the workspace's versions and profiles, so that it shares the dependencies that have the same features.
    pub(crate) fn new(manifest: &str, database: TestDatabase) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let project = Self { folder, database };
        let workspace = read("Cargo.toml");
        let (_, profiles) = workspace.split_once("[profile.dev]").unwrap();
        project.write(
            "Cargo.toml",
            &format!("{manifest}\n[profile.dev]{profiles}"),
        );
        project
    }

    /// A copy of these folders of an example that has a manifest of its own.
    pub(crate) fn of_example(name: &str, folders: &[&str], database: TestDatabase) -> Self {
        let (root, example) = (root().canonicalize().unwrap(), format!("examples/{name}"));
        let manifest =
            read(&format!("{example}/Cargo.toml")).replace("../..", root.to_str().unwrap());
        let project = Self::new(&manifest, database);
        for folder in folders {
            copy_all(&root.join(&example).join(folder), &project.path(folder));
        }
        project
    }

    pub(crate) async fn cargo(&self, command: &str, arguments: &[&str]) {
        // Each time, because cargo removes the versions that the project does not need yet.
        self.write("Cargo.lock", &read("Cargo.lock"));
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args([command, "--manifest-path"]);
        cargo.arg(self.path("Cargo.toml")).args(arguments);
        cargo.env("DATABASE_URL", self.database.url());
        cargo.env("CARGO_TARGET_DIR", target());
        cargo.env("CARGO_INCREMENTAL", "0").kill_on_drop(true);
        assert!(cargo.status().await.unwrap().success(), "cargo {command}");
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }
}

/// Not with `fs::copy`, which may keep a file's time: cargo could then take an older build.
fn copy_all(from: &Path, to: &Path) {
    if from.is_dir() {
        fs::create_dir(to).unwrap();
        for entry in entries(from) {
            copy_all(&entry, &to.join(entry.file_name().unwrap()));
        }
    } else {
        fs::write(to, fs::read(from).unwrap()).unwrap();
    }
}

pub(crate) fn target() -> &'static Path {
    Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap()
}

/// A file of the repository.
pub(crate) fn read(file: &str) -> String {
    fs::read_to_string(root().join(file)).unwrap()
}
