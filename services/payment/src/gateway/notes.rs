//! What an answer contains for operators and reports. No decision depends on it, so it is not part of the port.

use std::cell::RefCell;

/// Of the last request of a call.
#[derive(Debug, Default)]
pub(crate) struct Notes {
    /// The processor's ID of the request.
    pub(crate) request_id: Option<String>,
    /// The error of an answer that is a result nevertheless, such as a decline.
    pub(crate) error: Option<String>,
    /// The charge of an intent that has succeeded.
    pub(crate) charge_id: Option<String>,
}

tokio::task_local! {
    static NOTES: RefCell<Notes>;
}

/// Awaits a call of the gateway, and also returns its notes.
pub(crate) async fn with_notes<T>(call: impl Future<Output = T>) -> (T, Notes) {
    let call = async { (call.await, NOTES.with(RefCell::take)) };
    NOTES.scope(RefCell::default(), call).await
}

/// Does nothing outside of [`with_notes`].
pub(super) fn note(write: impl FnOnce(&mut Notes)) {
    let _ = NOTES.try_with(|notes| write(&mut notes.borrow_mut()));
}
