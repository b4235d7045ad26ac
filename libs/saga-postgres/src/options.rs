//! The settings of an engine. The defaults fit a deployment.

use std::time::Duration;

use tercet_saga::DefinitionId;

/// The settings of an engine. How long sagas wait is set in their definition's
/// [`Timing`](tercet_saga::Timing).
#[derive(Clone, Debug)]
pub struct EngineOptions {
    /// The name of this process, unique among those that share the database.
    pub owner: String,
    /// How often [`run`](crate::Engine::run) fires due timers, beginning at its start. With `None` it never does, and
    /// the caller must use [`fire_due_timers`](crate::Engine::fire_due_timers).
    pub timer_interval: Option<Duration>,
    /// How often [`run`](crate::Engine::run) resumes orphaned sagas. With `None` it never does, and the caller must use
    /// [`resume_idle`](crate::Engine::resume_idle).
    pub resume_interval: Option<Duration>,
    /// How long a timer must be overdue before its saga counts as orphaned.
    pub overdue_after: Duration,
    /// How long other engines do not resume a saga that was resumed.
    pub lease: Duration,
    /// The number of rows in a page when due timers and orphaned sagas are read.
    pub page: i64,
    /// The highest number of commands that are sent concurrently.
    pub sends_max: usize,
    /// The time limit of one send. After it, the next one starts, and this one counts as a send without an ack. Set it
    /// longer than the deadline of the call itself.
    pub send_timeout: Duration,
    /// How long one transaction may take. If one takes longer, the database is unresponsive: this process's
    /// connections to it are closed, so that the transaction fails and new connections are made. Set it
    /// longer than any transaction can take, that is the pool's `acquire_timeout` and the server's
    /// `statement_timeout` for all statements.
    pub answer_timeout: Duration,
    /// The highest number of commands in the queue. One that does not fit is sent by its saga's timer.
    pub queue_max: usize,
    /// Definitions that are not registered with this engine but run elsewhere over the same database, for
    /// example in another program. This engine does not quarantine their sagas, however late their timers
    /// are.
    pub beside: Vec<DefinitionId>,
}

/// Converts the name of a process to the default options for it.
impl From<&str> for EngineOptions {
    fn from(owner: &str) -> Self {
        Self::new(owner)
    }
}

impl EngineOptions {
    /// Returns the default options for the process called `owner`.
    pub fn new(owner: impl Into<String>) -> Self {
        Self {
            owner: owner.into(),
            timer_interval: Some(Duration::from_millis(250)),
            resume_interval: Some(Duration::from_mins(1)),
            overdue_after: Duration::from_mins(5),
            lease: Duration::from_secs(30),
            page: 200,
            sends_max: 128,
            send_timeout: Duration::from_secs(10),
            answer_timeout: Duration::from_mins(1),
            queue_max: 10_000,
            beside: Vec::new(),
        }
    }
}
