//! The program of `make chaos`: a cluster under load, a seeded schedule of faults, and a check against the clients'
//! own record. See docs/reference/testing.md.
#![expect(clippy::print_stdout, reason = "a command")]

mod clients;
mod cluster;
mod command;
mod faults;
mod final_checks;
mod isolation;
mod options;
mod oracle;
mod report;
mod restore;
mod run;
mod schedule;
mod wait;

use std::process::ExitCode;

use clap::Parser as _;

use options::Options;

#[tokio::main]
async fn main() -> ExitCode {
    let options = Options::parse();
    let result = if isolation::is_inside() {
        isolation::exit_with_parent();
        run::run(&options).await.map(|()| ExitCode::SUCCESS)
    } else {
        isolation::run_inside(&options).await
    };
    result.unwrap_or_else(|error| {
        eprintln!("chaos: FAILED: {error:#}");
        ExitCode::FAILURE
    })
}
