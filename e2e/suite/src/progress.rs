//! How far the test programs are: one line that is rewritten on a terminal, and a line now and then in a log.

use std::{
    collections::BTreeSet,
    io::{self, IsTerminal as _, Write as _},
    time::{Duration, Instant},
};

use crate::results::Results;

const LOG_EVERY: Duration = Duration::from_secs(20);
const CLEAR_LINE: &str = "\r\x1b[K";

#[derive(Debug)]
pub(crate) struct Progress {
    programs: usize,
    finished: usize,
    /// The names of the programs that run now.
    pub(crate) running: BTreeSet<String>,
    /// The sum over the finished programs.
    pub(crate) total: Results,
    began: Instant,
    next_log_line: Duration,
    is_terminal: bool,
}

impl Progress {
    #[expect(clippy::disallowed_methods, reason = "the terminal's own variable")]
    pub(crate) fn new(programs: usize) -> Self {
        let is_dumb = std::env::var("TERM").is_ok_and(|name| name == "dumb");
        Self {
            programs,
            finished: 0,
            running: BTreeSet::new(),
            total: Results::default(),
            began: Instant::now(),
            next_log_line: LOG_EVERY,
            is_terminal: io::stdout().is_terminal() && !is_dumb,
        }
    }

    pub(crate) fn add(&mut self, results: Results) {
        self.finished += 1;
        self.total.add(results);
    }

    pub(crate) fn draw(&mut self) {
        if let Some(text) = self.update(self.began.elapsed()) {
            print_now(&text);
        }
    }

    /// Removes the line from a terminal, before something else is printed.
    pub(crate) fn clear(&self) {
        if self.is_terminal {
            print_now(CLEAR_LINE);
        }
    }

    /// Returns what to print after this time, if anything.
    fn update(&mut self, elapsed: Duration) -> Option<String> {
        let running: Vec<_> = self.running.iter().map(String::as_str).collect();
        let line = format!(
            "[{}/{}] {} s: {} passed, {} failed; running {}",
            self.finished,
            self.programs,
            elapsed.as_secs(),
            self.total.passed,
            self.total.failed,
            running.join(", ")
        );
        if self.is_terminal {
            // Wrapping is off meanwhile, because only the last row of a long line would be cleared.
            return Some(format!("{CLEAR_LINE}\x1b[?7l{line}\x1b[?7h"));
        }
        (elapsed >= self.next_log_line).then(|| {
            self.next_log_line = elapsed + LOG_EVERY;
            line + "\n"
        })
    }
}

fn print_now(text: &str) {
    print!("{text}");
    let _ = io::stdout().flush();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_gets_few_plain_lines_and_a_terminal_one() {
        let printed = |is_terminal| {
            let mut progress = Progress {
                is_terminal,
                ..Progress::new(3)
            };
            progress.running.insert("order-lib".to_owned());
            progress.add(Results {
                passed: 7,
                ..Results::default()
            });
            let updates = (0..45).filter_map(|second| progress.update(Duration::from_secs(second)));
            updates.collect::<String>()
        };
        assert_eq!(
            printed(false),
            "[1/3] 20 s: 7 passed, 0 failed; running order-lib\n[1/3] 40 s: 7 passed, 0 failed; running order-lib\n"
        );
        let terminal = printed(true);
        assert!(terminal.contains("] 44 s") && !terminal.contains('\n'));
    }
}
