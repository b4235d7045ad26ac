//! The tables: records as JSON by id, and two indexes. Ids sort by time.

use redb::{
    ReadOnlyTable, ReadTransaction, ReadableTable, Table, TableDefinition, WriteTransaction,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::model::{Dispute, Event, Intent, Refund};

type Records = TableDefinition<'static, &'static str, &'static [u8]>;

const INTENTS: Records = TableDefinition::new("intents");
const REFUNDS: Records = TableDefinition::new("refunds");
/// The keys are `{intent}/{refund}`, so that a range has the refunds of one intent.
const REFUNDS_BY_INTENT: Records = TableDefinition::new("refunds_by_intent");
/// The keys are `{metadata.payment_id}/{intent}`, for the search.
const INTENTS_BY_PAYMENT: Records = TableDefinition::new("intents_by_payment");
const KEYS: Records = TableDefinition::new("idempotency_keys");
/// By intent: a charge is disputed once at most.
const DISPUTES: Records = TableDefinition::new("disputes");
const EVENTS: Records = TableDefinition::new("events");
/// The queue of the webhooks. The keys sort by the time at which they are due.
const UNSENT: Records = TableDefinition::new("unsent_events");
/// By confirmation token: the intent that has used it.
const USED_TOKENS: Records = TableDefinition::new("used_tokens");

/// Sorts after every character of an id.
const AFTER_IDS: char = '\u{10FFFF}';

/// The response to a request with an idempotency key.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StoredResponse {
    /// Method, path and parameters of the request.
    pub(crate) fingerprint: String,
    pub(crate) status: u16,
    pub(crate) body: serde_json::Value,
    pub(crate) created: i64,
}

/// The tables in a write transaction.
pub(crate) struct Tables<'txn> {
    intents: Table<'txn, &'static str, &'static [u8]>,
    refunds: Table<'txn, &'static str, &'static [u8]>,
    refunds_by_intent: Table<'txn, &'static str, &'static [u8]>,
    intents_by_payment: Table<'txn, &'static str, &'static [u8]>,
    keys: Table<'txn, &'static str, &'static [u8]>,
    /// For the tables that a charge does not need: each table that is opened slows every commit.
    transaction: &'txn WriteTransaction,
}

impl<'txn> Tables<'txn> {
    pub(super) fn open(transaction: &'txn WriteTransaction) -> Result<Self, redb::Error> {
        Ok(Self {
            intents: transaction.open_table(INTENTS)?,
            refunds: transaction.open_table(REFUNDS)?,
            refunds_by_intent: transaction.open_table(REFUNDS_BY_INTENT)?,
            intents_by_payment: transaction.open_table(INTENTS_BY_PAYMENT)?,
            keys: transaction.open_table(KEYS)?,
            transaction,
        })
    }

    /// Creates the tables that do not exist.
    pub(super) fn create(transaction: &WriteTransaction) -> Result<(), redb::Error> {
        for table in [DISPUTES, EVENTS, UNSENT] {
            transaction.open_table(table)?;
        }
        Tables::open(transaction).map(drop)
    }

    pub(crate) fn intent(&self, id: &str) -> Result<Option<Intent>, redb::Error> {
        get(&self.intents, id)
    }

    pub(crate) fn intents_of_payment(&self, payment: &str) -> Result<Vec<Intent>, redb::Error> {
        intents_of_payment(&self.intents_by_payment, &self.intents, payment)
    }

    pub(crate) fn put_intent(&mut self, intent: &Intent) -> Result<(), redb::Error> {
        if let Some(payment) = intent.metadata.get("payment_id") {
            let entry = format!("{payment}/{}", intent.id);
            self.intents_by_payment
                .insert(entry.as_str(), b"".as_slice())?;
        }
        put(&mut self.intents, &intent.id, intent)
    }

    pub(crate) fn refunds_of(&self, intent: &str) -> Result<Vec<Refund>, redb::Error> {
        refunds_of(&self.refunds_by_intent, &self.refunds, intent)
    }

    pub(crate) fn put_refund(&mut self, refund: &Refund) -> Result<(), redb::Error> {
        let entry = format!("{}/{}", refund.intent, refund.id);
        self.refunds_by_intent
            .insert(entry.as_str(), b"".as_slice())?;
        put(&mut self.refunds, &refund.id, refund)
    }

    pub(crate) fn dispute_of(&self, intent: &str) -> Result<Option<Dispute>, redb::Error> {
        get(&self.transaction.open_table(DISPUTES)?, intent)
    }

    pub(crate) fn put_dispute(&mut self, dispute: &Dispute) -> Result<(), redb::Error> {
        let mut disputes = self.transaction.open_table(DISPUTES)?;
        put(&mut disputes, &dispute.intent, dispute)
    }

    /// Also queues its webhook.
    pub(crate) fn put_event(&mut self, event: &Event) -> Result<(), redb::Error> {
        self.list_event(event)?;
        self.put_unsent(&event.id, event)
    }

    /// For an event that no webhook is subscribed to.
    pub(crate) fn list_event(&mut self, event: &Event) -> Result<(), redb::Error> {
        put(&mut self.transaction.open_table(EVENTS)?, &event.id, event)
    }

    pub(crate) fn put_unsent(&mut self, position: &str, event: &Event) -> Result<(), redb::Error> {
        put(&mut self.transaction.open_table(UNSENT)?, position, event)
    }

    pub(crate) fn remove_unsent(&mut self, position: &str) -> Result<(), redb::Error> {
        self.transaction.open_table(UNSENT)?.remove(position)?;
        Ok(())
    }

    /// Returns the first intent that has used the token.
    pub(crate) fn use_token(&mut self, token: &str, intent: &str) -> Result<String, redb::Error> {
        let mut used = self.transaction.open_table(USED_TOKENS)?;
        let first: Option<String> = get(&used, token)?;
        let first = first.unwrap_or_else(|| intent.to_owned());
        put(&mut used, token, &first)?;
        Ok(first)
    }

    pub(crate) fn response(&self, key: &str) -> Result<Option<StoredResponse>, redb::Error> {
        get(&self.keys, key)
    }

    pub(crate) fn put_response(
        &mut self,
        key: &str,
        response: &StoredResponse,
    ) -> Result<(), redb::Error> {
        put(&mut self.keys, key, response)
    }
}

/// The tables as of the last commit.
pub(crate) struct Reader {
    intents: ReadOnlyTable<&'static str, &'static [u8]>,
    refunds: ReadOnlyTable<&'static str, &'static [u8]>,
    refunds_by_intent: ReadOnlyTable<&'static str, &'static [u8]>,
    intents_by_payment: ReadOnlyTable<&'static str, &'static [u8]>,
    transaction: ReadTransaction,
}

impl Reader {
    pub(super) fn open(transaction: ReadTransaction) -> Result<Self, redb::Error> {
        Ok(Self {
            intents: transaction.open_table(INTENTS)?,
            refunds: transaction.open_table(REFUNDS)?,
            refunds_by_intent: transaction.open_table(REFUNDS_BY_INTENT)?,
            intents_by_payment: transaction.open_table(INTENTS_BY_PAYMENT)?,
            transaction,
        })
    }

    pub(crate) fn intent(&self, id: &str) -> Result<Option<Intent>, redb::Error> {
        get(&self.intents, id)
    }

    pub(crate) fn refund(&self, id: &str) -> Result<Option<Refund>, redb::Error> {
        get(&self.refunds, id)
    }

    pub(crate) fn intents_of_payment(&self, payment: &str) -> Result<Vec<Intent>, redb::Error> {
        intents_of_payment(&self.intents_by_payment, &self.intents, payment)
    }

    pub(crate) fn refunds_of(&self, intent: &str) -> Result<Vec<Refund>, redb::Error> {
        refunds_of(&self.refunds_by_intent, &self.refunds, intent)
    }

    pub(crate) fn dispute_of(&self, intent: &str) -> Result<Option<Dispute>, redb::Error> {
        get(&self.transaction.open_table(DISPUTES)?, intent)
    }

    pub(crate) fn disputes(&self) -> Result<Vec<Dispute>, redb::Error> {
        let disputes = self.transaction.open_table(DISPUTES)?;
        newest_first(&disputes, None, usize::MAX, |_| true)
    }

    /// Newest first: at most `limit` wanted records with these IDs.
    pub(crate) fn events(
        &self,
        ids: std::ops::Range<&str>,
        limit: usize,
        is_wanted: impl Fn(&Event) -> bool,
    ) -> Result<Vec<Event>, redb::Error> {
        let events = self.transaction.open_table(EVENTS)?;
        newest_among(&events, ids, limit, is_wanted)
    }

    /// The first webhooks in the queue that are due before `until`, with their positions.
    pub(crate) fn unsent_events(
        &self,
        until: &str,
        limit: usize,
    ) -> Result<Vec<(String, Event)>, redb::Error> {
        let unsent = self.transaction.open_table(UNSENT)?;
        let due = unsent.range(..until)?.take(limit).map(|entry| {
            let (position, event) = entry?;
            Ok((position.value().to_owned(), decode(event.value())?))
        });
        due.collect()
    }

    /// Newest first: at most `limit` wanted records older than `before`.
    pub(crate) fn intents(
        &self,
        before: Option<&str>,
        limit: usize,
        is_wanted: impl Fn(&Intent) -> bool,
    ) -> Result<Vec<Intent>, redb::Error> {
        newest_first(&self.intents, before, limit, is_wanted)
    }

    /// Newest first: at most `limit` records older than `before`.
    pub(crate) fn refunds(
        &self,
        before: Option<&str>,
        limit: usize,
        is_wanted: impl Fn(&Refund) -> bool,
    ) -> Result<Vec<Refund>, redb::Error> {
        newest_first(&self.refunds, before, limit, is_wanted)
    }
}

fn intents_of_payment(
    index: &impl ReadableTable<&'static str, &'static [u8]>,
    intents: &impl ReadableTable<&'static str, &'static [u8]>,
    payment: &str,
) -> Result<Vec<Intent>, redb::Error> {
    ids_under(index, payment)?
        .iter()
        .filter_map(|id| get(intents, id).transpose())
        .collect()
}

/// Newest first.
fn refunds_of(
    index: &impl ReadableTable<&'static str, &'static [u8]>,
    refunds: &impl ReadableTable<&'static str, &'static [u8]>,
    intent: &str,
) -> Result<Vec<Refund>, redb::Error> {
    let ids = ids_under(index, intent)?;
    ids.iter()
        .rev()
        .filter_map(|id| get(refunds, id).transpose())
        .collect()
}

/// The second half of every index key that starts with `first`.
fn ids_under(
    index: &impl ReadableTable<&'static str, &'static [u8]>,
    first: &str,
) -> Result<Vec<String>, redb::Error> {
    let start = format!("{first}/");
    let end = format!("{first}/{AFTER_IDS}");
    index
        .range(start.as_str()..end.as_str())?
        .map(|entry| {
            let (key, _) = entry?;
            Ok(key
                .value()
                .strip_prefix(&start)
                .unwrap_or_default()
                .to_owned())
        })
        .collect()
}

fn newest_first<T: DeserializeOwned>(
    table: &impl ReadableTable<&'static str, &'static [u8]>,
    before: Option<&str>,
    limit: usize,
    is_wanted: impl Fn(&T) -> bool,
) -> Result<Vec<T>, redb::Error> {
    let end = before.map_or_else(|| AFTER_IDS.to_string(), str::to_owned);
    newest_among(table, ""..&end, limit, is_wanted)
}

fn newest_among<T: DeserializeOwned>(
    table: &impl ReadableTable<&'static str, &'static [u8]>,
    ids: std::ops::Range<&str>,
    limit: usize,
    is_wanted: impl Fn(&T) -> bool,
) -> Result<Vec<T>, redb::Error> {
    table
        .range(ids)?
        .rev()
        .map(|entry| {
            let (_, record) = entry?;
            decode(record.value())
        })
        .filter(|record| record.as_ref().map_or(true, &is_wanted))
        .take(limit)
        .collect()
}

fn get<T: DeserializeOwned>(
    table: &impl ReadableTable<&'static str, &'static [u8]>,
    id: &str,
) -> Result<Option<T>, redb::Error> {
    table
        .get(id)?
        .map(|record| decode(record.value()))
        .transpose()
}

fn put<T: Serialize>(
    table: &mut Table<'_, &'static str, &'static [u8]>,
    id: &str,
    record: &T,
) -> Result<(), redb::Error> {
    let json = serde_json::to_vec(record).map_err(|error| corrupt(&error))?;
    table.insert(id, json.as_slice())?;
    Ok(())
}

fn decode<T: DeserializeOwned>(json: &[u8]) -> Result<T, redb::Error> {
    serde_json::from_slice(json).map_err(|error| corrupt(&error))
}

fn corrupt(error: &serde_json::Error) -> redb::Error {
    redb::Error::Corrupted(error.to_string())
}
