//! A running `tercet demo`, and everything that belongs to it.

use std::{
    collections::BTreeSet,
    fs::{self, File, Permissions},
    os::unix::{fs::PermissionsExt as _, process::ExitStatusExt as _},
    path::PathBuf,
    process::{Child, Command, ExitStatus},
    time::Duration,
};

use tempfile::TempDir;
use tercet_testbed::eventually;

const STARTED_WITHIN: Duration = Duration::from_mins(3);
const EXITED_WITHIN: Duration = Duration::from_mins(1);

pub(crate) struct Demo {
    process: Child,
    /// Its folder for temporary files. Also has its output.
    folder: TempDir,
}

impl Demo {
    /// Starts `PREFIX tercet demo --keep` and waits until its services are ready.
    pub(crate) async fn start(prefix: &[&str]) -> Self {
        Self::start_program(&[prefix, &[env!("CARGO_BIN_EXE_tercet")]].concat()).await
    }

    /// The same with another command in place of `tercet`.
    pub(crate) async fn start_program(command: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        // PostgreSQL may run as another user.
        fs::set_permissions(folder.path(), Permissions::from_mode(0o755)).unwrap();
        let output = File::create(folder.path().join("output")).unwrap();
        let words = [command, &["demo", "--keep"]].concat();
        let process = Command::new(words[0])
            .args(&words[1..])
            .env("TMPDIR", folder.path())
            // The settings of another system must not affect it.
            .env("PGSSLMODE", "verify-full")
            .env("PGOPTIONS", "-c default_transaction_read_only=on")
            .env("KAFKA_SECURITY_PROTOCOL", "SASL_SSL")
            .env_remove("USER")
            .env_remove("TERCET_DEMO_POSTGRES_URL")
            .stdout(output.try_clone().unwrap())
            .stderr(output)
            .spawn()
            .unwrap();
        let demo = Self { process, folder };
        eventually("the services are ready", STARTED_WITHIN, async || {
            demo.output().contains("✓ services").then_some(())
        })
        .await;
        demo
    }

    pub(crate) fn output(&self) -> String {
        fs::read_to_string(self.folder.path().join("output")).unwrap()
    }

    pub(crate) fn is_running(&mut self) -> bool {
        self.process.try_wait().unwrap().is_none()
    }

    /// Sends a signal, for example `HUP`.
    pub(crate) fn signal(&self, signal: &str) {
        let pid = self.process.id().to_string();
        let status = Command::new("kill").args(["-s", signal, &pid]).status();
        assert!(status.unwrap().success());
    }

    pub(crate) async fn wait_for_exit(&mut self) -> ExitStatus {
        eventually("the demo has exited", EXITED_WITHIN, async || {
            self.process.try_wait().unwrap()
        })
        .await
    }

    /// The IDs of its child processes, their children, and so on.
    pub(crate) fn descendants(&self) -> BTreeSet<u32> {
        let processes = processes();
        let mut found = BTreeSet::new();
        let mut parents = vec![self.process.id()];
        while let Some(parent) = parents.pop() {
            let children = processes.iter().filter(|process| process.parent == parent);
            for child in children.filter(|child| found.insert(child.id)) {
                parents.push(child.id);
            }
        }
        found
    }

    /// The files in its temporary folder that are neither its output nor in its run directory.
    pub(crate) fn other_files(&self) -> Vec<String> {
        let files = self.files().into_iter();
        let names = files.map(|(path, _)| path.to_string_lossy().into_owned());
        names
            .filter(|name| !name.ends_with("/output") && !name.contains("/tercet-demo-"))
            .collect()
    }

    /// The files in its temporary folder, with their sizes.
    pub(crate) fn files(&self) -> BTreeSet<(PathBuf, u64)> {
        let mut files = BTreeSet::new();
        let mut folders = vec![self.folder.path().to_owned()];
        while let Some(folder) = folders.pop() {
            // It may be removed meanwhile.
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                match entry.metadata() {
                    Ok(found) if found.is_dir() => folders.push(entry.path()),
                    Ok(found) => drop(files.insert((entry.path(), found.len()))),
                    Err(_) => {}
                }
            }
        }
        files
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        // After a failed assertion. Its processes are stopped by their guards.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

struct Process {
    id: u32,
    parent: u32,
}

/// All running processes. Zombies have exited.
fn processes() -> Vec<Process> {
    let output = Command::new("ps")
        .args(["-A", "-o", "pid=,ppid=,stat="])
        .output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    let lines = text.lines().map(|line| line.split_whitespace());
    let processes = lines.filter_map(|mut words| {
        let (id, parent) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        (!words.next()?.starts_with('Z')).then_some(Process { id, parent })
    });
    processes.collect()
}

/// Those of `ids` that are running.
pub(crate) fn running(ids: &BTreeSet<u32>) -> Vec<u32> {
    let processes = processes().into_iter().map(|process| process.id);
    processes.filter(|id| ids.contains(id)).collect()
}

/// The shared memory of these processes: files in /dev/shm, and IDs of System V segments. Only on Linux.
pub(crate) fn shared_memory(ids: &BTreeSet<u32>) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for id in ids {
        let maps = fs::read_to_string(format!("/proc/{id}/maps")).unwrap_or_default();
        for line in maps.lines() {
            // address perms offset dev inode path; the inode of a System V segment is its ID.
            let mut fields = line.split_whitespace().skip(4);
            match (fields.next(), fields.next()) {
                (Some(_), Some(path)) if path.starts_with("/dev/shm/") => {
                    found.insert(path.to_owned());
                }
                (Some(id), Some(path)) if path.starts_with("/SYSV") => {
                    found.insert(id.to_owned());
                }
                _ => {}
            }
        }
    }
    found
}

/// Those of `segments`, as from [`shared_memory`], that exist.
pub(crate) fn existing(segments: &BTreeSet<String>) -> Vec<&String> {
    let system_v = fs::read_to_string("/proc/sysvipc/shm").unwrap_or_default();
    let ids: BTreeSet<&str> = system_v
        .lines()
        .filter_map(|line| line.split_whitespace().nth(1))
        .collect();
    let exists = |segment: &&String| {
        ids.contains(segment.as_str()) || fs::exists(segment).unwrap_or_default()
    };
    segments.iter().filter(exists).collect()
}

pub(crate) fn was_killed(status: ExitStatus) -> bool {
    status.signal() == Some(9)
}
