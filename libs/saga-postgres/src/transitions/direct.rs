//! Applies outcomes in the transaction that produces them, for participants in the sagas' own database.
//!
//! The participant's effect, its guard and the saga's transition then commit together. So such an outcome can be
//! neither lost nor repeated, and it needs no outbox and no inbox.

use std::collections::HashMap;

use sqlx::PgConnection;
use tercet_saga::Input;
use tracing::Span;
use uuid::Uuid;

use super::advance::Transitions;
use crate::{
    error::Error,
    participants::OutcomeEvent,
    registry::AfterCommit,
    store::{self, Asking, IfLocked},
};

impl Transitions {
    /// [`Engine::outcomes_in`](crate::Engine::outcomes_in)
    pub(crate) async fn apply_directly(
        &self,
        conn: &mut PgConnection,
        outcomes: &[(OutcomeEvent, Span)],
    ) -> Result<Vec<Option<AfterCommit>>, Error> {
        let ids: Vec<Uuid> = outcomes.iter().map(|(it, _)| it.saga_id).collect();
        let rows = store::lock(conn, &ids, IfLocked::Wait).await?.into_iter();
        let mut rows: HashMap<Uuid, _> = rows.map(|row| (row.saga.saga_id, row)).collect();
        self.recall(conn, rows.values_mut().collect()).await?;
        let mut changes = Vec::with_capacity(outcomes.len());
        for (reply, span) in outcomes {
            let Some(row) = rows.remove(&reply.saga_id) else {
                continue;
            };
            let command_id = reply.command_id.clone();
            let input = Input::Outcome { command_id, reply };
            match span.in_scope(|| self.registry.kind_of(&row)?.advance(row, input)) {
                Ok(change) => changes.push((change, span.clone())),
                Err(error) if error.is_about_the_row() => {
                    let asking = Asking::UntilAnswered;
                    store::make_due(conn, reply.saga_id, &reply.command_id, asking).await?;
                }
                Err(error) => return Err(error),
            }
        }
        let saved = self.save_all(conn, changes, None).await?.into_iter();
        let mut saved = saved.map(|(_, after_commit)| after_commit).peekable();
        let of_saga = |id| saved.next_if(|it| it.saga.saga_id == id);
        Ok(ids.into_iter().map(of_saga).collect())
    }
}
