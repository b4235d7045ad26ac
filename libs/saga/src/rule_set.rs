//! The two sets of rules by which a saga can run.

/// How a saga treats errors, refusals and time limits. That depends on how its participants behave, so the type of
/// their replies chooses the set: [`Reply::RULES`](crate::Reply::RULES).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Rules {
    /// These rules are for participants that retry a command themselves once they have acked it. An ack resets the
    /// count of errors, an operator's retry repeats the same command, and the first limit that is reached ends a step.
    PLAIN,

    /// These rules are for the participants of `tercet-sdk`. Six rules differ from [`PLAIN`](Self::PLAIN).
    ///
    /// **The pivot and later steps [may wait](crate::Step::may_wait).**
    ///
    /// **A command that its participant does not know or cannot read makes the saga stuck,** also before the pivot. The
    /// cause is usually a deployment. The saga keeps sending, and the step's budget starts again with the first ack.
    ///
    /// **An operator's retry replaces a command that was refused after the pivot.** A participant answers a repeated
    /// command with its stored refusal, so only a new one runs its handler again. In the new command's id, the step is
    /// `{step}--retry-{n}`. Participants must not report [`Notice::Stuck`](crate::Notice::Stuck) after the pivot: that
    /// command is still open, and would run beside the new one.
    ///
    /// **An ack keeps the count of errors.** These participants ack while an attempt runs, and return its error later.
    /// Otherwise a slow failure would never back off, nor reach its limit of errors.
    ///
    /// **A saga that may come from a backup does not undo what it has finished in the lost time.** It gives a step up
    /// only if its participant has just acked it without an outcome. Until then it is flagged as stuck, and keeps
    /// sending. A saga cannot distinguish a restore from downtime. So this holds for each one that was resumed or
    /// retried, whose timer was more than ten seconds late, that has slept to its limit or through a delay, or whose
    /// command was rejected.
    ///
    /// **No default cuts short a budget that a [step](crate::Step::budget) or the [`Timing`](crate::Timing) states.**
    /// Such a step is outside the default [common budget](crate::Saga::budget_before_pivot), and the default
    /// [limit of errors](crate::Timing::attempts_max) ends neither it nor a sleep. A limit that you state always applies.
    SDK,
}
