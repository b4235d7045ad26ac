use std::error::Error;
use std::ffi::OsString;

use clap::builder::ValueParser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgMatches, Command};
use tercet_connect::postgres::InvalidUrl;

pub(super) enum Failed {
    /// `--help` or `--version` was requested.
    Shown(clap::Error),
    /// All problems.
    Wrong(Vec<String>),
}

/// Parses the arguments and collects all errors. clap stops at the first one: the invalid argument is then changed so
/// that it accepts anything, and everything is parsed again. Each round changes at least one argument, which limits
/// the number of rounds.
///
/// Each round uses a copy of the command: parsing builds it, and changing an argument of a built command confuses it
/// with others.
pub(super) fn matches(mut command: Command, arguments: &[OsString]) -> Result<ArgMatches, Failed> {
    let mut problems = Vec::new();
    let rounds_max = command.get_arguments().count() + 1;
    for _ in 0..rounds_max {
        let mut built = command.clone();
        let error = match built.try_get_matches_from_mut(arguments) {
            Ok(matches) if problems.is_empty() => return Ok(matches),
            Ok(_) => break,
            Err(error) => error,
        };
        if !error.use_stderr() {
            return Err(Failed::Shown(error));
        }
        let invalid = invalid_arguments(&built, &error);
        if invalid.is_empty() {
            problems.push(first_line(&error));
            break;
        }
        for argument in invalid {
            problems.push(describe(&argument, &error));
            command = command.mut_arg(argument.get_id().clone(), accept_anything);
        }
    }
    Err(Failed::Wrong(problems))
}

fn invalid_arguments(command: &Command, error: &clap::Error) -> Vec<Arg> {
    let named: Vec<&str> = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(name)) => vec![name],
        Some(ContextValue::Strings(names)) => names.iter().map(String::as_str).collect(),
        _ => Vec::new(),
    };
    // An unknown argument is named, too, but is not part of the command. Only a built command has complete names;
    // it must not be changed, because its index of flags would point to other arguments.
    let mut built = command.clone();
    built.build();
    built
        .get_arguments()
        .filter(|arg| named.contains(&arg.to_string().as_str()))
        .cloned()
        .collect()
}

fn accept_anything(arg: Arg) -> Arg {
    arg.required(false)
        .env(None)
        .value_parser(ValueParser::os_string())
}

/// `ORDER_GRPC_ADDR (--grpc-addr): "x" is not valid: invalid socket address syntax`
fn describe(arg: &Arg, error: &clap::Error) -> String {
    let flag = arg
        .get_long()
        .map_or_else(|| arg.to_string(), |long| format!("--{long}"));
    let name = match arg.get_env() {
        Some(variable) => format!("{} ({flag})", variable.to_string_lossy()),
        None => flag,
    };
    if error.kind() == ErrorKind::MissingRequiredArgument {
        return format!("{name}: is missing");
    }
    let why = error
        .source()
        .map_or_else(|| allowed(error), |source| format!(": {source}"));
    match error.get(ContextKind::InvalidValue) {
        Some(ContextValue::String(value)) if value.is_empty() => format!("{name}: is empty"),
        Some(_) if error.source().is_some_and(<dyn Error>::is::<InvalidUrl>) => {
            format!("{name}: is not valid{why}")
        }
        // The value and the parser's message are withheld, because they may contain the secret.
        Some(_) if arg.is_hide_env_values_set() => format!("{name}: is not valid"),
        Some(ContextValue::String(value)) => format!("{name}: \"{value}\" is not valid{why}"),
        _ => format!("{name}: is not valid{why}"),
    }
}

fn allowed(error: &clap::Error) -> String {
    match error.get(ContextKind::ValidValue) {
        Some(ContextValue::Strings(values)) => format!(": must be one of {}", values.join(", ")),
        _ => String::new(),
    }
}

fn first_line(error: &clap::Error) -> String {
    let text = error.to_string();
    let line = text.lines().next().unwrap_or_default();
    line.strip_prefix("error: ").unwrap_or(line).to_owned()
}
