//! Runs the items of concurrent callers together, usually in one transaction.
//!
//! A transaction costs round trips and a write to the disk, almost regardless of how many rows it changes. So under
//! load, callers share one:
//!
//! 1. [`Batcher::submit`] queues the item, and starts the task that runs batches if there is none.
//! 2. That task takes the waiting items, at most one for each key, and runs them. Items that arrive meanwhile form the
//!    next batch. Without load, a batch has one item and starts immediately.
//! 3. If a batch fails, it has had no effect, and each item runs again alone. So a caller gets only its own error.
//!
//! A caller is answered only after its batch has run. The items that a crash loses from the queue were therefore never
//! acknowledged, and their senders repeat them.

use std::{
    fmt,
    hash::Hash,
    panic::AssertUnwindSafe,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{FutureExt as _, future::BoxFuture};
use tokio::{
    sync::oneshot,
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};
use tokio_util::task::TaskTracker;
use tracing::Span;

use crate::{
    gathering::Gathering,
    queue::{Entry, Limits, Queue},
};

/// An item that runs alone may wait for a lock. It delays the next batch by this time at most.
const ALONE_MAX: Duration = Duration::from_millis(50);
/// Sleeps until the timer's next millisecond. A whole one would be rounded up to two.
const TICK: Duration = Duration::from_micros(100);

/// The work on a batch.
pub trait Batch: Send + Sync + 'static {
    /// The input of one caller.
    type Item: Send + Sync + 'static;
    /// Two items with equal keys are never in one batch. They start in order of arrival; the second one does not
    /// wait for a first one that runs alone and takes long.
    type Key: Eq + Hash + Clone + Send + 'static;
    /// The result of one item. A refusal of one item, such as "out of stock", belongs here.
    type Output: Send + 'static;
    /// Why a whole batch had no effect.
    type Error: Send + 'static;

    /// For example the id of the row that the item changes.
    fn key(&self, item: &Self::Item) -> Self::Key;

    /// The size of an item in a batch, for [`Limits::bytes_max`].
    fn bytes(&self, _item: &Self::Item) -> usize {
        0
    }

    /// Whether a batch waits under load for more items. That helps only if they come from an earlier batch, in groups.
    fn gathers(&self) -> bool {
        true
    }

    /// Runs all of `jobs`, usually in one transaction, and returns one output for each, in their order. After an
    /// error none of them may have taken effect: each is run again, in a batch of its own.
    fn run(
        &self,
        jobs: &[Job<Self::Item>],
    ) -> impl Future<Output = Result<Vec<Self::Output>, Self::Error>> + Send;
}

/// An item in a batch.
#[derive(Debug)]
pub struct Job<T> {
    /// The item.
    pub item: T,
    /// The caller's span. A batch runs in none of its callers' spans.
    pub span: Span,
}

/// Why an item has no output.
#[derive(Debug, thiserror::Error)]
pub enum Error<E> {
    /// The item failed, in a batch of its own.
    #[error(transparent)]
    Failed(E),
    /// [`Batch::run`] panicked, or the process is exiting. Whether the item took effect is unknown.
    #[error("the batch was aborted")]
    Aborted,
}

/// Groups the items that arrive while a batch is running. Cheap to clone.
pub struct Batcher<B: Batch> {
    shared: Arc<Shared<B>>,
}

struct Shared<B: Batch> {
    batch: B,
    limits: Limits,
    state: Mutex<State<B>>,
    tasks: TaskTracker,
}

struct State<B: Batch> {
    queue: Queue<B::Key, Waiting<B>>,
    gathering: Gathering,
}

type Answer<B> = oneshot::Sender<Result<<B as Batch>::Output, Error<<B as Batch>::Error>>>;
type Waiting<B> = (Job<<B as Batch>::Item>, Answer<B>);

impl<B: Batch> Batcher<B> {
    /// Runs batches with `batch`.
    pub fn new(batch: B, limits: Limits) -> Self {
        Self {
            shared: Arc::new(Shared {
                batch,
                limits,
                state: Mutex::new(State {
                    queue: Queue::new(),
                    gathering: Gathering::new(Instant::now()),
                }),
                tasks: TaskTracker::new(),
            }),
        }
    }

    /// Runs `item` in the next batch, which starts immediately if there is no load. The item is run even if this
    /// future is dropped.
    ///
    /// # Errors
    /// The item failed. Others in its batch are not affected.
    pub async fn submit(&self, item: B::Item) -> Result<B::Output, Error<B::Error>> {
        let (answer, answered) = oneshot::channel();
        let entry = Entry {
            key: self.shared.batch.key(&item),
            bytes: self.shared.batch.bytes(&item),
            value: (
                Job {
                    item,
                    span: Span::current(),
                },
                answer,
            ),
        };
        if self.shared.push(entry) {
            let shared = Arc::clone(&self.shared);
            spawn(&self.shared.tasks, shared.run_batches().boxed());
        }
        answered.await.unwrap_or(Err(Error::Aborted))
    }

    /// Waits until nothing is running. Call it when no item will follow.
    pub async fn finish(&self) {
        self.shared.tasks.close();
        self.shared.tasks.wait().await;
    }
}

impl<B: Batch> Clone for Batcher<B> {
    fn clone(&self) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
        }
    }
}

impl<B: Batch> fmt::Debug for Batcher<B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batcher")
            .field("limits", &self.shared.limits)
            .finish_non_exhaustive()
    }
}

impl<B: Batch> Shared<B> {
    fn state(&self) -> MutexGuard<'_, State<B>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// [`Queue::push`]
    fn push(&self, entry: Entry<B::Key, Waiting<B>>) -> bool {
        let State { queue, gathering } = &mut *self.state();
        gathering.arrived(Instant::now(), queue.len() == 0);
        queue.push(entry)
    }

    fn should_wait(&self) -> bool {
        let State { queue, gathering } = &*self.state();
        queue.has_room(self.limits) && gathering.should_wait(Instant::now(), queue.len())
    }

    async fn run_batches(self: Arc<Self>) {
        loop {
            while self.batch.gathers() && self.should_wait() {
                sleep(TICK).await;
            }
            let batch = self.state().queue.next(self.limits);
            if batch.is_empty() {
                return;
            }
            let started = Instant::now();
            let (jobs, answers): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
            let jobs: Arc<[Job<B::Item>]> = jobs.into();
            if jobs.len() == 1 {
                for alone in self.run_one_by_one(&jobs, answers) {
                    // If it takes longer, it continues beside the next batch.
                    let _ = timeout(ALONE_MAX, alone).await;
                }
            } else if let Ok(outputs) = self.run(&jobs).await {
                for (answer, output) in answers.into_iter().zip(outputs) {
                    // The caller may be gone. The item took effect anyway.
                    let _ = answer.send(Ok(output));
                }
            } else {
                tracing::debug!(
                    items = jobs.len(),
                    "batch failed, running its items one by one"
                );
                self.run_one_by_one(&jobs, answers);
            }
            let now = Instant::now();
            self.state()
                .gathering
                .finished(now, jobs.len(), now - started);
        }
    }

    /// Each in a task of its own: one that waits for a lock does not delay the others, nor the next batch.
    fn run_one_by_one(
        self: &Arc<Self>,
        jobs: &Arc<[Job<B::Item>]>,
        answers: Vec<Answer<B>>,
    ) -> Vec<JoinHandle<()>> {
        let run_alone = |(index, answer): (usize, Answer<B>)| {
            let shared = Arc::clone(self);
            let jobs = Arc::clone(jobs);
            let alone = async move {
                let done = shared
                    .run(jobs.get(index..=index).unwrap_or_default())
                    .await;
                let output =
                    done.and_then(|outputs| outputs.into_iter().next().ok_or(Error::Aborted));
                let _ = answer.send(output);
            };
            spawn(&self.tasks, alone.boxed())
        };
        answers.into_iter().enumerate().map(run_alone).collect()
    }

    /// A panic must not end the loop.
    async fn run(&self, jobs: &[Job<B::Item>]) -> Result<Vec<B::Output>, Error<B::Error>> {
        let run = async { self.batch.run(jobs).await };
        match AssertUnwindSafe(run).catch_unwind().await {
            Ok(done) => done.map_err(Error::Failed),
            Err(_panic) => Err(Error::Aborted),
        }
    }
}

/// Not generic, so that tokio's task is compiled once.
fn spawn(tasks: &TaskTracker, task: BoxFuture<'static, ()>) -> JoinHandle<()> {
    tasks.spawn(task)
}
