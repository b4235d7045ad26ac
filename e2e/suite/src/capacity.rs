//! How much runs concurrently, by the machine's cores and its present load.
//!
//! The services under test have the timeouts of production, which are a few seconds. More tests than the cores can
//! serve finish no sooner, but make those timeouts expire.

use std::{fs, num::NonZero, thread, time::Duration};

use anyhow::Context as _;

/// Replaces the number of cores. The load is then ignored.
const CORES_VARIABLE: &str = "TERCET_TEST_CORES";
/// The end-to-end tests read their limit of running systems from it.
pub(crate) const SYSTEMS_VARIABLE: &str = "TERCET_E2E_SYSTEMS";

const LOAD_SAMPLE: Duration = Duration::from_millis(300);
/// With less free CPU time than this, another program would only slow down those that run.
const FREE_PERCENT_MIN: u64 = 20;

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
    follows_load: bool,
}

impl Capacity {
    #[expect(clippy::disallowed_methods, reason = "the tests' own switch")]
    pub(crate) fn of_machine() -> anyhow::Result<Self> {
        let given = std::env::var(CORES_VARIABLE).unwrap_or_default();
        if given.is_empty() {
            let cores = thread::available_parallelism().map_or(1, NonZero::get);
            return Ok(Self::of_cores(cores, true));
        }
        let cores: NonZero<usize> = given
            .parse()
            .with_context(|| format!("{CORES_VARIABLE} is {given:?}; set it to 1 or more"))?;
        Ok(Self::of_cores(cores.get(), false))
    }

    /// It does not grow beyond four cores, because all tests share the connections of one PostgreSQL server.
    fn of_cores(cores: usize, follows_load: bool) -> Self {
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
            follows_load,
        }
    }

    /// Whether the machine can serve one more program now. It measures for a moment. True without Linux's `/proc`.
    pub(crate) fn has_free_cpu(self) -> bool {
        let measure = || {
            let before = CpuTime::read()?;
            thread::sleep(LOAD_SAMPLE);
            CpuTime::read()?.free_percent_since(before)
        };
        !self.follows_load || measure().is_none_or(|percent| percent >= FREE_PERCENT_MIN)
    }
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

    fn free_percent_since(self, before: Self) -> Option<u64> {
        let free = self.free.checked_sub(before.free)?;
        (free * 100).checked_div(self.total.checked_sub(before.total)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
