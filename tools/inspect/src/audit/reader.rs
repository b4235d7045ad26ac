//! Reads the evidence in pages, so that memory does not grow with the orders.
//!
//! The card processor and the topics cannot be asked for a page, so they are copied to temporary files first. Every
//! aggregate that any source names is put on a list. A page takes some from that list, and adds the other parts of
//! their orders. The orders come first, so what is left afterwards belongs to none.
//!
//! Orders go on meanwhile, so everything is judged as of the start: what has changed since then is in flight.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use futures::{StreamExt as _, TryStreamExt as _};
use sqlx::PgConnection;
use tercet_client::service::{PerService, Service};
use tercet_model::{audit as rows, installation::Installation, outbox};
use tercet_order_model::{audit as order, recovery};
use tercet_payment_model::audit as payment;
use tercet_processor::{Api, Books, Scratch};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    Evidence, LeftOut, Options, Outbox, Sources,
    former::{FormerReader, prefix_of},
    gaps::{Gaps, describe},
    published::Published,
};
use crate::{
    connect,
    endpoints::Part,
    extra_charges, models,
    records::{Account, Event, Stock},
    schema,
};

const PAGE_SIZE: usize = 250;
/// Each row of a page is found by an index, whatever the statistics say.
const BEGIN_PAGE: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SET LOCAL enable_seqscan = off; SET LOCAL jit = off";
/// The services' roles have short timeouts, and a scan takes as long as its table is.
const BEGIN_SCAN: &str =
    "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SET LOCAL statement_timeout = 0;
    SET LOCAL idle_in_transaction_session_timeout = '10min'";

pub(super) struct Reader<'a> {
    options: &'a Options,
    databases: Databases<'a>,
    books: Option<Books>,
    /// The charges that an earlier release made before the payment database was created.
    older_charges: usize,
    pub(super) published: Published,
    pub(super) former: FormerReader<'a>,
    /// By service: the aggregates that are still to be read.
    work: PerService<Scratch>,
    began: (Instant, OffsetDateTime),
    pub(super) gaps: Gaps,
    /// Of the latest page.
    pub(super) sales: models::Sales,
}

struct Databases<'a> {
    urls: PerService<&'a str>,
    open: PerService<Option<PgConnection>>,
}

impl Databases<'_> {
    /// Connects if necessary. The caller calls [`end`].
    async fn begin(
        &mut self,
        service: Service,
        begin: &'static str,
    ) -> anyhow::Result<&mut PgConnection> {
        let open = &mut self.open[service];
        let connection = if let Some(connection) = open.take() {
            open.insert(connection)
        } else {
            let connection = open.insert(connect::database(self.urls[service]).await?);
            schema::require_support(service, connection).await?;
            connection
        };
        sqlx::raw_sql(begin).execute(&mut *connection).await?;
        Ok(connection)
    }
}

async fn end<T>(connection: &mut PgConnection, read: T) -> anyhow::Result<T> {
    sqlx::raw_sql("COMMIT").execute(connection).await?;
    Ok(read)
}

impl<'a> Reader<'a> {
    pub(super) async fn open(
        sources: &'a Sources,
        options: &'a Options,
        note: &(dyn Fn(&str) + Sync),
    ) -> anyhow::Result<Self> {
        let (urls, open) = (sources.databases(), PerService::default());
        let mut reader = Self {
            options,
            databases: Databases { urls, open },
            books: None,
            older_charges: 0,
            published: Published::new(sources.topics.clone(), options.since)?,
            former: FormerReader::new(&sources.topics, options.since),
            work: PerService::from_fn(|_| Scratch::new()).transpose()?,
            began: (Instant::now(), tercet_client::settings::now()),
            gaps: Gaps(options.left_out.clone()),
            sales: models::Sales::default(),
        };
        let ours = reader.read_installations().await?;
        reader.published.ours = ours;
        reader
            .copy_books(&sources.gateway_url, ours.payment, note)
            .await?;
        note("topics");
        let topics = reader.published.read(Some(reader.work.clone()));
        reader.gaps.read(Part::Kafka, topics).await?;
        for service in Service::ALL {
            note(&format!("ids in the {service} database"));
            reader.list_aggregates(service).await?;
        }
        Ok(reader)
    }

    async fn read_installations(&mut self) -> anyhow::Result<PerService<Option<Installation>>> {
        let mut ours = PerService::<Option<Installation>>::default();
        for service in Service::ALL {
            let installation = self.gaps.read(Part::Database(service), async {
                let database = self.databases.begin(service, BEGIN_PAGE).await?;
                let installation = Installation::find(database).await?;
                end(database, installation).await
            });
            ours[service] = installation.await?.flatten();
        }
        // The card processor may take an hour, and a connection that is idle for so long may be closed.
        self.databases.open = PerService::default();
        Ok(ours)
    }

    async fn copy_books(
        &mut self,
        url: &str,
        ours: Option<Installation>,
        note: &(dyn Fn(&str) + Sync),
    ) -> anyhow::Result<()> {
        let options = self.options;
        let created_at = ours.map_or(OffsetDateTime::UNIX_EPOCH, |it| it.created_at);
        let books = self.gaps.read(Part::Gateway, async {
            let api = Api::new(url, options.gateway_key.clone(), options.gateway_rate)?;
            let mut books = Books::new(api, ours.map(|it| it.id))?;
            let events = books.read_events(options.since, note).await;
            books.read(options.since, note).await?;
            for id in books.payment_ids() {
                let id = id?;
                // Those of a detached copy's original. A payment that the database has is still compared.
                match books.unnamed_charges_before(id, created_at)? {
                    Some(count) => self.older_charges += count,
                    None => self.work.payment.add_key(&id.to_string())?,
                }
            }
            Ok((books, events))
        });
        if let Some((books, events)) = books.await? {
            self.books = Some(books);
            self.gaps.0.extend(events.err().map(|error| LeftOut {
                source: "card processor's events, with the idempotency keys".to_owned(),
                reason: describe(&error),
                part: None,
            }));
        }
        Ok(())
    }

    async fn list_aggregates(&mut self, service: Service) -> anyhow::Result<()> {
        let since = self.options.since.unwrap_or(OffsetDateTime::UNIX_EPOCH);
        let list = self.gaps.read(Part::Database(service), async {
            let database = self.databases.begin(service, BEGIN_SCAN).await?;
            let mut ids = models::aggregates(service).changed(database, since);
            while let Some(id) = ids.try_next().await? {
                self.work[service].add_key(&id)?;
            }
            drop(ids);
            end(database, ()).await
        });
        list.await.map(drop)
    }

    /// What is known without any order.
    pub(super) fn empty_page(&self) -> Evidence {
        Evidence {
            topics: self.published.summary(),
            ..Evidence::default()
        }
    }

    pub(super) fn other_charges(&self) -> usize {
        self.books.as_ref().map_or(0, Books::other_charges) + self.older_charges
    }

    /// The next page, and the time from the start to it. The ages in it count to its own time.
    pub(super) async fn next_page(&mut self) -> anyhow::Result<Option<(Evidence, Duration)>> {
        let mut ids = PerService::<Vec<String>>::default();
        for service in Service::ALL {
            ids[service] = self.work[service].keys(None, PAGE_SIZE)?;
            if !ids[service].is_empty() {
                let elapsed = self.began.0.elapsed();
                let page = Box::pin(self.read_page(service, ids, elapsed)).await?;
                return Ok(Some((page, elapsed)));
            }
        }
        Ok(None)
    }

    /// An effect is read before its cause: the orders, which say what has finished, before the participants.
    async fn read_page(
        &mut self,
        first: Service,
        mut ids: PerService<Vec<String>>,
        elapsed: Duration,
    ) -> anyhow::Result<Evidence> {
        if first.is_participant() {
            let mut rows = Evidence::default();
            self.read_database(first, &ids[first], &mut rows).await?;
            ids.order = rows.order_ids().map(|it| it.to_string()).collect();
        }
        let mut page = Evidence::default();
        for service in Service::ALL {
            let key = models::model(service).key;
            let parts =
                (page.orders.values()).map(|it| key.pick(it.id, it.payment_id, it.reservation_id));
            ids[service].extend(parts.map(|it| it.to_string()));
            ids[service].sort_unstable();
            ids[service].dedup();
            self.work[service].remove_keys(ids[service].iter().map(String::as_str))?;
            if !self
                .read_database(service, &ids[service], &mut page)
                .await?
            {
                // Its records would look like losses. The card processor's can still be checked alone.
                let ids = std::mem::take(&mut ids[service]);
                if service == Service::Payment {
                    self.add_accounts(&mut page, &uuids(&ids), elapsed).await?;
                }
            }
        }
        self.add_accounts(&mut page, &uuids(&ids.payment), elapsed)
            .await?;
        self.add_records(&mut page, &ids).await?;
        self.read_orders_again(&mut page, &ids).await?;
        Ok(page)
    }

    /// Reads the records of these aggregates, from each topic that one of their events names.
    async fn add_records(
        &mut self,
        page: &mut Evidence,
        ids: &PerService<Vec<String>>,
    ) -> anyhow::Result<()> {
        if self.gaps.has(Part::Kafka) {
            return Ok(());
        }
        let former = self.former.read(page, ids, &mut self.gaps).await?;
        let current = page.published_events().filter_map(|(service, event)| {
            let is_former =
                prefix_of(service, event).is_some_and(|prefix| former.contains_key(prefix));
            (!is_former).then_some(event)
        });
        let current: Vec<_> = current.collect();
        let topics = self.published.records_for(&current, ids);
        let topics = self.gaps.read(Part::Kafka, topics).await?;
        page.topics = topics.unwrap_or_default();
        self.sales.former_topics = former;
        Ok(())
    }

    /// In one snapshot. Returns whether it could be read.
    async fn read_database(
        &mut self,
        service: Service,
        ids: &[String],
        page: &mut Evidence,
    ) -> anyhow::Result<bool> {
        let read = self.gaps.read(Part::Database(service), async {
            let database = self.databases.begin(service, BEGIN_PAGE).await?;
            page.read_rows(service, database, &uuids(ids)).await?;
            self.sales.read_rows(service, database, &uuids(ids)).await?;
            let mut events = outbox::events_of(database, ids).await?;
            let unchecked = &mut self.published.unchecked;
            events.retain(|event| unchecked.admit(service, Some(&event.aggregate_type)));
            outbox::mark_unconfirmed(database, &mut events).await?;
            let mut guards = Vec::new();
            if service.is_participant() {
                let sagas: Vec<Uuid> = page.sagas.keys().copied().collect();
                guards = rows::among(database, "saga_id", &sagas).await?;
            }
            let events = from(events, self.options.since);
            page.outboxes.push(Outbox {
                service,
                events,
                guards,
            });
            end(database, ()).await
        });
        Ok(read.await?.is_some())
    }

    async fn add_accounts(
        &mut self,
        page: &mut Evidence,
        ids: &[Uuid],
        elapsed: Duration,
    ) -> anyhow::Result<()> {
        let Some(books) = self.books.as_ref().filter(|_| !ids.is_empty()) else {
            return Ok(());
        };
        let stored = self.gaps.read(Part::Database(Service::Payment), async {
            let database = self.databases.begin(Service::Payment, BEGIN_PAGE).await?;
            let intents = payment::intent_ids(database, ids).await?;
            let by_saga = BTreeSet::from_iter(payment::saga_refunds(database, ids).await?);
            end(database, (intents, by_saga)).await
        });
        let (intents, by_saga) = stored.await?.unwrap_or_default();
        for intent in intents.iter().filter(|_| self.options.since.is_some()) {
            self.gaps
                .read(Part::Gateway, books.read_intent(intent))
                .await?;
        }
        self.sales.extra_charges.clear();
        for &id in ids {
            let (mut account, mut histories) = (Account::default(), books.of(id)?);
            let extra = extra_charges::remove_refunded(&mut histories, &intents);
            self.sales.extra_charges.insert(id.to_string(), extra);
            for history in histories {
                history.add_to(&mut account, (id, self.began.1), |it| by_saga.contains(it));
            }
            account.unchanged_for = account.unchanged_for.map(|it| it + elapsed);
            if let Some((_, archived)) = page.archived.payments.get_mut(&id) {
                *archived = account;
            } else if !account.intents.is_empty() {
                page.books.payments.insert(id, account);
            }
        }
        Ok(())
    }

    /// An order that has changed since it was read is in flight, however old it looked. And an order is archived
    /// before its other parts, so this finds those that were still read, and whose other parts were not.
    async fn read_orders_again(
        &mut self,
        page: &mut Evidence,
        ids: &PerService<Vec<String>>,
    ) -> anyhow::Result<()> {
        let all: Vec<Uuid> = ids.iter().flat_map(|(_, ids)| uuids(ids)).collect();
        let mut alone = uuids(&ids.inventory);
        let named: BTreeSet<Uuid> = page.orders.values().map(|it| it.reservation_id).collect();
        alone.retain(|it| !named.contains(it));
        let read = self.gaps.read(Part::Database(Service::Order), async {
            let database = self.databases.begin(Service::Order, BEGIN_PAGE).await?;
            for (id, version) in order::versions(database, &uuids(&ids.order)).await? {
                if let Some(order) = page.orders.get_mut(&id).filter(|it| it.version != version) {
                    order.changed.at = order.changed.now;
                }
            }
            page.exclude_archived(order::archived(database, &all, &alone).await?);
            page.exclude_recovered(&recovery::recovered_among(database, Some(&all)).await?);
            // These have no order that their money could belong to.
            for id in recovery::kept(database).await? {
                page.archived.ids.insert(id);
                if !page.payments.contains_key(&id) {
                    page.books.payments.remove(&id);
                }
            }
            end(database, ()).await
        });
        read.await.map(drop)
    }

    /// Passes all stock to `judge`, in pages of one snapshot.
    pub(super) async fn read_stock(
        &mut self,
        mut judge: impl FnMut(Evidence),
    ) -> anyhow::Result<()> {
        let read = self.gaps.read(Part::Database(Service::Inventory), async {
            let database = self.databases.begin(Service::Inventory, BEGIN_SCAN).await?;
            let mut pages = rows::each::<Stock>(database).chunks(PAGE_SIZE);
            while let Some(page) = pages.next().await {
                let stock = page.into_iter().map(|it| it.map(|it| (it.sku.clone(), it)));
                let stock = stock.collect::<Result<_, _>>()?;
                judge(Evidence {
                    stock,
                    ..Evidence::default()
                });
            }
            drop(pages);
            let mut pages = rows::each(database).chunks(PAGE_SIZE);
            while let Some(page) = pages.next().await {
                let shards = page.into_iter().collect::<Result<_, _>>()?;
                judge(Evidence {
                    shards,
                    ..Evidence::default()
                });
            }
            drop(pages);
            end(database, ()).await
        });
        read.await.map(drop)
    }
}

/// Without each aggregate's events from before `since`, whose records are not read. As after retention, the rest has
/// no gap.
fn from(mut events: Vec<Event>, since: Option<OffsetDateTime>) -> Vec<Event> {
    let mut begun = None;
    events.retain(|it| {
        if Some(it.written.at) >= since || it.pending.is_some() {
            begun = Some(it.aggregate_id.clone());
        }
        begun.as_ref() == Some(&it.aggregate_id)
    });
    events
}

/// An outbox or a topic may name an aggregate by any text.
fn uuids(ids: &[String]) -> Vec<Uuid> {
    ids.iter().filter_map(|it| it.parse().ok()).collect()
}
