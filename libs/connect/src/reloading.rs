//! Values that are built from files, and built again when the files change.

use std::{
    fmt,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use secrecy::{ExposeSecret as _, SecretString};

use crate::{File, Invalid, Variables};

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// A value that follows its files. All clones share it.
pub struct Reloading<T>(Arc<Mutex<State<T>>>);

struct State<T> {
    value: Arc<T>,
    source: Option<Source<T>>,
}

struct Source<T> {
    files: Vec<File>,
    build: Box<dyn Fn() -> Result<T, Invalid> + Send>,
    hash: u64,
    checked_at: Instant,
}

impl<T> Reloading<T> {
    /// Calls `build` now, and whenever one of `files` has changed. If a later call fails, the last value stays: a
    /// certificate and its key are rarely replaced at the same moment.
    pub fn new(
        files: impl IntoIterator<Item = File>,
        build: impl Fn() -> Result<T, Invalid> + Send + 'static,
    ) -> Result<Self, Invalid> {
        let files: Vec<File> = files.into_iter().collect();
        // Before the build, so that a change during it is noticed.
        let hash = hash(&files);
        let value = Arc::new(build()?);
        let source = Some(Source {
            files,
            build: Box::new(build),
            hash,
            checked_at: Instant::now(),
        });
        Ok(Self(Arc::new(Mutex::new(State { value, source }))))
    }

    /// A value that never changes.
    pub fn fixed(value: T) -> Self {
        let value = Arc::new(value);
        Self(Arc::new(Mutex::new(State {
            value,
            source: None,
        })))
    }

    /// The present value: the same `Arc` until it is built again. Reads the files at most once a second.
    pub fn get(&self) -> Arc<T> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(value) = state.source.as_mut().and_then(Source::build_if_changed) {
            state.value = Arc::new(value);
        }
        Arc::clone(&state.value)
    }
}

impl<T> Source<T> {
    fn build_if_changed(&mut self) -> Option<T> {
        if self.checked_at.elapsed() < CHECK_EVERY {
            return None;
        }
        self.checked_at = Instant::now();
        let hash = hash(&self.files);
        if std::mem::replace(&mut self.hash, hash) == hash {
            return None;
        }
        let variables: Vec<&str> = self
            .files
            .iter()
            .map(|file| file.variable.as_str())
            .collect();
        (self.build)()
            .inspect(|_| tracing::info!(variables = variables.join(", "), "credentials reloaded"))
            .inspect_err(
                |error| tracing::warn!(%error, "credentials not reloaded, using the previous ones"),
            )
            .ok()
    }
}

/// Of the contents: a copy may keep the modification time.
fn hash(files: &[File]) -> u64 {
    let mut hasher = DefaultHasher::new();
    for file in files {
        file.read_text().ok().hash(&mut hasher);
    }
    hasher.finish()
}

impl<T> Clone for Reloading<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> fmt::Debug for Reloading<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloading").finish_non_exhaustive()
    }
}

/// A password, key or token. One from a file may be rotated.
pub type Secret = Reloading<SecretString>;

impl Secret {
    /// The secret in the variable `name`, or in the file `{name}_FILE`.
    pub fn read(variables: &Variables, name: &str) -> Result<Option<Self>, Invalid> {
        match variables.secret_file(name) {
            Some(file) => Self::new([file.clone()], move || Ok(file.read_text()?.into())).map(Some),
            None => Ok(variables.get(name).map(|it| Self::fixed(it.into()))),
        }
    }

    /// For a setting that was already parsed: follows `{name}_FILE` if `value` came from there, and not from a flag.
    pub fn of_setting(variables: &Variables, name: &str, value: &SecretString) -> Self {
        let secret = Self::read(variables, name).ok().flatten();
        secret
            .filter(|it| it.get().expose_secret() == value.expose_secret())
            .unwrap_or_else(|| Self::fixed(value.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_next_check(secret: &Secret) -> String {
        secret.0.lock().unwrap().source.as_mut().unwrap().checked_at -= CHECK_EVERY;
        secret.get().expose_secret().to_owned()
    }

    #[test]
    fn secret_follows_its_file_and_survives_an_empty_one() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let variables = Variables::from_iter([("KEY_FILE", file.path().to_str().unwrap())]);
        std::fs::write(&file, "\u{feff}first\r\n").unwrap();
        let secret = Secret::of_setting(&variables, "KEY", &"first".into());
        std::fs::write(&file, "").unwrap();
        assert_eq!(after_next_check(&secret), "first");
        std::fs::write(&file, "second").unwrap();
        assert_eq!(after_next_check(&secret), "second");

        let from_flag = Secret::of_setting(&variables, "KEY", &"flag".into());
        assert_eq!(from_flag.get().expose_secret(), "flag");
    }
}
