//! The CPU time and the memory of a system's processes.

use std::{collections::BTreeMap, fs, process::Command, time::Duration};

use serde::Serialize;

use super::cpu_time::{cpu_time, own_cpu_time};
use crate::system::System;

pub(super) const GENERATOR: &str = "load generator";

/// What a process used between two snapshots.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct Usage {
    pub(super) process: String,
    /// Of one core. `None` for a server that was given.
    pub(super) cpu_percent: Option<f64>,
    /// Of the services and Kafka Connect only.
    pub(super) memory_mb: Option<Memory>,
}

/// Resident memory.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub(super) struct Memory {
    pub(super) start: f64,
    pub(super) end: f64,
    /// Since the process was started. On macOS, only the larger of `start` and `end`.
    pub(super) peak: f64,
}

/// The processes at one moment, by name.
#[derive(Debug)]
pub(super) struct Snapshot {
    processes: BTreeMap<String, Process>,
    generator: Option<Duration>,
}

#[derive(Debug)]
struct Process {
    pid: Option<u32>,
    cpu: Option<Duration>,
    /// Now and at its peak, in MB.
    memory: Option<(f64, f64)>,
}

impl Snapshot {
    pub(super) fn take(system: &System) -> Self {
        let parts = system.stack.processes();
        let parts =
            parts.map(|(part, pid)| (part.to_string(), Some(pid), part.service().is_some()));
        let servers = [
            (
                "PostgreSQL".to_owned(),
                system.servers.postgres_pid(),
                false,
            ),
            ("Kafka".to_owned(), system.servers.kafka_pid(), false),
        ];
        let connect = system
            .stack
            .connect_pid()
            .map(|pid| ("Kafka Connect".to_owned(), Some(pid), true));
        let processes = parts
            .chain(servers)
            .chain(connect)
            .map(|(name, pid, is_service)| {
                (
                    name,
                    Process {
                        pid,
                        cpu: pid.and_then(cpu_time),
                        memory: pid.filter(|_| is_service).and_then(read_memory),
                    },
                )
            });
        Self {
            processes: processes.collect(),
            generator: own_cpu_time(),
        }
    }

    /// The CPU time of each process since `before`, or since its restart.
    pub(super) fn cpu_since(
        &self,
        before: &Self,
    ) -> impl Iterator<Item = (&str, Option<Duration>)> {
        self.processes.iter().map(|(name, process)| {
            let same = before
                .processes
                .get(name)
                .filter(|it| it.pid == process.pid);
            let before = same.and_then(|it| it.cpu).unwrap_or_default();
            (
                name.as_str(),
                process.cpu.map(|it| it.saturating_sub(before)),
            )
        })
    }

    /// The usage of each process and of this one, in the `duration` since `before`.
    pub(super) fn since(&self, before: &Self, duration: Duration) -> Vec<Usage> {
        let generator = self
            .generator
            .zip(before.generator)
            .map(|(after, before)| after.saturating_sub(before));
        let memory = |name: &str| {
            let (start, earlier_peak) = before.processes.get(name)?.memory?;
            let (end, peak) = self.processes.get(name)?.memory?;
            Some(Memory {
                start,
                end,
                peak: peak.max(earlier_peak),
            })
        };
        let usage = |(name, cpu): (&str, Option<Duration>)| Usage {
            process: name.to_owned(),
            cpu_percent: cpu.map(|it| 100.0 * it.div_duration_f64(duration)),
            memory_mb: memory(name),
        };
        self.cpu_since(before)
            .chain([(GENERATOR, generator)])
            .map(usage)
            .collect()
    }
}

/// Now and at its peak, in MB. On macOS both are the present size, because `ps` reports no peak.
fn read_memory(pid: u32) -> Option<(f64, f64)> {
    if cfg!(target_os = "macos") {
        let output = Command::new("ps")
            .args(["-o", "rss=", "-p", &pid.to_string()])
            .output();
        let text = String::from_utf8(output.ok()?.stdout).ok()?;
        let megabytes = text.trim().parse::<f64>().ok()? * 1_024.0 / 1e6;
        return Some((megabytes, megabytes));
    }
    memory(&fs::read_to_string(format!("/proc/{pid}/status")).ok()?)
}

/// From the text of `/proc/PID/status`, whose kB are 1,024 bytes.
fn memory(status: &str) -> Option<(f64, f64)> {
    let megabytes = |field: &str| {
        let value = status.lines().find_map(|line| line.strip_prefix(field))?;
        let kilobytes: f64 = value.split_whitespace().next()?.parse().ok()?;
        Some(kilobytes * 1_024.0 / 1e6)
    };
    megabytes("VmRSS:").zip(megabytes("VmHWM:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_read_in_megabytes() {
        let status = "VmPeak:\t 900000 kB\nVmHWM:\t  125000 kB\nVmRSS:\t   62500 kB\n";
        assert_eq!(memory(status), Some((64.0, 128.0)));
        assert_eq!(memory("State:\tZ (zombie)\n"), None);
    }
}
