//! What the engine needs from an orchestrator whose sagas send [`Command`]s and run [`Local`] steps.

use std::{collections::BTreeMap, sync::Arc};

use prost::Name as _;
use serde_json::{Value, json};
use sqlx::{PgConnection, PgPool};
use tercet_inbox::{Envelope, HandleError, Handled};
use tercet_outbox::{NewEvent, Wake};
use tercet_participant::{self as guard, CommandKey};
use tercet_protocol::v1 as pb;
use tercet_saga::{Class, Direction, Saga, Step};
use tercet_saga_postgres::{
    Abandoned, Ack, BoxError, Engine, LocalStep, OnCommit, OutcomeEvent, Outgoing, Participants,
    ReadError, SagaRef, SendError, Stuck, admin,
    protocol::{
        client::{self, in_trace},
        consumer::{Replies, consume},
    },
};
use tercet_statements::solo::Solo;
use tercet_telemetry::spans;
use tokio::sync::watch;
use tracing::{Instrument as _, Span};
use uuid::Uuid;

use crate::{
    abandoned,
    arguments::{self, Arguments},
    command::{Command, IS_RESULT_UNKNOWN, Reply, Results, outcome_event},
    local::Local,
    participant::{
        Call, State, contained,
        request::{Follows, Request},
    },
    transport::{Heard, Transport},
};

/// Whether a saga that reaches these steps may run a local one before it sends a command.
pub(crate) fn may_begin_locally<S: Saga>(steps: impl Iterator<Item = Step<S>>) -> bool {
    let mut reached = steps.skip_while(|step| step.is_conditional() && !step.is_local());
    reached.next().is_some_and(|step| step.is_local())
}

/// The same after a reply. A wait may have its decision already, and then ends in that reply's commit.
fn may_continue_locally<'a, S: Saga>(steps: impl Iterator<Item = &'a Step<S>>) -> bool {
    let is_local = |step: &Step<S>| step.is_local() || step.is_wait();
    let mut reached = steps.skip_while(|step| step.is_conditional() && !is_local(step));
    reached.next().is_some_and(is_local)
}

fn request<S: Saga>(steps: &[Step<S>], sent: &Outgoing<Command>, payload: &Value) -> Request {
    let later = steps
        .iter()
        .skip_while(|step| step.name() != sent.step)
        .skip(1);
    let (direction, follows) = match sent.direction {
        Direction::Backward => (guard::Direction::Backward, Follows::PerhapsLocalStep),
        Direction::Forward if may_continue_locally(later) => {
            (guard::Direction::Forward, Follows::PerhapsLocalStep)
        }
        Direction::Forward => (guard::Direction::Forward, Follows::NoLocalStep),
    };
    let key = CommandKey {
        saga_id: sent.saga_id,
        step: client::guarded_step(sent),
        command_id: sent.command_id.clone(),
        epoch: sent.epoch,
    };
    Request {
        key,
        direction,
        subject_id: sent.subject_id,
        payload: payload.to_string(),
        follows,
        orchestrator: None,
        is_first: sent.direction == Direction::Forward && !sent.is_repeat && !sent.is_behind,
        is_behind: sent.is_behind,
        begin_by: sent.begin_by,
    }
}

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Orchestrator {
    /// The name of this service.
    pub(crate) name: &'static str,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) pool: PgPool,
    pub(crate) solo: Solo,
    /// For local steps.
    pub(crate) state: State,
    /// Its own topic, for stuck sagas. `None` without a broker.
    pub(crate) topic: Option<String>,
    pub(crate) wake: Wake,
    /// Changes with each [abandoned] step.
    pub(crate) abandoned: watch::Sender<()>,
}

impl Orchestrator {
    /// Makes the command's argument with this release's code.
    async fn make_argument(&self, sent: &Outgoing<Command>) -> Result<Value, SendError> {
        let mut results = BTreeMap::new();
        if sent.command.needs_results() {
            let read =
                async { admin::results(&mut *self.pool.acquire().await?, sent.saga_id).await };
            results = read.await.map_err(unavailable)?;
        }
        (sent.command.payload_with(&Results(results))).map_err(SendError::Rejected)
    }

    /// Sends the command with [the argument that it has had](arguments), if it has had one.
    async fn execute<S: Saga>(&self, sent: &Outgoing<Command>) -> Result<Heard, SendError> {
        let steps = S::steps_of(S::NAME, S::VERSION);
        let execute = async |argument: &Value| {
            self.transport
                .execute(sent, request(&steps, sent, argument))
                .await
        };
        let has_undo = steps
            .iter()
            .any(|step| step.name() == sent.step && step.has_undo());
        let mut stored = None;
        if has_undo && (sent.is_repeat || sent.direction == Direction::Backward) {
            stored = arguments::read(&self.pool, sent)
                .await
                .map_err(unavailable)?;
        }
        let Some(stored) = stored else {
            let argument = self.make_argument(sent).await?;
            if has_undo && sent.direction == Direction::Forward && sent.command.needs_results() {
                arguments::store(&self.pool, sent, &argument)
                    .await
                    .map_err(unavailable)?;
            }
            return execute(&argument).await;
        };
        let heard = execute(&stored).await;
        let Err(SendError::Rejected(_)) = heard else {
            return heard;
        };
        // This release's handler may need a further field, or the release may correct the step's argument.
        let fresh = self.make_argument(sent).await?;
        let upgraded = arguments::upgraded(&stored, fresh.clone());
        let heard = if upgraded == stored {
            heard
        } else {
            execute(&upgraded).await
        };
        match (&heard, sent.direction) {
            (Err(SendError::Rejected(_)), Direction::Forward) if fresh != upgraded => {
                let heard = execute(&fresh).await;
                // With any other answer, the step may have run with what is stored.
                if let Ok(Heard::Ack(Ack::Accepted)) = heard {
                    arguments::forget(&self.pool, sent)
                        .await
                        .map_err(unavailable)?;
                }
                heard
            }
            _ => heard,
        }
    }
}

/// The saga sends again soon, and counts no error.
#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn unavailable(error: sqlx::Error) -> SendError {
    SendError::CannotConnect(format!("cannot use the saga's timeline: {error}"))
}

/// A reply that came with the response, in place of an event.
fn as_outcome(sent: &Outgoing<Command>, event_type: String, body: &Value) -> Ack {
    Ack::Decided(outcome_event(
        sent.saga_id,
        &sent.command_id,
        event_type,
        body,
    ))
}

/// Only the orchestrator knows whether a step with an unknown result can be undone.
fn unknown_result<S: Saga>(
    sent: &Outgoing<Command>,
    reason: &str,
    message: &str,
) -> Result<Ack, SendError> {
    let steps = S::steps();
    let step = steps.iter().find(|step| step.name() == sent.step);
    if step.is_some_and(|step| step.class() == Class::Compensatable) {
        let body = json!({ "reason": reason, "message": message, IS_RESULT_UNKNOWN: true });
        return Ok(as_outcome(sent, pb::StepRefused::full_name(), &body));
    }
    Err(SendError::Rejected(format!(
        "refused with {reason} ({message}), but an earlier attempt may have taken effect"
    )))
}

impl<S: Saga<Command = Command, Local = Local, Reply = Reply>> Participants<S> for Orchestrator {
    async fn send(&self, sent: Outgoing<Command>) -> Result<Ack, SendError> {
        Ok(match self.execute::<S>(&sent).await? {
            Heard::ResultUnknown { reason, message } => {
                unknown_result::<S>(&sent, &reason, &message)?
            }
            // It stands for the event, which may be lost.
            Heard::Waiting(reason) => {
                let (event_type, body) = Reply::Waiting(reason).to_event();
                as_outcome(&sent, event_type, &body)
            }
            // After a retry or a restore, the saga may need an outcome that its inbox has seen. Applying one twice
            // changes nothing, so it gets a new id once in each epoch.
            Heard::Ack(Ack::Decided(mut outcome)) if sent.epoch > 1 => {
                outcome.event_id = Uuid::new_v5(&outcome.event_id, &sent.epoch.to_be_bytes());
                Ack::Decided(outcome)
            }
            Heard::Queued(queued) => {
                let (event_type, body) = Reply::waiting(queued.reason()).to_event();
                as_outcome(&sent, event_type, &body)
            }
            Heard::Ack(ack) => ack,
        })
    }

    fn result_of(&self, reply: &Reply) -> Option<Value> {
        tercet_saga::Reply::result(reply)
    }

    fn arguments_of(&self, step: &Command, undo: &Command) -> Option<Value> {
        Some(json!(Arguments::of(step, undo)))
    }

    fn is_separate(&self, participant: &str) -> bool {
        self.transport.is_separate(participant)
    }

    fn participant_of(&self, command: &Command) -> Option<&'static str> {
        Some(command.participant)
    }

    fn read(&self, outcome: &OutcomeEvent, _: &S::Data) -> Result<Reply, ReadError> {
        Reply::from_event(&outcome.event_type, &outcome.payload).map_err(|error| ReadError {
            what: format!("invalid {}", outcome.event_type),
            source: Some(error),
        })
    }

    async fn run_local(
        &self,
        conn: &mut PgConnection,
        saga: &SagaRef,
        data: &S::Data,
        local: S::Local,
    ) -> Result<(), BoxError> {
        let span = &Span::current();
        let step = LocalStep::<S> {
            saga,
            data,
            local,
            span,
        };
        Participants::<S>::run_local_all(self, conn, vec![step])
            .await
            .map(drop)
    }

    /// Reads the arguments of all steps first, so that the settings change only once each way.
    async fn run_local_all(
        &self,
        conn: &mut PgConnection,
        steps: Vec<LocalStep<'_, S>>,
    ) -> Result<OnCommit, BoxError> {
        let saga_ids = steps.iter().map(|step| step.saga.saga_id).collect();
        let mut ready = Vec::with_capacity(steps.len());
        for step in steps {
            let results = step.local.read_results(conn, step.saga.saga_id).await?;
            ready.push((step.local, results, step.saga, step.span.clone()));
        }
        let settings = self.solo.settings();
        let backend = settings
            .resume(conn)
            .await?
            .ok_or(tercet_saga_postgres::Error::NotAlone { saga_ids })?;
        for (local, results, saga, span) in ready {
            let call = Call::local(conn, saga, &self.state);
            let run = contained(async { (local.run)(call, &results).await }).instrument(span);
            self.solo
                .watch(backend, run)
                .await?
                .map_err(crate::Error::into_inner)?;
        }
        settings.suspend(conn, "").await?;
        Ok(OnCommit::default())
    }

    async fn stuck(&self, conn: &mut PgConnection, stuck: &Stuck) -> Result<OnCommit, BoxError> {
        let Some(topic) = &self.topic else {
            return Ok(OnCommit::default());
        };
        let (saga_id, event_id) = (stuck.saga.saga_id, Uuid::now_v7());
        // The timeline has this time already.
        let times = sqlx::query_scalar(
            "SELECT count(*) FROM saga_log WHERE saga_id = $1 AND entry = 'STUCK'",
        );
        let event_type = pb::SagaStuck::full_name();
        let event = NewEvent {
            event_id,
            aggregate_type: "saga".to_owned(),
            aggregate_id: saga_id.to_string(),
            aggregate_version: times.bind(saga_id).fetch_one(&mut *conn).await?,
            topic: topic.clone(),
            headers: spans::created(topic, &event_id, &event_type),
            event_type,
            payload: json!({
                "sagaId": saga_id,
                "kind": stuck.kind,
                "subjectId": stuck.saga.subject_id,
                "step": stuck.step,
                "reason": stuck.reason,
            }),
        };
        tercet_outbox::enqueue(conn, event).await?;
        let wake = self.wake.clone();
        Ok(OnCommit::new(move || wake.notify()))
    }

    async fn abandoned(
        &self,
        conn: &mut PgConnection,
        it: &Abandoned,
    ) -> Result<OnCommit, BoxError> {
        let untold = it.participant.map(|participant| (self.name, participant));
        abandoned::store(conn, &[it.saga_id], &[it.step], untold).await?;
        let stored = self.abandoned.clone();
        Ok(OnCommit::new(move || stored.send_replace(())))
    }

    fn span(&self, saga: &SagaRef, occasion: &'static str) -> Span {
        let span =
            tracing::info_span!("saga", otel.name = occasion, tercet.saga.id = %saga.saga_id);
        in_trace(span, saga.traceparent.as_deref())
    }

    fn committed(&self) {
        self.wake.notify();
    }
}

/// Reads the participants' topics.
pub(crate) struct Outcomes(pub(crate) Engine);

impl tercet_inbox::Handler for Outcomes {
    fn ordering_key(envelope: &Envelope) -> &str {
        envelope.ordering_key()
    }

    async fn handle(&self, envelope: Envelope) -> Result<Handled, HandleError> {
        consume(&self.0, self, envelope).await
    }
}

impl Replies for Outcomes {
    fn is_known(&self, event_type: &str) -> bool {
        event_type == pb::StepWaiting::full_name()
    }

    /// A participant may serve other orchestrators too.
    async fn needs_no_saga(&self, _key: Option<&str>) -> sqlx::Result<bool> {
        Ok(true)
    }
}
