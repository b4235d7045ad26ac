//! The `tercet` command: what operators need ([`tercet_operator`]) and, with the feature `harness`, what a
//! development machine needs ([`tercet_harness`]).

#![warn(missing_docs)]

mod any_command;
pub mod commands;
mod completions;
mod explain;
mod help;
mod new;
#[cfg(feature = "harness")]
pub mod serve;
mod usage;

use std::{ffi::OsString, process::ExitCode};

use clap::{CommandFactory as _, FromArgMatches as _, error::ErrorKind};
use tercet_client::{
    screen::Screen,
    settings::{Arguments, Environment},
};
use tercet_connect::{Variables, arguments::read_secret_files};

use crate::any_command::AnyCommand;

/// Parses the command line, runs the command, and returns its exit code.
pub async fn run() -> ExitCode {
    let words: Vec<_> = std::env::args_os().collect();
    let arguments = parse(&words).unwrap_or_else(|error| usage::exit(error, &words));
    let screen = Screen::new(&arguments.global, &Environment::read());
    match arguments.command.run(&arguments.global, &screen).await {
        Ok(exit_code) => exit_code,
        Err(failure) => {
            screen.failure(&failure);
            ExitCode::from(failure.exit as u8)
        }
    }
}

fn parse(arguments: &[OsString]) -> Result<Arguments<AnyCommand>, clap::Error> {
    let command = help::with_groups(Arguments::<AnyCommand>::command());
    let (mut command, unreadable) = read_secret_files(command, arguments, &Variables::from_env());
    let matches = command.try_get_matches_from_mut(arguments)?;
    match unreadable.first() {
        Some(problem) => Err(command.error(ErrorKind::Io, problem)),
        None => Arguments::from_arg_matches(&matches),
    }
}
