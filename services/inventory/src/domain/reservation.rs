//! A reservation, and the action that each command needs in each of its states.

use tercet_inventory_model::State;
use time::OffsetDateTime;

use super::{
    basket::Line,
    ids::{OrderId, ReservationId},
};

/// A reservation as stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reservation {
    pub id: ReservationId,
    pub order_id: OrderId,
    pub state: State,
    /// Empty for a tombstone.
    pub lines: Vec<Line>,
    /// `None` if nothing was ever reserved.
    pub expires_at: Option<OffsetDateTime>,
    pub created_at: OffsetDateTime,
    pub updated_at: OffsetDateTime,
    pub version: i64,
}

/// The state does not allow the command. No known order of events leads here.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("reservation {id} is {}: it cannot be {action}", state.as_str())]
pub(crate) struct WrongState {
    pub id: ReservationId,
    pub state: State,
    /// `committed`, `released` or `returned`.
    pub action: &'static str,
}

/// The action for a commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommitAction {
    /// The stock is still reserved, possibly past `expires_at` if the sweeper has not run: take it.
    TakeReserved,
    /// The reservation has expired: take the stock if it is still available.
    TakeAvailable,
    /// Nothing is reserved: it was released or refused. The saga's database was restored to a state
    /// from before its compensation. The refusal makes it compensate again, refund included.
    Refuse,
}

/// The action for a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReleaseAction {
    Release,
    /// Nothing is reserved: the outcome has `changed = false`. An expired reservation becomes
    /// RELEASED, so that it can no longer be committed: its saga is compensating.
    Nothing {
        new_state: State,
    },
}

/// The action for a return.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReturnAction {
    Return,
    /// Another saga of the same order returned it before: the outcome has `changed = false`.
    Nothing,
}

impl Reservation {
    pub(crate) fn commit(&self) -> Result<CommitAction, WrongState> {
        match self.state {
            // `expires_at` does not matter here: the customer has paid, and the stock is still reserved.
            State::Pending => Ok(CommitAction::TakeReserved),
            State::Expired => Ok(CommitAction::TakeAvailable),
            State::Released | State::Refused => Ok(CommitAction::Refuse),
            State::Committed | State::Returned => Err(self.wrong_state("committed")),
        }
    }

    pub(crate) fn release(&self) -> Result<ReleaseAction, WrongState> {
        match self.state {
            State::Pending => Ok(ReleaseAction::Release),
            State::Released | State::Expired => Ok(ReleaseAction::Nothing {
                new_state: State::Released,
            }),
            // RETURNED: the saga has undone its commit. Or the order was confirmed and then cancelled, and
            // the saga's database was restored to a state from before that.
            State::Refused | State::Returned => Ok(ReleaseAction::Nothing {
                new_state: self.state,
            }),
            // Sold stock comes back by ReturnStock.
            State::Committed => Err(self.wrong_state("released")),
        }
    }

    pub(crate) fn return_stock(&self) -> Result<ReturnAction, WrongState> {
        match self.state {
            State::Committed => Ok(ReturnAction::Return),
            State::Returned => Ok(ReturnAction::Nothing),
            // Only confirmed orders are cancelled this way, and their stock was sold.
            State::Pending | State::Released | State::Expired | State::Refused => {
                Err(self.wrong_state("returned"))
            }
        }
    }

    /// The commit may have been refused, or may never have arrived.
    pub(crate) fn undo_commit(&self) -> ReturnAction {
        self.return_stock().unwrap_or(ReturnAction::Nothing)
    }

    pub(crate) fn wrong_state(&self, action: &'static str) -> WrongState {
        WrongState {
            id: self.id,
            state: self.state,
            action,
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn reservation(state: State) -> Reservation {
        Reservation {
            id: Uuid::from_u128(1).into(),
            order_id: Uuid::from_u128(2).into(),
            state,
            lines: Vec::new(),
            expires_at: None,
            created_at: OffsetDateTime::UNIX_EPOCH,
            updated_at: OffsetDateTime::UNIX_EPOCH,
            version: 1,
        }
    }

    #[test]
    fn only_pending_and_expired_reservations_are_committed() {
        for state in State::ALL {
            let expected = match state {
                State::Pending => Some(CommitAction::TakeReserved),
                State::Expired => Some(CommitAction::TakeAvailable),
                State::Released | State::Refused => Some(CommitAction::Refuse),
                State::Committed | State::Returned => None,
            };
            assert_eq!(reservation(state).commit().ok(), expected, "{state:?}");
        }
    }

    #[test]
    fn release_changes_stock_only_for_pending_reservations() {
        for state in State::ALL {
            let expected = match state {
                State::Pending => Some(ReleaseAction::Release),
                State::Released | State::Expired => Some(ReleaseAction::Nothing {
                    new_state: State::Released,
                }),
                State::Refused | State::Returned => {
                    Some(ReleaseAction::Nothing { new_state: state })
                }
                State::Committed => None,
            };
            assert_eq!(reservation(state).release().ok(), expected, "{state:?}");
        }
    }

    #[test]
    fn only_committed_stock_is_returned() {
        for state in State::ALL {
            let expected = match state {
                State::Committed => Some(ReturnAction::Return),
                State::Returned => Some(ReturnAction::Nothing),
                _ => None,
            };
            assert_eq!(
                reservation(state).return_stock().ok(),
                expected,
                "{state:?}"
            );
        }
    }

    #[test]
    fn wrong_state_error_names_the_state() {
        let refused = reservation(State::Committed).release().unwrap_err();
        assert_eq!(
            refused.to_string(),
            "reservation 00000000-0000-0000-0000-000000000001 is COMMITTED: it cannot be released"
        );
    }
}
