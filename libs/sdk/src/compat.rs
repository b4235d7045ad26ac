//! Former names, for programs that were written for an earlier release.

pub use crate::untyped::{Command, Decision, Reply, Sql, Undo};
use crate::{error::Result, running::Running};

#[doc(hidden)]
impl Running {
    /// It has no `self`, which would hide the method of [`Stop`](crate::Stop) from an `Arc<Running>`.
    pub async fn until_signal(running: Self) -> Result {
        running.until_signal().await
    }
}
