//! `make mutants`: inserts one bug at a time, and checks that the test for it fails.
//!
//! The bugs are likely mistakes, in Rust or in SQL, that break one of the guarantees. Tools that generate
//! mutants do not find them. If the test still passes, the guarantee is not tested.
//!
//! The bugs are listed in `bugs/`, with a file for each crate, and for each subject that spans several.
//! To add one, append an entry there. A unit test checks that the code and the test of every entry exist.

mod bug;
mod bugs;
mod checkout;

use std::{process::ExitCode, time::Instant};

use anyhow::ensure;

use crate::{
    bug::Bug,
    checkout::{Checkout, Verdict},
};

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let filter = std::env::args().nth(1).unwrap_or_default();
    match run(&filter).await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("mutants: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Tries the bugs whose file, name or test's folder contains `filter`. Returns whether all were caught.
async fn run(filter: &str) -> anyhow::Result<bool> {
    let is_selected = |bug: &Bug| {
        [bug.file, bug.name, bug.folder()]
            .iter()
            .any(|it| it.contains(filter))
            && tercet_suite::is_in_slice(bug.name)
    };
    let (started, mut tried, mut caught) = (Instant::now(), 0, 0);
    let checkout = Checkout::create().await?;
    let interleavings = bugs::for_interleavings();
    for of_a_file in bugs::ALL.iter().copied().chain([&interleavings[..]]) {
        let bugs: Vec<&Bug> = of_a_file.iter().filter(|bug| is_selected(bug)).collect();
        let passing = checkout.passing_tests(&bugs).await?;
        for bug in bugs {
            let started = Instant::now();
            let verdict = if passing.contains(bug.test.name()) {
                checkout.try_bug(bug).await?
            } else {
                Verdict::Invalid("its test does not exist, or fails without the bug".to_owned())
            };
            tried += 1;
            caught += usize::from(verdict == Verdict::Caught);
            print_verdict(bug, &verdict, started.elapsed().as_secs());
        }
    }
    ensure!(tried > 0, "no bug has {filter:?} in its file or name");
    print_line(&format!(
        "\n{caught} of {tried} bugs were caught, in {} s",
        started.elapsed().as_secs()
    ));
    Ok(caught == tried)
}

fn print_verdict(bug: &Bug, verdict: &Verdict, seconds: u64) {
    let (result, reason) = match verdict {
        Verdict::Caught => ("caught", ""),
        Verdict::Missed => ("MISSED", ""),
        Verdict::Invalid(reason) => ("INVALID", reason.as_str()),
    };
    let (name, file, test) = (bug.name, bug.file, bug.test.name());
    print_line(&format!(
        "{result:<7}  {seconds:>3} s  {name:<56}  {file:<46}  {test}  {reason}"
    ));
}

fn print_line(line: &str) {
    #[expect(clippy::print_stdout, reason = "the result is the program's output")]
    {
        println!("{}", line.trim_end());
    }
}
