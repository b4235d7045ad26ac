//! The audit: checks over the services' databases, the topics and the card processor's records that everything
//! the system did adds up.
//!
//! [`Evidence`] is what is read about some orders, each [invariant](invariants) a pure function over it, and the
//! [`Report`] says what they found in all. What changed less than `settle` ago is in flight, and not judged.

pub(crate) mod archived;
mod evidence;
mod finding;
pub(crate) mod former;
mod gaps;
pub mod invariants;
mod outcome;
mod published;
mod reader;
mod recovered;
mod report;
pub(crate) mod topics;
mod unchecked;

use std::time::Duration;

pub use archived::Archived;
pub use finding::Finding;
pub use gaps::LeftOut;
pub use invariants::Invariant;
pub use outcome::Outcome;
pub use report::{Report, Verdict};
use secrecy::SecretString;
use tercet_connect::Variables;
pub use tercet_processor::Rate;
use time::OffsetDateTime;
pub use topics::Publication;
pub use topics::{Record, TopicSource, Topics};
pub use unchecked::UncheckedTypes;

pub use crate::models::{Evidence, Outbox, Sources};
use crate::{endpoints::SIMULATOR_KEY, models::Sales};

/// The invariant under which the events of another installation are reported.
const FOREIGN_EVENTS_BREAK: &str = "PUBLISHED_IS_REMEMBERED";

/// What an audit reads, and how.
#[derive(Debug, Clone)]
pub struct Options {
    pub settle: Duration,
    /// Only what is unfinished, or has changed at this time or later.
    pub since: Option<OffsetDateTime>,
    /// It must be able to read intents, refunds, disputes and events.
    pub gateway_key: SecretString,
    pub gateway_rate: Rate,
    /// The sources that are known to be unreachable.
    pub left_out: Vec<LeftOut>,
}

impl Options {
    /// Everything, with the key in `PAYMENT_GATEWAY_KEY`.
    pub fn from_env(settle: Duration) -> Self {
        let variables = Variables::from_env();
        let key = variables
            .get("PAYMENT_GATEWAY_KEY")
            .unwrap_or(SIMULATOR_KEY);
        Self {
            settle,
            since: None,
            gateway_key: key.into(),
            gateway_rate: Rate::default(),
            left_out: Vec::new(),
        }
    }
}

/// Reads everything and judges it. A source that cannot be read is an error.
pub async fn audit(sources: &Sources, settle: Duration) -> anyhow::Result<Report> {
    let outcome = run(sources, &Options::from_env(settle), &|_| {}).await?;
    outcome.into_complete_report()
}

/// Judges what can be read. `note` gets the progress. Only a temporary file that cannot be written is an error.
pub async fn run(
    sources: &Sources,
    options: &Options,
    note: &(dyn Fn(&str) + Sync),
) -> anyhow::Result<Outcome> {
    let mut reader = Box::pin(reader::Reader::open(sources, options, note)).await?;
    let mut outcome = Outcome::new(judge(&reader.empty_page(), options.settle), options.since);
    outcome.add_findings(FOREIGN_EVENTS_BREAK, reader.published.foreign_findings());
    while let Some((page, elapsed)) = reader.next_page().await? {
        let settle = options.settle.saturating_add(elapsed);
        outcome.judge(&page, &reader.sales, settle, &reader.gaps);
        note(&format!("{} orders", outcome.report.scope.orders));
    }
    note("stock");
    let (none, sales) = (gaps::Gaps(Vec::new()), Sales::default());
    (reader.read_stock(|page| outcome.judge(&page, &sales, options.settle, &none))).await?;
    outcome.other_charges = reader.other_charges();
    outcome.unchecked_types = reader.published.unchecked;
    outcome.former_prefixes = reader.former.prefixes();
    Ok(outcome.finish(reader.gaps))
}

/// Applies every invariant. `evidence` has no parcels, returns, events of other installations or topics of a former
/// prefix: only [`run`] judges those.
pub fn judge(evidence: &Evidence, settle: Duration) -> Report {
    let verdicts = invariants::ALL.iter().map(|invariant| Verdict {
        invariant: invariant.name,
        promise: invariant.promise,
        findings: (invariant.check)(evidence, &Sales::default(), settle),
        skipped: (invariant.skips)(evidence),
    });
    Report::new(evidence, settle, verdicts.collect())
}
