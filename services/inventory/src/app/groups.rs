//! Commands that arrive at the same time are executed in one transaction.

use std::{marker::PhantomData, sync::Arc};

use sqlx::PgConnection;
use tercet_batching::{Batch, Batcher, Job, Limits};
use tercet_command_guard::{Admission, CommandKey, admit_forward_all};
use tercet_outbox::Appended;
use tercet_service_kit::owned;
use uuid::Uuid;

use super::{
    ack::{Ack, not_admitted},
    error::Error,
    inner::Inner,
};
use crate::{domain::ReservationEvent, store::outbox::Outcome};

/// Bounds the time for which a group locks stock. 64 KiB are about 1,600 lines.
const LIMITS: Limits = Limits {
    items_max: 128,
    bytes_max: 64 * 1024,
};

/// What one command gets. An error here concerns that command only.
pub(super) type Answer = Result<Ack, Error>;

/// The answers to a group, and the events to be published after its commit.
pub(super) type Executed = (Vec<Answer>, Vec<Appended>);

/// A command of a saga.
pub(super) trait Command: Sized + Send + Sync + 'static {
    fn key(&self) -> &CommandKey;

    /// For the limit of a group.
    fn bytes(&self) -> usize {
        0
    }

    /// Executes commands of different sagas in one transaction. After an error, each is executed again, alone.
    fn execute(
        inner: &Inner,
        jobs: &[Job<Self>],
    ) -> impl Future<Output = Result<Vec<Answer>, Error>> + Send;
}

/// Groups commands of one kind.
#[derive(Debug)]
pub(super) struct Group<C> {
    inner: Arc<Inner>,
    command: PhantomData<fn() -> C>,
}

impl<C: Command> Group<C> {
    pub(super) fn batcher(inner: &Arc<Inner>) -> Batcher<Self> {
        let group = Self {
            inner: Arc::clone(inner),
            command: PhantomData,
        };
        Batcher::new(group, LIMITS)
    }
}

impl<C: Command> Batch for Group<C> {
    type Item = C;
    type Key = Uuid;
    type Output = Answer;
    type Error = Error;

    fn key(&self, command: &C) -> Uuid {
        command.key().saga_id
    }

    fn bytes(&self, command: &C) -> usize {
        command.bytes()
    }

    async fn run(&self, jobs: &[Job<C>]) -> Result<Vec<Answer>, Error> {
        C::execute(&self.inner, jobs).await
    }
}

/// Executes `command`, possibly together with others.
pub(super) async fn submit<C: Command>(batcher: &Batcher<Group<C>>, command: C) -> Answer {
    let batcher = batcher.clone();
    owned(async move { batcher.submit(command).await? }).await?
}

/// Admits forward commands. Returns those that must be executed now, and the answers to all.
pub(super) async fn admit<'a, C: Command>(
    conn: &mut PgConnection,
    jobs: &'a [Job<C>],
) -> Result<(Vec<&'a Job<C>>, Vec<Answer>), Error> {
    let keys: Vec<&CommandKey> = jobs.iter().map(|job| job.item.key()).collect();
    let admissions = admit_forward_all(conn, &keys).await?;
    let (mut fresh, mut answers) = (Vec::new(), Vec::with_capacity(jobs.len()));
    for (job, admission) in jobs.iter().zip(admissions) {
        answers.push(if admission == Admission::Fresh {
            fresh.push(job);
            Ok(Ack::Accepted)
        } else {
            not_admitted(admission)
        });
    }
    Ok((fresh, answers))
}

pub(super) fn outcome<C: Command>(job: &Job<C>, event: ReservationEvent) -> Outcome<'_> {
    Outcome {
        command: job.item.key(),
        event,
        span: &job.span,
    }
}
