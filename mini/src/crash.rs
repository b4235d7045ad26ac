//! Marks the lines at which a crash is worth trying.

use std::sync::OnceLock;
use std::{env, process};

/// A test sets this to take control at each crash point.
pub static HOOK: OnceLock<fn(&str)> = OnceLock::new();

/// Kills the process if the variable `CRASH_AT` names this point.
pub fn crash_point(name: &str) {
    if let Some(hook) = HOOK.get() {
        hook(name);
    } else if env::var("CRASH_AT").is_ok_and(|point| point == name) {
        process::abort();
    }
}
