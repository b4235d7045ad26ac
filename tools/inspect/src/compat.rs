//! Former names, for programs that were written for an earlier release.
//!
//! Each module has the former names of the module that re-exports it.

use crate::{
    audit::Finding,
    health::Group,
    why::{self, Cause},
};

pub(crate) mod records {
    pub use crate::records::ProcessorRecords as Books;
}

pub(crate) mod doctor {
    pub use crate::doctor::Purpose as Way;
}

pub(crate) mod programs {
    pub use crate::doctor::programs::{first_line_of as say, first_line_of as say_path};
}

pub(crate) mod topics {
    use crate::topics::{PARTITIONS, create_missing};

    /// Creates the topics with [`PARTITIONS`] partitions.
    #[deprecated(since = "0.1.1", note = "use `create_missing`")]
    pub async fn create(brokers: &str, prefix: &str) -> anyhow::Result<()> {
        create_missing(brokers, prefix, PARTITIONS).await
    }
}

impl Finding {
    /// Renamed to [`id_list`](Self::id_list).
    #[deprecated(since = "0.1.1", note = "renamed to `id_list`")]
    pub fn place(&self) -> String {
        self.id_list()
    }
}

impl Group {
    /// The lag on all topics.
    #[deprecated(since = "0.1.1", note = "add up `lag`")]
    pub fn behind_total(&self) -> i64 {
        self.lag.values().sum()
    }
}

impl Cause {
    /// Every cause.
    #[deprecated(since = "0.1.1", note = "use `clap::ValueEnum::value_variants`")]
    pub const ALL: [Self; 29] = [
        Self::LockHeld,
        Self::UnknownId,
        Self::DatabaseDown,
        Self::ClosedByPerson,
        Self::StuckUndo,
        Self::Stuck,
        Self::OrchestratorDown,
        Self::QuarantinedEvent,
        Self::RelayStopped,
        Self::BrokerDown,
        Self::RelayBehind,
        Self::ParkedMessage,
        Self::ConsumerBehind,
        Self::ParticipantDown,
        Self::GatewayDown,
        Self::GatewayError,
        Self::OutcomeUnknown,
        Self::RefundRefused,
        Self::RefundPending,
        Self::HoldExpired,
        Self::NoAck,
        Self::EngineStalled,
        Self::RefundFailed,
        Self::Disputed,
        Self::Confirmed,
        Self::Cancelled,
        Self::Compensating,
        Self::Running,
        Self::Unexplained,
    ];
}

impl why::Evidence {
    /// A fact and where it was read.
    #[deprecated(since = "0.1.1", note = "set the fields")]
    pub fn new(fact: impl Into<String>, source: impl Into<String>) -> Self {
        let (fact, source) = (fact.into(), source.into());
        Self { fact, source }
    }
}
