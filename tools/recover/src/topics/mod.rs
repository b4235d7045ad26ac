//! What each aggregate has published. The topics remember what a database has lost.

mod after_sale;

use std::collections::{BTreeMap, BTreeSet};

use prost::Name as _;
use serde::Deserialize;
use tercet_client::{
    service::{PerService, Service},
    view::short_type,
};
use tercet_command_guard::KeptOutcome;
use tercet_contracts::{
    command::{COMMAND_ID_HEADER, FINAL, OUTCOME_HEADER, SAGA_ID_HEADER, command_id},
    events::v1 as pb,
    saga::v1::Direction,
};
use tercet_inspect::audit::{Record, TopicSource, Topics, UncheckedTypes};
use tercet_order_model::{
    domain::{AfterSale, Change, Units, card_minor},
    saga::steps::{REFUND_PAYMENT, REFUND_RETURN},
};
use tercet_payment_model::recovery::COUNTED_TWICE;
use uuid::Uuid;

#[derive(Debug, Clone, Default)]
pub(crate) struct Published {
    pub(crate) aggregate_id: Uuid,
    pub(crate) order_id: Option<Uuid>,
    pub(crate) version: i64,
    /// Only of an order.
    pub(crate) story: Option<Box<Story>>,
    /// Of a payment: the most that it has granted the customer.
    pub(crate) credited_minor: i64,
    /// Of a payment.
    pub(crate) unpaid: Vec<Unpaid>,
    /// The returns that a reservation has taken, or that a payment has counted without a refund.
    pub(crate) return_ids: Vec<Uuid>,
}

/// The sum of an order's events.
#[derive(Debug, Clone, Default)]
pub(crate) struct Story {
    /// Empty if the topic no longer has the first event.
    pub(crate) lines: Units,
    pub(crate) price_minor: i64,
    pub(crate) replaces_order_id: Option<Uuid>,
    pub(crate) has_hold: bool,
    pub(crate) confirmation: Option<Confirmation>,
    /// The latest saga that began to cancel it.
    pub(crate) cancel_saga_id: Option<Uuid>,
    pub(crate) is_cancelled: bool,
    pub(crate) was_stuck: bool,
    pub(crate) finished_saga_ids: Vec<Uuid>,
    pub(crate) after_sale: AfterSale,
    pub(crate) is_claimed: Option<Told<bool>>,
    pub(crate) has_refund_failure: Option<Told<bool>>,
    pub(crate) withdrawn_minor: Option<Told<i64>>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Confirmation {
    pub(crate) saga_id: Uuid,
    pub(crate) reservation_id: Uuid,
}

/// A value that can change back and forth, as the latest event about it has it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Told<T> {
    pub(crate) value: T,
    pub(crate) version: i64,
    pub(crate) event_id: Uuid,
}

/// The outcome of the refund of a cancellation or a return that has moved no money: it was refused, it became a debt,
/// or nothing was left. The card processor has no trace of it.
#[derive(Debug, Clone)]
pub(crate) struct Unpaid {
    pub(crate) saga_id: Uuid,
    pub(crate) step: &'static str,
    pub(crate) outcome: KeptOutcome,
}

#[derive(Default)]
pub(crate) struct Latest {
    /// Without those of other installations.
    pub(crate) aggregates: BTreeMap<(Service, Uuid), Published>,
    /// The installations that the records of each topic name.
    pub(crate) installations: PerService<BTreeSet<String>>,
    pub(crate) unchecked: UncheckedTypes,
}

#[derive(Deserialize)]
struct Payload {
    #[serde(rename = "orderId")]
    order_id: Uuid,
}

pub(crate) async fn read(source: &TopicSource, ours: PerService<String>) -> anyhow::Result<Latest> {
    let add = move |latest: &mut Latest, record: Record<'_>| {
        let service = record.publication.service;
        latest.installations[service].extend(record.installation.map(str::to_owned));
        if record.installation.is_none_or(|it| it == ours[service])
            && latest.unchecked.admit(service, record.aggregate_type)
        {
            add(latest, &record);
        }
    };
    Topics::fold_records(source, add).await
}

fn add(latest: &mut Latest, record: &Record<'_>) {
    let event = &record.publication;
    let Ok(aggregate_id) = event.aggregate_id.parse() else {
        return;
    };
    let known = latest
        .aggregates
        .entry((event.service, aggregate_id))
        .or_default();
    known.aggregate_id = aggregate_id;
    // The stand-in of a discarded event does not name its order.
    if known.order_id.is_none() {
        known.order_id = parse::<Payload>(record).map(|payload| payload.order_id);
    }
    known.version = known.version.max(event.version);
    match event.service {
        Service::Order => known.story.get_or_insert_default().add(record),
        Service::Payment => known.add_refund(record),
        Service::Inventory => known.add_return(record),
    };
}

impl Published {
    /// `None` if the record adds nothing, like the next two.
    fn add_refund(&mut self, record: &Record<'_>) -> Option<()> {
        let credited_minor = match short_type(&record.publication.event_type) {
            pb::PaymentRefunded::NAME => {
                let refunded: pb::PaymentRefunded = parse(record)?;
                if !refunded.changed {
                    let unpaid = unpaid(record);
                    let of_return = unpaid.as_ref().filter(|it| it.step == REFUND_RETURN);
                    self.return_ids.extend(of_return.map(|it| it.saga_id));
                    self.unpaid.extend(unpaid);
                }
                refunded.credited_minor
            }
            pb::RefundFailed::NAME => {
                let failed: pb::RefundFailed = parse(record)?;
                if failed.reason == COUNTED_TWICE {
                    self.credited_minor = 0;
                }
                failed.credited_minor
            }
            pb::RefundRefused::NAME => {
                self.unpaid.extend(unpaid(record));
                0
            }
            _ => return None,
        };
        self.credited_minor = self.credited_minor.max(credited_minor);
        Some(())
    }

    fn add_return(&mut self, record: &Record<'_>) -> Option<()> {
        let is_return = short_type(&record.publication.event_type) == pb::LinesRestocked::NAME;
        self.return_ids.push(record.saga_id.filter(|_| is_return)?);
        Some(())
    }
}

impl Story {
    fn add(&mut self, record: &Record<'_>) -> Option<()> {
        match short_type(&record.publication.event_type) {
            pb::OrderPlaced::NAME => {
                let placed: pb::OrderPlaced = parse(record)?;
                let prices = placed
                    .lines
                    .iter()
                    .map(|line| line.quantity.saturating_mul(line.unit_price_minor));
                self.price_minor = prices.fold(0, i64::saturating_add);
                self.replaces_order_id = placed.replaces_order_id.parse().ok();
                let lines = placed.lines.into_iter();
                self.lines = lines.map(|line| (line.sku, line.quantity)).collect();
                self.has_hold = placed.customer_present && card_minor(placed.total_minor) > 0;
            }
            pb::OrderConfirmed::NAME => {
                let confirmed: pb::OrderConfirmed = parse(record)?;
                self.confirmation = Some(Confirmation {
                    saga_id: record.saga_id?,
                    reservation_id: confirmed.reservation_id.parse().ok()?,
                });
                self.finished_saga_ids.extend(record.saga_id);
            }
            pb::OrderCancelling::NAME => self.cancel_saga_id = record.saga_id,
            pb::OrderCancelRefused::NAME => self.finished_saga_ids.extend(record.saga_id),
            pb::OrderCancelled::NAME => {
                self.is_cancelled = true;
                self.finished_saga_ids.extend(record.saga_id);
            }
            pb::OrderStuck::NAME => self.was_stuck = true,
            pb::OrderRefundFailed::NAME => self.has_refund_failure = Some(told(record, true)),
            pb::OrderRefundResolved::NAME => self.has_refund_failure = Some(told(record, false)),
            pb::OrderPaymentWithdrawn::NAME => {
                let withdrawal: pb::OrderPaymentWithdrawn = parse(record)?;
                self.withdrawn_minor = Some(told(record, withdrawal.withdrawn_minor));
            }
            name => self.apply(record, after_sale::change(name, record.payload)?),
        }
        Some(())
    }

    fn apply(&mut self, record: &Record<'_>, change: Change) {
        match &change {
            Change::Claimed(_) => self.is_claimed = Some(told(record, true)),
            Change::Released => self.is_claimed = Some(told(record, false)),
            Change::Return(taken) if !taken.is_pending() => self.finished_saga_ids.push(taken.id),
            _ => {}
        }
        self.after_sale.apply(change);
    }
}

fn parse<'a, T: Deserialize<'a>>(record: &Record<'a>) -> Option<T> {
    serde_json::from_slice(record.payload).ok()
}

fn told<T>(record: &Record<'_>, value: T) -> Told<T> {
    Told {
        value,
        version: record.publication.version,
        event_id: record.publication.event_id,
    }
}

/// `None` for a reply to an undo.
fn unpaid(record: &Record<'_>) -> Option<Unpaid> {
    let saga_id = record.saga_id?;
    let command = record.command_id?;
    let mut steps = [REFUND_PAYMENT, REFUND_RETURN].into_iter();
    let step = steps.find(|step| command_id(saga_id, step, Direction::Forward) == command)?;
    let headers = [
        (SAGA_ID_HEADER, saga_id.to_string()),
        (COMMAND_ID_HEADER, command.to_owned()),
        (OUTCOME_HEADER, FINAL.to_owned()),
    ];
    let outcome = KeptOutcome {
        event_id: record.publication.event_id,
        event_type: record.publication.event_type.clone(),
        payload: parse(record)?,
        headers: headers.map(|(name, value)| (name.to_owned(), value)).into(),
    };
    Some(Unpaid {
        saga_id,
        step,
        outcome,
    })
}
