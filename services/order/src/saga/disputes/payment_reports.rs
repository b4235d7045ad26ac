//! Keeps an order's copy of what its payment has paid back, owes, and has lost by disputes and other refunds. These
//! change for weeks after a saga has finished, and the warehouse must know them before it packs.
//!
//! Each event that can change a sum states it, and the order keeps that of the highest version. So an event that
//! comes again, or by both an ack and Kafka, changes nothing, and no inbox row is needed.

use sqlx::{PgConnection, PgPool};
use tercet_contracts::{events::v1 as pb, payment::v1::Payment};
use tercet_crash_point::commit;
use tercet_inbox::BoxError;
use tercet_outbox::{Appended, Wake, enqueue};
use tercet_service_kit::owned;
use uuid::Uuid;

use crate::{
    domain::{Order, OrderId, PaymentId, Refunds},
    outbox::events,
    saga::{after_sale::balance, table::is},
    store::orders::{self, RefundFailure},
};

/// Applies those events to their orders.
#[derive(Clone, Debug)]
pub(crate) struct PaymentReports {
    pub pool: PgPool,
    pub order_topic: String,
    pub wake: Wake,
}

/// What one event says of its payment.
#[derive(Clone, Debug)]
pub(crate) struct Report {
    order_id: OrderId,
    payment_id: PaymentId,
    version: i64,
    withdrawn_minor: i64,
    refunds: Option<Refunds>,
    /// If the event is about a debt.
    failure: Option<RefundFailure>,
}

impl PaymentReports {
    /// `cause` is the event's id.
    pub(crate) async fn save(&self, report: Report, cause: Uuid) -> Result<(), BoxError> {
        let this = self.clone();
        owned(async move {
            let mut tx = this.pool.begin().await?;
            let order = balance::lock(&mut tx, report.order_id).await?;
            let Some(mut order) = order.filter(|order| order.payment_id == report.payment_id)
            else {
                return Ok(());
            };
            let saved = this.apply(&mut tx, &mut order, &report, cause).await;
            this.wake
                .committed(commit("order.payment_report", tx, saved).await?);
            Ok(())
        })
        .await?
    }

    async fn apply(
        &self,
        conn: &mut PgConnection,
        order: &mut Order,
        report: &Report,
        cause: Uuid,
    ) -> Result<Vec<Appended>, BoxError> {
        let topic = &self.order_topic;
        let mut appended = Vec::new();
        let sale = &mut order.after_sale;
        if report.version > sale.withdrawn_version {
            let before = sale.unaccounted_minor();
            sale.withdrawn_version = report.version;
            sale.withdrawn_minor = report.withdrawn_minor;
            sale.refunds = report.refunds;
            orders::save_balance(conn, order).await?;
            appended.extend(balance::publish(conn, order, before, cause, topic).await?);
        }
        // It has a version of its own, because an ack may bring later sums before the event with the reason.
        if let Some(failure) = &report.failure
            && let Some(order) = orders::set_refund_failure(conn, failure).await?
        {
            appended.push(enqueue(conn, events::refund_failure(&order, cause, topic)?).await?);
        }
        Ok(appended)
    }
}

impl Report {
    /// What the payment's latest event says. `None` if `order` already has its withdrawn amount.
    pub(crate) fn of_payment(order: &Order, payment: &Payment) -> Option<Self> {
        let sums = Refunds {
            paid_back_minor: payment.refunded_minor + payment.repaid_minor,
            owed_minor: payment.owed_minor,
        };
        let known = order.after_sale.withdrawn_minor;
        Some(Self {
            order_id: order.id,
            payment_id: order.payment_id,
            version: payment.version,
            withdrawn_minor: payment.withdrawn_minor.filter(|minor| *minor != known)?,
            refunds: Some(sums),
            failure: None,
        })
    }

    /// `None` for any other event. `version` is that of the record's header.
    pub(in crate::saga) fn read(
        name: &str,
        payload: &[u8],
        version: Option<i64>,
    ) -> Result<Option<Self>, BoxError> {
        macro_rules! fields {
            ($($name:ident),+) => {
                $(if is::<pb::$name>(name) {
                    let event: pb::$name = serde_json::from_slice(payload)?;
                    (event.order_id, event.payment_id, event.withdrawn_minor, event.totals)
                } else)+ {
                    return Ok(None);
                }
            };
        }
        let (order_id, payment_id, withdrawn_minor, totals) = fields!(
            DisputeOpened,
            DisputeClosed,
            PaymentRefunded,
            PendingRefundsChanged,
            RefundFailed,
            FailedRefundResolved
        );
        let sums = Refunds {
            paid_back_minor: totals.map_or(0, |totals| totals.paid_back_minor),
            owed_minor: totals.map_or(0, |totals| totals.owed_minor),
        };
        if withdrawn_minor
            .min(sums.paid_back_minor)
            .min(sums.owed_minor)
            < 0
        {
            return Err("an amount is negative".into());
        }
        let reason = reason_of_debt(name, payload)?;
        let is_about_debt = reason.is_some() || is::<pb::FailedRefundResolved>(name);
        let version = version.or(totals.map(|totals| totals.version));
        match (
            OrderId::parse(&order_id),
            PaymentId::parse(&payment_id),
            version,
        ) {
            (Ok(order_id), Ok(payment_id), Some(version)) => Ok(Some(Self {
                order_id,
                payment_id,
                version,
                withdrawn_minor,
                refunds: totals.map(|_| sums),
                failure: is_about_debt.then_some(RefundFailure {
                    order_id,
                    payment_id,
                    payment_version: version,
                    reason,
                }),
            })),
            // A participant that reports none of this needs neither the ids nor the version.
            _ if withdrawn_minor == 0 && !is_about_debt => Ok(None),
            _ => Err("orderId, paymentId or ce_aggregateversion is missing or invalid".into()),
        }
    }
}

fn reason_of_debt(name: &str, payload: &[u8]) -> Result<Option<String>, BoxError> {
    if !is::<pb::RefundFailed>(name) {
        return Ok(None);
    }
    let pb::RefundFailed {
        reason, owed_minor, ..
    } = serde_json::from_slice(payload)?;
    let is_allowed = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_';
    if !(1..=63).contains(&reason.len()) || !reason.bytes().all(is_allowed) {
        return Err("the reason is not an UPPER_SNAKE code".into());
    }
    Ok((owed_minor > 0).then_some(reason))
}
