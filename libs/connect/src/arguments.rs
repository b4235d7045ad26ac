//! Secrets of a `clap` command from files.

use std::ffi::OsString;

use clap::Command;

use crate::{Invalid, Variables};

/// Gives each secret, an argument with `hide_env_values` and the variable `X`, the content of the file `X_FILE`. Of
/// the subcommands, those that `arguments` name are changed. Returns an error for each file that cannot be read.
pub fn read_secret_files(
    command: Command,
    arguments: &[OsString],
    variables: &Variables,
) -> (Command, Vec<Invalid>) {
    let mut problems = Vec::new();
    let command = command.mut_args(|arg| {
        let name = arg.get_env().filter(|_| arg.is_hide_env_values_set());
        let file = name.and_then(|name| variables.secret_file(name.to_str()?));
        match file.map(|file| file.read_text()) {
            // As a default, so that the flag overrides it. clap requires a static one, and parses once.
            Some(Ok(secret)) => arg
                .default_value(&*secret.leak())
                .hide_default_value(true)
                .required(false),
            Some(Err(problem)) => {
                problems.push(problem);
                arg
            }
            None => arg,
        }
    });
    let command = command.mut_subcommands(|command| {
        if !arguments.iter().any(|it| it == command.get_name()) {
            return command;
        }
        let (command, more) = read_secret_files(command, arguments, variables);
        problems.extend(more);
        command
    });
    (command, problems)
}
