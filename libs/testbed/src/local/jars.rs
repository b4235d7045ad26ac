use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, bail};
use tokio::process::Command;

use super::programs;

/// Jars that Maven downloads with their dependencies, once per machine.
pub(super) struct Jars {
    name: &'static str,
    /// In Tercet's cache.
    folder: &'static str,
    main_jar: &'static str,
    pom: &'static str,
    /// Of the main jar, if it is not the pom's.
    other_version: Option<&'static str>,
}

/// The broker, its tools and Kafka Connect: 44 MB.
pub(super) const KAFKA: Jars = Jars {
    name: "Kafka",
    folder: "kafka-4.3.1/libs",
    main_jar: "kafka_2.13-4.3.1.jar",
    pom: include_str!("../../kafka-pom.xml"),
    other_version: None,
};

pub(super) const DEBEZIUM: Jars = Jars {
    name: "Debezium",
    folder: "debezium-3.7.1/libs",
    main_jar: "debezium-connector-postgres-3.7.1.Final.jar",
    pom: include_str!("../../debezium-pom.xml"),
    other_version: None,
};

/// The oldest that docs/operate/cdc.md names.
pub(super) const OLDEST_DEBEZIUM: Jars = Jars {
    folder: "debezium-3.5.2/libs",
    main_jar: "debezium-connector-postgres-3.5.2.Final.jar",
    other_version: Some("3.5.2.Final"),
    ..DEBEZIUM
};

/// The folder of Kafka's jars. Downloads them if they are not in Tercet's cache.
///
/// # Errors
/// They cannot be downloaded.
pub async fn kafka_jars() -> anyhow::Result<PathBuf> {
    KAFKA.get().await
}

/// The folder of Debezium's jars. Downloads them if they are not there.
///
/// # Errors
/// As for [`kafka_jars`].
pub async fn debezium_jars() -> anyhow::Result<PathBuf> {
    DEBEZIUM.get().await
}

impl Jars {
    /// Their folder. Downloads them if they are not there.
    pub(super) async fn get(&self) -> anyhow::Result<PathBuf> {
        let libs = programs::cache()?.join(self.folder);
        if !self.are_in(&libs) {
            fetch(self, &libs).await?;
        }
        Ok(libs)
    }

    pub(super) fn are_fetched(&self) -> bool {
        programs::cache().is_ok_and(|cache| self.are_in(&cache.join(self.folder)))
    }

    fn are_in(&self, libs: &Path) -> bool {
        libs.join(self.main_jar).is_file()
    }
}

/// They are downloaded into another folder, which is renamed at the end. So the final folder is always complete, also
/// after an interrupted or concurrent download.
async fn fetch(jars: &Jars, libs: &Path) -> anyhow::Result<()> {
    let home = libs.parent().context("the cache has no parent folder")?;
    std::fs::create_dir_all(home).with_context(|| format!("cannot create {}", home.display()))?;
    let fetched = tempfile::Builder::new()
        .prefix("fetching-")
        .tempdir_in(home)?;
    let pom = jars.other_version.map_or(jars.pom.to_owned(), |it| {
        jars.pom.replace("3.7.1.Final", it)
    });
    std::fs::write(fetched.path().join("pom.xml"), pom)?;

    let output = Command::new(programs::maven()?)
        .args(["-q", "-B", "dependency:copy-dependencies"])
        .args(["-DincludeScope=runtime", "-DoutputDirectory=libs"])
        .current_dir(fetched.path())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output()
        .await
        .context("cannot start Maven")?;
    let complete = fetched.path().join("libs");
    if !output.status.success() || !jars.are_in(&complete) {
        let text = String::from_utf8_lossy(&output.stdout);
        bail!(
            "Maven cannot download the jars of {} ({}):\n{text}",
            jars.name,
            output.status
        );
    }
    if jars.are_in(libs) {
        return Ok(()); // downloaded by another process meanwhile
    }
    if libs.exists() {
        std::fs::remove_dir_all(libs)?;
    }
    std::fs::rename(&complete, libs).context("cannot move the jars into the cache")
}
