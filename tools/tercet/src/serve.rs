//! `tercet serve`: runs a service in this process.

use std::{ffi::OsString, iter, process::ExitCode};

use clap::Subcommand;
use tercet_client::{
    failure::Failure,
    service::{self, with_services},
};

const SIMULATOR: &str = "gateway-sim";

/// The service's name, then its own arguments. They are not parsed here: some have the names of global options.
#[derive(Debug, Subcommand)]
pub enum Service {
    /// Name and arguments.
    #[command(external_subcommand)]
    WithArguments(Vec<OsString>),
}

impl Service {
    /// Runs it until it is asked to shut down, and returns its exit code.
    pub async fn run(self) -> Result<ExitCode, Failure> {
        let Self::WithArguments(arguments) = self;
        let mut arguments = arguments.into_iter();
        let name = arguments.next().unwrap_or_default();
        let name = name.to_string_lossy();
        let program = OsString::from(format!("tercet serve {name}"));
        let arguments = iter::once(program).chain(arguments);
        if name == SIMULATOR {
            return Ok(Box::pin(tercet_gateway_sim::run(arguments)).await);
        }
        let service = service::Service::named(&name).ok_or_else(|| {
            Failure::usage(format!("unknown service: {name}"))
                .advise(format!("use {} or {SIMULATOR}", service::names()))
        })?;
        Ok(run(service, arguments).await)
    }
}

macro_rules! run {
    ($($service:ident {
        name: $name:ident, prefix: $prefix:literal, url_field: $url:ident, package: $package:ident, $($rest:tt)*
    })*) => {
        /// Each service is a dependency of the feature `harness` in Cargo.toml.
        async fn run(service: service::Service, arguments: impl Iterator<Item = OsString>) -> ExitCode {
            match service {
                $(service::Service::$service => Box::pin($package::run(arguments)).await,)*
            }
        }
    };
}
with_services!(run);

pub(crate) fn help() -> String {
    format!(
        "Services: {}, {SIMULATOR} (the card processor simulator).\n\
         Each has its own options and variables: tercet serve order --help",
        service::names()
    )
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;
    use tercet_client::settings::Arguments;

    use super::*;
    use crate::commands::Command;

    #[test]
    fn options_after_the_service_are_passed_to_it() {
        // --payment-url is also a global option of tercet.
        let line = [
            "tercet",
            "serve",
            "order",
            "--payment-url",
            "http://a",
            "-h",
        ];
        let parsed = Arguments::<Command>::try_parse_from(line).unwrap();
        let Command::Serve {
            service: Service::WithArguments(arguments),
        } = parsed.command
        else {
            panic!("another command: {:?}", parsed.command);
        };
        assert_eq!(arguments, line[2..]);
    }
}
