//! Corrects the environment of a process at its start.
//!
//! clap, sqlx and OpenTelemetry each read variables themselves, and safe Rust cannot change the environment of a
//! running process. So the process is replaced by itself, with the same id and arguments. Call these functions first
//! in `main`. They return if there is nothing to change.

use std::{env, process::Command};

use crate::variables::unquote;

/// The variables of this crate, of the clients that it configures, and of `tercet-service-kit`.
const PREFIXES: [&str; 13] = [
    "AUTH_",
    "GRPC_",
    "INSTANCE_ID",
    "KAFKA_",
    "LOG_FORMAT",
    "OTEL_",
    "OUTBOX_",
    "PG",
    "RETENTION_",
    "RUST_LOG",
    "SHUTDOWN_",
    "TERCET_",
    "TOPIC_",
];

/// Removes white space and quotes around the values of the common variables, and of those with one of `prefixes`.
pub fn unquote_all(prefixes: &[&str]) {
    replace(|name, value| {
        let is_ours = PREFIXES
            .iter()
            .chain(prefixes)
            .any(|it| name.starts_with(it));
        Some(if is_ours { unquote(value) } else { value })
    });
}

/// Removes the variables whose names match.
pub fn remove(matches: impl Fn(&str) -> bool) {
    replace(|name, value| (!matches(name)).then_some(value));
}

fn replace(change: impl for<'a> Fn(&str, &'a str) -> Option<&'a str>) {
    let Ok(program) = env::current_exe() else {
        return;
    };
    let mut command = Command::new(program);
    for (name, value) in env::vars_os() {
        let Some((name, value)) = name.to_str().zip(value.to_str()) else {
            continue;
        };
        match change(name, value) {
            Some(new) if new == value => continue,
            Some(new) => command.env(name, new),
            None => command.env_remove(name),
        };
    }
    #[cfg(unix)]
    if command.get_envs().len() > 0 {
        use std::os::unix::process::CommandExt as _;

        let mut arguments = env::args_os();
        let error = command
            .arg0(arguments.next().unwrap_or_default())
            .args(arguments)
            .exec();
        eprintln!("cannot restart with corrected environment variables: {error}");
    }
}
