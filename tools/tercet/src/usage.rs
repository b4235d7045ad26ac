//! Mistakes on the command line.

use std::ffi::OsString;

use clap::{
    CommandFactory as _,
    builder::StyledStr,
    error::{ContextKind, ContextValue, ErrorKind},
};
use tercet_client::{failure::Failure, settings::Arguments};
use tercet_connect::Variables;

use crate::any_command::AnyCommand;

/// Prints the error, or the help that was asked for, and exits.
pub(crate) fn exit(mut error: clap::Error, arguments: &[OsString]) -> ! {
    // clap's own line also lists every option that was given or has a variable set, as if it were required.
    let usage = usage_line(arguments);
    if error.get(ContextKind::Usage).is_some() {
        error.insert(ContextKind::Usage, ContextValue::StyledStr(usage.clone()));
    }
    if !error.use_stderr() || !wants_json(arguments) {
        error.exit();
    }
    let text = match error.kind() {
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => "a command is required".to_owned(),
        _ => error.to_string(),
    };
    let message = text
        .trim_start_matches("error: ")
        .lines()
        .take_while(|line| !line.is_empty());
    let failure = Failure::usage(message.map(str::trim).collect::<Vec<_>>().join(" "));
    eprintln!("{}", failure.advise(usage.to_string()).to_json());
    std::process::exit(error.exit_code())
}

/// As in the help of the command that the arguments name.
fn usage_line(arguments: &[OsString]) -> StyledStr {
    let mut root = Arguments::<AnyCommand>::command();
    root.build();
    let words = arguments.iter().skip(1);
    let named = words.fold(&root, |command, word| {
        command.find_subcommand(word).unwrap_or(command)
    });
    named.clone().render_usage()
}

/// The parser stops at the first mistake, so it may not have seen the option.
fn wants_json(arguments: &[OsString]) -> bool {
    let variables = Variables::from_env();
    let mut output = variables.get("TERCET_OUTPUT");
    let mut words = arguments
        .iter()
        .filter_map(|it| it.to_str())
        .take_while(|it| *it != "--");
    while let Some(word) = words.next() {
        match word.strip_prefix("--output").or(word.strip_prefix("-o")) {
            Some("") => output = words.next(),
            Some(value) => output = Some(value.trim_start_matches('=')),
            None if word == "--json" => return true,
            None => {}
        }
    }
    matches!(output, Some("json" | "jsonl"))
}
