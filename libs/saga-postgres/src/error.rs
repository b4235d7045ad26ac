//! The errors of the engine.

use tercet_saga::{DefinitionId, Unrunnable};
use uuid::Uuid;

use crate::{
    intervention::Refusal,
    participants::{BoxError, ReadError},
    store::OtherRelease,
};

/// Why the engine could not do what it was asked.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The database refused a statement, or is unavailable.
    #[error("the sagas' database failed")]
    Database(#[from] sqlx::Error),
    /// The inbox row could not be written.
    #[error("the outcome could not be recorded in the inbox")]
    Inbox(#[from] tercet_inbox::Error),
    /// Another transaction saved the saga first. Nothing of this transaction may be committed.
    #[error("saga {saga_id} is no longer at version {version}")]
    VersionConflict {
        /// The saga's id.
        saga_id: Uuid,
        /// The version that was expected.
        version: i64,
    },
    /// There is no such saga.
    #[error("there is no saga {saga_id}")]
    Unknown {
        /// The id that no saga has.
        saga_id: Uuid,
    },
    /// The subject has a live saga already.
    #[error("{subject_id} has a live saga already")]
    SubjectBusy {
        /// The subject's id.
        subject_id: Uuid,
    },
    /// The saga's data is over the limit of the table `sagas`.
    #[error(
        "the saga's data has {bytes} bytes as JSON, and the limit is 4096: store large values in a table of your own, \
         and give the saga their id"
    )]
    DataTooLarge {
        /// The size of the data in bytes, as PostgreSQL writes it as JSON.
        bytes: usize,
    },
    /// The engine was built without this kind of saga.
    #[error("saga kind {kind} is not registered with this engine: add it to the engine's builder")]
    NotRegistered {
        /// The name of the kind, which is [`Saga::NAME`](tercet_saga::Saga::NAME) by default.
        kind: &'static str,
    },
    /// The saga was started by other steps than this program has.
    #[error(
        "saga {saga_id} was started by {kind} version {version}, which this program does not run"
    )]
    UnknownDefinition {
        /// The saga's id.
        saga_id: Uuid,
        /// The definition's name.
        kind: String,
        /// The definition's version.
        version: u32,
    },
    /// A definition's version had other steps when it first ran.
    #[error(
        "{kind} version {version} has other steps than when it was first run: raise the version"
    )]
    StepsChanged {
        /// The definition's name.
        kind: String,
        /// The definition's version.
        version: u32,
    },
    /// An operator's intervention is not possible.
    #[error("saga {saga_id}: {refusal}")]
    Refused {
        /// The saga's id.
        saga_id: Uuid,
        /// The reason why the intervention was refused.
        refusal: Refusal,
    },
    /// The saga's row is at a step where its definition cannot continue.
    #[error("saga {saga_id} cannot be continued")]
    Unrunnable {
        /// The saga's id.
        saga_id: Uuid,
        /// The reason why the definition cannot continue the saga.
        #[source]
        source: Unrunnable,
    },
    /// The saga's row cannot be read.
    #[error("the row of saga {saga_id} is corrupt: column {column}")]
    Corrupt {
        /// The saga's id.
        saga_id: Uuid,
        /// The column that cannot be read.
        column: &'static str,
        /// The error from reading the column.
        #[source]
        source: BoxError,
    },
    /// The outcome cannot be read, and never will be.
    #[error("outcome {event_id} cannot be read")]
    Unreadable {
        /// The id of the outcome's event.
        event_id: Uuid,
        /// The reason why the outcome cannot be read.
        #[source]
        source: ReadError,
    },
    /// An outcome has arrived for a command that the saga has yet to send. The saga's database may have been restored
    /// from a backup.
    #[error("the outcome of {command_id} came before the saga sent that command")]
    Early {
        /// The id of the command that the outcome names.
        command_id: String,
    },
    /// A local step failed. The transition was rolled back.
    #[error("a local step of saga {saga_id} failed")]
    Local {
        /// The saga's id.
        saga_id: Uuid,
        /// The local step's error.
        #[source]
        source: BoxError,
    },
    /// The saga's own code panicked. The transition was rolled back.
    #[error("the code of saga {saga_id} panicked")]
    Panicked {
        /// The saga's id.
        saga_id: Uuid,
    },
    /// The saga's data cannot be written as JSON.
    #[error("the saga's data cannot be written as JSON")]
    Encode(#[from] serde_json::Error),
    /// The task ended without a result: it panicked, or the process is shutting down.
    #[error("the task was aborted")]
    Aborted(#[source] tokio::task::JoinError),
    /// Local steps return this error if they must not share a transaction: see
    /// [`EngineBuilder::solo`](crate::EngineBuilder::solo).
    #[error("it needs a transaction of its own")]
    NotAlone {
        /// The sagas that each need a transaction of their own.
        saga_ids: Vec<Uuid>,
    },
    /// The step can never take this [decision](crate::Engine::decide).
    #[error("cannot decide the step {step} of saga {saga_id}: {why}")]
    Undecidable {
        /// The saga's id.
        saga_id: Uuid,
        /// The step that the decision names.
        step: String,
        /// The rule that the decision breaks.
        why: String,
    },
}

impl Error {
    pub(crate) fn unknown_definition(saga_id: Uuid, started_by: &DefinitionId) -> Self {
        Self::UnknownDefinition {
            saga_id,
            kind: started_by.kind.clone(),
            version: started_by.version,
        }
    }

    /// Returns whether trying again, unchanged, may help.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Database(_)
            | Self::Inbox(_)
            | Self::VersionConflict { .. }
            | Self::Early { .. }
            | Self::Local { .. }
            | Self::NotAlone { .. }
            | Self::Panicked { .. }
            | Self::Aborted(_) => true,
            Self::Unknown { .. }
            | Self::SubjectBusy { .. }
            | Self::DataTooLarge { .. }
            | Self::NotRegistered { .. }
            | Self::UnknownDefinition { .. }
            | Self::StepsChanged { .. }
            | Self::Refused { .. }
            | Self::Unrunnable { .. }
            | Self::Corrupt { .. }
            | Self::Unreadable { .. }
            | Self::Undecidable { .. }
            | Self::Encode(_) => false,
        }
    }

    /// Returns whether this program cannot run the saga's row, with any input. Other sagas are not affected.
    pub fn is_about_the_row(&self) -> bool {
        matches!(
            self,
            Self::UnknownDefinition { .. } | Self::Unrunnable { .. } | Self::Corrupt { .. }
        )
    }

    /// Returns whether another release of this program may be able to run the saga, as during a rolling deployment.
    /// That release has the saga's version, or reads all fields of its data.
    pub fn needs_other_release(&self) -> bool {
        match self {
            Self::Corrupt { source, .. } => source.is::<OtherRelease>(),
            _ => matches!(self, Self::UnknownDefinition { .. }),
        }
    }

    /// The sagas whose local steps have returned [`NotAlone`](Self::NotAlone).
    pub(crate) fn not_alone(&self) -> Option<&[Uuid]> {
        let Self::Local { source, .. } = self else {
            return None;
        };
        let Some(Self::NotAlone { saga_ids }) = source.downcast_ref() else {
            return None;
        };
        Some(saga_ids)
    }

    /// Whether the database is unavailable: every other saga would fail now, too.
    pub(crate) fn is_about_the_database(&self) -> bool {
        match self {
            Self::Database(sqlx::Error::Database(refusal)) => {
                refusal.code().is_some_and(|code| {
                    // No connection, no resources, shutting down, or a standby. Not 57014: that is
                    // one statement's own timeout.
                    ["08", "53", "57P", "25006"]
                        .iter()
                        .any(|class| code.starts_with(class))
                })
            }
            Self::Database(error) => matches!(
                error,
                sqlx::Error::Io(_)
                    | sqlx::Error::Tls(_)
                    | sqlx::Error::Protocol(_)
                    | sqlx::Error::PoolTimedOut
                    | sqlx::Error::PoolClosed
                    | sqlx::Error::WorkerCrashed
            ),
            _ => false,
        }
    }
}
