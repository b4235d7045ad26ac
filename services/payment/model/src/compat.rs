//! Former names, for programs that were written for an earlier release.

use crate::{InvalidTransition, Status};

impl Status {
    /// Renamed to [`check_transition`](Self::check_transition).
    #[deprecated(since = "0.1.1", note = "renamed to `check_transition`")]
    pub fn may_become(self, to: Self) -> Result<(), InvalidTransition> {
        self.check_transition(to)
    }
}
