//! This module decides, without IO, which sagas are orphaned, so that an engine should resume them.
//!
//! | part       | does                                                               |
//! |------------|--------------------------------------------------------------------|
//! | the store  | reads candidate rows, a page at a time                             |
//! | [`decide`] | decides for each row                                               |
//! | the engine | locks the row, decides again, leases it, raises the epoch, resends |
//!
//! A saga whose timer is in the future is not orphaned. One whose timer is long overdue, or that has none,
//! is: the engine that should have fired the timer is gone.

use std::time::Duration;

use time::OffsetDateTime;
use uuid::Uuid;

use crate::{definition::DefinitionId, instance::Status, retry::later};

/// The columns of a saga's row that [`decide`] needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// The saga's id.
    pub saga_id: Uuid,
    /// The definition that started the saga.
    pub definition: DefinitionId,
    /// The saga's status.
    pub status: Status,
    /// The time at which the saga's timer fires, if it has one.
    pub next_action_at: Option<OffsetDateTime>,
    /// The end of the lease of an engine that is resuming the saga, if there is one.
    pub lease_until: Option<OffsetDateTime>,
}

/// Why a saga is not resumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SkipReason {
    /// The saga is finished.
    Ended,
    /// The saga's timer is in the future, or was due only recently.
    WaitsForItsTimer,
    /// Another engine is resuming the saga.
    Leased,
    /// The saga was started by steps that this program does not have.
    UnknownDefinition,
}

/// Returns `Ok` if this engine should resume the saga, and otherwise `Err` with the reason.
pub fn decide(
    row: &Candidate,
    runnable: &DefinitionId,
    now: OffsetDateTime,
    overdue_after: Duration,
) -> Result<(), SkipReason> {
    if !row.status.is_live() {
        return Err(SkipReason::Ended);
    }
    if row
        .next_action_at
        .is_some_and(|at| later(at, overdue_after) > now)
    {
        return Err(SkipReason::WaitsForItsTimer);
    }
    if row.lease_until.is_some_and(|until| until > now) {
        return Err(SkipReason::Leased);
    }
    if row.definition != *runnable {
        return Err(SkipReason::UnknownDefinition);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: OffsetDateTime = OffsetDateTime::UNIX_EPOCH;
    const OVERDUE: Duration = Duration::from_mins(5);

    fn definition(version: u32) -> DefinitionId {
        DefinitionId {
            kind: "place-order".to_owned(),
            version,
            hash: "abc".to_owned(),
        }
    }

    fn row(next_action_at: Option<i64>) -> Candidate {
        Candidate {
            saga_id: Uuid::nil(),
            definition: definition(1),
            status: Status::Running,
            next_action_at: next_action_at.map(|seconds| NOW + time::Duration::seconds(seconds)),
            lease_until: None,
        }
    }

    fn decision(row: &Candidate) -> Result<(), SkipReason> {
        decide(row, &definition(1), NOW, OVERDUE)
    }

    #[test]
    fn saga_is_orphaned_without_a_timer_or_when_it_is_long_overdue() {
        assert_eq!(decision(&row(None)), Ok(()));
        assert_eq!(decision(&row(Some(-300))), Ok(()));
        assert_eq!(
            decision(&row(Some(-299))),
            Err(SkipReason::WaitsForItsTimer)
        );
        assert_eq!(
            decision(&row(Some(3600))),
            Err(SkipReason::WaitsForItsTimer)
        );
    }

    #[test]
    fn leased_finished_and_unknown_sagas_are_skipped() {
        let mut leased = row(None);
        leased.lease_until = Some(NOW + time::Duration::SECOND);
        let mut lapsed = row(None);
        lapsed.lease_until = Some(NOW);
        let mut finished = row(None);
        finished.status = Status::Completed;
        let mut unknown = row(None);
        unknown.definition = definition(2);
        assert_eq!(decision(&lapsed), Ok(()));
        for (row, why) in [
            (leased, SkipReason::Leased),
            (finished, SkipReason::Ended),
            (unknown, SkipReason::UnknownDefinition),
        ] {
            assert_eq!(decision(&row), Err(why));
        }
    }
}
