//! The rules for acks: "Context", "The guard" and "Epochs" of docs/protocol.md.

use futures::future::join_all;
use tercet_contracts::{
    ERROR_DOMAIN,
    command::{HIGHEST_EPOCH, STALE_EPOCH, STEP_ALREADY_UNDONE},
    saga::v1::{
        CommandContext,
        Direction::{Backward, Forward},
        command_ack::State,
    },
};
use tercet_grpc_status::decode;
use tonic::Code;

use super::step::{Answer, LAST_EPOCH, Saga, describe};

const COPIES: usize = 8;

#[derive(Clone, Copy)]
pub(super) enum Rule {
    Context,
    Repeat,
    Copies,
    AfterUndo,
    UndoFirst,
    Epochs,
}

impl Rule {
    pub(super) const ALL: [Self; 6] = [
        Self::Repeat,
        Self::Copies,
        Self::AfterUndo,
        Self::UndoFirst,
        Self::Epochs,
        Self::Context,
    ];

    pub(super) fn text(self) -> &'static str {
        match self {
            Self::Repeat => "a repeated command gets its first outcome",
            Self::Copies => "of concurrent copies, one is accepted",
            Self::AfterUndo => "a command is refused after its undo",
            Self::UndoFirst => "an undo that comes first bars its command",
            Self::Epochs => "a stale epoch is refused and changes nothing",
            Self::Context => "an invalid context is rejected",
        }
    }

    /// `Err` says what was seen instead.
    pub(super) async fn check(self, saga: &mut Saga<'_>) -> Result<(), String> {
        match self {
            Self::Repeat => {
                accepted(&saga.send(Forward, 1).await)?;
                saga.decided(Forward, 1).await?;
                saga.decided(Forward, 1).await
            }
            Self::Copies => {
                let answers = join_all((0..COPIES).map(|_| saga.send(Forward, 1))).await;
                match answers.iter().filter(|it| accepted(it).is_ok()).count() {
                    1 => saga.decided(Forward, 1).await,
                    count => Err(format!("{count} of {COPIES} copies got STATE_ACCEPTED")),
                }
            }
            Self::AfterUndo | Self::UndoFirst => {
                if matches!(self, Self::AfterUndo) {
                    accepted(&saga.send(Forward, 1).await)?;
                    saga.decided(Forward, 1).await?;
                }
                accepted(&saga.send(Backward, 1).await)?;
                saga.decided(Backward, 1).await?;
                refused(&saga.send(Forward, 1).await, STEP_ALREADY_UNDONE)
            }
            Self::Epochs => epochs(saga).await,
            Self::Context => context(saga).await,
        }
    }
}

async fn epochs(saga: &mut Saga<'_>) -> Result<(), String> {
    accepted(&saga.send(Forward, 1).await)?;
    saga.decided(Forward, 1).await?;
    saga.decided(Forward, LAST_EPOCH).await?;
    for direction in [Forward, Backward] {
        let answer = saga.send(direction, LAST_EPOCH - 1).await;
        refused(&answer, STALE_EPOCH)?;
        let highest = answer
            .err()
            .and_then(|it| decode(&it).metadata.get(HIGHEST_EPOCH).cloned());
        if highest != Some(LAST_EPOCH.to_string()) {
            return Err(format!(
                "{STALE_EPOCH} lacks {HIGHEST_EPOCH} = {LAST_EPOCH}"
            ));
        }
    }
    // The stale undo must not have marked the step.
    saga.decided(Forward, LAST_EPOCH).await
}

async fn context(saga: &Saga<'_>) -> Result<(), String> {
    let valid = saga.context(Forward, 1);
    for (what, invalid) in [
        ("an empty context", CommandContext::default()),
        ("epoch 0", saga.context(Forward, 0)),
        ("the wrong direction", saga.context(Backward, 1)),
        (
            "another command_id",
            CommandContext {
                command_id: "other".to_owned(),
                ..valid
            },
        ),
    ] {
        let answer = saga.send_as(Forward, invalid).await;
        if !answer
            .as_ref()
            .is_err_and(|it| it.code() == Code::InvalidArgument)
        {
            return Err(format!(
                "{what} got {}, not INVALID_ARGUMENT",
                describe(&answer)
            ));
        }
    }
    Ok(())
}

fn accepted(answer: &Answer) -> Result<(), String> {
    match answer {
        Ok(ack) if ack.state() == State::Accepted => Ok(()),
        _ => Err(format!(
            "a new command got {}, not STATE_ACCEPTED",
            describe(answer)
        )),
    }
}

fn refused(answer: &Answer, reason: &str) -> Result<(), String> {
    let is_it = answer.as_ref().is_err_and(|status| {
        let info = decode(status);
        status.code() == Code::FailedPrecondition
            && info.reason == reason
            && info.domain == ERROR_DOMAIN
    });
    is_it.then_some(()).ok_or_else(|| {
        format!(
            "got {}, not FAILED_PRECONDITION {reason} of {ERROR_DOMAIN}",
            describe(answer)
        )
    })
}
