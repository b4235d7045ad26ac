//! A dead letter: a message that could not take effect.

use std::collections::BTreeMap;

use serde::Serialize;
use tercet_contracts::inbox::v1 as pb;

use super::{clock, declare::view, timestamp};
use crate::{
    screen::{Record, TextStyle, Tone, fields},
    view::short_type,
};

view! {
    pub struct DeadLetterView from letter: pb::DeadLetter {
        dead_letter_id: i64,
        /// The event's id; empty if it came without one.
        message_id: String,
        /// The event's type; empty if it came without one.
        message_type: String,
        topic: String,
        partition: i32,
        offset: i64,
        /// Why it could not take effect.
        error: String,
        /// When it was moved to the dead letters.
        park_time: Option<String> = timestamp(letter.park_time),
        /// When it was handled after all, or discarded.
        redrive_time: Option<String> = timestamp(letter.redrive_time),
    }
}

view! {
    /// An operator's action on it, or the result of that.
    pub struct DeadLetterLogView from entry: pb::DeadLetterLogEntry {
        time: Option<String> = timestamp(entry.time),
        /// `REDRIVE`, then its outcome.
        entry: String,
        actor: String,
        /// The operator's reason, or the error.
        detail: String,
    }
}

/// A dead letter with its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WholeDeadLetterView {
    #[serde(flatten)]
    pub letter: DeadLetterView,
    /// The record's key; empty if it had none.
    pub key: String,
    /// As text; bytes that are not UTF-8 are replaced.
    pub payload: String,
    pub headers: BTreeMap<String, String>,
    /// Oldest first.
    pub log: Vec<DeadLetterLogView>,
}

impl TryFrom<pb::GetDeadLetterResponse> for WholeDeadLetterView {
    type Error = &'static str;

    fn try_from(answer: pb::GetDeadLetterResponse) -> Result<Self, Self::Error> {
        let letter = answer
            .dead_letter
            .ok_or("the service's answer has no dead letter")?;
        Ok(Self {
            letter: letter.into(),
            key: answer.key,
            payload: String::from_utf8_lossy(&answer.payload).into_owned(),
            headers: answer.headers.into_iter().collect(),
            log: answer.log.into_iter().map(Into::into).collect(),
        })
    }
}

impl WholeDeadLetterView {
    pub fn draw(&self, style: TextStyle) -> String {
        let letter = &self.letter;
        let position = format!("{}/{} at {}", letter.topic, letter.partition, letter.offset);
        let mut lines = vec![
            (
                "dead letter",
                style.bold(&letter.dead_letter_id.to_string()),
            ),
            ("error", style.bad(&letter.error)),
            ("read from", position),
            ("moved here", clock(letter.park_time.as_deref())),
            ("closed", clock(letter.redrive_time.as_deref())),
            ("key", self.key.clone()),
        ];
        let headers = self.headers.iter();
        lines.extend(headers.map(|(name, value)| (name.as_str(), value.clone())));
        lines.push(("payload", self.payload.clone()));
        lines.extend(self.log.iter().map(|entry| {
            let parts = [&entry.entry, &entry.actor, &entry.detail].into_iter();
            let parts: Vec<_> = parts.filter(|part| !part.is_empty()).cloned().collect();
            let time = clock(entry.time.as_deref());
            ("log", format!("{time} {}", parts.join(" · ")))
        }));
        fields(style, lines)
    }
}

impl Record for DeadLetterView {
    const HEADINGS: &'static [&'static str] = &["NO", "TYPE", "ERROR", "MOVED HERE", "CLOSED"];
    const EMPTY: &'static str = "no dead letters";

    fn cells(&self) -> Vec<(String, Tone)> {
        let tone = match self.redrive_time {
            Some(_) => Tone::Dim,
            None => Tone::Bad,
        };
        vec![
            (self.dead_letter_id.to_string(), Tone::Plain),
            (short_type(&self.message_type).to_owned(), Tone::Plain),
            (self.error.clone(), tone),
            (clock(self.park_time.as_deref()), Tone::Dim),
            (clock(self.redrive_time.as_deref()), Tone::Good),
        ]
    }
}
