//! The options that select entries of the audit log.

use clap::Args;
use tercet_contracts::admin::v1::ListAuditEntriesRequest;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::view::AuditEntryView;

#[derive(Debug, Args)]
pub struct AuditLog {
    /// Only entries that show this id or SKU
    #[arg(long, value_name = "ID")]
    target: Option<String>,
    /// Only entries of this operator
    #[arg(long, value_name = "NAME")]
    actor: Option<String>,
    /// Only earlier entries, for example 2026-03-01T00:00:00Z
    #[arg(long, value_name = "TIME", value_parser = |text: &str| OffsetDateTime::parse(text, &Rfc3339))]
    before: Option<OffsetDateTime>,
    /// Show at most so many rows
    #[arg(long, value_name = "ROWS", default_value_t = 50, value_parser = clap::value_parser!(i32).range(1..=200))]
    limit: i32,
}

impl From<AuditLog> for ListAuditEntriesRequest {
    fn from(options: AuditLog) -> Self {
        Self {
            page_size: options.limit,
            before_time: options.before.map(Into::into),
            target: options.target.unwrap_or_default(),
            actor: options.actor.unwrap_or_default(),
        }
    }
}

/// The time before which the next page begins; nothing if `entries` did not fill the page.
pub fn end_of_full_page<'a>(
    request: &ListAuditEntriesRequest,
    entries: &'a [AuditEntryView],
) -> Option<&'a str> {
    let is_full = i32::try_from(entries.len()).is_ok_and(|count| count >= request.page_size);
    entries.last().filter(|_| is_full)?.time.as_deref()
}
