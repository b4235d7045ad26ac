//! Runs the statements that the [`Worklist`](crate::worklist::Worklist) asks for, and sends what they find. Every
//! committed event can be found this way, also one whose process crashed directly after the commit.
//!
//! A read removes no row. That happens only after the broker's acknowledgement, so after a crash the next relay reads
//! the same events.

use std::time::Duration;

use tercet_error_chain::chain;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::{maintenance::Release, state::Relay};
use crate::{
    Error, Publisher, pending,
    pool::Session,
    select::{Filter, Stop},
    worklist::{Next, Poll},
};

/// A round of reads returns how many events it has found, and where its last scan has stopped.
#[derive(Default)]
pub(super) struct Found {
    pub(super) events: usize,
    pub(super) scan: Option<Stop>,
}

impl<P: Publisher> Relay<P> {
    /// Runs one round: the statements that the worklist asks for, until it has none. Sends the events that may be sent.
    pub(super) async fn read(&mut self, poll: Poll) -> Result<Found, Error> {
        let mut found = Found::default();
        loop {
            let sends = match self.worklist.next(Instant::now(), &self.readable(), poll) {
                Next::Follow(follow) => {
                    let read = |mut session: Session| async {
                        let rows = follow
                            .run(&mut session.conn, &mut session.has_records)
                            .await?;
                        Ok((rows, session))
                    };
                    let (rows, took) = self.keeping_leases(&follow.filter, read).await?;
                    found.events += rows.len();
                    self.worklist.followed(rows, took)
                }
                Next::Scan(scan) => {
                    let read = |mut session: Session| async {
                        let scanned = scan
                            .run(&mut session.conn, &mut session.has_records)
                            .await?;
                        Ok((scanned, session))
                    };
                    let ((rows, stop), took) = self.keeping_leases(&scan.filter, read).await?;
                    (found.events, found.scan) = (found.events + rows.len(), Some(stop));
                    self.worklist
                        .scanned(&scan, (rows, stop), Instant::now(), took)
                }
                Next::Flag(blocked) => {
                    let mut session = self.sessions.begin().await?;
                    let more = self
                        .while_sending(pending::flag_blocked(&mut session.conn, &blocked))
                        .await?;
                    self.sessions.finish(session).await?;
                    self.worklist.flagged(more);
                    continue;
                }
                Next::Wait => return Ok(found),
            };
            let mut batch = None;
            for row in sends {
                self.send(row, &mut batch);
            }
        }
    }

    /// Returns the partitions whose events could be sent now.
    pub(super) fn readable(&self) -> Vec<i16> {
        if self.problems.producer_failed {
            Vec::new()
        } else {
            self.leases.usable()
        }
    }

    /// Returns the result of `read`, and its time. On a slow link a single event can take longer than a lease, so the
    /// leases are renewed meanwhile, on a second connection.
    async fn keeping_leases<T, F>(
        &mut self,
        filter: &Filter,
        read: impl FnOnce(Session) -> F,
    ) -> Result<(T, Duration), Error>
    where
        F: Future<Output = Result<(T, Session), Error>>,
    {
        let read = read(self.sessions.begin_read().await?);
        let (started, done) = (Instant::now(), CancellationToken::new());
        let read = async {
            let _done = done.drop_guard_ref();
            let (rows, mut session) = read.await?;
            let took = started.elapsed();
            session.end().await?;
            Ok::<_, Error>((rows, session, took))
        };
        let renew = async {
            while self
                .while_sending(timeout(self.renew_every(), done.cancelled()))
                .await
                .is_err()
            {
                if let Err(error) = self.renew_leases(Release::Later).await {
                    tracing::debug!(
                        error = chain(&error),
                        "outbox leases not renewed during a read"
                    );
                }
            }
        };
        let (rows, session, took) = tokio::join!(biased; Box::pin(read), Box::pin(renew)).0?;
        self.sessions.finish(session).await?;
        if !filter
            .partitions
            .iter()
            .all(|partition| self.leases.may_queue(*partition))
        {
            self.renew_leases(Release::Later).await?;
        }
        Ok((rows, took))
    }
}
