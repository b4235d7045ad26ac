//! The card processor's records, by payment.

use std::{collections::BTreeSet, time::Duration};

use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tercet_payment_model::EVENT_TYPES;
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    Account, Api, Charge, GatewayRefund, Scratch,
    objects::{Dispute, Event, Intent, Refund},
    periods::Period,
};

const CAPTURED: &str = "payment_intent.succeeded";
const KEYS_AT_ONCE: usize = 1_000;

/// What the lists have shown.
#[derive(Debug)]
pub struct Books {
    api: Api,
    installation: Option<Uuid>,
    /// By intent.
    objects: Scratch,
    /// By payment.
    intents: Scratch,
    other_charges: usize,
}

#[derive(Serialize, Deserialize)]
enum Object {
    /// The intent itself has been read.
    Known,
    Refund(Refund),
    Dispute(Dispute),
    Event(Event),
}

/// An intent, and what became of it.
#[derive(Debug, Clone)]
pub struct History {
    pub intent: Intent,
    /// Oldest first.
    pub refunds: Vec<Refund>,
    pub disputes: Vec<Dispute>,
    pub(crate) events: Vec<Event>,
}

impl Books {
    /// The charges of other installations than this one are left out, like those of other programs.
    pub fn new(api: Api, installation: Option<Uuid>) -> anyhow::Result<Self> {
        Ok(Self {
            api,
            installation,
            objects: Scratch::new()?,
            intents: Scratch::new()?,
            other_charges: 0,
        })
    }

    /// Reads the events, before [`read`](Self::read). Without them, idempotency keys are unknown, and `since` finds
    /// no change of an older refund or dispute. `note` gets the progress.
    pub async fn read_events(
        &self,
        since: Option<OffsetDateTime>,
        note: &(dyn Fn(&str) + Sync),
    ) -> anyhow::Result<()> {
        let types = EVENT_TYPES.into_iter().chain([CAPTURED]).enumerate();
        let types = types.map(|(at, kind)| (format!("types[{at}]"), kind.to_owned()));
        let filter: Vec<_> = types.collect();
        let add = |event: Event| {
            let subject = event.data.object.clone();
            let intent =
                (subject.payment_intent).or((event.kind == CAPTURED).then_some(subject.id));
            self.push(intent, &Object::Event(event))
        };
        self.each("events", &filter, since, note, add).await
    }

    /// Reads all intents, or those that were created or have changed at `since` or later.
    pub async fn read(
        &mut self,
        since: Option<OffsetDateTime>,
        note: &(dyn Fn(&str) + Sync),
    ) -> anyhow::Result<()> {
        // The intents come last, so that none is missing for a refund or a dispute that is made meanwhile.
        let mut others = 0;
        self.read_later_objects(&[], since, note).await?;
        let add = |intent: Intent| {
            others += usize::from(!self.add_intent(&intent)? && intent.is_captured());
            Ok(())
        };
        self.each("payment_intents", &[], since, note, add).await?;
        self.other_charges = others;
        let mut ids = self.objects.keys(None, since.map_or(0, |_| KEYS_AT_ONCE))?;
        while let Some(last) = ids.last() {
            note("older intents that have changed");
            for id in &ids {
                self.read_intent(id).await?;
            }
            ids = self.objects.keys(Some(last), KEYS_AT_ONCE)?;
        }
        Ok(())
    }

    /// Reads one intent with its refunds and disputes, unless the lists had it.
    pub async fn read_intent(&self, id: &str) -> anyhow::Result<()> {
        let objects = self.objects.get::<Object>(id)?;
        let is_id = id
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || it == b'_');
        if !is_id || objects.iter().any(|it| matches!(it, Object::Known)) {
            return Ok(());
        }
        let intent = self.api.get(&format!("payment_intents/{id}"), &[]).await?;
        if intent.map(|it| self.add_intent(&it)).transpose()? == Some(true) {
            let filter = [("payment_intent".to_owned(), id.to_owned())];
            self.read_later_objects(&filter, None, &|_| {}).await?;
        }
        Ok(())
    }

    async fn read_later_objects(
        &self,
        filter: &[(String, String)],
        since: Option<OffsetDateTime>,
        note: &(dyn Fn(&str) + Sync),
    ) -> anyhow::Result<()> {
        let refund = |it: Refund| self.push(it.payment_intent.clone(), &Object::Refund(it));
        self.each("refunds", filter, since, note, refund).await?;
        let dispute = |it: Dispute| self.push(it.payment_intent.clone(), &Object::Dispute(it));
        self.each("disputes", filter, since, note, dispute).await
    }

    async fn each<T: DeserializeOwned>(
        &self,
        path: &str,
        filter: &[(String, String)],
        since: Option<OffsetDateTime>,
        note: &(dyn Fn(&str) + Sync),
        mut add: impl FnMut(T) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let period = Period {
            start: since.map(OffsetDateTime::unix_timestamp),
            end: None,
        };
        let (mut list, mut count) = (self.api.list_periods(path, filter, period), 0_usize);
        while let Some(object) = list.try_next().await? {
            if count.is_multiple_of(100) {
                note(&format!("{count} {}", path.replace('_', " ")));
            }
            count += 1;
            add(object)?;
        }
        Ok(())
    }

    fn push(&self, intent: Option<String>, object: &Object) -> anyhow::Result<()> {
        intent.map_or(Ok(()), |intent| self.objects.push(&intent, object))
    }

    /// Returns whether it is ours.
    fn add_intent(&self, intent: &Intent) -> anyhow::Result<bool> {
        self.objects.push(&intent.id, &Object::Known)?;
        let Some(payment_id) = intent.payment_id(self.installation) else {
            return Ok(false);
        };
        self.intents.push(&payment_id.to_string(), intent)?;
        Ok(true)
    }

    /// The number of listed charges of other programs and installations.
    pub fn other_charges(&self) -> usize {
        self.other_charges
    }

    /// The number of a payment's charges, if all its intents name no installation and are older than `time`.
    pub fn unnamed_charges_before(
        &self,
        payment_id: Uuid,
        time: OffsetDateTime,
    ) -> anyhow::Result<Option<usize>> {
        let intents: Vec<Intent> = self.intents.get(&payment_id.to_string())?;
        let is_older = intents
            .iter()
            .all(|it| it.is_unnamed_before(time.unix_timestamp()));
        Ok(is_older.then(|| intents.iter().filter(|it| it.is_captured()).count()))
    }

    /// The payments that have an intent.
    pub fn payment_ids(&self) -> impl Iterator<Item = anyhow::Result<Uuid>> {
        let (mut page, mut last) = (Vec::new().into_iter(), None);
        std::iter::from_fn(move || {
            if page.len() == 0 {
                match self.intents.keys(last.as_deref(), KEYS_AT_ONCE) {
                    Ok(keys) => page = keys.into_iter(),
                    Err(error) => return Some(Err(error)),
                }
            }
            let id = last.insert(page.next()?);
            Some(id.parse().map_err(anyhow::Error::from))
        })
    }

    /// The intents of a payment, oldest first.
    pub fn of(&self, payment_id: Uuid) -> anyhow::Result<Vec<History>> {
        let mut intents: Vec<Intent> = self.intents.get(&payment_id.to_string())?;
        // Periods are read in any order. The sorts are stable, so objects of one second stay as they were listed.
        intents.reverse();
        intents.sort_by_key(|intent| intent.created);
        let history = |intent: Intent| {
            let (objects, mut seen) = (self.objects.get(&intent.id)?, BTreeSet::new());
            let mut history = History {
                intent,
                refunds: Vec::new(),
                disputes: Vec::new(),
                events: Vec::new(),
            };
            // Lists begin with the newest object, and of one that was read twice the later state counts.
            for object in objects.into_iter().rev() {
                match object {
                    Object::Refund(it) if seen.insert(it.id.clone()) => history.refunds.push(it),
                    Object::Dispute(it) if seen.insert(it.id.clone()) => history.disputes.push(it),
                    Object::Event(it) => history.events.push(it),
                    Object::Known | Object::Refund(_) | Object::Dispute(_) => {}
                }
            }
            history.refunds.sort_by_key(|refund| refund.created);
            history.disputes.sort_by_key(|dispute| dispute.created);
            Ok(history)
        };
        intents.into_iter().map(history).collect()
    }
}

impl History {
    /// Adds it to its payment's account, as of `now`.
    ///
    /// A key whose event is no longer listed cannot be checked, and counts as the one that payment-service sends.
    /// `is_by_saga` tells for Tercet's id of a refund which one that is.
    pub fn add_to(
        &self,
        account: &mut Account,
        (payment_id, now): (Uuid, OffsetDateTime),
        is_by_saga: impl Fn(&str) -> bool,
    ) {
        let intent = &self.intent;
        (account.intents).insert(intent.id.clone(), intent.status.clone());
        account.charges.extend(intent.is_captured().then(|| Charge {
            id: intent.latest_charge.as_ref().unwrap_or(&intent.id).clone(),
            amount: intent.amount_received,
            currency: intent.currency.clone(),
            idempotency_key: self.key(CAPTURED, &intent.id, format!("charge:{payment_id}")),
        }));
        for refund in &self.refunds {
            let usual = match refund.refund_id() {
                Some(id) if is_by_saga(id) => payment_id.to_string(),
                id => format!("refund:{}", id.unwrap_or_default()),
            };
            account.refunds.push(GatewayRefund {
                id: refund.id.clone(),
                amount: refund.amount,
                status: refund.status().to_owned(),
                idempotency_key: self.key("refund.created", &refund.id, usual),
                refund_id: refund.refund_id().map(str::to_owned),
            });
        }
        (account.disputes).extend(self.disputes.iter().map(Dispute::withheld));
        let events = self.events.iter().filter(|it| it.kind != CAPTURED);
        let changes = (events.map(|it| it.created))
            .chain(self.refunds.iter().map(|it| it.created))
            .chain(self.disputes.iter().map(|it| it.created));
        if let Some(latest) = changes.max() {
            // It may have been at the end of that second.
            let seconds = u64::try_from(now.unix_timestamp() - latest - 1).unwrap_or_default();
            account.changed(Duration::from_secs(seconds));
        }
    }

    fn key(&self, kind: &str, id: &str, usual: String) -> Option<String> {
        let mut events = self.events.iter();
        let event = events.find(|it| it.kind == kind && it.data.object.id == id);
        let request = event.and_then(|it| it.request.as_ref().filter(|it| it.id.is_some()));
        request.map_or(Some(usual), |it| it.idempotency_key.clone())
    }
}
