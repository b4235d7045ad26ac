//! Long work: a spinner on a terminal, and one line when it is done.

use std::{
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant},
};

use indicatif::{ProgressBar, ProgressStyle};

use super::Screen;

const REDRAW: Duration = Duration::from_millis(100);
const LOG_EVERY_SECONDS: u64 = 30;
const SPINNER: &str = "{spinner:.cyan} {msg}  {elapsed}";
const BAR: &str = "{spinner:.cyan} {msg}  {bar:30.cyan/dim} {human_pos} of {human_len}, \
     {per_sec}  {eta} left";

/// Work that is shown until it is done.
#[derive(Debug)]
pub struct Progress {
    screen: Screen,
    bar: Option<ProgressBar>,
    what: String,
    started: Instant,
    /// The last period in which a note was printed.
    logged: AtomicU64,
}

impl Progress {
    pub(super) fn start(screen: Screen, what: &str, total: Option<usize>) -> Self {
        let bar = screen.is_live().then(|| {
            let (bar, template) = match total {
                Some(total) => (ProgressBar::new(as_u64(total)), BAR),
                None => (ProgressBar::new_spinner(), SPINNER),
            };
            let bar = screen.bars().add(bar);
            bar.set_message(what.to_owned());
            // A test parses the templates.
            if let Ok(style) = ProgressStyle::with_template(template) {
                bar.set_style(style);
            }
            bar.enable_steady_tick(REDRAW);
            bar
        });
        Self {
            screen,
            bar,
            what: what.to_owned(),
            started: Instant::now(),
            logged: AtomicU64::new(0),
        }
    }

    /// So many parts are done.
    pub fn at(&self, done: usize) {
        if let Some(bar) = &self.bar {
            bar.set_position(as_u64(done));
        }
    }

    /// The current activity. Without a terminal, as in a job's log, it is printed twice a minute.
    pub fn note(&self, detail: &str) {
        let period = self.started.elapsed().as_secs() / LOG_EVERY_SECONDS;
        if self.bar.is_none() && self.logged.fetch_max(period, Relaxed) < period {
            self.screen.message(&format!("{}: {detail}", self.what));
        }
        if let Some(bar) = &self.bar {
            let detail = self.screen.message_style().dim(detail);
            bar.set_message(format!("{}  {detail}", self.what));
        }
    }

    /// Prints a line with the result and how long it took.
    pub fn done(self, result: &str) {
        let style = self.screen.message_style();
        self.finish(&style.good("✓"), &style.dim(result));
    }

    /// The same for work that failed; the error is printed elsewhere.
    pub fn failed(self) {
        self.finish(&self.screen.message_style().bad("✗"), "");
    }

    fn finish(&self, symbol: &str, result: &str) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
        let (what, took) = (&self.what, seconds(self.started.elapsed()));
        let line = format!("{symbol} {what:<34}{took:>8}  {result}");
        self.screen.message(line.trim_end());
    }
}

impl Drop for Progress {
    // An early return must not leave a spinner behind.
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

fn as_u64(count: usize) -> u64 {
    u64::try_from(count).unwrap_or(u64::MAX)
}

/// `0.4 s`.
pub fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_are_valid() {
        for template in [SPINNER, BAR] {
            ProgressStyle::with_template(template).unwrap();
        }
    }
}
