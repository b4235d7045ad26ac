//! How an action has ended, unless it has failed.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tercet_client::failure::Failure;
use tokio::time::{sleep, timeout};

/// Most sagas end within a second, and a pending refund takes days.
const FOLLOW_FOR: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(100);
const CONFIRMED_MAX: usize = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Done,
    /// This request has changed nothing.
    AlreadyDone,
    Running,
}

impl Outcome {
    /// As `base.html` reads it.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Done => "now",
            Self::AlreadyDone => "already",
            Self::Running => "running",
        }
    }

    /// Waits a moment for the end of what a service has accepted. A read without an answer says nothing about that.
    pub(super) async fn follow<F>(has_ended: impl Fn() -> F) -> Result<Self, Failure>
    where
        F: Future<Output = Result<bool, Failure>>,
    {
        let ended = async move {
            loop {
                match has_ended().await {
                    Ok(true) => return Ok(Self::Done),
                    Err(failure) if failure.endpoint.is_none() => return Err(failure),
                    _ => sleep(POLL_EVERY).await,
                }
            }
        };
        timeout(FOLLOW_FOR, ended)
            .await
            .unwrap_or(Ok(Self::Running))
    }
}

/// The latest forms that this process has carried out, each with the page of its result. It only chooses the answer
/// to a form that is sent again: without it, that form is refused because its preview is out of date.
#[derive(Debug, Default)]
pub(crate) struct Confirmed(Mutex<VecDeque<(uuid::Uuid, String)>>);

impl Confirmed {
    pub(super) fn find(&self, form_id: &str) -> Option<String> {
        let id: uuid::Uuid = form_id.parse().ok()?;
        let forms = self.lock();
        forms
            .iter()
            .find(|(known, _)| *known == id)
            .map(|(_, page)| page.clone())
    }

    pub(super) fn add(&self, form_id: &str, page: &str) {
        if let Ok(id) = form_id.parse() {
            let mut forms = self.lock();
            forms.push_front((id, page.to_owned()));
            forms.truncate(CONFIRMED_MAX);
        }
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<(uuid::Uuid, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
