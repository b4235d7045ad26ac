//! Parses command line and environment into a `clap` type, and reports all invalid settings together.
//!
//! A service defines its settings as a `#[derive(clap::Parser)]` struct with an `env` for each, so that `--help`
//! shows variable, default and unit. A setting with `hide_env_values` is a secret: its value is never printed, and
//! `X_FILE` can name a file with the value of the variable `X`.

mod database_urls;
mod gather;
pub(crate) mod outbox;
mod retention;
mod security;
mod service;
mod values;

use std::ffi::{OsStr, OsString};
use std::fmt;
use std::path::Path;
use std::process::ExitCode;

use clap::{ArgMatches, CommandFactory, Parser};
use tercet_connect::{Variables, arguments::read_secret_files};

#[doc(hidden)]
pub use outbox::HELP as OUTBOX_HELP;
pub use retention::Retention;
#[doc(no_inline)]
pub use secrecy::SecretString;
pub(crate) use security::Exposure;
pub use security::Security;
#[doc(no_inline)]
pub use tercet_connect::environment::unquote_all;
#[doc(no_inline)]
pub use tercet_telemetry::LogFormat;
pub use values::{
    brokers, database_url, http_url, http_urls, postgres_url, topic_prefix, unique_instance_id,
};

/// The exit code for invalid settings (`EX_USAGE`). It means that a restart will not help.
pub const EXIT_CODE: u8 = 64;

/// All invalid settings.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct WrongSettings {
    program: String,
    problems: Vec<String>,
}

impl WrongSettings {
    /// One line for each invalid setting, with its variable and its flag.
    pub fn problems(&self) -> &[String] {
        &self.problems
    }
}

impl fmt::Display for WrongSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let program = &self.program;
        let count = self.problems.len();
        let noun = if count == 1 {
            "setting is"
        } else {
            "settings are"
        };
        writeln!(f, "{program}: {count} {noun} wrong")?;
        for problem in &self.problems {
            writeln!(f, "  {problem}")?;
        }
        write!(f, "Run with --help to see every setting.")
    }
}

/// Returns the settings of this process. For `--help`, `--version` and invalid settings it prints the text and exits.
pub fn parse<T: Parser>() -> T {
    parse_checked(|_| Vec::new())
}

/// Like [`parse`], with a check of the settings as a whole, which returns the problems.
pub fn parse_checked<T: Parser>(check: impl FnOnce(&T) -> Vec<String>) -> T {
    let parsed = try_parse_from(std::env::args_os(), check);
    parsed.unwrap_or_else(|stop| std::process::exit(i32::from(print(&stop))))
}

/// Like [`parse_checked`], but with the given arguments, and returns the exit code instead of exiting.
///
/// # Errors
/// Help, version or the invalid settings were printed.
pub fn parse_from<T: Parser>(
    arguments: impl IntoIterator<Item = impl Into<OsString>>,
    check: impl FnOnce(&T) -> Vec<String>,
) -> Result<T, ExitCode> {
    try_parse_from(arguments, check).map_err(|stop| print(&stop).into())
}

/// Returns the exit code.
fn print(stop: &Stop) -> u8 {
    match stop {
        Stop::Shown(text) => {
            let _ = text.print(); // fails if stdout is closed
            0
        }
        Stop::Wrong(wrong) => {
            eprintln!("{wrong}");
            EXIT_CODE
        }
    }
}

/// Why no settings are returned.
#[derive(Debug)]
#[non_exhaustive]
pub enum Stop {
    /// `--help` or `--version` was requested.
    Shown(clap::Error),
    /// The settings are invalid.
    Wrong(WrongSettings),
}

/// Like [`parse_checked`], but with the given arguments, and without exiting. The first argument is the program, as
/// the user called it; help and errors show it.
///
/// # Errors
/// `--help` or `--version` was requested, or the settings are invalid.
pub fn try_parse_from<T: Parser>(
    arguments: impl IntoIterator<Item = impl Into<OsString>>,
    check: impl FnOnce(&T) -> Vec<String>,
) -> Result<T, Stop> {
    try_parse_with(arguments, check, |_| None, Vec::new())
}

/// Like [`parse_from`]; the problems of [`Security`] and [`Retention`] are reported with the others.
pub(crate) fn parse_service<T: Parser>(
    arguments: impl IntoIterator<Item = OsString>,
    check: impl FnOnce(&T) -> Vec<String>,
) -> Result<T, ExitCode> {
    let variables = Variables::from_env();
    let mut problems = Security::read(&variables).err().unwrap_or_default();
    problems.extend(Retention::read(&variables).err().unwrap_or_default());
    let trials = crate::database::runs_trials(&variables);
    problems.extend(trials.err().as_ref().map(ToString::to_string));
    problems.extend(outbox::mode(&variables).err());
    let urls = |it: &ArgMatches| database_urls::check(&T::command(), it, &variables);
    try_parse_with(arguments, check, urls, problems).map_err(|stop| print(&stop).into())
}

fn try_parse_with<T: Parser>(
    arguments: impl IntoIterator<Item = impl Into<OsString>>,
    check: impl FnOnce(&T) -> Vec<String>,
    check_sources: impl FnOnce(&ArgMatches) -> Option<String>,
    mut problems: Vec<String>,
) -> Result<T, Stop> {
    let arguments: Vec<OsString> = arguments.into_iter().map(Into::into).collect();
    let command = <T as CommandFactory>::command();
    let (command, unreadable) = read_secret_files(command, &arguments, &Variables::from_env());
    problems.extend(unreadable.iter().map(ToString::to_string));
    let program = arguments
        .first()
        .and_then(|path| Path::new(path).file_name());
    let program = program.map_or(command.get_name().into(), OsStr::to_string_lossy);
    let program = program.into_owned();

    let matches = gather::matches(command, &arguments);
    problems.extend(matches.as_ref().ok().and_then(check_sources));
    let parsed = matches.and_then(|matches| {
        T::from_arg_matches(&matches)
            .map_err(|error| gather::Failed::Wrong(vec![error.to_string()]))
    });
    match parsed {
        Ok(settings) => {
            problems.extend(check(&settings));
            if problems.is_empty() {
                return Ok(settings);
            }
        }
        Err(gather::Failed::Shown(answer)) => return Err(Stop::Shown(answer)),
        Err(gather::Failed::Wrong(found)) => problems.extend(found),
    }
    Err(Stop::Wrong(WrongSettings { program, problems }))
}
