//! The rules for acks: "Context", "Acks", "The guard" and "Epochs" of docs/reference/protocol.md. Each is tested for each
//! command in a trial of its own.

use std::iter;

use serde_json::Value;
use tercet_contracts::{
    ERROR_DOMAIN,
    command::{HIGHEST_EPOCH, STALE_EPOCH, STEP_ALREADY_UNDONE},
    saga::v1::{CommandContext, DecidedOutcome, Direction, command_ack::State},
};
use tercet_grpc_status::decode;
use tonic::Code;

use super::{
    commands::{Command, OTHER_STEP, Position, Rpc, is_refusal, short_name},
    request::Request,
    role::{Aggregate, Role},
    trial::{Answer, Stop, Trial, expect_accepted},
};

const COPIES: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Rule {
    Accepted,
    Repeat,
    Copies,
    AfterUndo,
    UndoFirst,
    UndoEarly,
    UndoConcurrent,
    Refusal,
    Changed,
    Epochs,
    Context,
    Arguments,
}

impl Rule {
    pub(super) const ALL: [Self; 12] = [
        Self::Accepted,
        Self::Repeat,
        Self::Copies,
        Self::AfterUndo,
        Self::UndoFirst,
        Self::UndoEarly,
        Self::UndoConcurrent,
        Self::Refusal,
        Self::Changed,
        Self::Epochs,
        Self::Context,
        Self::Arguments,
    ];

    /// Scripts select a rule by this text, so it never changes.
    pub(super) fn text(self) -> &'static str {
        match self {
            Self::Accepted => "a new command is accepted",
            Self::Repeat => "a repeated command gets its first outcome",
            Self::Copies => "of concurrent copies, one is accepted",
            Self::AfterUndo => "a command is refused after its undo",
            Self::UndoFirst => "an undo that comes first bars its command",
            Self::UndoEarly => "an undo may follow its command's first ack",
            Self::UndoConcurrent => "an undo may run concurrently with its command",
            Self::Refusal => "a refusal is an outcome, and its undo changes nothing",
            Self::Changed => "changed is true if stock or money was taken back",
            Self::Epochs => "a stale epoch is refused and changes nothing",
            Self::Context => "an invalid context is rejected",
            Self::Arguments => "an unknown name or an unreadable payload is rejected",
        }
    }

    pub(super) fn applies(self, role: &Role, command: Command) -> bool {
        match self {
            Self::Accepted | Self::Repeat | Self::Copies | Self::Epochs | Self::Context => true,
            Self::AfterUndo | Self::UndoFirst | Self::UndoEarly | Self::UndoConcurrent => {
                role.undo_of(command).is_some() || command.rpc == Rpc::Execute
            }
            Self::Refusal => command.can_be_refused(),
            Self::Changed => command.reports_change(),
            Self::Arguments => role.aggregate == Aggregate::Command,
        }
    }

    pub(super) async fn check(
        self,
        trial: &mut Trial<'_, '_>,
        command: Command,
    ) -> Result<(), Stop> {
        match self {
            Self::Accepted => {
                prepare_without_outcome(trial, command).await?;
                trial.begin(command, 1).await
            }
            Self::Repeat => {
                prepare_without_outcome(trial, command).await?;
                trial.run(command, 1).await?;
                trial.finish(command, 1).await.map(drop)
            }
            Self::Copies => copies(trial, command).await,
            Self::AfterUndo | Self::UndoFirst | Self::UndoEarly | Self::UndoConcurrent => {
                self.undone(trial, command).await
            }
            Self::Refusal => refusal(trial, command).await,
            Self::Changed => changed(trial, command).await,
            Self::Epochs => epochs(trial, command).await,
            Self::Context => {
                prepare_without_outcome(trial, command).await?;
                let requests = invalid_contexts(trial, command);
                rejected(trial, command, requests).await
            }
            Self::Arguments => {
                let requests = invalid_arguments(&trial.request(command, 1));
                rejected(trial, command, requests).await
            }
        }
    }

    /// However a command and its undo are ordered, the undo succeeds and the command is then refused.
    async fn undone(self, trial: &mut Trial<'_, '_>, command: Command) -> Result<(), Stop> {
        let undo = trial.role.undo_of(command);
        let undo = undo.ok_or_else(|| Stop::Untested("it needs --undo".to_owned()))?;
        trial.prepare(command, 1).await?;
        match self {
            Self::AfterUndo => drop(trial.run(command, 1).await.map_err(Stop::in_preparation)?),
            Self::UndoEarly => trial
                .begin(command, 1)
                .await
                .map_err(Stop::in_preparation)?,
            _ => {}
        }
        if self == Self::UndoConcurrent {
            let both = [command, undo];
            for (sent, answer) in iter::zip(both, trial.send_concurrently(&both).await?) {
                if sent == undo || expect_error(sent, &answer, STEP_ALREADY_UNDONE).is_err() {
                    expect_accepted(sent, &answer)?;
                }
            }
        } else {
            trial.begin(undo, 1).await?;
        }
        // The flag is part of the undo's first transaction, so it holds while the undo is still open.
        expect_error(command, &trial.send(command, 1).await?, STEP_ALREADY_UNDONE)?;
        let outcome = trial.finish(undo, 1).await?;
        if self == Self::UndoFirst {
            expect_changed(undo, &outcome, false)?;
        }
        expect_error(command, &trial.send(command, 1).await?, STEP_ALREADY_UNDONE)
    }
}

/// For a rule that also holds for the undo of a command that has no outcome, as one that waits for a person.
async fn prepare_without_outcome(trial: &mut Trial<'_, '_>, command: Command) -> Result<(), Stop> {
    match trial.prepare(command, 1).await {
        Err(Stop::Untested(_)) if command.rpc == Rpc::ExecuteUndo => Ok(()),
        other => other,
    }
}

async fn copies(trial: &mut Trial<'_, '_>, command: Command) -> Result<(), Stop> {
    prepare_without_outcome(trial, command).await?;
    let answers = trial.send_concurrently(&[command; COPIES]).await?;
    if let Some(failed) = answers.iter().find(|answer| answer.result.is_err()) {
        return Err(Stop::Broken(
            command,
            format!("a copy got {}", failed.describe()),
        ));
    }
    let states = answers.iter().map(Answer::state);
    let count = states
        .filter(|state| *state == Some(State::Accepted))
        .count();
    let may_be_lost = answers.iter().any(|answer| answer.was_retried);
    if count > 1 || (count == 0 && !may_be_lost) {
        let found = format!("{count} of {COPIES} copies got STATE_ACCEPTED");
        return Err(Stop::Broken(command, found));
    }
    trial.finish(command, 1).await.map(drop)
}

async fn refusal(trial: &mut Trial<'_, '_>, command: Command) -> Result<(), Stop> {
    let role = trial.role;
    // A reservation that was refused cannot be committed. Nothing similar holds for a payment.
    if command.position != Position::First && command.rpc != Rpc::CommitReservation {
        return Err(Stop::Untested(
            "only the card processor can refuse it".to_owned(),
        ));
    }
    let argument = role.refused_argument.as_ref();
    trial.argument = argument.map_err(|option| Stop::Untested(format!("it needs {option}")))?;
    trial.prepare(command, 1).await.map_err(|stop| match stop {
        Stop::Unprepared(earlier, found) => Stop::Broken(earlier, found),
        other => other,
    })?;
    let outcome = trial.run(command, 1).await?;
    let name = short_name(&outcome.event_type);
    if !is_refusal(name) {
        let found = format!(
            "the outcome for {} is {name}, not a refusal",
            trial.argument
        );
        return Err(match role.aggregate {
            Aggregate::Reservation => Stop::Broken(command, found),
            Aggregate::Payment | Aggregate::Command => Stop::Untested(found),
        });
    }
    trial.finish(command, 1).await?;
    match role.undo_of(command) {
        Some(undo) => expect_changed(undo, &trial.run(undo, 1).await?, false),
        None => Ok(()),
    }
}

async fn changed(trial: &mut Trial<'_, '_>, command: Command) -> Result<(), Stop> {
    trial.prepare(command, 1).await?;
    if let Some(earlier) = trial.role.prerequisite(command)
        && let Some(outcome) = trial.outcome(earlier)
    {
        trial.expect_success(earlier, outcome)?;
    }
    let outcome = trial.run(command, 1).await.map_err(Stop::in_preparation)?;
    trial.expect_success(command, &outcome)?;
    expect_changed(command, &outcome, true)
}

async fn epochs(trial: &mut Trial<'_, '_>, command: Command) -> Result<(), Stop> {
    trial.prepare(command, 2).await?;
    let earlier = trial.role.earlier_in_saga(command);
    if earlier == Some(OTHER_STEP) {
        trial
            .run(OTHER_STEP, 2)
            .await
            .map_err(Stop::in_preparation)?;
    }
    if let Some(earlier) = earlier {
        expect_stale(trial, command, 2).await?;
        // A stale undo must not have marked its step.
        trial.finish(earlier, 2).await.map_err(|stop| match stop {
            Stop::Broken(_, found) => {
                Stop::Broken(command, format!("after its stale copy, {found}"))
            }
            other => other,
        })?;
    }
    trial.run(command, 2).await?;
    expect_stale(trial, command, 2).await?;
    trial.finish(command, 3).await?;
    expect_stale(trial, command, 3).await?;
    match earlier {
        // After an undo this also shows that `stale` precedes `undone`.
        Some(earlier) => expect_stale(trial, earlier, 3).await,
        None => Ok(()),
    }
}

/// Sends `command` with the epoch below the saga's `highest`.
async fn expect_stale(
    trial: &mut Trial<'_, '_>,
    command: Command,
    highest: i64,
) -> Result<(), Stop> {
    let answer = trial.send(command, highest - 1).await?;
    expect_error(command, &answer, STALE_EPOCH)?;
    let metadata = answer.result.err().map(|status| decode(&status).metadata);
    if metadata.unwrap_or_default().get(HIGHEST_EPOCH) != Some(&highest.to_string()) {
        let found = format!("{STALE_EPOCH} lacks {HIGHEST_EPOCH} = {highest}");
        return Err(Stop::Broken(command, found));
    }
    Ok(())
}

type Invalid = Vec<(&'static str, Request)>;

/// Each has one defect, so that no check of another field can hide a missing one.
fn invalid_contexts(trial: &Trial<'_, '_>, command: Command) -> Invalid {
    let valid = trial.context(command, 1);
    let with = |change: &dyn Fn(&mut CommandContext)| {
        let mut context = valid.clone();
        change(&mut context);
        Some(context)
    };
    let named = |saga_id: &str, step: &str| {
        let direction = valid.command_id.rsplit(':').next().unwrap_or_default();
        Some(CommandContext {
            saga_id: saga_id.to_owned(),
            command_id: format!("{saga_id}:{step}:{direction}"),
            step: step.to_owned(),
            ..valid.clone()
        })
    };
    let direction = if command.is_undo() {
        Direction::Forward
    } else {
        Direction::Backward
    };
    let opposite = trial.context(
        Command {
            direction,
            ..command
        },
        1,
    );
    let other_saga = valid
        .command_id
        .replace(&valid.saga_id, &trial.subject_id.to_string());
    let with_id = |id: &str| with(&|context| id.clone_into(&mut context.command_id));
    #[rustfmt::skip]
    let mut contexts = vec![
        ("no context", None),
        ("an empty context", Some(CommandContext::default())),
        ("a saga_id that is no UUID", named("no-uuid", &valid.step)),
        ("an empty step", named(&valid.saga_id, "")),
        ("a step in upper case", named(&valid.saga_id, "CHECK")),
        ("a step of 64 characters", named(&valid.saga_id, &"a".repeat(64))),
        ("another command_id", with_id("other")),
        ("the command_id of another saga", with_id(&other_saga)),
        ("the command_id of the other direction", with_id(&opposite.command_id)),
        ("no direction", with(&|context| context.set_direction(Direction::Unspecified))),
        ("epoch 0", with(&|context| context.epoch = 0)),
        ("a negative epoch", with(&|context| context.epoch = -1)),
    ];
    let is_opposite = |other: Command| other.rpc == command.rpc && other.direction == direction;
    if trial.role.find(is_opposite).is_none() {
        contexts.push(("the wrong direction", Some(opposite)));
    }
    let request = |(what, context)| {
        (
            what,
            Request {
                context,
                ..trial.request(command, 1)
            },
        )
    };
    contexts.into_iter().map(request).collect()
}

fn invalid_arguments(valid: &Request) -> Invalid {
    let with = |field: fn(&mut Request) -> &mut String, value: &str| {
        let mut request = valid.clone();
        value.clone_into(field(&mut request));
        request
    };
    vec![
        (
            "an unknown name",
            with(|request| &mut request.name, "tercet-check-unknown"),
        ),
        (
            "a payload that is no JSON",
            with(|request| &mut request.argument, "{"),
        ),
    ]
}

async fn rejected(
    trial: &mut Trial<'_, '_>,
    command: Command,
    requests: Invalid,
) -> Result<(), Stop> {
    for (what, request) in requests {
        let answer = trial.send_as(command, request).await?;
        if answer.code() != Some(Code::InvalidArgument) {
            let found = format!("{what} got {}, not INVALID_ARGUMENT", answer.describe());
            return Err(Stop::Broken(command, found));
        }
    }
    // None of them may have left a guard.
    trial.begin(command, 1).await
}

fn expect_error(command: Command, answer: &Answer, reason: &str) -> Result<(), Stop> {
    let is_expected = answer.result.as_ref().is_err_and(|status| {
        let info = decode(status);
        status.code() == Code::FailedPrecondition
            && info.reason == reason
            && info.domain == ERROR_DOMAIN
    });
    if is_expected {
        return Ok(());
    }
    let got = answer.describe();
    let found = format!("got {got}, not FAILED_PRECONDITION {reason} of {ERROR_DOMAIN}");
    Err(Stop::Broken(command, found))
}

fn expect_changed(command: Command, outcome: &DecidedOutcome, expected: bool) -> Result<(), Stop> {
    let body: Value = serde_json::from_str(&outcome.payload).unwrap_or_default();
    let is_changed = body.get("changed") == Some(&Value::Bool(true));
    if is_changed == expected {
        return Ok(());
    }
    let name = short_name(&outcome.event_type);
    Err(Stop::Broken(
        command,
        format!("changed of {name} is {is_changed}, not {expected}"),
    ))
}
