//! Applies an operator's intervention and records it, in the caller's transaction.

use sqlx::PgConnection;
use tercet_saga::{Closing, Input, Judgement};

use super::advance::Transitions;
use crate::{
    error::Error,
    intervention::{Action, Intervention, Refusal},
    registry::AfterCommit,
    store,
};

pub(crate) async fn intervene(
    transitions: &Transitions,
    conn: &mut PgConnection,
    intervention: Intervention,
) -> Result<AfterCommit, Error> {
    let Intervention {
        saga_id,
        expected_version,
        ref actor,
        ref action,
        ..
    } = intervention;
    let refused = |refusal| Error::Refused { saga_id, refusal };
    let row = Transitions::lock(conn, saga_id).await?;
    // Before the version is compared: without its steps, the saga cannot be run at all.
    transitions.registry.kind_of(&row)?;
    let (version, status) = (row.version, row.head.status);
    if version != expected_version {
        return Err(refused(Refusal::Changed { version }));
    }
    let input = match action.clone() {
        Action::Retry => Input::Retry {
            actor: actor.clone(),
        },
        Action::TurnBack(failure) => Input::Cancel(failure),
        Action::Close { end, failure } => Input::Close(Closing {
            actor: actor.clone(),
            why: failure,
            end,
        }),
    };
    let (judgement, after_commit) = transitions.advance(conn, row, input).await?;
    match judgement {
        Judgement::Applied => {}
        Judgement::TooLate => return Err(refused(Refusal::PastPivot)),
        Judgement::TooEarly => return Err(refused(Refusal::NotStuck)),
        _ if status.is_live() => return Err(refused(Refusal::TurnsBack)),
        _ => return Err(refused(Refusal::Ended)),
    }
    store::record_intervention(conn, &intervention).await?;
    Ok(after_commit)
}
