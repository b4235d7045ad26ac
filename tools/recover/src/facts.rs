//! Everything that is known about each order.
//!
//! Orders go on while this is read, so an effect is read before its cause: the topics and the card processor first,
//! then the participants, then the orders. A row that is missing then is lost. A finished order is an effect of its
//! participants too, so the orders are also read before those, and one that has moved in between is not judged.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use anyhow::Context as _;
use sqlx::PgConnection;
use tercet_client::{
    failure::Failure,
    screen::Screen,
    service::{PerService, Service},
    target::Target,
};
use tercet_inspect::{audit::TopicSource, connect, endpoints::Endpoints, health::bounded, schema};
use tercet_inventory_model::recovery::{self as inventory, Reservation};
use tercet_model::installation::Installation;
use tercet_order_model::{
    OrderState,
    domain::Replacement,
    recovery::{self as order, Order, Recovered},
};
use tercet_payment_model::recovery::{self as payment, Payment};
use tercet_processor::{Api, Books, Rate};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    processor::{self, Charge, Charges, Hold},
    topics::{self, Latest, Published, Story, Told},
};

const CONNECT_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);
/// All orders of a large shop take longer than the services' roles allow.
const BEGIN_LONG_READ: &str =
    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = 0;
    SET LOCAL idle_in_transaction_session_timeout = 0";
/// For the clocks of the operator, the databases and the card processor.
const MARGIN: time::Duration = time::Duration::minutes(5);

/// One order, whichever of its parts exist.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Facts {
    /// The order's id. If only the card processor knows the payment, the payment's.
    pub(crate) id: Uuid,
    pub(crate) order: Option<Order>,
    /// The order was placed, or has moved on, while the participants were read.
    pub(crate) is_moving: bool,
    pub(crate) payment: Option<Payment>,
    pub(crate) reservation: Option<Reservation>,
    pub(crate) charges: Vec<Charge>,
    pub(crate) hold: Option<Hold>,
    pub(crate) published: BTreeMap<Service, Published>,
    /// By service: the version up to which an earlier step has accounted for the published events.
    pub(crate) recovered: BTreeMap<Service, i64>,
    /// This run has made it show its payment, which the topic as it was read does not have.
    pub(crate) is_corrected: bool,
    /// `--except` names it.
    pub(crate) is_excepted: bool,
    /// `--refund-shipped` names it.
    pub(crate) may_refund_shipped: bool,
    /// It is lost, and an operator has decided that its money and its stock stay as they are.
    pub(crate) is_kept: bool,
    /// As their rows or their topics have them. Empty unless all orders were read.
    pub(crate) replacements: BTreeMap<Uuid, Replacement>,
    /// The topic shows one of them as claimed or shipped.
    pub(crate) has_shipped_replacement: bool,
    /// One of them has failed, and is lost or was a case of a recovery.
    pub(crate) has_undone_replacement: bool,
}

impl Facts {
    /// Whether nothing but the card processor knows of it.
    pub(crate) fn is_foreign(&self) -> bool {
        let has_row = Service::ALL.iter().any(|it| self.version(*it).is_some());
        !has_row && self.published.is_empty()
    }

    /// What the order's topic has.
    pub(crate) fn story(&self) -> Option<&Story> {
        self.published.get(&Service::Order)?.story.as_deref()
    }

    /// Whether the topic shows the order as claimed or shipped.
    pub(crate) fn has_left(&self) -> bool {
        self.story()
            .is_some_and(|story| story.after_sale.is_with_warehouse())
    }

    /// A value that consumers were told in the lost time.
    pub(crate) fn lost_value<T>(&self, value: impl FnOnce(&Story) -> Option<Told<T>>) -> Option<T> {
        let told = value(self.story()?)?;
        let is_lost = self
            .order
            .as_ref()?
            .lacks_event(told.version, told.event_id);
        (is_lost && !self.is_corrected).then_some(told.value)
    }

    /// Whether an operator has closed the saga of a completed return, and so moved its money and its stock by hand. If
    /// that saga is lost, the topics show it: the order was stuck, and the stock has not taken the return.
    pub(crate) fn is_closed(&self, order: &Order, return_id: Uuid) -> bool {
        let stock = self.published.get(&Service::Inventory);
        let is_taken = stock.is_some_and(|stock| stock.return_ids.contains(&return_id));
        let was_stuck = self.story().is_some_and(|story| story.was_stuck);
        order.closed_saga_ids.contains(&return_id)
            || (!order.saga_ids.contains(&return_id) && was_stuck && !is_taken)
    }

    /// The order, or as much of a lost one as its stock needs, if its topic shows it as confirmed.
    pub(crate) fn sale(&self) -> Option<Cow<'_, Order>> {
        if let Some(order) = &self.order {
            return Some(Cow::Borrowed(order));
        }
        let story = self.story().filter(|story| !story.lines.is_empty())?;
        let confirmation = story.confirmation?;
        let order = Order {
            id: self.id,
            saga_id: confirmation.saga_id,
            reservation_id: confirmation.reservation_id,
            has_hold: story.has_hold,
            lines: story.lines.clone(),
            after_sale: story.after_sale.clone(),
            ..Order::default()
        };
        Some(Cow::Owned(order))
    }

    /// Of a replacement: its original, and what that must know. A lost one counts only if its goods may have left.
    fn as_replacement(&self) -> Option<(Uuid, Replacement)> {
        let Some(order) = &self.order else {
            let story = self.story()?;
            let sale = (self.has_left() || self.is_kept).then_some(&story.after_sale);
            return Some((
                story.replaces_order_id?,
                Replacement::new(&story.lines, story.price_minor, sale),
            ));
        };
        let sale = (order.state() != Some(OrderState::Cancelled)).then_some(&order.after_sale);
        Some((
            order.replaces_order_id?,
            Replacement::new(&order.lines, order.price_minor, sale),
        ))
    }

    /// The version of the service's row.
    pub(crate) fn version(&self, service: Service) -> Option<i64> {
        match service {
            Service::Order => self.order.as_ref().map(|it| it.version),
            Service::Payment => self.payment.as_ref().map(|it| it.version),
            Service::Inventory => self.reservation.as_ref().map(|it| it.version),
        }
    }

    /// The id of the service's part, whether or not it has the row.
    pub(crate) fn id_in(&self, service: Service) -> Option<Uuid> {
        let order = self.order.as_ref();
        let id = match service {
            Service::Order => Some(self.id).filter(|_| !self.is_foreign()),
            Service::Payment => (order.map(|it| it.payment_id))
                .or(self.payment.as_ref().map(|it| it.id))
                .or(self.charges.first().map(|it| it.capture.payment_id)),
            Service::Inventory => {
                (order.map(|it| it.reservation_id)).or(self.reservation.as_ref().map(|it| it.id))
            }
        };
        id.or(self.published.get(&service).map(|it| it.aggregate_id))
    }

    /// The services that have published more than they have stored, or than is on record as lost.
    pub(crate) fn behind_topics(&self) -> Vec<Service> {
        let is_behind = |(service, latest): &(&Service, &Published)| {
            let known = self
                .version(**service)
                .max(self.recovered.get(service).copied());
            latest.version > known.unwrap_or_default()
        };
        let behind = self.published.iter().filter(is_behind);
        behind.map(|(service, _)| *service).collect()
    }
}

/// What no restore has changed. It is read once, before the databases.
pub(crate) struct Outside {
    /// No lost order is older.
    pub(crate) start: OffsetDateTime,
    pub(crate) topics: Latest,
    charges: Charges,
}

pub(crate) struct Databases(pub(crate) PerService<PgConnection>);

impl Databases {
    /// Names all three, and then connects.
    pub(crate) async fn connect(
        targets: &PerService<Target>,
        screen: &Screen,
    ) -> Result<Self, Failure> {
        for (_, target) in targets.iter() {
            target.announce(screen);
        }
        let opened = PerService::join(|it| Self::open(&targets[it])).await;
        Ok(Self(opened.transpose()?))
    }

    pub(crate) async fn open(target: &Target) -> Result<PgConnection, Failure> {
        let (service, variable) = (target.service, target.variable());
        let connecting = async {
            let mut database = connect::database(&target.url).await?;
            schema::require_support(service, &mut database).await?;
            anyhow::Ok(database)
        };
        let connecting = async { connecting.await.map_err(|it| it.to_string()) };
        bounded(CONNECT_TIMEOUT, connecting).await.map_err(|why| {
            let what = format!("cannot open the {service} database ({variable})");
            Failure::unreachable(anyhow::Error::msg(why).context(what))
        })
    }

    pub(crate) async fn installations(&mut self) -> anyhow::Result<PerService<Installation>> {
        let mut read = async |service: Service| {
            let found = Installation::find(&mut self.0[service]).await?;
            found.with_context(|| {
                format!("the {service} database has no identity yet; run {service}-service --migrate only")
            })
        };
        Ok(PerService::new(
            read(Service::Order).await?,
            read(Service::Payment).await?,
            read(Service::Inventory).await?,
        ))
    }

    pub(crate) async fn read_outside(
        &mut self,
        (endpoints, rate): (&Endpoints, Rate),
        topics: &TopicSource,
        since: OffsetDateTime,
        note: &(dyn Fn(&str) + Sync),
    ) -> anyhow::Result<Outside> {
        let ours = self.installations().await?;
        // Such an order may have been charged after `since`, with an intent from before.
        let mut tx = sqlx::Connection::begin_with(&mut self.0.order, BEGIN_LONG_READ).await?;
        let start = order::oldest_unfinished(&mut tx, since).await?;
        tx.rollback().await?;
        let start = start.saturating_sub(MARGIN);
        let api = Api::new(&endpoints.gateway_url, endpoints.gateway_key.clone(), rate)?;
        let books = Books::new(api, Some(ours.payment.id))?;
        let charges = processor::charges(books, start, note).await;
        Ok(Outside {
            start,
            charges: charges.context("cannot read the card processor's lists")?,
            ..Outside::of_topics(topics, &ours).await?
        })
    }

    /// The facts of these orders, or of all. Archived orders are left out.
    pub(crate) async fn read(
        &mut self,
        outside: &Outside,
        ids: Option<&[Uuid]>,
    ) -> sqlx::Result<Vec<Facts>> {
        for (_, database) in self.0.as_mut() {
            sqlx::raw_sql(BEGIN_LONG_READ).execute(database).await?;
        }
        let all = self.read_rows(outside, ids).await?;
        for (_, database) in self.0.as_mut() {
            sqlx::raw_sql("COMMIT").execute(database).await?;
        }
        Ok(all)
    }

    async fn read_rows(
        &mut self,
        outside: &Outside,
        ids: Option<&[Uuid]>,
    ) -> sqlx::Result<Vec<Facts>> {
        let before = order::orders(&mut self.0.order, ids).await?;
        let before: BTreeMap<_, _> = before.into_iter().map(|it| (it.id, it)).collect();
        let is_marked = Installation::read(&mut self.0.inventory).await?.is_restored;
        let mut all = BTreeMap::new();
        for payment in payment::payments(&mut self.0.payment, ids).await? {
            let facts = entry(&mut all, payment.order_id);
            facts.payment = Some(payment);
        }
        for reservation in inventory::reservations(&mut self.0.inventory, ids).await? {
            let facts = entry(&mut all, reservation.order_id);
            facts.reservation = Some(reservation);
        }
        for order in order::orders(&mut self.0.order, ids).await? {
            let facts = entry(&mut all, order.id);
            // Nothing is reserved under the mark, so such a reservation is lost however the order moves.
            let lacks_stock =
                is_marked && facts.reservation.is_none() && order.relies_on_reservation();
            facts.is_moving =
                !lacks_stock && !before.get(&order.id).is_some_and(|it| order.is_where(it));
            facts.order = Some(order);
        }
        outside.add_to(&mut all);
        if let Some(ids) = ids {
            let ids: BTreeSet<_> = ids.iter().collect();
            all.retain(|id, _| ids.contains(id));
        }
        let mut all: Vec<Facts> = all.into_values().collect();
        self.remove_archived(&mut all).await?;
        add_recovered(&mut all, &order::recovered(&mut self.0.order).await?);
        let kept = order::kept(&mut self.0.order).await?;
        for facts in &mut all {
            facts.is_kept = facts.order.is_none() && kept.contains(&facts.id);
        }
        if ids.is_none() {
            add_replacements(&mut all);
        }
        Ok(all)
    }

    /// After the rows: a tombstone is written in the transaction that removes its row.
    async fn remove_archived(&mut self, all: &mut Vec<Facts>) -> sqlx::Result<()> {
        let ids_of = |facts: &Facts| [Some(facts.id), facts.id_in(Service::Payment)];
        let incomplete = all
            .iter()
            .filter(|it| it.order.is_none() || it.payment.is_none());
        let ids: Vec<Uuid> = incomplete.flat_map(ids_of).flatten().collect();
        let mut archived = BTreeSet::new();
        archived.extend(order::archived(&mut self.0.order, &ids).await?);
        archived.extend(payment::archived(&mut self.0.payment, &ids).await?);
        all.retain(|it| !ids_of(it).iter().flatten().any(|id| archived.contains(id)));
        Ok(())
    }
}

impl Outside {
    /// Without the card processor's records.
    pub(crate) async fn of_topics(
        topics: &TopicSource,
        ours: &PerService<Installation>,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            start: OffsetDateTime::UNIX_EPOCH,
            charges: Charges::default(),
            topics: topics::read(topics, PerService::from_fn(|it| ours[it].id.to_string())).await?,
        })
    }

    fn add_to(&self, all: &mut BTreeMap<Uuid, Facts>) {
        for ((service, _), latest) in &self.topics.aggregates {
            if let Some(order_id) = latest.order_id {
                let facts = entry(all, order_id);
                facts.published.insert(*service, latest.clone());
            }
            let shipped = latest
                .story
                .as_ref()
                .filter(|it| it.after_sale.is_with_warehouse());
            if let Some(original) = shipped.and_then(|it| it.replaces_order_id) {
                entry(all, original).has_shipped_replacement = true;
            }
        }
        let owner = |facts: &Facts| Some((facts.id_in(Service::Payment)?, facts.id));
        let owners: BTreeMap<Uuid, Uuid> = all.values().filter_map(owner).collect();
        for (payment_id, id) in &owners {
            entry(all, *id).hold = self.charges.holds.get(payment_id).cloned();
        }
        for (payment_id, charges) in &self.charges.captured {
            let id = owners.get(payment_id).unwrap_or(payment_id);
            entry(all, *id).charges.clone_from(charges);
        }
    }
}

fn entry(all: &mut BTreeMap<Uuid, Facts>, id: Uuid) -> &mut Facts {
    all.entry(id).or_insert_with(|| Facts {
        id,
        ..Facts::default()
    })
}

/// `all` is sorted by id.
fn add_replacements(all: &mut [Facts]) {
    let found = all.iter().filter_map(|it| {
        let is_recovered = it.order.is_none() || !it.recovered.is_empty();
        Some((it.id, is_recovered, it.as_replacement()?))
    });
    for (id, is_recovered, (original, replacement)) in found.collect::<Vec<_>>() {
        let at = all.binary_search_by_key(&original, |it| it.id);
        if let Some(original) = at.ok().and_then(|at| all.get_mut(at)) {
            original.replacements.insert(id, replacement);
            original.has_undone_replacement |= is_recovered && replacement.has_failed();
        }
    }
}

fn add_recovered(all: &mut [Facts], recovered: &Recovered) {
    for facts in all {
        let version = |service| Some((service, *recovered.get(&(service, facts.id_in(service)?))?));
        facts.recovered = Service::ALL.into_iter().filter_map(version).collect();
    }
}
