//! The result of delivering an outcome.

/// The result of delivering an outcome to the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Delivery {
    /// It moved its saga, now.
    Applied,
    /// It was delivered before, by Kafka or with an ack.
    Duplicate,
    /// Its command is not outstanding: written into the timeline, otherwise ignored.
    Late,
    /// Its saga has yet to send the command, as after a restore from a backup. No inbox row was written: when
    /// the saga sends the command, the participant returns the outcome again.
    Early,
    /// Its saga cannot run here, so no inbox row was written. The saga is due: an engine that can run it sends the
    /// command again, and the participant returns the outcome again. If none does, it is flagged as stuck.
    Unrunnable,
    /// Its saga was started by a definition that is not registered with this engine. It is due, as with
    /// `Unrunnable`. If this process has the other engine, give it the outcome.
    OtherSteps,
    /// There is no such saga: move the message to the dead letters.
    UnknownSaga,
}
