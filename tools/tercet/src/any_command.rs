//! All commands of this build. [`Command`] is public and exhaustive, so further commands stand beside it.

use std::process::ExitCode;

use clap::{CommandFactory as _, Subcommand};
use tercet_client::{
    failure::Failure,
    screen::Screen,
    settings::{Arguments, Global},
};

use crate::{commands::Command, completions, explain, new::New};

#[derive(Debug, Subcommand)]
pub(crate) enum AnyCommand {
    #[command(flatten)]
    Public(Box<Command>),
    /// See why each protection is needed: naive and protected code under the same fault
    #[cfg(feature = "labs")]
    Lab(tercet_labs::Arguments),
    /// Find what a restored or failed-over database has lost, and end each case
    Recover(Box<tercet_recover::Recover>),
    /// Make copies of the databases an installation of their own, without the original's orders
    Detach(Box<tercet_recover::Detach>),
    /// List the webhooks that have not arrived, and send them again
    #[command(subcommand)]
    Webhook(Box<tercet_operator::Webhook>),
    /// Write a small project with a saga of your own
    New(New),
    /// Test a participant in any language against the protocol
    #[command(subcommand)]
    Participant(Box<tercet_operator::Participant>),
    /// Say what a code, an alert or a word means and what to do, or print a page of the manual
    #[command(after_help = "\
Examples:
  tercet explain REFUND_TOO_LARGE    # the reason of an error
  tercet explain HOLD_EXPIRED        # why an order was cancelled
  tercet explain LOCK_HELD           # a cause that `tercet why` names
  tercet explain SagasStuck          # an alert
  tercet explain pivot               # a word of the glossary
  tercet explain retention            # a page of the manual")]
    Explain {
        /// What to explain; without it, the pages are listed
        #[arg(value_name = "REASON")]
        name: Option<String>,
    },
}

impl AnyCommand {
    pub(crate) async fn run(self, global: &Global, screen: &Screen) -> Result<ExitCode, Failure> {
        match self {
            Self::Public(command) => match *command {
                // For all commands, not only the public ones.
                Command::Completions { shell } => {
                    completions::print(shell, Arguments::<Self>::command(), global, screen);
                }
                command => return Box::pin(command.run(global, screen)).await,
            },
            #[cfg(feature = "labs")]
            Self::Lab(lab) => Box::pin(lab.run(screen)).await?,
            Self::Recover(recover) => Box::pin(recover.run(global, screen)).await?,
            Self::Detach(detach) => Box::pin(detach.run(screen)).await?,
            Self::Webhook(webhook) => Box::pin(webhook.run(global, screen)).await?,
            Self::New(new) => new.run(screen)?,
            Self::Participant(check) => Box::pin(check.run(global, screen)).await?,
            Self::Explain { name: Some(name) } => explain::print(&name, screen)?,
            Self::Explain { name: None } => explain::list(screen),
        }
        Ok(ExitCode::SUCCESS)
    }
}
