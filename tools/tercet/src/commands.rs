//! The commands of this build that programs can name.

use std::process::ExitCode;

use clap::{CommandFactory as _, Subcommand};
use tercet_client::{
    failure::Failure,
    screen::Screen,
    settings::{Arguments, Global},
};
use tercet_inspect::doctor::{Check, Purpose};
use tercet_operator::commands::Command as Operator;

/// A command and its arguments.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// For development machines.
    #[cfg(feature = "harness")]
    #[command(flatten)]
    Harness(tercet_harness::commands::Command),
    /// Run one of the services in this process
    #[cfg(feature = "harness")]
    #[command(
        override_usage = "tercet serve <SERVICE> [OPTIONS]",
        after_help = crate::serve::help(),
        arg_required_else_help = true,
        disable_help_subcommand = true
    )]
    Serve {
        /// The service.
        #[command(subcommand)]
        service: crate::serve::Service,
    },
    /// For any system.
    #[command(flatten)]
    Operator(Operator),
    /// Serve the web console
    #[cfg(feature = "console")]
    Console(Box<tercet_console::Arguments>),
    /// Print a script that completes commands and options in a shell
    #[command(after_help = "\
Examples:
  eval \"$(tercet completions bash)\"    # in ~/.bashrc
  source <(tercet completions zsh)     # in ~/.zshrc, after compinit
  tercet completions fish > ~/.config/fish/completions/tercet.fish")]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

impl Command {
    /// Runs the command and returns its exit code.
    pub async fn run(self, global: &Global, screen: &Screen) -> Result<ExitCode, Failure> {
        match self {
            #[cfg(feature = "harness")]
            Self::Harness(command) => Box::pin(command.run(screen)).await?,
            #[cfg(feature = "harness")]
            Self::Serve { service } => return service.run().await,
            Self::Operator(command) => command.run(global, screen, programs).await?,
            #[cfg(feature = "console")]
            Self::Console(console) => return console.run(global, screen).await,
            Self::Completions { shell } => {
                crate::completions::print(shell, Arguments::<Self>::command(), global, screen);
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

#[cfg(feature = "harness")]
async fn programs(purpose: Purpose) -> Vec<Check> {
    tercet_harness::programs::checks(purpose).await
}

/// Without the harness, neither the demo nor the tests can run, so nothing is needed for them.
#[cfg(not(feature = "harness"))]
async fn programs(_: Purpose) -> Vec<Check> {
    Vec::new()
}
