//! The programs that run the parts of a stack.

use std::{
    env,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
};

use anyhow::{Context as _, ensure};

use super::Part;

const NAME: &str = "tercet";

static IS_THIS_PROGRAM: AtomicBool = AtomicBool::new(false);

/// Declares that the running program is `tercet`, whatever its file is called. Stacks then start their parts with it.
pub fn use_this_program() {
    IS_THIS_PROGRAM.store(true, Ordering::Relaxed);
}

/// What runs the parts.
#[derive(Debug)]
pub enum Programs {
    /// `tercet`, which runs every part.
    Tercet(PathBuf),
    /// A folder with a program for each part, such as those of another commit.
    Folder(PathBuf),
}

impl Programs {
    /// The `tercet` program of this build.
    pub fn find() -> anyhow::Result<Self> {
        find().map(Self::Tercet)
    }

    /// The program and the arguments of `part`. `directory` is the run directory.
    pub(crate) fn command(
        &self,
        part: Part,
        directory: &Path,
    ) -> anyhow::Result<(PathBuf, Vec<String>)> {
        Ok(match self {
            Self::Tercet(program) => (
                link(program, directory, part.program())?,
                part.arguments().into_iter().map(str::to_owned).collect(),
            ),
            Self::Folder(folder) => (folder.join(part.program()), Vec::new()),
        })
    }
}

/// The running program, or else `tercet` beside it. Tests run one folder below it.
fn find() -> anyhow::Result<PathBuf> {
    let running = env::current_exe().context("cannot read this program's path")?;
    if IS_THIS_PROGRAM.load(Ordering::Relaxed) {
        return Ok(running);
    }
    let folders = running.ancestors().skip(1).take(2);
    let mut programs = folders.map(|folder| folder.join(NAME));
    programs.find(|program| program.is_file()).with_context(|| {
        let folder = running.parent().unwrap_or(&running).display();
        format!("{NAME} not found in {folder}: build it with `cargo build -p tercet-cli`")
    })
}

/// Makes a link to `program` in `folder` and returns its path. A process started by it has the link's name:
/// `pgrep payment-service` finds it.
fn link(program: &Path, folder: &Path, name: &str) -> anyhow::Result<PathBuf> {
    let link = folder.join(name);
    if link.exists() {
        return Ok(link);
    }
    // macOS gives a process the name that a symbolic link points to, so it needs a hard link.
    let is_linked = cfg!(target_os = "macos") && std::fs::hard_link(program, &link).is_ok();
    if !is_linked {
        symlink(program, &link).with_context(|| format!("cannot make {}", link.display()))?;
    }
    ensure!(link.exists(), "{} is missing", program.display());
    Ok(link)
}
