//! The sources that the audit could not read.

use serde::Serialize;
use tercet_processor::Scratch;

use crate::endpoints::Part;

/// A source that could not be read, or not to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LeftOut {
    /// `order database`, `card processor`, …
    pub source: String,
    pub reason: String,
    /// `None` if no invariant is skipped without it.
    #[serde(skip)]
    pub(super) part: Option<Part>,
}

impl LeftOut {
    pub fn new(part: Part, reason: String) -> Self {
        let (source, part) = (part.to_string(), Some(part));
        Self {
            source,
            reason,
            part,
        }
    }
}

#[derive(Debug)]
pub(super) struct Gaps(pub(super) Vec<LeftOut>);

impl Gaps {
    pub(super) fn has(&self, part: Part) -> bool {
        self.0.iter().any(|it| it.part == Some(part))
    }

    /// Awaits a read of `part`, unless an earlier one has failed. Only a failure of the audit's own files is an error.
    pub(super) async fn read<T>(
        &mut self,
        part: Part,
        read: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<Option<T>> {
        if self.has(part) {
            return Ok(None);
        }
        match Box::pin(read).await {
            Ok(value) => Ok(Some(value)),
            Err(error) if Scratch::has_failed(&error) => Err(error),
            Err(error) => {
                self.0.push(LeftOut::new(part, describe(&error)));
                Ok(None)
            }
        }
    }

    pub(super) fn require_none(&self) -> anyhow::Result<()> {
        match self.0.first() {
            Some(it) => anyhow::bail!("the {}: {}", it.source, it.reason),
            None => Ok(()),
        }
    }
}

/// Some errors repeat their cause.
pub(super) fn describe(error: &anyhow::Error) -> String {
    let mut causes: Vec<String> = error.chain().map(ToString::to_string).collect();
    causes.dedup_by(|cause, error| error.contains(cause.as_str()));
    causes.join(": ")
}
