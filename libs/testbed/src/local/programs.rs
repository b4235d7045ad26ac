use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};

/// Where distributions install PostgreSQL outside of PATH: `{folder}/{prefix}{version}/{rest}`.
const POSTGRES_FOLDERS: [(&str, &str, &str); 4] = [
    ("/usr/lib/postgresql", "", "bin"),          // Debian
    ("/usr", "pgsql-", "bin"),                   // Red Hat
    ("/opt/homebrew/opt", "postgresql@", "bin"), // macOS on ARM
    ("/usr/local/opt", "postgresql@", "bin"),    // macOS on Intel
];
/// The oldest major version of PostgreSQL that Tercet supports.
pub const POSTGRES_MIN: u32 = 15;
/// The oldest major version of Java that runs Kafka.
pub const JAVA_MIN: u32 = 17;
const POSTGRES_BIN: &str = "TERCET_POSTGRES_BIN";
const NO_MAVEN: &str = "Maven was not found: it downloads Kafka's jars, once (Debian: maven)";
const NO_JAEGER: &str = "Jaeger was not found, neither on PATH nor in Tercet's cache: \
    scripts/setup.sh jaeger builds it there, once, with Go";

/// The folder of `initdb` and `postgres`: `TERCET_POSTGRES_BIN`, or the newest installed version.
///
/// # Errors
/// There is none. The error says what to install.
pub fn postgres_bin() -> anyhow::Result<PathBuf> {
    if let Some(folder) = variable(POSTGRES_BIN).map(PathBuf::from) {
        let (is_valid, shown) = (folder.join("initdb").is_file(), folder.display());
        ensure!(
            is_valid,
            "{POSTGRES_BIN} is {shown}, but there is no initdb"
        );
        return Ok(folder);
    }
    let mut installed: Vec<_> = POSTGRES_FOLDERS.iter().flat_map(installed_in).collect();
    installed.sort();
    if let Some((_, newest)) = installed.pop() {
        return Ok(newest);
    }
    // Links are resolved: PATH may contain a link to initdb only.
    let initdb = on_path("initdb").and_then(|it| it.canonicalize().ok());
    let folder = initdb.and_then(|it| Some(it.parent()?.to_owned()));
    // Homebrew's libpq has an initdb, but no server.
    let has_server =
        |folder: &PathBuf| major_version(&folder.join("postgres")) >= Some(POSTGRES_MIN);
    folder.filter(has_server).with_context(|| {
        format!(
            "PostgreSQL's server programs were not found: install PostgreSQL {POSTGRES_MIN} or \
             newer (Debian: postgresql, macOS: brew install postgresql@17), or set \
             {POSTGRES_BIN} to the folder of initdb"
        )
    })
}

/// Whether PostgreSQL is not installed. A wrong `TERCET_POSTGRES_BIN` is an error instead.
pub(super) fn lacks_postgres() -> bool {
    variable(POSTGRES_BIN).is_none() && postgres_bin().is_err()
}

/// Whether Java runs and is new enough. Every Mac has a program `java`, which may only say that there is none.
pub(super) fn has_java() -> bool {
    java().is_ok_and(|java| major_version(&java) >= Some(JAVA_MIN))
}

/// The first number that `program --version` prints, if it succeeds.
fn major_version(program: &Path) -> Option<u32> {
    let output = Command::new(program).arg("--version").output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let mut numbers = text.split(|character: char| !character.is_ascii_digit());
    let first = numbers.find_map(|number| number.parse().ok());
    first.filter(|_| output.status.success())
}

/// Whether `pg_stat_statements` is installed. Otherwise a server with that setting would not start.
pub(super) fn has_statement_counter(bin: &Path) -> bool {
    let folders = ["../lib", "../lib/postgresql", "../lib64/pgsql"].map(|folder| bin.join(folder));
    let names = ["pg_stat_statements.so", "pg_stat_statements.dylib"];
    folders
        .iter()
        .any(|folder| names.iter().any(|name| folder.join(name).is_file()))
}

fn installed_in((folder, prefix, rest): &(&str, &str, &str)) -> Vec<(u32, PathBuf)> {
    let Ok(entries) = Path::new(folder).read_dir() else {
        return Vec::new();
    };
    let candidate = |entry: std::io::Result<std::fs::DirEntry>| {
        let name = entry.ok()?.file_name().into_string().ok()?;
        let version = name.strip_prefix(prefix)?.parse().ok()?;
        let bin = Path::new(folder).join(name).join(rest);
        (version >= POSTGRES_MIN && bin.join("initdb").is_file()).then_some((version, bin))
    };
    entries.filter_map(candidate).collect()
}

/// The program `java`, from `JAVA_HOME` or `PATH`.
///
/// # Errors
/// There is none. The error says what to install.
pub fn java() -> anyhow::Result<PathBuf> {
    let home = variable("JAVA_HOME").map(|home| Path::new(&home).join("bin/java"));
    let from_home = home.filter(|java| java.is_file());
    from_home.or_else(|| on_path("java")).with_context(|| {
        format!(
            "Java was not found: install a Java runtime, {JAVA_MIN} or newer (Debian: \
             default-jre-headless, macOS: brew install temurin)"
        )
    })
}

/// The program `mvn` from `PATH`.
///
/// # Errors
/// There is none. The error says what to install.
pub fn maven() -> anyhow::Result<PathBuf> {
    on_path("mvn").context(NO_MAVEN)
}

/// Prefers the one in the cache: a program of that name on PATH may have another version.
pub(super) fn jaeger() -> anyhow::Result<PathBuf> {
    let found = built("jaeger").or_else(|| on_path("jaeger"));
    found.context(NO_JAEGER)
}

/// A program in Tercet's cache, if `scripts/setup.sh` has built it.
pub fn built(program: &str) -> Option<PathBuf> {
    let path = cache().ok()?.join("bin").join(program);
    path.is_file().then_some(path)
}

/// The folder for downloads and builds that all checkouts share.
pub(super) fn cache() -> anyhow::Result<PathBuf> {
    if let Some(folder) = variable("TERCET_CACHE") {
        return Ok(folder.into());
    }
    let base = variable("XDG_CACHE_HOME").map(PathBuf::from);
    let home = || Some(PathBuf::from(variable("HOME")?).join(".cache"));
    let base = base
        .or_else(home)
        .context("neither TERCET_CACHE nor HOME is set")?;
    Ok(base.join("tercet"))
}

pub(super) fn on_path(program: &str) -> Option<PathBuf> {
    env::split_paths(&variable("PATH")?)
        .map(|folder| folder.join(program))
        .find(|path| path.is_file())
}

pub(super) fn variable(name: &str) -> Option<OsString> {
    env::var_os(name).filter(|value| !value.is_empty())
}
