//! Programs that Docker Compose needs on this machine, and how to read a program's version.

use std::{ffi::OsStr, time::Duration};

use tokio::{process::Command, time::timeout};

use super::{Check, Purpose, versions};

/// Most print their version in milliseconds; Java takes a moment, and a dead Docker socket longer.
const TIMEOUT: Duration = Duration::from_secs(4);

/// The oldest with `start_interval`.
const ENGINE_MIN: u32 = 25;
const COMPOSE_MIN: (u32, u32) = (2, 20);

const NO_DOCKER: &str = "docker is not on the PATH";

/// The programs that Docker Compose needs.
pub(super) async fn compose() -> Vec<Check> {
    let engine = engine().await;
    if engine.found == NO_DOCKER {
        return vec![engine];
    }
    vec![engine, compose_plugin().await]
}

async fn engine() -> Check {
    let (purpose, name) = (Purpose::Compose, "Docker");
    let version = first_line_of("docker", &["version", "--format", "{{.Server.Version}}"]).await;
    let (found, remedy) = match version {
        Ok(it) if versions::first(&it).is_some_and(|(major, _)| major >= ENGINE_MIN) => {
            return Check::ok(purpose, name, format!("engine {it}"));
        }
        Ok(it) => (
            format!("engine {it} is too old"),
            "install Docker Engine 25 or newer",
        ),
        Err(why) if why == NO_DOCKER => (
            why,
            "install Docker Engine 25 with Compose 2.20, or newer; make demo works without",
        ),
        Err(why) => (
            format!("the engine does not answer: {why}"),
            "start it (systemctl start docker, or Docker Desktop), or allow this user its socket",
        ),
    };
    Check::problem(purpose, name, found, remedy)
}

async fn compose_plugin() -> Check {
    let (purpose, name) = (Purpose::Compose, "Docker Compose");
    let found = match first_line_of("docker", &["compose", "version", "--short"]).await {
        Ok(it) if versions::first(&it).is_some_and(|version| version >= COMPOSE_MIN) => {
            return Check::ok(purpose, name, it);
        }
        Ok(it) => format!("{it} is too old"),
        // Without the plugin, Docker takes the arguments for its own.
        Err(why) => format!("not installed (docker: {why})"),
    };
    let remedy = "2.20 or newer is needed: install the docker-compose-plugin";
    Check::problem(purpose, name, found, remedy)
}

/// The first line that a program prints, on either stream, or why it fails.
pub async fn first_line_of(
    program: impl AsRef<OsStr>,
    arguments: &[&str],
) -> Result<String, String> {
    let program = program.as_ref();
    let output = Command::new(program)
        .args(arguments)
        // A missing toolchain is to be reported, not installed.
        .env("RUSTUP_AUTO_INSTALL", "0")
        .kill_on_drop(true)
        .output();
    let name = program.display();
    let output = match timeout(TIMEOUT, output).await {
        Err(_) => return Err(format!("{name} does not answer within {TIMEOUT:?}")),
        Ok(Err(error)) if error.kind() == std::io::ErrorKind::NotFound => {
            return Err(format!("{name} is not on the PATH"));
        }
        Ok(Err(error)) => return Err(format!("{name}: {error}")),
        Ok(Ok(output)) => output,
    };
    let (printed, error) = (first_line(&output.stdout), first_line(&output.stderr));
    if output.status.success() {
        printed
            .or(error)
            .ok_or_else(|| format!("{name} prints nothing"))
    } else {
        Err(error
            .or(printed)
            .unwrap_or_else(|| format!("{name} failed ({})", output.status)))
    }
}

fn first_line(bytes: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(bytes);
    let line = text.lines().map(str::trim).find(|line| !line.is_empty());
    line.map(str::to_owned)
}
