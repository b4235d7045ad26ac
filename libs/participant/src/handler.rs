//! The trait that a participant implements for each kind of command.

use std::slice;

use tercet_command_guard::{CommandKey, Direction};
use tracing::{Instrument as _, Span};

use crate::{Error, Event, OpenCommand, Transaction};

/// Executes one kind of command.
///
/// Implement [`execute`](Self::execute), or [`execute_all`](Self::execute_all) where statements for sets pay. Each
/// defaults to the other. With neither, the build fails with "cycle detected when computing layout".
pub trait Handler: Sized + Send + Sync + 'static {
    /// The command's arguments.
    type Command: Send + Sync + 'static;
    /// The handler's error type: [`Error`], or a type of your own that contains it.
    type Error: From<Error> + From<sqlx::Error> + Send + 'static;

    /// The name of the commit, `service.verb`: its crash point, and its label in `tercet_db_commits_total`.
    const CRASH_POINT: &'static str;

    /// Returns whether the commands execute their step, which is the default. Return [`Direction::Backward`] for an
    /// undo.
    fn direction(&self) -> Direction {
        Direction::Forward
    }

    /// Executes a command that the guard has admitted.
    ///
    /// It may be called again for the same command after a rollback, so it must have no effect outside `tx`. An
    /// error rolls the transaction back: the command has no outcome, and its saga sends it again.
    fn execute(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, Self::Command>,
    ) -> impl Future<Output = Result<Outcome, Self::Error>> + Send {
        async move {
            let call = slice::from_ref(call);
            let outcomes = self.execute_all(tx, call).await; // implement `execute` or `execute_all`
            Ok(outcomes?.pop().ok_or(Error::Aborted)?)
        }
    }

    /// Executes one or more commands of different sagas, and returns one outcome for each, in their order. After an
    /// error, each is executed again in a transaction of its own.
    fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, Self::Command>],
    ) -> impl Future<Output = Result<Vec<Outcome>, Self::Error>> + Send {
        async move {
            let mut outcomes = Vec::with_capacity(calls.len());
            for call in calls {
                let outcome = self.execute(tx, call).instrument(call.span.clone());
                outcomes.push(outcome.await?); // implement `execute` or `execute_all`
            }
            Ok(outcomes)
        }
    }

    /// The library calls this when a command is repeated while its outcome is still [`Outcome::Later`]. The saga is
    /// waiting, so this is the place to retry the work now.
    ///
    /// The guard is not locked, so another transaction can decide the command meanwhile. Before you start new work
    /// here, lock the aggregate and check that the command is still open.
    fn resume(
        &self,
        _tx: &mut Transaction,
        _call: &AdmittedCommand<'_, Self::Command>,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }

    /// Returns a handler that executes the same commands in a new transaction after `error`, for example with more
    /// locks. By default there is none.
    fn fallback(&self, _error: &Self::Error) -> Option<Self> {
        None
    }

    /// Returns the size of a command in bytes. Implement it if the size varies much, because a transaction takes
    /// commands of 64 KiB at most.
    fn bytes(&self, _command: &Self::Command) -> usize {
        0
    }
}

/// A command that the guard has admitted.
#[derive(Debug)]
pub struct AdmittedCommand<'a, C> {
    /// The command's key, which names its saga and step.
    pub key: &'a CommandKey,
    /// The command's arguments.
    pub command: &'a C,
    /// Whether this is an undo whose forward command was never executed. The guard has a tombstone now, and rejects
    /// that command if it still arrives. The undo needs an outcome all the same.
    pub nothing_to_undo: bool,
    /// The caller's span. [`Handler::execute`] runs in it; [`Handler::execute_all`] runs in no caller's span.
    pub span: &'a Span,
    pub(crate) direction: Direction,
}

impl<C> AdmittedCommand<'_, C> {
    /// Returns the command as [`Transaction::finish`] needs it after [`Outcome::Later`].
    pub fn open_command(&self) -> OpenCommand {
        let key = self.key;
        OpenCommand::new(key.saga_id, &key.step, &key.command_id, self.direction)
    }
}

/// The result of a command. A business refusal, such as "out of stock", is an outcome too.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Outcome {
    /// The command is decided, and this event is its outcome. It follows the events that the handler has added.
    Now(Event),
    /// The command stays open until [`Transaction::finish`] is called for it, usually in a later transaction.
    Later,
}

/// A handler with neither `execute` nor `execute_all` does not build.
///
/// ```compile_fail,E0391
/// use tercet_participant::{CommandKey, Error, Handler, Participant};
///
/// struct Empty;
///
/// impl Handler for Empty {
///     type Command = ();
///     type Error = Error;
///     const CRASH_POINT: &str = "empty";
/// }
///
/// fn submit(participant: Participant, key: CommandKey) {
///     let _ = futures::FutureExt::now_or_never(participant.endpoint(Empty).submit(key, ()));
/// }
///
/// std::hint::black_box(submit as fn(_, _));
/// ```
#[cfg(doctest)]
struct IncompleteHandler;
