use std::backtrace::{Backtrace, BacktraceStatus};

use tracing::Level;

/// Logs each panic as one line, with the ids of its spans, instead of printing it to stderr. If errors are not
/// logged, it is printed as before.
pub fn log_panics() {
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !tracing::event_enabled!(Level::ERROR) {
            return print(panic);
        }
        let backtrace =
            Some(Backtrace::capture()).filter(|it| it.status() == BacktraceStatus::Captured);
        tracing::error!(
            error = panic.payload_as_str(),
            location = panic.location().map(ToString::to_string),
            backtrace = backtrace.map(|it| it.to_string()),
            "thread panicked"
        );
    }));
}
