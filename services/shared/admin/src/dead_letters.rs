//! Dead letters as messages of `tercet.inbox.v1`, for order-service and for `tercet inbox` on a database.

use tercet_contracts::inbox::v1 as pb;
use tercet_inbox::dead_letters::{DeadLetter, Entry};

/// With its content and its log.
pub fn whole_view(letter: DeadLetter, log: Vec<Entry>) -> pb::GetDeadLetterResponse {
    pb::GetDeadLetterResponse {
        dead_letter: Some(view(&letter)),
        key: letter.envelope.key.unwrap_or_default(),
        payload: letter.envelope.payload,
        headers: letter.envelope.headers.into_iter().collect(),
        log: log.into_iter().map(entry).collect(),
    }
}

/// As a row of a list.
pub fn view(letter: &DeadLetter) -> pb::DeadLetter {
    let header = |name| letter.envelope.header(name).unwrap_or_default().to_owned();
    pb::DeadLetter {
        dead_letter_id: letter.id,
        message_id: header("ce_id"),
        message_type: header("ce_type"),
        topic: letter.envelope.topic.clone(),
        partition: letter.envelope.partition,
        offset: letter.envelope.offset,
        error: letter.error.clone(),
        park_time: Some(letter.parked_at.into()),
        redrive_time: letter.redriven_at.map(Into::into),
    }
}

fn entry(entry: Entry) -> pb::DeadLetterLogEntry {
    pb::DeadLetterLogEntry {
        time: Some(entry.at.into()),
        entry: entry.entry,
        actor: entry.actor,
        detail: entry.detail,
    }
}
