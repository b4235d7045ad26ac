//! `embedded_migrations` and sqlx's own resolver read the same folders, and must agree.

use std::path::{Path, PathBuf};
use std::{fs, panic, process};

use include_dir::{Dir, DirEntry, File};
use sqlx::migrate::{MigrationType, Migrator};
use tercet_service_kit::database::embedded_migrations;

/// Everything that sqlx reads from a migration's file. `Migration` itself compares only the version and the type.
#[derive(Debug, PartialEq)]
struct Resolved {
    version: i64,
    description: String,
    migration_type: MigrationType,
    sql: String,
    checksum: Vec<u8>,
    no_transaction: bool,
}

fn resolved(migrator: &Migrator) -> Vec<Resolved> {
    migrator
        .iter()
        .map(|migration| Resolved {
            version: migration.version,
            description: migration.description.to_string(),
            migration_type: migration.migration_type,
            sql: migration.sql.as_str().to_owned(),
            checksum: migration.checksum.to_vec(),
            no_transaction: migration.no_tx,
        })
        .collect()
}

/// Does at run time what `include_dir!` does in the build.
fn embed(folder: &Path) -> Dir<'static> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let entry = entry.unwrap();
        let name: &'static str = entry.file_name().into_string().unwrap().leak();
        entries.push(if entry.path().is_dir() {
            DirEntry::Dir(Dir::new(name, embed(&entry.path()).entries()))
        } else {
            DirEntry::File(File::new(name, fs::read(entry.path()).unwrap().leak()))
        });
    }
    Dir::new("", entries.leak())
}

/// Returns the migrations that both find in `folder`.
async fn resolve_with_both(folder: &Path) -> Vec<Resolved> {
    let expected = resolved(&Migrator::new(folder).await.unwrap());
    assert_eq!(resolved(&embedded_migrations(&embed(folder))), expected);
    expected
}

/// A folder that is removed when it is dropped.
struct TempFolder(PathBuf);

impl TempFolder {
    fn new(test: &str) -> Self {
        let name = format!("migrations-{test}-{}", process::id());
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, contents).unwrap();
    }
}

impl Drop for TempFolder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[tokio::test]
async fn same_files_are_read_and_ignored_as_by_sqlx() {
    let folder = TempFolder::new("valid");
    folder.write("0001_create_two_tables.sql", "SELECT 1;\r\n");
    folder.write("0002_reversible.up.sql", "SELECT 2");
    folder.write("0002_reversible.down.sql", "SELECT -2");
    folder.write("0003_index.sql", "-- no-transaction\nSELECT 3");
    folder.write("0004_late_marker.sql", "\n-- no-transaction\nSELECT 4");
    folder.write("5_v1.2.sql.sql", "SELECT 5");
    folder.write("10_.sql", "");
    for ignored in [
        "0032_x.sql.orig",
        "0033_x.sql~",
        "0034_x.SQL",
        "0035_x",
        "0036_folder.sql/0037_x.sql",
        "README.md",
        ".gitkeep",
    ] {
        folder.write(ignored, "SELECT 0");
    }
    folder.write("0038_binary.png", b"\xff");

    let migrations = resolve_with_both(&folder.0).await;

    let versions: Vec<i64> = migrations.iter().map(|found| found.version).collect();
    assert_eq!(versions, [1, 2, 2, 3, 4, 5, 10]);
}

#[tokio::test]
async fn sql_file_that_sqlx_rejects_panics_with_its_name() {
    let cases: [(&str, &[u8]); 7] = [
        ("0032-x.sql", b"SELECT"),
        ("0032-add_x.sql", b"SELECT"),
        ("0032.sql", b"SELECT"),
        ("_x.sql", b"SELECT"),
        ("v32_x.sql", b"SELECT"),
        ("99999999999999999999_x.sql", b"SELECT"),
        ("0032_latin1.sql", b"SELECT '\xe4'"),
    ];
    for (name, contents) in cases {
        let folder = TempFolder::new("invalid");
        folder.write("0001_valid.sql", "SELECT 1");
        folder.write(name, contents);
        assert!(Migrator::new(folder.0.as_path()).await.is_err(), "{name}");

        let embedded = embed(&folder.0);
        let payload = panic::catch_unwind(|| embedded_migrations(&embedded)).expect_err(name);

        let message = payload.downcast_ref::<String>().unwrap();
        assert!(message.contains(name), "{message}");
    }
}

/// The checksums are among what is compared, and deployed databases have stored those.
#[tokio::test]
async fn migrations_of_the_services_are_read_as_by_sqlx() {
    let migrations = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../migrations");
    for service in ["inventory", "order", "payment"] {
        let found = resolve_with_both(&migrations.join(service)).await;
        assert!(!found.is_empty(), "{service}");
    }
}
