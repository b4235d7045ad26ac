//! The [`Evidence`] that the invariants judge, and where it is read.

use std::time::Duration;

use tercet_client::service::Service;
use uuid::Uuid;

use super::{Evidence, Options, Sources, reader::Reader, topics::TopicSource};
use crate::{
    endpoints::Endpoints,
    records::{Event, Order, Saga},
};

impl From<Endpoints> for Sources {
    fn from(endpoints: Endpoints) -> Self {
        let topics = TopicSource::Kafka {
            brokers: endpoints.brokers,
            prefix: endpoints.topic_prefix,
        };
        Self::new(endpoints.databases.urls(), endpoints.gateway_url, topics)
    }
}

impl Evidence {
    /// Reads all sources into memory. The audit itself judges one page at a time.
    pub async fn gather(sources: &Sources) -> anyhow::Result<Self> {
        let options = Options::from_env(Duration::ZERO);
        let mut reader = Reader::open(sources, &options, &|_| {}).await?;
        let mut all = reader.empty_page();
        all.topics.partitions.clear();
        while let Some((page, _)) = reader.next_page().await? {
            all.append(page);
        }
        reader.read_stock(|page| all.append(page)).await?;
        reader.gaps.require_none().map(|()| all)
    }

    fn append(&mut self, mut page: Self) {
        self.append_rows(&mut page);
        self.books.payments.append(&mut page.books.payments);
        self.topics.partitions.append(&mut page.topics.partitions);
        self.archived.ids.append(&mut page.archived.ids);
        self.archived.payments.append(&mut page.archived.payments);
        for mut outbox in page.outboxes {
            match (self.outboxes.iter_mut()).find(|it| it.service == outbox.service) {
                Some(known) => {
                    known.events.append(&mut outbox.events);
                    known.guards.append(&mut outbox.guards);
                }
                None => self.outboxes.push(outbox),
            }
        }
    }

    /// The events that the outboxes call published.
    pub(super) fn published_events(&self) -> impl Iterator<Item = (Service, &Event)> {
        self.outboxes.iter().flat_map(|outbox| {
            let published = outbox.events.iter().filter(|event| event.pending.is_none());
            published.map(|event| (outbox.service, event))
        })
    }

    /// The latest saga of `order`: the one that decides how it ends.
    pub fn saga_of(&self, order: &Order) -> Option<&Saga> {
        self.sagas.get(&order.latest_saga_id())
    }

    /// Whether a refund or dispute of the payment changed less than `settle` ago, here or at the card processor:
    /// the other side may not have it yet.
    pub fn is_changing(&self, payment_id: Uuid, settle: Duration) -> bool {
        let here = self.payments.get(&payment_id).map(|it| it.changed.age());
        let there = self.books.of(payment_id).unchanged_for;
        there.is_some_and(|there| there < settle || here.is_some_and(|here| here < settle))
    }

    /// Removes the orders whose ids are among the archived ones, with their sagas and events.
    pub(super) fn exclude_archived(&mut self, ids: Vec<Uuid>) {
        self.archived.ids = ids.into_iter().collect();
        let ids = &self.archived.ids;
        self.orders.retain(|id, _| !ids.contains(id));
        self.sagas.retain(|_, saga| !ids.contains(&saga.order_id));
        for outbox in &mut self.outboxes {
            let events = &mut outbox.events;
            events.retain(|event| !self.archived.has(&event.aggregate_id));
        }
    }
}
