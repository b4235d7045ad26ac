//! Everything in `why`, the audit and the archive that has a part for each service. A new service adds its part
//! here, and the compiler lists what is missing.

use std::collections::BTreeMap;

use sqlx::PgConnection;
use tercet_client::service::{PerService, Service};
use tercet_inventory_model::rows::Restocked;
use tercet_model::{
    Model,
    audit::{Aggregates, among},
    locks::Lock,
    of,
};
use tercet_order_model::{domain::AfterSale, rows::Sold};
use tercet_payment_model::audit as payment;
use uuid::Uuid;

use crate::{
    audit::{
        archived::Archived,
        topics::{FormerTopics, TopicSource, Topics},
    },
    records::{
        Account, DeadLetter, Event, GatewayCall, Guard, LedgerEntry, Order, Payment, PendingRefund,
        ProcessorRecords, Refund, Reservation, Saga, Shard, Stock,
    },
};

/// The description of a service's database.
pub fn model(service: Service) -> &'static Model {
    match service {
        Service::Order => &tercet_order_model::MODEL,
        Service::Payment => &tercet_payment_model::MODEL,
        Service::Inventory => &tercet_inventory_model::MODEL,
    }
}

/// How the audit finds a service's aggregates.
pub(crate) fn aggregates(service: Service) -> Aggregates {
    match service {
        Service::Order => tercet_order_model::audit::AGGREGATES,
        Service::Payment => payment::AGGREGATES,
        Service::Inventory => tercet_inventory_model::audit::AGGREGATES,
    }
}

/// The rows of one database; each service has its own kinds of them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rows {
    pub order: Option<Order>,
    /// The latest.
    pub saga: Option<Saga>,
    pub dead_letters: Vec<DeadLetter>,
    pub payment: Option<Payment>,
    pub refunds: Vec<Refund>,
    pub pending_refund: Option<PendingRefund>,
    pub calls: Vec<GatewayCall>,
    pub reservation: Option<Reservation>,
    pub guards: Vec<Guard>,
    pub events: Vec<Event>,
    /// Only if Debezium is to publish, and does not.
    pub connector: Option<Connector>,
    /// Transactions that hold rows which the order needs.
    pub locks: Vec<Lock>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Connector {
    pub status: tercet_outbox::debezium::Status,
    /// The id and the bytes of the largest unconfirmed event, if no connector runs.
    pub largest: Option<(Uuid, i32)>,
    /// Why its task has failed, or why that is not known.
    pub failure: Option<String>,
}

impl Rows {
    /// The rows that the rules of `why` need from a service's own tables. `key` is the id that [`Model::key`] names.
    pub(crate) async fn read(
        service: Service,
        database: &mut PgConnection,
        key: Uuid,
    ) -> sqlx::Result<Self> {
        Ok(match service {
            Service::Order => Self {
                order: of(database, key).await?.pop(),
                saga: of(database, key).await?.pop(),
                dead_letters: of(database, key).await?,
                ..Self::default()
            },
            Service::Payment => Self {
                payment: of(database, key).await?.pop(),
                refunds: of(database, key).await?,
                pending_refund: of(database, key).await?.pop(),
                calls: of(database, key).await?,
                ..Self::default()
            },
            Service::Inventory => Self {
                reservation: of(database, key).await?.pop(),
                ..Self::default()
            },
        })
    }
}

/// A service's events, and its decisions about commands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outbox {
    pub service: Service,
    /// By aggregate and version.
    pub events: Vec<Event>,
    pub guards: Vec<Guard>,
}

/// Where the audit reads.
#[derive(Debug, Clone)]
pub struct Sources {
    pub order_database: String,
    pub payment_database: String,
    pub inventory_database: String,
    /// The card processor.
    pub gateway_url: String,
    pub topics: TopicSource,
}

impl Sources {
    pub fn new(databases: PerService<&str>, gateway_url: String, topics: TopicSource) -> Self {
        Self {
            order_database: databases.order.to_owned(),
            payment_database: databases.payment.to_owned(),
            inventory_database: databases.inventory.to_owned(),
            gateway_url,
            topics,
        }
    }

    pub fn databases(&self) -> PerService<&str> {
        PerService::new(
            &self.order_database,
            &self.payment_database,
            &self.inventory_database,
        )
    }
}

/// Everything that the audit reads about some orders.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Evidence {
    /// By order id.
    pub orders: BTreeMap<Uuid, Order>,
    /// By saga id.
    pub sagas: BTreeMap<Uuid, Saga>,
    /// By payment id.
    pub payments: BTreeMap<Uuid, Payment>,
    pub ledger: Vec<LedgerEntry>,
    /// By reservation id.
    pub reservations: BTreeMap<Uuid, Reservation>,
    /// By SKU.
    pub stock: BTreeMap<String, Stock>,
    pub shards: Vec<Shard>,
    pub books: ProcessorRecords,
    /// One for each service.
    pub outboxes: Vec<Outbox>,
    pub topics: Topics,
    pub archived: Archived,
}

impl Evidence {
    /// Reads a service's own rows of the aggregates `ids`.
    pub(crate) async fn read_rows(
        &mut self,
        service: Service,
        snapshot: &mut PgConnection,
        ids: &[Uuid],
    ) -> sqlx::Result<()> {
        match service {
            Service::Order => {
                self.orders = by_key(among(snapshot, "id", ids).await?, |it: &Order| it.id);
                self.sagas = by_key(among(snapshot, "order_id", ids).await?, |it: &Saga| it.id);
            }
            Service::Payment => {
                self.payments = by_key(among(snapshot, "id", ids).await?, |it: &Payment| it.id);
                self.ledger = among(snapshot, "payment_id", ids).await?;
                // In the same snapshot: each payment is either stored or archived.
                for (id, kept) in payment::archived_sums(snapshot, ids).await? {
                    self.archived
                        .payments
                        .insert(id, (kept, Account::default()));
                }
            }
            Service::Inventory => {
                let reservations = among(snapshot, "id", ids).await?;
                self.reservations = by_key(reservations, |it: &Reservation| it.id);
            }
        }
        Ok(())
    }

    /// The orders that the participants' rows name.
    pub(crate) fn order_ids(&self) -> impl Iterator<Item = Uuid> {
        let payments = self.payments.values().map(|it| it.order_id);
        payments.chain(self.reservations.values().map(|it| it.order_id))
    }

    pub(crate) fn append_rows(&mut self, page: &mut Self) {
        self.orders.append(&mut page.orders);
        self.sagas.append(&mut page.sagas);
        self.payments.append(&mut page.payments);
        self.ledger.append(&mut page.ledger);
        self.reservations.append(&mut page.reservations);
        self.stock.append(&mut page.stock);
        self.shards.append(&mut page.shards);
    }

    /// The version of an aggregate: that of its latest event. Callers choose the
    /// ids, so one id may name different things in two services.
    pub(crate) fn version_of(&self, service: Service, aggregate_id: &str) -> Option<i64> {
        let id = aggregate_id.parse().ok()?;
        match service {
            Service::Order => self.orders.get(&id).map(|order| order.version),
            Service::Payment => self.payments.get(&id).map(|payment| payment.version),
            Service::Inventory => self.reservations.get(&id).map(|it| it.version),
        }
    }
}

/// What has happened after the sales of some [`Evidence`], and other facts beside it.
#[derive(Debug, Default)]
pub(crate) struct Sales {
    pub(crate) orders: BTreeMap<Uuid, AfterSale>,
    pub(crate) restocked: Vec<Restocked>,
    /// By payment id.
    pub(crate) extra_charges: BTreeMap<String, Vec<tercet_processor::ExtraCharge>>,
    /// The key is a former `TOPIC_PREFIX`. All other events belong on [`Evidence::topics`].
    pub(crate) former_topics: BTreeMap<String, FormerTopics>,
}

impl Sales {
    pub(crate) async fn read_rows(
        &mut self,
        service: Service,
        snapshot: &mut PgConnection,
        ids: &[Uuid],
    ) -> sqlx::Result<()> {
        match service {
            Service::Order => {
                let sold = among::<Sold>(snapshot, "id", ids).await?;
                self.orders = sold.into_iter().map(|it| (it.id, it.after_sale)).collect();
            }
            Service::Inventory => self.restocked = among(snapshot, "reservation_id", ids).await?,
            Service::Payment => {}
        }
        Ok(())
    }
}

fn by_key<K: Ord, T>(rows: Vec<T>, key: impl Fn(&T) -> K) -> BTreeMap<K, T> {
    rows.into_iter().map(|row| (key(&row), row)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_participant_has_rules_for_archiving() {
        for service in Service::ALL {
            let has_rules = model(service).archive_rules.is_some();
            assert_eq!(has_rules, service.is_participant(), "{service}");
        }
    }
}
