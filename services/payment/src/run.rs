//! Runs the service as a program.

use std::{ffi::OsString, process::ExitCode};

use tercet_service_kit::program;

use crate::{
    settings::Settings,
    startup::{build, gateway, webhook_credentials},
};

/// Runs payment-service until it is asked to shut down. `arguments` are as from [`std::env::args_os`]: the first
/// one is the program as the user typed it, for example `tercet serve payment`.
pub async fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let problems = |settings: &Settings| {
        let invalid = [gateway(settings).err(), webhook_credentials(settings).err()];
        invalid.iter().flatten().map(ToString::to_string).collect()
    };
    program::run(arguments, problems, build).await
}
