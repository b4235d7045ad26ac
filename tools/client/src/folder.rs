//! A folder for rows that leave a database. They have customer data, so only a file's owner can read it.

use std::{
    fs::{self, File},
    path::PathBuf,
};

use anyhow::Context as _;
use tempfile::NamedTempFile;

/// A folder that can be written.
#[derive(Debug)]
pub struct Folder(PathBuf);

impl Folder {
    /// Creates it if necessary, and checks that it is writable.
    pub fn open(path: PathBuf) -> anyhow::Result<Self> {
        let writable = fs::create_dir_all(&path).and_then(|()| NamedTempFile::new_in(&path));
        writable.with_context(|| format!("cannot write to the folder {}", path.display()))?;
        Ok(Self(path))
    }

    /// Returns when the file and its name are on disk. It gets that name only after `fill` has succeeded.
    pub async fn write(
        &self,
        name: &str,
        fill: impl AsyncFnOnce(&mut File) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let path = self.0.join(name);
        let written = async {
            let mut file = NamedTempFile::new_in(&self.0)?;
            fill(file.as_file_mut()).await?;
            file.as_file().sync_all()?;
            file.persist(&path)?;
            anyhow::Ok(File::open(&self.0)?.sync_all()?)
        };
        let context = || format!("cannot write {}", path.display());
        written.await.with_context(context)
    }
}
