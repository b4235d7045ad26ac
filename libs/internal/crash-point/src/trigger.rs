//! Aborts or stops the process at the point that the environment selects.

use std::{
    collections::BTreeSet,
    fmt,
    process::Command,
    sync::{
        Mutex, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// The environment variable that names the point to abort at.
pub const VARIABLE: &str = "TERCET_CRASH_AT";

/// The environment variable that names the point to stop at.
pub const STOP_VARIABLE: &str = "TERCET_STOP_AT";

/// Instead of a point's name: prints every point that is passed, and never aborts.
const LIST: &str = "list";
/// Far longer than a signal takes to reach every thread.
const STOPS_WITHIN: Duration = Duration::from_millis(50);

/// Whether a point is before or after its action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    Before,
    After,
}

pub(crate) fn reached(name: &'static str, side: Side) {
    static ABORT: Trigger = Trigger::new(VARIABLE);
    static STOP: Trigger = Trigger::new(STOP_VARIABLE);

    if let Some(nth) = ABORT.fires(name, side) {
        print_line(&format!(
            "crash point {name}.{side} reached (time {nth}): aborting"
        ));
        std::process::abort();
    }
    if let Some(nth) = STOP.fires(name, side) {
        print_line(&format!(
            "crash point {name}.{side} reached (time {nth}): stopping"
        ));
        stop();
    }
}

/// In one write. `eprintln!` writes each part of a line separately, so another thread's log line could split it.
fn print_line(text: &str) {
    let line = format!("{text}\n");
    eprint!("{line}");
}

/// Returns after SIGCONT.
fn stop() {
    let own = std::process::id().to_string();
    let sent = Command::new("kill").args(["-STOP", &own]).status();
    if !sent.is_ok_and(|status| status.success()) {
        print_line("cannot send SIGSTOP: aborting");
        std::process::abort();
    }
    // SIGSTOP reaches the threads one after the other. This thread must not continue until it is stopped.
    std::thread::sleep(STOPS_WITHIN);
}

/// One variable, which is read once, and how often its point was reached.
struct Trigger {
    variable: &'static str,
    target: OnceLock<Option<Target>>,
    reached: AtomicU64,
}

impl Trigger {
    const fn new(variable: &'static str) -> Self {
        Self {
            variable,
            target: OnceLock::new(),
            reached: AtomicU64::new(0),
        }
    }

    /// The count, if this is the time at which the environment selects the point.
    fn fires(&self, name: &'static str, side: Side) -> Option<u64> {
        let target = self.target.get_or_init(|| read(self.variable)).as_ref()?;
        if target.point == LIST {
            print_once(name, side);
        }
        let fires = target.matches(name, side)
            && self.reached.fetch_add(1, Ordering::Relaxed) + 1 == target.nth;
        fires.then_some(target.nth)
    }
}

fn print_once(name: &'static str, side: Side) {
    static PRINTED: Mutex<BTreeSet<(&str, Side)>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    if printed.insert((name, side)) {
        print_line(&format!("crash point {name}.{side} passed"));
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Before => "before",
            Self::After => "after",
        })
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Target {
    point: String,
    nth: u64,
}

impl Target {
    /// Parses `point` or `point:N`. If the text after the last colon is not a number, it belongs to the name.
    fn parse(value: &str) -> Option<Self> {
        let (point, nth) = match value.rsplit_once(':') {
            Some((point, nth)) => match nth.parse() {
                Ok(nth) => (point, nth),
                Err(_) => (value, 1),
            },
            None => (value, 1),
        };
        (!point.is_empty()).then(|| Self {
            point: point.to_owned(),
            nth,
        })
    }

    fn matches(&self, name: &str, side: Side) -> bool {
        let rest = self.point.strip_prefix(name);
        let rest = rest.and_then(|rest| rest.strip_prefix('.'));
        rest.is_some_and(|rest| match side {
            Side::Before => rest == "before",
            Side::After => rest == "after",
        })
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "only tests set it: not a setting of any service"
)]
fn read(variable: &str) -> Option<Target> {
    Target::parse(&std::env::var(variable).ok()?)
}

#[cfg(test)]
mod tests {
    use super::{Side, Target};

    #[test]
    fn target_may_have_a_count() {
        let target = |point: &str, nth| {
            Some(Target {
                point: point.to_owned(),
                nth,
            })
        };
        assert_eq!(Target::parse("mark.before"), target("mark.before", 1));
        assert_eq!(Target::parse("mark.before:3"), target("mark.before", 3));
        assert_eq!(Target::parse("relay:mark"), target("relay:mark", 1));
        assert_eq!(Target::parse(""), None);
    }

    #[test]
    fn target_matches_one_side_of_one_name() {
        let matches = |point: &str, side| {
            let target = Target::parse(point).unwrap();
            target.matches("outbox.mark", side)
        };
        assert!(matches("outbox.mark.before", Side::Before));
        assert!(!matches("outbox.mark.before", Side::After));
        assert!(!matches("outbox.marks.before", Side::Before));
        assert!(!matches("outbox.mark", Side::Before));
    }
}
