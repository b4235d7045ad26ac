//! The program that `make test`, `make test-workspace` and `make test-all` run inside `testbed exec`.
//!
//! Most tests wait for a timer or a server. `cargo test` runs one program after the other, with one test for each core,
//! and leaves the cores idle. cargo-nextest starts a process for each test, so tests could not share a system.
//!
//! A test belongs to `make test-all` by its attribute: `#[ignore = "slow: make test-all"]`, or
//! `#[ignore = "needs PART: make test-all"]` with a part of `scripts/setup.sh`. CI runs a [`sample`] of them.
#![expect(clippy::print_stdout, reason = "a command")]

mod capacity;
mod containers;
mod job;
mod progress;
mod results;
mod sample;
mod subjects;

use std::{
    collections::{BTreeMap, VecDeque},
    fs,
    path::Path,
    process::{Command, ExitCode},
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail};

use capacity::Capacity;
use job::Job;
use progress::Progress;
use results::Results;
use sample::{Relevance, Sample};

const LATER: &str = ": make test-all";
/// A sample runs in rounds of so many tests, because a program that has started cannot be asked to start no more.
/// With a process for each test, an end-to-end test could not keep the others from running beside it.
const ROUND: usize = 8;
const DRAW_EVERY: Duration = Duration::from_millis(250);

/// A test that `make test-all` adds.
struct SlowTest<'a> {
    program: &'a Job,
    name: String,
    /// Of `scripts/setup.sh`.
    part: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Mission,
    /// `Workspace` without `Mission`.
    Others,
    Workspace,
    Slow,
    All,
}

fn main() -> anyhow::Result<ExitCode> {
    let scope = match std::env::args().nth(1).as_deref() {
        Some("--mission") => Scope::Mission,
        Some("--others") => Scope::Others,
        None => Scope::Workspace,
        Some("--rest") => Scope::Slow,
        Some("--all") => Scope::All,
        _ => bail!("usage: testbed exec -- suite [--mission | --others | --all | --rest]"),
    };
    let capacity = Capacity::of_machine()?;
    let mut programs = match scope {
        Scope::Mission => Job::of_mission(capacity)?,
        _ => Job::of_workspace(capacity)?,
    };
    if scope == Scope::Others {
        let mission = Job::of_mission(capacity)?;
        for mut program in std::mem::take(&mut programs) {
            if program.without(&mission)? {
                programs.push(program);
            }
        }
    }
    let began = Instant::now();
    let logs = std::env::current_exe()?.with_file_name("test-logs");
    fs::create_dir_all(&logs).with_context(|| format!("cannot create {}", logs.display()))?;

    let mut total = Results::default();
    containers::skip_local_tests(&mut programs, &mut total);
    if scope != Scope::Slow {
        let docs = (scope != Scope::Mission).then(|| Job::of_docs(capacity));
        let jobs = docs.into_iter().chain(programs.iter().cloned());
        total.add(run(jobs.collect(), &logs, capacity)?);
    }
    if matches!(scope, Scope::Slow | Scope::All) {
        total.skipped.retain(|reason, _| !reason.ends_with(LATER));
        let tests = slow_tests(&programs)?;
        total.add(match Sample::of_environment()? {
            Some(sample) => run_sample(&sample, tests, &logs, capacity)?,
            None => run_slow(&tests, &[], "rest", &logs, capacity)?,
        });
    }
    println!("{}", total.describe(began.elapsed()));
    Ok(ExitCode::from(u8::from(total.failed > 0)))
}

fn slow_tests(programs: &[Job]) -> anyhow::Result<Vec<SlowTest<'_>>> {
    let mut tests = Vec::new();
    for program in programs {
        for (name, reason) in program.ignored()? {
            if let Some(reason) = reason.strip_suffix(LATER)
                && tercet_suite::is_in_slice(&name)
            {
                let part = reason.strip_prefix("needs ").map(str::to_owned);
                tests.push(SlowTest {
                    program,
                    name,
                    part,
                });
            }
        }
    }
    Ok(tests)
}

/// Runs the most relevant tests first, and names those for which no time is left.
fn run_sample(
    sample: &Sample,
    mut tests: Vec<SlowTest<'_>>,
    logs: &Path,
    capacity: Capacity,
) -> anyhow::Result<Results> {
    let rank = |test: &SlowTest<'_>| sample.rank(&test.program.sources, &test.name);
    let all = tests.len();
    tests.retain(|test| rank(test).is_some());
    tests.sort_by_cached_key(rank);
    let lacks_part =
        |test: &mut SlowTest<'_>| test.part.is_some() && test.part == sample.without_part;
    let without_part: Vec<_> = tests.extract_if(.., lacks_part).collect();
    let by_change = |test: &SlowTest<'_>| !matches!(rank(test), Some((Relevance::Hash, _)));
    let (changed, others) = tests.into_iter().partition(by_change);
    let tests = sample::mix(changed, others);
    println!("the sample has {} of {all} slow tests", tests.len());
    let began = Instant::now();
    let mut total = run_rounds(
        &tests,
        sample.budget,
        || began.elapsed(),
        |round, suffix| run_slow(round, &sample.installable_parts, suffix, logs, capacity),
    )?;
    let reason = "not in this commit's sample: make check-all";
    total
        .skipped
        .insert(reason.to_owned(), all - tests.len() - without_part.len());
    leave_out(&without_part, &mut total);
    Ok(total)
}

/// Starts no round after `budget`, and counts the remaining tests as skipped.
fn run_rounds(
    tests: &[SlowTest<'_>],
    budget: Duration,
    elapsed: impl Fn() -> Duration,
    run_round: impl Fn(&[SlowTest<'_>], &str) -> anyhow::Result<Results>,
) -> anyhow::Result<Results> {
    let mut total = Results::default();
    for (index, round) in tests.chunks(ROUND).enumerate() {
        if elapsed() < budget {
            let suffix = format!("rest-{}", index + 1);
            total.add(run_round(round, &suffix)?);
        } else {
            leave_out(round, &mut total);
        }
    }
    Ok(total)
}

fn leave_out(tests: &[SlowTest<'_>], total: &mut Results) {
    for SlowTest { program, name, .. } in tests {
        let reason = "needs more time than this sample has".to_owned();
        *total.skipped.entry(reason).or_default() += 1;
        println!("left out for lack of time: {} {name}", program.name);
    }
}

/// Each program runs once, with `suffix` in the name of its log. A test whose part is missing counts as skipped, or as
/// failed if the part is among `installable_parts`.
fn run_slow(
    tests: &[SlowTest<'_>],
    installable_parts: &[String],
    suffix: &str,
    logs: &Path,
    capacity: Capacity,
) -> anyhow::Result<Results> {
    let (mut total, mut is_installed) = (Results::default(), BTreeMap::new());
    let mut programs: Vec<(&Job, Vec<String>)> = Vec::new();
    for test in tests {
        if let Some(part) = &test.part
            && !*is_installed.entry(part).or_insert_with(|| install(part))
        {
            let reason = format!("needs {part}, which scripts/setup.sh could not install");
            if installable_parts.contains(part) {
                println!("FAILED {}: {reason}", test.name);
                total.failed += 1;
            } else {
                *total.skipped.entry(reason).or_default() += 1;
            }
            continue;
        }
        let name = &test.program.name;
        match programs.iter_mut().find(|(it, _)| it.name == *name) {
            Some((_, names)) => names.push(test.name.clone()),
            None => programs.push((test.program, vec![test.name.clone()])),
        }
    }
    let jobs = (programs.into_iter()).map(|(program, names)| program.only_ignored(names, suffix));
    total.add(run(jobs.collect(), logs, capacity)?);
    Ok(total)
}

/// The script says what it does, and what is missing.
fn install(part: &str) -> bool {
    let status = Command::new("scripts/setup.sh").arg(part).status();
    status.is_ok_and(|it| it.success())
}

fn run(jobs: VecDeque<Job>, logs: &Path, capacity: Capacity) -> anyhow::Result<Results> {
    let count = jobs.len();
    println!(
        "running {count} test programs; their output is in {}",
        logs.display()
    );
    let (queue, shared) = (Mutex::new(jobs), Mutex::new(Progress::new(count)));
    let progress = || shared.lock().unwrap_or_else(PoisonError::into_inner);
    let next = || {
        let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
        let job = queue.pop_front()?;
        // With the lock held, so that one free moment starts one program.
        let is_idle = || progress().running.is_empty();
        while !is_idle() && !capacity.has_free_cpu() {}
        progress().running.insert(job.name.clone());
        Some(job)
    };
    let work = || {
        while let Some(job) = next() {
            let log = logs.join(format!("{}.log", job.name));
            let ended = job.run(&log, job::SILENCE_MAX);
            let mut progress = progress();
            progress.running.remove(&job.name);
            let (is_success, output) = ended?;
            let results = Results::parse(&output, is_success);
            if results.failed > 0 {
                progress.clear();
                println!(
                    "FAILED {}: {}\n{}",
                    job.name,
                    log.display(),
                    results::failures(&output)
                );
            }
            progress.add(results);
        }
        anyhow::Ok(())
    };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..capacity.programs).map(|_| scope.spawn(work)).collect();
        while !workers.iter().all(thread::ScopedJoinHandle::is_finished) {
            progress().draw();
            thread::sleep(DRAW_EVERY);
        }
        progress().clear();
        let mut ended = workers.into_iter().map(thread::ScopedJoinHandle::join);
        ended.try_for_each(|result| result.unwrap_or_else(|_| bail!("a worker panicked")))
    })?;
    Ok(std::mem::take(&mut progress().total))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn no_round_starts_after_the_samples_budget() {
        let program = Job::of_docs(Capacity::of_machine().unwrap());
        let all = 2 * ROUND + 1;
        let tests = (0..all).map(|number| SlowTest {
            program: &program,
            name: number.to_string(),
            part: None,
        });
        let tests: Vec<_> = tests.collect();
        for (seconds, passed) in [(0, 0), (60, ROUND), (61, 2 * ROUND), (121, all)] {
            let clock = Cell::new(Duration::ZERO);
            let total = run_rounds(
                &tests,
                Duration::from_secs(seconds),
                || clock.get(),
                |round, _| {
                    clock.set(clock.get() + Duration::from_mins(1));
                    Ok(Results {
                        passed: round.len(),
                        ..Results::default()
                    })
                },
            );
            let total = total.unwrap();
            let skipped: usize = total.skipped.values().sum();
            assert_eq!((total.passed, skipped), (passed, all - passed));
            let summary = total.describe(clock.get());
            assert_eq!(summary.contains("need more time"), skipped > 0, "{summary}");
        }
    }
}
