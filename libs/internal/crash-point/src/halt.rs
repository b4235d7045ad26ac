//! A crash without a second process: the tasks of one thread stop at a point, and the test drops their runtime.

use std::{
    cell::{Cell, RefCell},
    future::pending,
};

type Condition = Box<dyn FnMut(&'static str) -> bool>;

thread_local! {
    static CONDITION: RefCell<Option<Condition>> = const { RefCell::new(None) };
    static IS_HALTED: Cell<bool> = const { Cell::new(false) };
}

/// For tests with a single-threaded runtime. Calls `condition` with the name of each commit or call that this thread
/// has finished. Once it returns true, no task of the thread gets past a crash point, so nothing more is committed or
/// sent. Dropping the runtime then closes its connections, as a crash would.
pub fn halt_this_thread_after(condition: impl FnMut(&'static str) -> bool + 'static) {
    CONDITION.set(Some(Box::new(condition)));
    IS_HALTED.set(false);
}

pub(crate) fn passed(name: &'static str) {
    CONDITION.with_borrow_mut(|condition| {
        if !IS_HALTED.get() && condition.as_mut().is_some_and(|halts| halts(name)) {
            IS_HALTED.set(true);
        }
    });
}

pub(crate) async fn wait_if_halted() {
    if IS_HALTED.get() {
        pending::<()>().await;
    }
}
