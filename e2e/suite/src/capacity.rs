//! How much runs concurrently, by the machine's cores and its present load.
//!
//! The services under test have the timeouts of production, which are a few seconds. More tests than the cores can
//! serve finish no sooner, but make those timeouts expire.

use std::{fs, iter, num::NonZero, thread, time::Duration};

use anyhow::Context as _;

/// Replaces the number of cores. The load is then ignored.
const CORES_VARIABLE: &str = "TERCET_TEST_CORES";
/// The end-to-end tests read their limit of running systems from it.
pub(crate) const SYSTEMS_VARIABLE: &str = "TERCET_E2E_SYSTEMS";

const LOAD_SAMPLE: Duration = Duration::from_millis(300);
/// A server that has just started is busy for a moment. Only a load that outlasts so many samples counts.
const START_SAMPLES: usize = 15;
/// With less than this of its cores' time free, another program would only slow down those that run.
const FREE_PERCENT_MIN: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Capacity {
    /// Test programs. With their threads more than there are cores, because tests wait.
    pub(crate) programs: usize,
    /// Of each program.
    pub(crate) threads: usize,
    /// Of the end-to-end tests. Each is eight processes.
    pub(crate) systems: usize,
    /// Doc tests, each of which runs the compiler and the linker.
    pub(crate) compilers: usize,
    /// Of all cores. `None`: the load is ignored.
    free_percent_min: Option<usize>,
}

impl Capacity {
    #[expect(clippy::disallowed_methods, reason = "the tests' own switch")]
    pub(crate) fn of_machine() -> anyhow::Result<Self> {
        let given = std::env::var(CORES_VARIABLE).unwrap_or_default();
        if given.is_empty() {
            let cores = thread::available_parallelism().map_or(1, NonZero::get);
            let samples = iter::repeat_with(free_percent).take(START_SAMPLES);
            let free = free_cores(cores, samples);
            if free < cores {
                eprintln!("other programs are busy: testing as on {free} of {cores} cores");
            }
            return Ok(Self::of_cores(free, Some(FREE_PERCENT_MIN * free / cores)));
        }
        let cores: NonZero<usize> = given
            .parse()
            .with_context(|| format!("{CORES_VARIABLE} is {given:?}; set it to 1 or more"))?;
        Ok(Self::of_cores(cores.get(), None))
    }

    /// It does not grow beyond four cores, because all tests share the connections of one PostgreSQL server.
    pub(crate) fn of_cores(cores: usize, free_percent_min: Option<usize>) -> Self {
        let (programs, threads, systems, compilers) = match cores {
            0 | 1 => (2, 2, 1, 1),
            2 | 3 => (3, 2, 2, 1),
            _ => (3, 3, 2, 3),
        };
        Self {
            programs,
            threads,
            systems,
            compilers,
            free_percent_min,
        }
    }

    /// Whether the machine can serve one more program now. It measures for a moment. True without Linux's `/proc`.
    pub(crate) fn has_free_cpu(self) -> bool {
        let is_free = |min| free_percent().is_none_or(|percent| percent >= min);
        self.free_percent_min.is_none_or(is_free)
    }
}

/// How many of `cores` other programs leave in the best of the samples; at least one.
fn free_cores(cores: usize, free_percents: impl Iterator<Item = Option<usize>>) -> usize {
    let mut best = 1;
    for percent in free_percents {
        best = best.max(percent.map_or(cores, |percent| (cores * percent + 50) / 100));
        if best == cores {
            break;
        }
    }
    best
}

/// Measures for a moment. `None` without Linux's `/proc`.
fn free_percent() -> Option<usize> {
    let before = CpuTime::read()?;
    thread::sleep(LOAD_SAMPLE);
    CpuTime::read()?.free_percent_since(before)
}

/// Of all cores since the boot, in ticks. Unlike the load average, it does not include the build that has just ended.
#[derive(Debug, Clone, Copy)]
struct CpuTime {
    free: u64,
    total: u64,
}

impl CpuTime {
    fn read() -> Option<Self> {
        Self::parse(&fs::read_to_string("/proc/stat").ok()?)
    }

    /// Time of processes with a low priority counts as free, because they yield it. CI builds beside the tests that way.
    fn parse(stat: &str) -> Option<Self> {
        let columns = stat.lines().next()?.split_whitespace().skip(1);
        // The columns after the eighth are parts of the first two.
        let ticks = columns.take(8).map(|column| column.parse().ok());
        let ticks: Vec<u64> = ticks.collect::<Option<_>>()?;
        let [_user, nice, _system, idle, ..] = *ticks else {
            return None;
        };
        Some(Self {
            free: nice + idle,
            total: ticks.iter().sum(),
        })
    }

    fn free_percent_since(self, before: Self) -> Option<usize> {
        let free = self.free.checked_sub(before.free)?;
        let percent = (free * 100).checked_div(self.total.checked_sub(before.total)?)?;
        percent.try_into().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_load_takes_cores_away() {
        let free =
            |cores, percents: &[usize]| free_cores(cores, percents.iter().copied().map(Some));
        assert_eq!(free(2, &[48, 51, 50]), 1);
        assert_eq!(free(2, &[10, 40, 90]), 2);
        assert_eq!(free(8, &[48, 51]), 4);
        assert_eq!(free(4, &[0]), 1);
        assert_eq!(free_cores(4, [None].into_iter()), 4);
    }

    #[test]
    fn only_idle_and_low_priority_time_is_free() {
        let before = CpuTime::parse("cpu  5 5 5 5 5 5 5 5 0 0\ncpu0 1 1 1 1").unwrap();
        let percent = |stat| CpuTime::parse(stat)?.free_percent_since(before);
        assert_eq!(percent("cpu  55 15 15 25 10 5 5 10 50 0"), Some(30));
        assert_eq!(percent("cpu  105 5 5 5 5 5 5 5 0 0"), Some(0));
        for unusable in ["", "cpu  5 5", "cpu  a b c d", "cpu  5 5 5 5 5 5 5 5"] {
            assert_eq!(percent(unusable), None, "{unusable}");
        }
    }
}
