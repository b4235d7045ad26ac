//! A bulk job and its items.

use serde::Serialize;
use tercet_contracts::bulk::v1 as pb;
use tercet_saga::Entry;

use super::{action_name, clock, declare::view, saga, state, timestamp};
use crate::screen::{Record, TextStyle, Tone, fields, table};

view! {
    pub struct BulkJobView from job: pb::BulkJob {
        job_id: String,
        /// `RETRY`, `TURN_BACK` or `REDRIVE`.
        action: String = state(job.action().as_str_name(), "ACTION_"),
        /// `PREPARED`, `RUNNING`, `FINISHED`, `CANCELLED` or `EXPIRED`; `DRY_RUN` if it was not stored.
        state: String = state(job.state().as_str_name(), "STATE_"),
        /// The filter, as text.
        selection: String,
        /// More than `item_count` if the limit was reached.
        matched_count: i64,
        item_count: i32,
        done_count: i32,
        actor: String,
        reason: String,
        items_per_second: i32,
        create_time: Option<String> = timestamp(job.create_time),
        start_time: Option<String> = timestamp(job.start_time),
        end_time: Option<String> = timestamp(job.end_time),
    }
}

view! {
    pub struct BulkItemView from item: pb::BulkItem {
        /// The id of the saga or of the dead letter.
        target: String,
        /// Empty for a dead letter.
        order_id: String,
        /// Its state when the job was prepared.
        summary: String,
        /// `PENDING`, `ACCEPTED`, `CHANGED`, `REFUSED`, `FAILED` or `SKIPPED`.
        result: String = state(item.result().as_str_name(), "RESULT_"),
        /// Why it was not accepted.
        detail: String,
        /// Its state now.
        outcome: String,
    }
}

view! {
    /// The number of items with one result and one outcome.
    pub struct BulkTotalView from total: pb::BulkTotal {
        result: String = state(total.result().as_str_name(), "RESULT_"),
        outcome: String,
        count: i64,
    }
}

impl BulkJobView {
    /// [`state`](Self#structfield.state) as the API's enum.
    pub fn state(&self) -> pb::bulk_job::State {
        pb::bulk_job::State::from_str_name(&format!("STATE_{}", self.state)).unwrap_or_default()
    }
}

impl BulkTotalView {
    /// [`result`](Self#structfield.result) as the API's enum.
    pub fn result(&self) -> pb::bulk_item::Result {
        pb::bulk_item::Result::from_str_name(&format!("RESULT_{}", self.result)).unwrap_or_default()
    }
}

/// A job with some of its items.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WholeBulkJobView {
    #[serde(flatten)]
    pub job: BulkJobView,
    /// Of all items.
    pub totals: Vec<BulkTotalView>,
    pub items: Vec<BulkItemView>,
}

impl From<pb::GetBulkJobResponse> for WholeBulkJobView {
    fn from(answer: pb::GetBulkJobResponse) -> Self {
        Self {
            job: answer.job.unwrap_or_default().into(),
            totals: answer.totals.into_iter().map(Into::into).collect(),
            items: answer.items.into_iter().map(Into::into).collect(),
        }
    }
}

impl WholeBulkJobView {
    /// The accepted items whose sagas have not finished.
    pub fn unfinished_count(&self) -> i64 {
        let is_live = |it: &&BulkTotalView| {
            it.result() == pb::bulk_item::Result::Accepted
                && (saga::is_live(&it.outcome) || it.outcome == Entry::Stuck.as_str())
        };
        self.totals.iter().filter(is_live).map(|it| it.count).sum()
    }

    pub fn draw(&self, style: TextStyle) -> String {
        let job = &self.job;
        let mut items = format!("{}, {} processed", job.item_count, job.done_count);
        if job.matched_count > job.item_count.into() {
            items = format!("{items}; the oldest of {} that match", job.matched_count);
        }
        let mut lines = vec![
            ("job", job.job_id.clone()),
            ("action", action_name(&job.action)),
            ("state", job.state.clone()),
            ("selection", job.selection.clone()),
            ("items", items),
            ("actor", job.actor.clone()),
            ("reason", job.reason.clone()),
            ("started", clock(job.start_time.as_deref())),
            ("ended", clock(job.end_time.as_deref())),
        ];
        let total = |it: &BulkTotalView| format!("{} {}, now {}", it.count, it.result, it.outcome);
        lines.extend(self.totals.iter().map(|it| ("total", total(it))));
        let text = fields(style, lines);
        if self.items.is_empty() {
            return text;
        }
        format!("{text}\n\n{}", table(&self.items, style))
    }
}

impl Record for BulkJobView {
    const HEADINGS: &'static [&'static str] = &["JOB", "ACTION", "STATE", "DONE", "SELECTION"];
    const EMPTY: &'static str = "no bulk jobs";

    fn cells(&self) -> Vec<(String, Tone)> {
        vec![
            (self.job_id.clone(), Tone::Plain),
            (action_name(&self.action), Tone::Plain),
            (self.state.clone(), Tone::Plain),
            (
                format!("{}/{}", self.done_count, self.item_count),
                Tone::Number,
            ),
            (self.selection.clone(), Tone::Plain),
        ]
    }
}

impl Record for BulkItemView {
    const HEADINGS: &'static [&'static str] = &["ITEM", "RESULT", "NOW", "DETAIL"];
    const EMPTY: &'static str = "no items";

    fn cells(&self) -> Vec<(String, Tone)> {
        let (detail, tone) = match self.detail.as_str() {
            "" => (&self.summary, Tone::Plain),
            _ => (&self.detail, Tone::Warn),
        };
        vec![
            (self.target.clone(), Tone::Plain),
            (self.result.clone(), tone),
            (self.outcome.clone(), Tone::Plain),
            // A dead letter's error may quote its message.
            (detail.replace(char::is_control, " "), Tone::Plain),
        ]
    }
}
