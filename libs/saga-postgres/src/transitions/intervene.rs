//! Applies an operator's intervention and records it, in the caller's transaction.
//!
//! The operator has decided on a saga as it was shown, and it may have moved since. So the request names the version
//! that was shown, and is refused for any other. That also makes it safe to repeat a request whose response a crash has
//! lost: if the first one changed the saga, the second is refused.

use sqlx::PgConnection;
use tercet_saga::{Closing, Input, Judgement};
use tracing::Span;

use super::advance::{Transitions, only};
use crate::{
    error::Error,
    intervention::{Action, Intervention, Refusal},
    registry::AfterCommit,
    store::{self, Request},
};

/// All that an operator can do.
#[derive(Clone)]
pub(crate) enum Operation {
    Act(Action),
    Skip,
}

impl Intervention {
    pub(crate) fn into_parts(self) -> (Request, Operation) {
        let request = Request {
            saga_id: self.saga_id,
            expected_version: self.expected_version,
            actor: self.actor,
            reason: self.reason,
        };
        (request, Operation::Act(self.action))
    }
}

pub(crate) async fn intervene(
    transitions: &Transitions,
    conn: &mut PgConnection,
    request: &Request,
    operation: Operation,
) -> Result<AfterCommit, Error> {
    let saga_id = request.saga_id;
    let refused = |refusal| Error::Refused { saga_id, refusal };
    let mut row = Transitions::lock(conn, saga_id).await?;
    transitions.recall(conn, vec![&mut row]).await?;
    // Before the version is compared: without its steps, the saga cannot be run at all.
    let kind = transitions.registry.kind_of(&row)?;
    let version = row.version;
    let status = row.head.status;
    if version != request.expected_version {
        return Err(refused(Refusal::Changed { version }));
    }
    let actor = request.actor.clone();
    let (name, change) = match operation {
        Operation::Skip => ("SKIP", kind.skip(row, &actor)?),
        Operation::Act(action) => {
            let name = action.as_str();
            let input = match action {
                Action::Retry => Input::Retry { actor },
                Action::TurnBack(failure) => {
                    // An operator can find out what has happened in the lost time.
                    row.history.is_behind = false;
                    Input::Cancel(failure)
                }
                Action::Close { end, failure: why } => Input::Close(Closing { actor, why, end }),
            };
            (name, kind.advance(row, input)?)
        }
    };
    match change.judgement {
        Judgement::Applied => {}
        Judgement::TooLate => return Err(refused(Refusal::PastPivot)),
        Judgement::TooEarly => return Err(refused(Refusal::NotStuck)),
        _ if status.is_live() => return Err(refused(Refusal::TurnsBack)),
        _ => return Err(refused(Refusal::Ended)),
    }
    let (_, after_commit) = only(
        transitions
            .save_all(conn, vec![(change, Span::current())], None)
            .await?,
    )?;
    store::record_intervention(conn, request, name).await?;
    Ok(after_commit)
}
