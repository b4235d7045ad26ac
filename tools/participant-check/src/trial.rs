//! One invented order or subject: sends its commands as an orchestrator does, records them, and undoes them.

use std::{iter, time::Duration};

use futures::future::join_all;
use tercet_client::{ids, remote::Remote};
use tercet_contracts::{
    command::command_id,
    saga::v1::{CommandContext, DecidedOutcome, command_ack::State},
};
use tercet_grpc_status::{code_name, decode};
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};
use uuid::Uuid;

use super::{
    commands::{Command, Rpc, is_refusal, short_name},
    request::{Request, Response},
    role::Role,
};

/// As many as an orchestrator makes before it gives up.
const ATTEMPTS: usize = 12;
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);
/// Higher than that of any rule.
const CLEANUP_EPOCH: i64 = 4;

/// Why a rule has not passed.
pub(super) enum Stop {
    /// What was seen instead. The command may be another than the one under test.
    Broken(Command, String),
    /// The same for a command that only prepared the test.
    Unprepared(Command, String),
    Untested(String),
}

impl Stop {
    pub(super) fn in_preparation(self) -> Self {
        match self {
            Self::Broken(command, found) => Self::Unprepared(command, found),
            other => other,
        }
    }
}

/// What a call got.
pub(super) struct Answer {
    pub(super) result: Result<Response, Status>,
    /// An earlier attempt failed, and may have stored the command.
    pub(super) was_retried: bool,
    duration: Duration,
}

impl Answer {
    pub(super) fn state(&self) -> Option<State> {
        let response = self.result.as_ref().ok()?;
        Some(response.ack.state())
    }

    pub(super) fn code(&self) -> Option<Code> {
        self.result.as_ref().err().map(Status::code)
    }

    /// An ack's state, or an error's code, reason and message.
    pub(super) fn describe(&self) -> String {
        match &self.result {
            Ok(response) => response.ack.state().as_str_name().to_owned(),
            Err(status) => {
                let error = format!("{} {}", code_name(status.code()), decode(status).reason);
                format!("{} ({})", error.trim_end(), status.message())
            }
        }
    }
}

/// A command of one saga, with what all its copies got.
pub(super) struct Sent {
    pub(super) command: Command,
    pub(super) request: Request,
    pub(super) context: CommandContext,
    /// False if each copy was rejected.
    pub(super) may_be_stored: bool,
    pub(super) was_open: bool,
    /// How long the call took that got `STATE_ACCEPTED`.
    pub(super) accepted_after: Option<Duration>,
    pub(super) outcome: Option<DecidedOutcome>,
}

/// What the trials of a run share.
pub(super) struct Session<'a> {
    pub(super) remote: &'a Remote,
    pub(super) role: &'a Role,
    pub(super) wait: Duration,
    pub(super) sent: Vec<Sent>,
    /// Commands that got no outcome in time, or only errors. Waiting for them in each trial would take many minutes.
    pub(super) timed_out: Vec<Command>,
}

pub(super) struct Trial<'s, 'a> {
    session: &'s mut Session<'a>,
    pub(super) role: &'a Role,
    pub(super) argument: &'a str,
    pub(super) subject_id: Uuid,
    aggregate_id: Uuid,
    /// Of the saga that places the order, the one that cancels it, and the one that returns a part.
    saga_ids: [Uuid; 3],
    /// Where its commands begin in `session.sent`.
    start: usize,
}

impl<'s, 'a> Trial<'s, 'a> {
    pub(super) fn new(session: &'s mut Session<'a>) -> Self {
        Self {
            role: session.role,
            argument: &session.role.argument,
            subject_id: ids::fresh(),
            aggregate_id: ids::fresh(),
            saga_ids: [(); 3].map(|()| ids::fresh()),
            start: session.sent.len(),
            session,
        }
    }

    pub(super) fn context(&self, command: Command, epoch: i64) -> CommandContext {
        let [placing, cancelling, returning] = self.saga_ids;
        let saga_id = match (command.is_after_sale(), command.is_cancellation()) {
            (false, _) => placing,
            (true, true) => cancelling,
            (true, false) => returning,
        };
        CommandContext {
            saga_id: saga_id.to_string(),
            command_id: command_id(saga_id, command.step, command.direction),
            step: command.step.to_owned(),
            direction: command.direction.into(),
            epoch,
        }
    }

    pub(super) fn request(&self, command: Command, epoch: i64) -> Request {
        let (name, argument) = match command.rpc {
            Rpc::ExecuteUndo => (&self.role.undo_name, self.role.undo_payload.as_deref()),
            _ => (&self.role.command_name, None),
        };
        Request {
            rpc: command.rpc,
            context: Some(self.context(command, epoch)),
            subject_id: self.subject_id.to_string(),
            aggregate_id: self.aggregate_id.to_string(),
            name: name.clone(),
            argument: argument.unwrap_or(self.argument).to_owned(),
        }
    }

    pub(super) async fn send(&mut self, command: Command, epoch: i64) -> Result<Answer, Stop> {
        self.send_as(command, self.request(command, epoch)).await
    }

    /// Sends `command` in the form of `request`, which may be invalid.
    pub(super) async fn send_as(
        &mut self,
        command: Command,
        request: Request,
    ) -> Result<Answer, Stop> {
        let answer = self.call(command, request).await;
        self.record(command, &answer)?;
        Ok(answer)
    }

    pub(super) async fn send_concurrently(
        &mut self,
        commands: &[Command],
    ) -> Result<Vec<Answer>, Stop> {
        let calls = commands.iter();
        let calls = calls.map(|command| self.call(*command, self.request(*command, 1)));
        let answers = join_all(calls).await;
        for (command, answer) in iter::zip(commands, &answers) {
            self.record(*command, answer)?;
        }
        Ok(answers)
    }

    /// Sends again after an error that an orchestrator would retry.
    async fn call(&self, command: Command, request: Request) -> Answer {
        let deadline = self.deadline(command);
        let mut pauses = pauses().take(ATTEMPTS - 1);
        let mut was_retried = false;
        loop {
            let start = Instant::now();
            let result = request.clone().send(self.session.remote).await;
            let may_retry = result.as_ref().is_err_and(is_transient) && Instant::now() < deadline;
            let Some(pause) = pauses.next().filter(|_| may_retry) else {
                return Answer {
                    result,
                    was_retried,
                    duration: start.elapsed(),
                };
            };
            was_retried = true;
            sleep(pause).await;
        }
    }

    fn deadline(&self, command: Command) -> Instant {
        if self.session.timed_out.contains(&command) {
            Instant::now()
        } else {
            Instant::now() + self.session.wait
        }
    }

    /// Also checks what holds for every ack: its form, and that an outcome never changes.
    fn record(&mut self, command: Command, answer: &Answer) -> Result<(), Stop> {
        let is_failure = answer.result.as_ref().is_err_and(is_transient);
        if is_failure && answer.was_retried {
            self.session.timed_out.push(command);
        }
        let mut sent = self.take(command);
        sent.may_be_stored |= answer.was_retried || is_failure || answer.result.is_ok();
        sent.was_open |= answer.state() == Some(State::InProgress);
        if answer.state() == Some(State::Accepted) {
            sent.accepted_after.get_or_insert(answer.duration);
        }
        let mut found = None;
        if let Ok(Response { ack, .. }) = &answer.result {
            let state = answer.describe();
            found = match (ack.state(), &ack.decided, &sent.outcome) {
                (State::Unspecified, ..) => Some("the response has no ack with a state".to_owned()),
                (State::Decided, None, _) => Some(format!("{state} has no outcome")),
                (State::Decided, Some(now), Some(first)) => (!is_same(now, first))
                    .then(|| "a repeated command got another outcome".to_owned()),
                (State::Decided, Some(now), None) => {
                    sent.outcome = Some(now.clone());
                    None
                }
                (_, Some(_), _) => Some(format!("{state} has an outcome")),
                (_, None, _) => None,
            };
        }
        self.session.sent.push(sent);
        found.map_or(Ok(()), |found| Err(Stop::Broken(command, found)))
    }

    /// Removes the record of `command` from the session, or makes its first one.
    fn take(&mut self, command: Command) -> Sent {
        let position = self.sent().position(|sent| sent.command == command);
        match position {
            Some(position) => self.session.sent.remove(self.start + position),
            None => Sent {
                command,
                request: self.request(command, 1),
                context: self.context(command, 1),
                may_be_stored: false,
                was_open: false,
                accepted_after: None,
                outcome: None,
            },
        }
    }

    fn sent(&self) -> impl Iterator<Item = &Sent> {
        self.session.sent.iter().skip(self.start)
    }

    /// Sends a command for the first time.
    pub(super) async fn begin(&mut self, command: Command, epoch: i64) -> Result<(), Stop> {
        let answer = self.send(command, epoch).await?;
        expect_accepted(command, &answer)
    }

    /// Repeats a command that was accepted, until its ack has the outcome.
    pub(super) async fn finish(
        &mut self,
        command: Command,
        epoch: i64,
    ) -> Result<DecidedOutcome, Stop> {
        let deadline = self.deadline(command);
        let had_outcome = self.outcome(command).is_some();
        let mut pauses = pauses();
        let waiting_reason = loop {
            let answer = self.send(command, epoch).await?;
            match (answer.state(), self.outcome(command), &answer.result) {
                (Some(State::Decided), Some(outcome), _) => return Ok(outcome.clone()),
                (Some(State::InProgress), _, Ok(response)) if !had_outcome => {
                    if Instant::now() >= deadline {
                        break response.waiting_reason.clone();
                    }
                    sleep(pauses.next().unwrap_or(LONGEST_PAUSE)).await;
                }
                _ => {
                    let found = format!("a repeated command got {}", answer.describe());
                    return Err(Stop::Broken(command, found));
                }
            }
        };
        let is_known = self.session.timed_out.contains(&command);
        self.session.timed_out.push(command);
        let (label, wait) = (self.role.label(command), self.session.wait);
        Err(if !waiting_reason.is_empty() && !command.is_undo() {
            Stop::Untested(format!("{label} waits for {waiting_reason}"))
        } else if is_known {
            Stop::Untested(format!("{label} got no outcome within {wait:?}"))
        } else {
            Stop::Broken(command, format!("no outcome within {wait:?}; see --wait"))
        })
    }

    pub(super) async fn run(
        &mut self,
        command: Command,
        epoch: i64,
    ) -> Result<DecidedOutcome, Stop> {
        self.begin(command, epoch).await?;
        self.finish(command, epoch).await
    }

    pub(super) fn outcome(&self, command: Command) -> Option<&DecidedOutcome> {
        let sent = self.sent().find(|sent| sent.command == command)?;
        sent.outcome.as_ref()
    }

    /// Runs the commands that must precede `command`.
    pub(super) async fn prepare(&mut self, command: Command, epoch: i64) -> Result<(), Stop> {
        let role = self.role;
        let before = iter::successors(role.prerequisite(command), |later| {
            role.prerequisite(*later)
        });
        let before: Vec<_> = before.collect();
        for earlier in before.into_iter().rev() {
            let outcome = self
                .run(earlier, epoch)
                .await
                .map_err(Stop::in_preparation)?;
            // An undo may follow a refusal of its own step.
            let must_succeed = earlier.step != command.step && self.argument == role.argument;
            if must_succeed {
                self.expect_success(earlier, &outcome)?;
            }
        }
        Ok(())
    }

    pub(super) fn expect_success(
        &self,
        command: Command,
        outcome: &DecidedOutcome,
    ) -> Result<(), Stop> {
        let name = short_name(&outcome.event_type);
        if is_refusal(name) {
            let label = self.role.label(command);
            return Err(Stop::Untested(format!("the outcome of {label} is {name}")));
        }
        Ok(())
    }

    /// Takes back whatever a rule has sent, as the sagas would: by the undos, or by a cancellation once the order is
    /// confirmed. It goes on after a failure, and returns the first.
    pub(super) async fn clean_up(&mut self) -> Result<(), Stop> {
        let role = self.role;
        let is_stored = |command: &Command| {
            self.sent()
                .any(|sent| sent.command == *command && sent.may_be_stored)
        };
        let stored = role.commands.iter().copied().filter(is_stored);
        let forward: Vec<_> = stored.filter(|command| !command.is_undo()).collect();
        let (mut undos, mut is_final) = (Vec::new(), false);
        for command in forward.into_iter().rev() {
            if let Some(undo) = role.undo_of(command) {
                undos.push(undo);
                continue;
            }
            // Only its outcome shows whether it took effect.
            let outcome = self.complete(command).await;
            let is_refused = outcome.is_ok_and(|outcome| is_refusal(&outcome.event_type));
            is_final |= command.is_after_sale() || !is_refused;
        }
        if is_final {
            let cancellation = role.find(Command::is_cancellation);
            let no_undo = || Stop::Untested("without --undo, its effects stay".to_owned());
            undos = vec![cancellation.ok_or_else(no_undo)?];
        }
        let mut result = Ok(());
        for undo in undos {
            let outcome = self.complete(undo).await;
            result = result.and(outcome.and_then(|outcome| self.expect_success(undo, &outcome)));
        }
        result
    }

    /// The outcome of a command, whether or not it was sent before.
    async fn complete(&mut self, command: Command) -> Result<DecidedOutcome, Stop> {
        if self.outcome(command).is_none() {
            let answer = self.send(command, CLEANUP_EPOCH).await?;
            if answer.result.is_err() {
                return Err(Stop::Broken(command, format!("got {}", answer.describe())));
            }
        }
        match self.outcome(command) {
            Some(outcome) => Ok(outcome.clone()),
            None => self.finish(command, CLEANUP_EPOCH).await,
        }
    }
}

pub(super) fn expect_accepted(command: Command, answer: &Answer) -> Result<(), Stop> {
    if answer.state() == Some(State::Accepted) || (answer.was_retried && answer.result.is_ok()) {
        return Ok(());
    }
    let found = format!(
        "a new command got {}, not STATE_ACCEPTED",
        answer.describe()
    );
    Err(Stop::Broken(command, found))
}

/// A store may reorder the fields of JSON.
fn is_same(one: &DecidedOutcome, other: &DecidedOutcome) -> bool {
    let body =
        |outcome: &DecidedOutcome| serde_json::from_str::<serde_json::Value>(&outcome.payload).ok();
    (&one.event_id, &one.event_type, &one.headers, body(one))
        == (
            &other.event_id,
            &other.event_type,
            &other.headers,
            body(other),
        )
}

/// Whether the error leaves open what became of the command.
fn is_transient(status: &Status) -> bool {
    !matches!(
        status.code(),
        Code::InvalidArgument
            | Code::FailedPrecondition
            | Code::Unimplemented
            | Code::Unauthenticated
            | Code::PermissionDenied
    )
}

fn pauses() -> impl Iterator<Item = Duration> {
    iter::successors(Some(FIRST_PAUSE), |pause| {
        Some(LONGEST_PAUSE.min(*pause * 2))
    })
}
