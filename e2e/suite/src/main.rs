//! The program that `make test` and `make test-all` run inside `testbed exec`.
//!
//! Most tests wait for a timer or a server. `cargo test` runs one program after the other, with one test for each core,
//! and leaves the cores idle. cargo-nextest starts a process for each test, so tests could not share a system.
//!
//! A test belongs to `make test-all` by its attribute: `#[ignore = "slow: make test-all"]`, or
//! `#[ignore = "needs PART: make test-all"]` with a part of `tools/setup.sh`. If `TERCET_SAMPLE` has a commit, that
//! chooses one in twelve of them.
#![expect(clippy::print_stdout, reason = "a command")]

mod capacity;
mod containers;
mod job;
mod results;

use std::{
    collections::{BTreeMap, VecDeque},
    fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    path::Path,
    process::{Command, ExitCode},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::Instant,
};

use anyhow::{Context as _, bail};

use capacity::Capacity;
use job::Job;
use results::Results;

const LATER: &str = ": make test-all";
const SAMPLE_RATIO: u64 = 12;

fn main() -> anyhow::Result<ExitCode> {
    let (has_first, has_later) = match std::env::args().nth(1).as_deref() {
        None => (true, false),
        Some("--all") => (true, true),
        Some("--rest") => (false, true),
        Some(_) => bail!("usage: testbed exec -- suite [--all | --rest]"),
    };
    let began = Instant::now();
    let logs = std::env::current_exe()?.with_file_name("test-logs");
    fs::create_dir_all(&logs).with_context(|| format!("cannot create {}", logs.display()))?;

    let capacity = Capacity::of_machine()?;
    let mut programs = Job::of_programs(capacity)?;
    let mut total = Results::default();
    containers::skip_local_tests(&mut programs, &mut total);
    if has_first {
        let jobs = [Job::of_docs(capacity)].into_iter();
        let jobs = jobs.chain(programs.iter().cloned());
        total.add(run(jobs.collect(), &logs, capacity)?);
    }
    if has_later {
        let (jobs, mut unavailable) = later_jobs(&programs)?;
        total.skipped.retain(|reason, _| !reason.ends_with(LATER));
        total.skipped.append(&mut unavailable);
        total.add(run(jobs, &logs, capacity)?);
    }
    println!("{}", total.describe(began.elapsed()));
    Ok(ExitCode::from(u8::from(total.failed > 0)))
}

/// The jobs that `make test-all` adds, and how many of its tests cannot run here, by reason.
fn later_jobs(programs: &[Job]) -> anyhow::Result<(VecDeque<Job>, BTreeMap<String, usize>)> {
    let (mut jobs, mut unavailable) = (VecDeque::new(), BTreeMap::new());
    let mut is_installed = BTreeMap::new();
    for program in programs {
        let mut names = Vec::new();
        for (name, reason) in program.ignored()? {
            let Some(reason) = reason.strip_suffix(LATER) else {
                continue;
            };
            if !is_in_sample(&name) {
                *unavailable
                    .entry("not in this commit's sample: make check-all".to_owned())
                    .or_default() += 1;
                continue;
            }
            match reason.strip_prefix("needs ") {
                Some(part)
                    if !*is_installed
                        .entry(part.to_owned())
                        .or_insert_with(|| install(part)) =>
                {
                    let reason = format!("needs {part}, which tools/setup.sh could not install");
                    *unavailable.entry(reason).or_default() += 1;
                }
                _ => names.push(name),
            }
        }
        jobs.extend((!names.is_empty()).then(|| program.only_ignored(names)));
    }
    Ok((jobs, unavailable))
}

#[expect(clippy::disallowed_methods, reason = "the tests' own switch")]
fn is_in_sample(test: &str) -> bool {
    let (seed, mut hasher) = (
        std::env::var("TERCET_SAMPLE").unwrap_or_default(),
        DefaultHasher::new(),
    );
    (&seed, test).hash(&mut hasher);
    seed.is_empty() || hasher.finish().is_multiple_of(SAMPLE_RATIO)
}

/// The script says what it does, and what is missing.
fn install(part: &str) -> bool {
    let status = Command::new("tools/setup.sh").arg(part).status();
    status.is_ok_and(|it| it.success())
}

fn run(jobs: VecDeque<Job>, logs: &Path, capacity: Capacity) -> anyhow::Result<Results> {
    let count = jobs.len();
    println!(
        "running {count} test programs; their output is in {}",
        logs.display()
    );
    let queue = Mutex::new(jobs);
    let (running, finished) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let next = || {
        let mut queue = queue.lock().unwrap_or_else(PoisonError::into_inner);
        let job = queue.pop_front()?;
        // With the lock held, so that one free moment starts one program.
        while running.load(Ordering::SeqCst) > 0 && !capacity.has_free_cpu() {}
        running.fetch_add(1, Ordering::SeqCst);
        Some(job)
    };
    let work = || {
        let mut total = Results::default();
        while let Some(job) = next() {
            let log = logs.join(format!("{}.log", job.name));
            let began = Instant::now();
            let ended = job.run(&log);
            running.fetch_sub(1, Ordering::SeqCst);
            let (is_success, output) = ended?;
            let results = Results::parse(&output, is_success);
            let number = finished.fetch_add(1, Ordering::SeqCst) + 1;
            println!(
                "[{number}/{count}] {}: {}",
                job.name,
                results.totals(began.elapsed())
            );
            if results.failed > 0 {
                println!(
                    "FAILED {}: {}\n{}",
                    job.name,
                    log.display(),
                    results::failures(&output)
                );
            }
            total.add(results);
        }
        anyhow::Ok(total)
    };
    let results: Vec<_> = thread::scope(|scope| {
        let workers: Vec<_> = (0..capacity.programs).map(|_| scope.spawn(work)).collect();
        let ended = workers.into_iter().map(thread::ScopedJoinHandle::join);
        ended
            .map(|result| result.unwrap_or_else(|_| bail!("a worker panicked")))
            .collect()
    });
    let mut total = Results::default();
    for results in results {
        total.add(results?);
    }
    Ok(total)
}
