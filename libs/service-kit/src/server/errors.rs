//! Errors without internal details for the caller. The log has the whole error.

use std::{cell::Cell, error::Error, time::Duration};

use tercet_error_chain::chain;
use tercet_grpc_status::{Code, ErrorDomain, Problem};

use super::{CurrentCall, INTERNAL, TEMPORARILY_UNAVAILABLE};
use crate::database::is_untranslatable;
use crate::work::call_failed;

const RETRY_AFTER: Duration = Duration::from_secs(1);

tokio::task_local! {
    /// Whether the failure of the current call is in the log.
    static IS_LOGGED: Cell<bool>;
}

/// Within `call`, [`is_logged`] reports whether its failure was logged.
pub(super) fn track_logging<F: Future>(call: F) -> impl Future<Output = F::Output> {
    IS_LOGGED.scope(Cell::new(false), call)
}

pub(super) fn is_logged() -> bool {
    IS_LOGGED.try_with(Cell::get).unwrap_or_default()
}

pub(super) fn set_logged() {
    let _ = IS_LOGGED.try_with(|it| it.set(true)); // fails outside a call
}

fn report_failed_write(error: &(dyn Error + 'static)) {
    if let Some(method) = CurrentCall::get().and_then(|call| call.write) {
        call_failed(&method, error);
    }
}

/// `UNAVAILABLE`: the same call may succeed later.
pub fn unavailable(domain: ErrorDomain, error: &(dyn Error + 'static)) -> Problem {
    tracing::warn!(
        error = chain(error),
        "call rejected: dependency unavailable"
    );
    set_logged();
    report_failed_write(error);
    let message = "temporarily unavailable; retry later";
    Problem::new(domain, Code::Unavailable, TEMPORARILY_UNAVAILABLE, message)
        .retry_after(RETRY_AFTER)
}

/// `INTERNAL`: a retry would not help.
pub fn internal(domain: ErrorDomain, error: &(dyn Error + 'static)) -> Problem {
    tracing::error!(error = chain(error), "internal error");
    set_logged();
    report_failed_write(error);
    let message = if is_untranslatable(error) {
        "the database cannot store a character of this text; it needs the encoding UTF8"
    } else {
        "internal error"
    };
    Problem::new(domain, Code::Internal, INTERNAL, message)
}
