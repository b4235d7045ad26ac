//! Former names, for programs that were written for an earlier release.

#![allow(
    non_upper_case_globals,
    reason = "former variants; they still work as patterns"
)]

pub(crate) mod order;
pub(crate) mod saga;

use crate::domain::OrderState;
use saga::cancel_order::Reply;

impl OrderState {
    /// Renamed to [`is_finished`](Self::is_finished).
    #[deprecated(since = "0.1.1", note = "renamed to `is_finished`")]
    pub const fn has_ended(self) -> bool {
        self.is_finished()
    }
}

impl Reply {
    /// Renamed to [`PaymentRefunded`](Self::PaymentRefunded).
    #[deprecated(since = "0.1.1", note = "renamed to `PaymentRefunded`")]
    pub const MoneyIsBack: Self = Self::PaymentRefunded;
}

impl crate::rows::Saga {
    /// Renamed to [`is_live`](Self::is_live).
    #[deprecated(since = "0.1.1", note = "renamed to `is_live`")]
    pub fn is_open(&self) -> bool {
        self.is_live()
    }

    /// Renamed to [`was_closed`](Self::was_closed).
    #[deprecated(since = "0.1.1", note = "renamed to `was_closed`")]
    pub fn was_closed_by_a_person(&self) -> bool {
        self.was_closed()
    }
}
