//! The rows of a participant's command guard.

use uuid::Uuid;

use crate::{Stored, row};

row! {
    /// A participant's decision about a command; read by its saga's id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Guard {
        pub saga_id: Uuid,
        pub step: String,
        /// It is `FORWARD` for a command, and `BACKWARD` for an undo.
        pub direction: String,
        /// Whether its undo came first: then it owes no outcome.
        pub is_undone: bool,
        /// The event that is its outcome, once it has been decided: its id and its type.
        pub outcome_id: Option<Uuid>,
        pub outcome_type: Option<String>,
    }
}

impl Stored for Guard {
    const SELECT: &'static str = "
        SELECT saga_id, step, direction, undone AS is_undone, (outcome->>'event_id')::uuid AS outcome_id,
               outcome->>'event_type' AS outcome_type
          FROM command_guards WHERE $1::uuid IS NULL OR saga_id = $1";
}
