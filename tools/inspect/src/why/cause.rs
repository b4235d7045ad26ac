//! The causes: one code each, for programs and for the table in docs/operate/why.md.

use clap::ValueEnum;
use serde::Serialize;

/// Why something is as it is. Where several causes hold, the first in this order is the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[value(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Cause {
    /// A transaction that does not finish holds a row or a table.
    LockHeld,
    /// No database knows the id.
    UnknownId,
    /// A database that has a part of the answer does not answer, or does not commit.
    DatabaseDown,
    /// The saga is STUCK at an undo.
    StuckUndo,
    /// The saga is STUCK at a step.
    Stuck,
    /// No order-service runs the saga.
    OrchestratorDown,
    /// The event, or one before it, is quarantined because Kafka refuses it.
    QuarantinedEvent,
    /// No live relay has the lease to publish the event.
    RelayStopped,
    /// Kafka does not answer.
    BrokerDown,
    /// The relay has the event and does not publish it.
    RelayBehind,
    /// Order-service could not handle the message and moved it to its dead letters.
    ParkedMessage,
    /// The outcome is on its topic, and order-service has not read it.
    ConsumerBehind,
    /// The service that must act next is unreachable.
    ParticipantDown,
    /// The card processor is unreachable.
    GatewayDown,
    /// The card processor answers with errors of its own.
    GatewayError,
    /// The card processor was called, and the outcome is unknown.
    OutcomeUnknown,
    /// The refund was refused; the saga does not know it yet.
    RefundRefused,
    /// The card processor has not finished the refund.
    RefundPending,
    /// The reservation had expired when it was needed.
    HoldExpired,
    /// Commands are sent and not acknowledged.
    NoAck,
    /// Order-service runs, and a timer of the saga is overdue.
    EngineStalled,
    /// The customer is owed money.
    RefundFailed,
    /// The cardholder disputes the charge.
    Disputed,
    /// The customer is owed money if a lost dispute was about other goods.
    DebtUnclear,
    /// The customer has got back more than they have paid.
    Overpaid,
    /// An operator closed the saga.
    ClosedByPerson,
    /// Finished: paid, and its stock is sold.
    Confirmed,
    /// Finished without stock and without money.
    Cancelled,
    /// Being undone, and nothing blocks it.
    Compensating,
    /// In progress, and nothing blocks it.
    Running,
    /// None of the above.
    Unexplained,
}

impl Cause {
    /// `UPPER_SNAKE`.
    pub fn code(self) -> String {
        let value = self.to_possible_value();
        value.map_or_else(String::new, |value| value.get_name().to_owned())
    }

    /// Whether there is nothing to do.
    pub(crate) fn is_normal(self) -> bool {
        matches!(
            self,
            Self::Confirmed | Self::Cancelled | Self::Compensating | Self::Running
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = include_str!("../../../../docs/operate/why.md");

    #[test]
    fn page_lists_every_cause_in_order() {
        let (_, table) = PAGE.split_once("## Causes").unwrap();
        let rows = table.lines().filter_map(|line| line.strip_prefix("| "));
        let codes = rows.filter_map(|row| row.split(' ').next()).skip(1);
        let causes = Cause::value_variants().iter();
        assert_eq!(
            codes.collect::<Vec<_>>(),
            causes.map(|it| it.code()).collect::<Vec<_>>()
        );
    }
}
