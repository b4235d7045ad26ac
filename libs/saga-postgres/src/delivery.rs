//! The result of delivering an outcome.

/// The result of delivering an outcome to the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Delivery {
    /// This delivery of the outcome has advanced its saga.
    Applied,
    /// The outcome was delivered before, by Kafka or with an ack.
    Duplicate,
    /// The outcome's command is not outstanding. The outcome is written into the timeline, and otherwise ignored.
    Late,
    /// The outcome's saga has yet to send the command, as after a restore from a backup. No inbox row was written: when
    /// the saga sends the command, the participant returns the outcome again.
    Early,
    /// The outcome's saga cannot run here, so no inbox row was written. The saga is due: an engine that can run it
    /// sends the command again, and the participant returns the outcome again. If none does, it is flagged as stuck.
    Unrunnable,
    /// The outcome's saga was started by a definition that is not registered with this engine. It is due, as with
    /// `Unrunnable`. If this process has the other engine, give it the outcome.
    OtherSteps,
    /// The outcome's saga does not exist: move the message to the dead letters.
    UnknownSaga,
}
