//! The CPU time of processes: from /proc on Linux, whose `ps` prints only whole seconds, and from `ps` on macOS.

use std::{
    collections::BTreeMap,
    fs,
    process::{Command, Stdio},
    time::Duration,
};

/// The unit of times in /proc on Linux, and of `ps` on macOS.
const TICKS_A_SECOND: u32 = 100;

/// The CPU time that a process and its descendants have used.
pub(super) fn cpu_time(pid: u32) -> Option<Duration> {
    let processes = processes();
    let mut parents = vec![pid];
    let mut ticks = processes.get(&pid)?.ticks;
    while let Some(parent) = parents.pop() {
        for (child, process) in &processes {
            if process.parent == parent && *child != parent {
                ticks += process.ticks;
                parents.push(*child);
            }
        }
    }
    duration(ticks)
}

/// The CPU time of this process alone. Its descendants include the private servers.
pub(super) fn own_cpu_time() -> Option<Duration> {
    if cfg!(target_os = "macos") {
        return duration(processes().get(&std::process::id())?.own_ticks);
    }
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    duration(parse(&stat)?.own_ticks)
}

fn duration(ticks: u64) -> Option<Duration> {
    Some(Duration::from_secs(1) * u32::try_from(ticks).ok()? / TICKS_A_SECOND)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Process {
    parent: u32,
    /// Its own CPU time, and on Linux that of its children that have exited.
    ticks: u64,
    own_ticks: u64,
}

fn processes() -> BTreeMap<u32, Process> {
    if cfg!(target_os = "macos") {
        return processes_from_ps().unwrap_or_default();
    }
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries
        .filter_map(|entry| {
            let pid = entry.file_name().to_str()?.parse().ok()?;
            // It may have exited. Then its parent's time includes its own.
            let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
            Some((pid, parse(&stat)?))
        })
        .collect()
}

/// proc(5): `pid (name) state ppid …`. The name may contain spaces and parentheses.
fn parse(stat: &str) -> Option<Process> {
    let (_, rest) = stat.rsplit_once(')')?;
    let fields: Vec<&str> = rest.split_whitespace().collect();
    let [_state, parent, ..] = fields.as_slice() else {
        return None;
    };
    // utime, stime, cutime, cstime.
    let times = fields.get(11..15)?.iter();
    let times = times.map(|field| field.parse::<u64>().unwrap_or(0));
    Some(Process {
        parent: parent.parse().ok()?,
        ticks: times.clone().sum(),
        own_ticks: times.take(2).sum(),
    })
}

fn processes_from_ps() -> Option<BTreeMap<u32, Process>> {
    let mut command = Command::new("ps");
    command.args(["-A", "-o", "pid=,ppid=,time="]);
    let ps = command.stdout(Stdio::piped()).spawn().ok()?;
    // It lists itself as a child of this process.
    let ps_pid = ps.id();
    let text = String::from_utf8(ps.wait_with_output().ok()?.stdout).ok()?;
    let listed = text.lines().filter_map(parse_ps_line);
    Some(listed.filter(|(pid, _)| *pid != ps_pid).collect())
}

/// `pid ppid minutes:seconds.hundredths`
fn parse_ps_line(line: &str) -> Option<(u32, Process)> {
    let mut fields = line.split([' ', ':', '.']).filter(|it| !it.is_empty());
    let mut next = || fields.next()?.parse::<u32>().ok();
    let (pid, parent) = (next()?, next()?);
    let [minutes, seconds, hundredths] = [next()?, next()?, next()?].map(u64::from);
    let ticks = (minutes * 60 + seconds) * u64::from(TICKS_A_SECOND) + hundredths;
    let process = Process {
        parent,
        ticks,
        own_ticks: ticks,
    };
    Some((pid, process))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_name_may_contain_parentheses() {
        let stat = "42 (a) b (c) S 7 42 42 0 -1 4194560 1 2 3 4 10 20 30 40 20 0 1 0 5";
        let process = parse(stat).unwrap();
        assert_eq!((process.parent, process.ticks), (7, 100));
    }

    #[test]
    fn own_time_excludes_children() {
        let stat = "42 (tercet) S 7 42 42 0 -1 4194560 1 2 3 4 10 20 30 40 20 0 1 0 5";
        assert_eq!(parse(stat).unwrap().own_ticks, 30);
    }

    #[test]
    fn time_of_ps_is_read_in_hundredths() {
        let (pid, process) = parse_ps_line("   42     7 100:05.09").unwrap();
        assert_eq!((pid, process.parent, process.ticks), (42, 7, 600_509));
        assert_eq!(parse_ps_line("   42     7"), None);
    }

    #[test]
    fn cpu_time_does_not_decrease() {
        let before = cpu_time(std::process::id()).unwrap();
        assert!(cpu_time(std::process::id()).unwrap() >= before);
        assert_eq!(cpu_time(u32::MAX), None);
    }
}
