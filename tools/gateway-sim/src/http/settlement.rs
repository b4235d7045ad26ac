//! The settlement report: one line per movement of money, with the columns of Stripe's itemized balance
//! report.

use axum::{
    extract::{Query, State},
    http::header,
    response::{IntoResponse, Response},
};
use serde::{Deserialize, Serialize};
use tercet_money::{Currency, Money};
use time::{OffsetDateTime, macros::format_description};

use super::{
    app::{self, App},
    response::ApiResponse,
};
use crate::{
    model::{DisputeStatus, Intent, RefundStatus, reversal_id, transaction_id},
    store::Reader,
};

/// In seconds since the epoch; the end is exclusive.
#[derive(Debug, Deserialize)]
pub(crate) struct Interval {
    #[serde(default)]
    interval_start: i64,
    interval_end: Option<i64>,
}

/// A report without lines has them too: an empty file means that the report was not written.
const HEADINGS: [&str; 9] = [
    "balance_transaction_id",
    "created_utc",
    "currency",
    "gross",
    "reporting_category",
    "source_id",
    "payment_intent_id",
    "payment_metadata[payment_id]",
    "refund_metadata[refund_id]",
];

/// In the order of the headings.
#[derive(Debug, Serialize)]
struct Line {
    balance_transaction_id: String,
    created_utc: String,
    /// In lower case, as in Stripe's reports.
    currency: String,
    /// With a decimal point; negative for refunds and disputes.
    gross: String,
    reporting_category: &'static str,
    source_id: String,
    payment_intent_id: String,
    payment_id: Option<String>,
    refund_id: Option<String>,
    #[serde(skip)]
    created: i64,
}

pub(crate) async fn report(
    State(app): State<App>,
    Query(interval): Query<Interval>,
) -> Result<Response, ApiResponse> {
    let lines = lines(&app.store.read()?, &interval)?;
    let mut csv = csv::WriterBuilder::new()
        .has_headers(false)
        .from_writer(Vec::new());
    let written = csv
        .write_record(HEADINGS)
        .and_then(|()| lines.iter().try_for_each(|line| csv.serialize(line)));
    let (Ok(()), Ok(text)) = (written, csv.into_inner()) else {
        let message = "The report cannot be written.";
        return Err(ApiResponse::invalid("report_failed", "", message));
    };
    Ok(([(header::CONTENT_TYPE, "text/csv")], text).into_response())
}

/// Oldest first.
fn lines(records: &Reader, interval: &Interval) -> Result<Vec<Line>, redb::Error> {
    let now_ms = app::now_ms();
    let mut lines = Vec::new();
    for intent in records.intents(None, usize::MAX, |_| true)? {
        let Some(charge) = &intent.charge else {
            continue;
        };
        let line = |category, source: &str, minor, created| {
            Line::new(&intent, category, source, minor, created)
        };
        let reversal = |category, source: &str, minor, at_ms: i64| Line {
            balance_transaction_id: reversal_id(source),
            ..line(category, source, minor, at_ms / 1_000)
        };
        lines.push(line("charge", &charge.id, intent.amount, charge.created));
        for refund in records.refunds_of(&intent.id)? {
            let refund = refund.at(now_ms);
            let (id, amount, returned) = (&refund.id, refund.amount, refund.returned_at_ms());
            let moved = refund.status == RefundStatus::Succeeded || returned.is_some();
            let out = moved.then(|| line("refund", id, -amount, refund.created));
            let back = returned.map(|at_ms| reversal("refund_failure", id, amount, at_ms));
            lines.extend(out.into_iter().chain(back).map(|line| Line {
                refund_id: refund.metadata.get("refund_id").cloned(),
                ..line
            }));
        }
        let dispute = records.dispute_of(&intent.id)?;
        if let Some(it) = dispute.filter(|it| it.status != DisputeStatus::WarningNeedsResponse) {
            lines.push(line("dispute", &it.id, -it.amount, it.created));
            let back = || reversal("dispute_reversal", &it.id, it.amount, it.changed_at_ms);
            lines.extend((it.status == DisputeStatus::Won).then(back));
        }
    }
    let end = interval.interval_end.unwrap_or(i64::MAX);
    lines.retain(|line| (interval.interval_start..end).contains(&line.created));
    lines.sort_by(|a, b| (a.created, &a.source_id).cmp(&(b.created, &b.source_id)));
    Ok(lines)
}

impl Line {
    fn new(intent: &Intent, category: &'static str, source: &str, minor: i64, at: i64) -> Self {
        Self {
            balance_transaction_id: transaction_id(source),
            created_utc: utc(at),
            currency: intent.currency.clone(),
            gross: gross(minor, &intent.currency),
            reporting_category: category,
            source_id: source.to_owned(),
            payment_intent_id: intent.id.clone(),
            payment_id: intent.metadata.get("payment_id").cloned(),
            refund_id: None,
            created: at,
        }
    }
}

fn gross(minor: i64, currency: &str) -> String {
    match Currency::parse(&currency.to_ascii_uppercase()) {
        Ok(currency) => Money { minor, currency }.decimal(),
        // Only in a store of an earlier version.
        Err(_) => minor.to_string(),
    }
}

fn utc(seconds: i64) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute]:[second]");
    let time = OffsetDateTime::from_unix_timestamp(seconds).ok();
    time.and_then(|time| time.format(format).ok())
        .unwrap_or_default()
}
