//! One thread executes all writes, and commits them in batches.
//!
//! Concurrent requests share the cost of a commit. A request gets its response only after the commit of its
//! effect.

use std::{path::Path, sync::Arc, thread};

use redb::{Database, ReadableDatabase};
use tokio::sync::{mpsc, oneshot};

use super::{
    file::UnflushedFile,
    tables::{Reader, Tables},
};

/// Requests that may share one commit.
const BATCH_MAX: usize = 64;
/// Length of the queue; further requests wait in their handlers.
const QUEUE_MAX: usize = 1_024;

#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    #[error("cannot read or write the store")]
    Redb(#[from] redb::Error),
    #[error("the writer has stopped")]
    Stopped,
}

/// Sends a result to its waiting request, after the commit.
type Reply = Box<dyn FnOnce() + Send>;
type Job = Box<dyn FnOnce(&mut Tables<'_>) -> Result<Reply, redb::Error> + Send>;

/// The writer thread.
#[derive(Debug)]
pub(crate) struct Writer(thread::JoinHandle<()>);

impl Writer {
    /// Waits until the last batch is written.
    pub(crate) fn join(self) {
        if self.0.join().is_err() {
            tracing::error!("store writer panicked");
        }
    }
}

/// A handle to the store. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Store {
    database: Arc<Database>,
    jobs: mpsc::Sender<Job>,
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").finish_non_exhaustive()
    }
}

impl Store {
    /// Opens the store in `folder`, or creates it. The writer stops when the last handle is dropped; joining
    /// it closes the store.
    pub(crate) fn open(folder: &Path) -> Result<(Self, Writer), StoreError> {
        std::fs::create_dir_all(folder).map_err(redb::Error::Io)?;
        let path = folder.join("books.redb");
        let file = UnflushedFile::open(&path).map_err(redb::Error::from)?;
        let database = Database::builder().create_with_backend(file);
        let database = Arc::new(database.map_err(redb::Error::from)?);
        let setup = database.begin_write().map_err(redb::Error::from)?;
        Tables::create(&setup)?;
        setup.commit().map_err(redb::Error::from)?;

        let (jobs, queue) = mpsc::channel(QUEUE_MAX);
        let writer = Arc::clone(&database);
        let thread = thread::Builder::new()
            .name("store-writer".into())
            .spawn(move || write_all(&writer, queue))
            .map_err(redb::Error::Io)?;
        Ok((Self { database, jobs }, Writer(thread)))
    }

    /// Runs `work` in a write transaction, which it may share with other requests, and returns after the
    /// commit. Only a store error rolls back: `work` must make its decisions before it writes.
    pub(crate) async fn write<T, W>(&self, work: W) -> Result<T, StoreError>
    where
        T: Send + 'static,
        W: FnOnce(&mut Tables<'_>) -> Result<T, redb::Error> + Send + 'static,
    {
        let (sender, receiver) = oneshot::channel();
        let job: Job = Box::new(move |tables| {
            let result = work(tables)?;
            // If the receiver was dropped, the result is not needed; the write is still committed.
            Ok(Box::new(move || drop(sender.send(result))))
        });
        self.jobs.send(job).await.map_err(|_| StoreError::Stopped)?;
        receiver.await.map_err(|_| StoreError::Stopped)
    }

    /// A consistent view as of the last commit.
    pub(crate) fn read(&self) -> Result<Reader, StoreError> {
        let transaction = self.database.begin_read().map_err(redb::Error::from)?;
        Ok(Reader::open(transaction)?)
    }
}

fn write_all(database: &Database, mut queue: mpsc::Receiver<Job>) {
    let mut batch = Vec::with_capacity(BATCH_MAX);
    while queue.blocking_recv_many(&mut batch, BATCH_MAX) > 0 {
        match commit(database, batch.drain(..)) {
            Ok(replies) => replies.into_iter().for_each(|reply| reply()),
            // The replies are dropped, so each of these requests gets a 500, and stores nothing.
            Err(error) => tracing::error!(error = %error, "batch not written"),
        }
    }
}

fn commit(database: &Database, jobs: impl Iterator<Item = Job>) -> Result<Vec<Reply>, redb::Error> {
    let transaction = database.begin_write()?;
    let mut tables = Tables::open(&transaction)?;
    let replies = jobs
        .map(|job| job(&mut tables))
        .collect::<Result<Vec<_>, _>>()?;
    drop(tables);
    transaction.commit()?;
    Ok(replies)
}
