//! The settlement report: one line per movement of money, with the columns of Stripe's itemized balance
//! report.

use axum::{
    extract::{Query, State},
    http::header,
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use serde_json::{Value, json};
use tercet_money::{Currency, Money};
use time::{OffsetDateTime, macros::format_description};

use super::{
    app::{self, App},
    request::QueryParams,
    response::{ApiResponse, HandlerResult},
};
use crate::{
    model::{Intent, reversal_id, transaction_id},
    store::Reader,
};

#[derive(Debug, Deserialize)]
pub(crate) struct Options {
    /// In seconds since the epoch.
    #[serde(default)]
    interval_start: i64,
    /// Exclusive.
    interval_end: Option<i64>,
    /// `false` leaves out the columns of metadata, as Stripe does by default.
    metadata: Option<bool>,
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

/// The last headings are those of metadata.
const COLUMNS_WITHOUT_METADATA: usize = 7;

#[derive(Debug)]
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
    created: i64,
    minor: i64,
}

pub(crate) async fn report(
    State(app): State<App>,
    Query(options): Query<Options>,
) -> Result<Response, ApiResponse> {
    let lines = lines(&app.store.read()?, &options)?;
    let columns = match options.metadata {
        Some(false) => COLUMNS_WITHOUT_METADATA,
        _ => HEADINGS.len(),
    };
    let mut csv = csv::Writer::from_writer(Vec::new());
    let mut rows = std::iter::once(HEADINGS).chain(lines.iter().map(Line::fields));
    let written = rows.try_for_each(|row| csv.write_record(row.iter().take(columns)));
    let (Ok(()), Ok(text)) = (written, csv.into_inner()) else {
        let message = "The report cannot be written.";
        return Err(ApiResponse::invalid("report_failed", "", message));
    };
    Ok(([(header::CONTENT_TYPE, "text/csv")], text).into_response())
}

/// `GET /v1/balance_transactions`: the same lines, newest first.
pub(crate) async fn list(
    State(app): State<App>,
    QueryParams(mut params): QueryParams,
) -> HandlerResult {
    let (limit, created) = (params.take_limit()?, params.take_created()?);
    let after = params.take("starting_after");
    let is_expanded = params.take("expand[]").as_deref() == Some("data.source");
    params.finish()?;
    let options = Options {
        interval_start: created.start,
        interval_end: Some(created.end),
        metadata: None,
    };
    let lines = lines(&app.store.read()?, &options)?;
    let mut lines = lines.iter().rev();
    if let Some(after) = after {
        lines.find(|it| it.balance_transaction_id == after);
    }
    let lines = lines.map(|it| it.render(is_expanded));
    Ok(ApiResponse::list("/v1/balance_transactions", lines, limit))
}

/// Oldest first.
fn lines(records: &Reader, options: &Options) -> Result<Vec<Line>, redb::Error> {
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
            let out = refund.paid_at().map(|at| line("refund", id, -amount, at));
            let back = returned.map(|at_ms| reversal("refund_failure", id, amount, at_ms));
            lines.extend(out.into_iter().chain(back).map(|line| Line {
                refund_id: refund.metadata.get("refund_id").cloned(),
                ..line
            }));
        }
        if let Some(dispute) = records.dispute_of(&intent.id)? {
            lines.extend(dispute.balance_transactions().into_iter().map(|it| Line {
                balance_transaction_id: it.id,
                ..line(it.reporting_category, &dispute.id, it.amount, it.created)
            }));
        }
    }
    let end = options.interval_end.unwrap_or(i64::MAX);
    lines.retain(|line| (options.interval_start..end).contains(&line.created));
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
            minor,
        }
    }

    /// The object in Stripe's format. Its source has only the fields that identify it.
    fn render(&self, is_expanded: bool) -> Value {
        // A charge has its intent's metadata, a refund its own, and a dispute none.
        let is_ours = self.reporting_category == "charge" || self.refund_id.is_some();
        let payment_id = self.payment_id.as_ref().filter(|_| is_ours);
        let source = json!({
            "id": self.source_id,
            "metadata": {"payment_id": payment_id, "refund_id": self.refund_id},
            "payment_intent": self.payment_intent_id,
        });
        json!({
            "id": self.balance_transaction_id,
            "object": "balance_transaction",
            "amount": self.minor,
            "created": self.created,
            "currency": self.currency,
            "reporting_category": self.reporting_category,
            "source": if is_expanded { source } else { json!(self.source_id) },
        })
    }

    /// In the order of the headings.
    fn fields(&self) -> [&str; HEADINGS.len()] {
        [
            &self.balance_transaction_id,
            &self.created_utc,
            &self.currency,
            &self.gross,
            self.reporting_category,
            &self.source_id,
            &self.payment_intent_id,
            self.payment_id.as_deref().unwrap_or_default(),
            self.refund_id.as_deref().unwrap_or_default(),
        ]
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
