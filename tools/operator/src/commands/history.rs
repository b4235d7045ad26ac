//! `tercet order history` and `rebuild-history`.

use clap::Args;
use serde::Serialize;
use serde_json::{Value, json};
use tercet_client::{
    call,
    failure::Failure,
    remote::Remote,
    screen::{Record, Screen, Tone},
    timeline::history_cut,
    view::{clock, timestamp},
};
use tercet_contracts::order::v1 as pb;

use crate::commands::payment::OperatorAction;

pub(super) async fn show(
    remote: &Remote,
    screen: &Screen,
    order_id: String,
) -> Result<(), Failure> {
    let history = call!(
        remote,
        order_history_service.get_order_history,
        pb::GetOrderHistoryRequest { order_id }
    )
    .await?;
    let cut = history_cut(history.events.len());
    screen.list(
        &history
            .events
            .into_iter()
            .map(EventView::from)
            .collect::<Vec<_>>(),
    );
    if let Some(cut) = cut {
        screen.message(&screen.message_style().warn(&cut));
    }
    if history.waiting_count > 0 {
        screen.message(&format!(
            "events that wait for a missing version, for up to a minute: {}",
            history.waiting_count
        ));
    }
    Ok(())
}

#[derive(Debug, Args)]
pub struct Rebuild {
    #[command(flatten)]
    action: OperatorAction,
    /// Confirm that events which the topics no longer hold are lost from the history
    #[arg(long)]
    yes: bool,
}

impl Rebuild {
    pub(super) async fn run(self, remote: &Remote, screen: &Screen) -> Result<(), Failure> {
        if !self.yes {
            let what = "this deletes the history of all orders; only events that the topics still hold come back";
            return Err(Failure::usage(what).advise("add --yes to do it"));
        }
        let OperatorAction { reason, actor } = self.action;
        call!(
            remote,
            order_history_service.rebuild_order_history,
            pb::RebuildOrderHistoryRequest { actor, reason }
        )
        .await?;
        screen.one(&json!({ "rebuilding": true }), |_, _| {
            "history deleted; order-service reads the topics again".to_owned()
        });
        screen.suggest("tercet tail");
        Ok(())
    }
}

#[derive(Serialize)]
struct EventView {
    event_time: Option<String>,
    service: String,
    event_type: String,
    aggregate_id: String,
    version: i64,
    event_id: String,
    missing_before: i64,
    late: bool,
    payload: Value,
}

impl From<pb::HistoryEvent> for EventView {
    fn from(event: pb::HistoryEvent) -> Self {
        Self {
            event_time: timestamp(event.event_time),
            service: event.service,
            event_type: event.event_type,
            aggregate_id: event.aggregate_id,
            version: event.version,
            event_id: event.event_id,
            missing_before: event.missing_before,
            late: event.late,
            payload: serde_json::from_str(&event.payload).unwrap_or_default(),
        }
    }
}

impl Record for EventView {
    const HEADINGS: &'static [&'static str] = &["TIME", "SERVICE", "EVENT", "VERSION", "NOTE"];
    const EMPTY: &'static str =
        "no events: they have not arrived yet, or are older than the history";

    fn cells(&self) -> Vec<(String, Tone)> {
        let missing =
            (self.missing_before > 0).then(|| format!("{} missing before it", self.missing_before));
        let reason = self.payload.get("reason").and_then(Value::as_str);
        let notes = [
            reason,
            missing.as_deref(),
            self.late.then_some("arrived late"),
        ];
        let note = notes.into_iter().flatten().collect::<Vec<_>>().join(", ");
        [
            clock(self.event_time.as_deref()),
            self.service.clone(),
            self.event_type.clone(),
            self.version.to_string(),
            note,
        ]
        .map(|cell| (cell.replace(char::is_control, " "), Tone::Plain))
        .into()
    }
}
