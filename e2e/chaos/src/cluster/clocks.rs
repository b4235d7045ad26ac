//! Wall clocks that can jump, by libfaketime. The monotonic clock stays as it is, as when NTP steps the time.

use std::{fmt, fs, path::PathBuf};

use anyhow::Context as _;

use super::{Instance, path};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clock {
    Instance(Instance),
    /// Of both nodes.
    Database,
}

pub(crate) fn faketime_library() -> anyhow::Result<PathBuf> {
    let debian = format!("/usr/lib/{}-linux-gnu", std::env::consts::ARCH);
    let folders = [debian.as_str(), "/usr/lib64", "/usr/lib", "/usr/local/lib"];
    let files = folders.map(|it| PathBuf::from(it).join("faketime/libfaketimeMT.so.1"));
    let found = files.into_iter().find(|it| it.is_file());
    found.context("libfaketime is missing: scripts/setup.sh chaos installs it")
}

impl Clock {
    /// The variables of a process that has this clock.
    pub(crate) fn variables(self) -> anyhow::Result<Vec<(String, String)>> {
        let (library, file) = (faketime_library()?, self.file());
        if !file.exists() {
            self.set(0)?;
        }
        let variables = [
            ("LD_PRELOAD", library.display().to_string()),
            ("FAKETIME_TIMESTAMP_FILE", file.display().to_string()),
            ("FAKETIME_CACHE_DURATION", "1".to_owned()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
            ("FAKETIME_FORCE_MONOTONIC_FIX", "0".to_owned()),
            ("NO_FAKE_STAT", "1".to_owned()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value));
        Ok(variables.into())
    }

    /// Sets it ahead of the machine's. Its processes follow within two seconds.
    pub(crate) fn set(self, seconds: i32) -> anyhow::Result<()> {
        // No process may read half a file.
        let new = self.file().with_extension("new");
        fs::write(&new, format!("{seconds:+}\n"))?;
        Ok(fs::rename(new, self.file())?)
    }

    fn file(self) -> PathBuf {
        path(&format!("{self}.clock"))
    }
}

impl fmt::Display for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Instance(instance) => instance.fmt(f),
            Self::Database => f.write_str("postgres"),
        }
    }
}
