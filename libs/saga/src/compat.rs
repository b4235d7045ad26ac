//! Former names, for programs that were written for an earlier release.

#[cfg(feature = "testing")]
pub use crate::testing::CommandResult as Decision;
use crate::{Definition, Judgement, Saga, UnknownName, recovery::SkipReason};

/// Renamed to [`UnknownName`].
#[deprecated(since = "0.1.1", note = "renamed to `UnknownName`")]
pub type UnknownWord = UnknownName;

/// Renamed to [`SkipReason`].
#[deprecated(since = "0.1.1", note = "renamed to `SkipReason`")]
pub type Leave = SkipReason;

/// Each turns on one rule of [`Rules::SDK`](crate::Rules::SDK).
#[doc(hidden)]
impl<S: Saga> Definition<S> {
    #[must_use]
    pub fn replacing_refused_commands(mut self) -> Self {
        self.rules.replaces_refused_commands = true;
        self
    }

    #[must_use]
    pub fn counting_errors_across_acks(mut self) -> Self {
        self.rules.counts_errors_across_acks = true;
        self
    }

    #[must_use]
    pub fn catching_up_after_restores(mut self) -> Self {
        self.rules.catches_up = true;
        self
    }

    #[must_use]
    pub fn preferring_stated_budgets(mut self) -> Self {
        self.rules.prefers_stated_budgets = true;
        self
    }
}

impl Judgement {
    /// Renamed to [`Applied`](Self::Applied).
    #[deprecated(since = "0.1.1", note = "renamed to `Applied`")]
    #[allow(
        non_upper_case_globals,
        reason = "it was a variant, and still works as a pattern"
    )]
    pub const Obeyed: Self = Self::Applied;
}

#[cfg(feature = "testing")]
mod testing {
    use std::time::Duration;

    use crate::{Input, Judgement, Saga, testing::Conversation};

    impl<S: Saga> Conversation<S> {
        /// Renamed to [`wait_without_engine`](Self::wait_without_engine).
        #[deprecated(since = "0.1.1", note = "renamed to `wait_without_engine`")]
        pub fn is_alone(&mut self, wait: Duration) -> &mut Self {
            self.wait_without_engine(wait)
        }

        /// Renamed to [`input`](Self::input).
        #[deprecated(since = "0.1.1", note = "renamed to `input`")]
        #[track_caller]
        pub fn hears(&mut self, input: Input<S::Reply>) -> Judgement {
            self.input(input)
        }

        /// Renamed to [`sends_nothing`](Self::sends_nothing).
        #[deprecated(since = "0.1.1", note = "renamed to `sends_nothing`")]
        #[track_caller]
        pub fn is_silent(&mut self) -> &mut Self {
            self.sends_nothing()
        }
    }
}
