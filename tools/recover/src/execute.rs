//! Executes steps: through the services' own commands, and for what a payment has lost, in its database.

use std::time::Duration;

use sqlx::{Connection as _, PgConnection};
use tercet_client::{
    call,
    failure::{Exit, Failure},
    remote::with_operator,
    send,
    service::Service,
};
use tercet_contracts::{
    command::command_id,
    inventory::v1::{
        CommitReservationRequest, ReleaseReservationRequest, ReserveStockRequest,
        RestockLinesRequest, ReturnStockRequest, StockLine,
    },
    order::v1::{CancelOrderRequest, ReturnLinesRequest, Units},
    payment::v1::{CheckPaymentRequest, DoubtPaymentRequest, RefundPaymentRequest},
    saga::v1::{
        Direction::{Backward, Forward},
        RetrySagaRequest, TurnBackSagaRequest, Wish,
    },
};
use tercet_inventory_model::recovery::RECOVERY_METADATA;
use tercet_order_model::{
    domain::Return,
    pause::LOST_SAGA_METADATA,
    recovery::{LiveSaga, Order},
    saga::{
        budgets::CHALLENGE,
        steps::{CHARGE_PAYMENT, RESERVE_STOCK, RESTOCK_LINES, RETURN_STOCK},
    },
};
use tercet_payment_model::{
    Balance,
    recovery::{self, Capture},
};
use tokio::sync::Mutex;
use tonic::{Request, metadata::MetadataValue};
use uuid::Uuid;

use crate::{
    facts::Facts,
    record::Operator,
    services::{Services, command},
    step::Step,
};

/// Calls in progress at the same time.
pub(crate) const CALLS_MAX: usize = 8;

/// Of a reservation that is made again. Inventory may shorten it, and a commit takes expired stock too.
const RESERVATION_TTL: Duration = Duration::from_mins(15);

pub(crate) struct Executor<'a> {
    pub(crate) services: &'a Services,
    /// For the commands of sagas.
    pub(crate) participants: &'a Services,
    pub(crate) payments: Mutex<&'a mut PgConnection>,
    pub(crate) operator: Operator<'a>,
    pub(crate) run_id: Uuid,
}

impl Executor<'_> {
    pub(crate) async fn execute(&self, facts: &Facts, step: &Step) -> Result<(), Failure> {
        let sale = facts.sale();
        let order = || {
            let lost = || Failure::new(Exit::Failed, "the step needs the order");
            sale.as_deref().ok_or_else(lost)
        };
        match step {
            Step::RestorePayment(capture) => saved(self.restore_payment(order()?, capture).await),
            Step::ContinuePayment => saved(self.continue_payment(facts).await),
            Step::RestoreCredit(due) => saved(self.restore_credit(facts, *due).await),
            Step::ReleaseHold(hold) => {
                let mut payments = self.payments.lock().await;
                saved(recovery::release_lost_hold(&mut payments, facts.id, hold).await)
            }
            Step::ContinueSaga(saga) => self.continue_saga(facts, saga).await,
            Step::RefundLostPayment(capture, _) => {
                let mut payments = self.payments.lock().await;
                saved(recovery::insert_lost_payment(&mut payments, facts.id, capture, None).await)
            }
            Step::ReopenPayment(capture, _) => {
                saved(recovery::set_lost_intent(&mut **self.payments.lock().await, capture).await)?;
                self.reopen(facts).await
            }
            Step::CheckPayment => {
                let payment_id = id_in(facts, Service::Payment);
                let request = CheckPaymentRequest { payment_id };
                call!(
                    self.services.payment,
                    payment_admin_service.check_payment,
                    request
                )
                .await
                .map(drop)
            }
            Step::Refund { saga_id, .. } => self.refund(facts, *saga_id).await,
            Step::Reserve => self.reserve(order()?).await,
            Step::ReserveAndCommit => {
                self.reserve(order()?).await?;
                self.commit(order()?).await
            }
            Step::Commit => self.commit(order()?).await,
            Step::Release { saga_id } => self.release(facts, *saga_id).await,
            Step::Return => self.return_stock(facts).await,
            Step::Restock(returns) => self.restock(order()?, returns).await,
            Step::RepeatReturn(lost) => self.repeat_return(order()?, lost).await,
            Step::Cancel(saga_id) => self.cancel(order()?, *saga_id).await,
            Step::Compensate => self.compensate(order()?).await,
            // The record has executed those that are actions.
            Step::RecordLostEvents(_)
            | Step::AnnounceLostOrder
            | Step::ShowPayment
            | Step::RestoreAfterSale(_)
            | Step::Keep
            | Step::Wait(_)
            | Step::Ask { .. }
            | Step::FailedExchange(_)
            | Step::Shortage(_) => Ok(()),
        }
    }

    async fn restore_payment(&self, order: &Order, capture: &Capture) -> sqlx::Result<()> {
        let (saga_id, step) = (order.saga_id, order.payment_step());
        let command_id = command_id(saga_id, step, Forward);
        let charge = (saga_id, step, &*command_id, &*order.payment_method);
        let mut payments = self.payments.lock().await;
        let mut tx = payments.begin().await?;
        recovery::insert_lost_payment(&mut tx, order.id, capture, Some(charge)).await?;
        if order.has_hold {
            recovery::mark_as_hold(&mut tx, order.payment_id, CHALLENGE.default_seconds).await?;
        }
        tx.commit().await
    }

    async fn continue_payment(&self, facts: &Facts) -> sqlx::Result<()> {
        self.restore_outcomes(facts).await?;
        let id = facts.id_in(Service::Payment).unwrap_or_default();
        recovery::continue_payment(&mut **self.payments.lock().await, id).await
    }

    /// A refund that moved no money in the lost time could succeed now, so it keeps the outcome that it had.
    async fn restore_outcomes(&self, facts: &Facts) -> sqlx::Result<()> {
        let published = facts.published.get(&Service::Payment);
        for unpaid in published.iter().flat_map(|published| &published.unpaid) {
            let id = command_id(unpaid.saga_id, unpaid.step, Forward);
            let command = (unpaid.saga_id, unpaid.step, id.as_str());
            let mut payments = self.payments.lock().await;
            let mut tx = payments.begin().await?;
            recovery::restore_outcome(&mut tx, command, &serde_json::json!(unpaid.outcome)).await?;
            tx.commit().await?;
        }
        Ok(())
    }

    async fn restore_credit(&self, facts: &Facts, due: Balance) -> sqlx::Result<()> {
        let id = facts.id_in(Service::Payment).unwrap_or_default();
        let mut payments = self.payments.lock().await;
        let mut tx = payments.begin().await?;
        recovery::restore_credit(&mut tx, id, due).await?;
        tx.commit().await
    }

    async fn reopen(&self, facts: &Facts) -> Result<(), Failure> {
        let request = DoubtPaymentRequest {
            payment_id: id_in(facts, Service::Payment),
            actor: self.operator.actor.to_owned(),
            reason: self.operator.reason.to_owned(),
        };
        call!(
            self.services.payment,
            payment_service.doubt_payment,
            request
        )
        .await
        .map(drop)
    }

    async fn refund(&self, facts: &Facts, saga_id: Uuid) -> Result<(), Failure> {
        let (remote, payment) = (
            &self.participants.payment,
            facts.payment.clone().unwrap_or_default(),
        );
        let message = |context| RefundPaymentRequest {
            context,
            payment_id: payment.id.to_string(),
            order_id: facts.id.to_string(),
            amount_minor: payment.amount_minor,
            currency: payment.currency.clone(),
        };
        let send = |it| async move { remote.payment_service().refund_payment(it).await };
        let step = payment.charge_step.as_deref().unwrap_or(CHARGE_PAYMENT);
        command(remote, (saga_id, step, Backward), message, send).await
    }

    async fn reserve(&self, order: &Order) -> Result<(), Failure> {
        let remote = &self.participants.inventory;
        let message = |context| ReserveStockRequest {
            context,
            reservation_id: order.reservation_id.to_string(),
            order_id: order.id.to_string(),
            lines: order.lines.iter().map(line).collect(),
            hold_ttl: Some(RESERVATION_TTL.into()),
        };
        let send = |mut it: Request<_>| async move {
            it.metadata_mut()
                .insert(RECOVERY_METADATA, MetadataValue::from_static("true"));
            remote.stock().reserve_stock(it).await
        };
        command(
            remote,
            (order.saga_id, RESERVE_STOCK, Forward),
            message,
            send,
        )
        .await
    }

    async fn commit(&self, order: &Order) -> Result<(), Failure> {
        let remote = &self.participants.inventory;
        let message = |context| CommitReservationRequest {
            context,
            reservation_id: order.reservation_id.to_string(),
        };
        let send = |it| async move { remote.stock().commit_reservation(it).await };
        command(
            remote,
            (order.saga_id, order.commit_step(), Forward),
            message,
            send,
        )
        .await
    }

    async fn release(&self, facts: &Facts, saga_id: Uuid) -> Result<(), Failure> {
        let remote = &self.participants.inventory;
        let message = |context| ReleaseReservationRequest {
            context,
            reservation_id: id_in(facts, Service::Inventory),
            order_id: facts.id.to_string(),
        };
        let send = |it| async move { remote.stock().release_reservation(it).await };
        command(remote, (saga_id, RESERVE_STOCK, Backward), message, send).await
    }

    async fn return_stock(&self, facts: &Facts) -> Result<(), Failure> {
        let remote = &self.participants.inventory;
        // Without a saga that cancels the order, each run derives the same id.
        let saga_id = facts.order.as_ref().and_then(|it| it.cancel_saga_id);
        let saga_id = saga_id.unwrap_or_else(|| Uuid::new_v5(&facts.id, b"recover"));
        let message = |context| ReturnStockRequest {
            context,
            reservation_id: id_in(facts, Service::Inventory),
            order_id: facts.id.to_string(),
        };
        let send = |it| async move { remote.stock().return_stock(it).await };
        command(remote, (saga_id, RETURN_STOCK, Forward), message, send).await
    }

    async fn restock(&self, order: &Order, returns: &[Return]) -> Result<(), Failure> {
        let remote = &self.participants.inventory;
        for lost in returns {
            let message = |context| RestockLinesRequest {
                context,
                reservation_id: order.reservation_id.to_string(),
                order_id: order.id.to_string(),
                lines: lost.lines.iter().map(line).collect(),
                unsellable: lost.is_unsellable,
            };
            let send = |it| async move { remote.restock().restock_lines(it).await };
            command(remote, (lost.id, RESTOCK_LINES, Forward), message, send).await?;
        }
        Ok(())
    }

    async fn repeat_return(&self, order: &Order, lost: &Return) -> Result<(), Failure> {
        let lines = lost.lines.iter().map(|(sku, &quantity)| Units {
            sku: sku.clone(),
            quantity,
        });
        let message = ReturnLinesRequest {
            order_id: order.id.to_string(),
            lines: lines.collect(),
            unsellable: lost.is_unsellable,
            refund_shipping: lost.refunds_shipping,
            unshipped: lost.only_unshipped,
            amount_minor: (lost.deducted_minor > 0).then_some(lost.amount_minor),
            ..Default::default()
        };
        let remote = &self.services.order;
        let request = with_operator(
            remote.keyed(message, &lost.key)?,
            self.operator.actor,
            self.operator.reason,
        );
        send!(remote, order_service.return_lines, request)
            .await
            .map(drop)
    }

    async fn cancel(&self, order: &Order, lost_saga: Option<Uuid>) -> Result<(), Failure> {
        let (remote, order_id) = (&self.services.order, order.id.to_string());
        // One key for the run, so that a cancellation whose refund is refused does not begin again in each round.
        let key = format!("tercet-recover-{order_id}-{}", self.run_id);
        let mut request = remote.keyed(CancelOrderRequest { order_id }, &key)?;
        if let Some(id) = lost_saga.and_then(|id| id.to_string().parse().ok()) {
            request.metadata_mut().insert(LOST_SAGA_METADATA, id);
        }
        let request = with_operator(request, self.operator.actor, self.operator.reason);
        send!(remote, order_service.cancel_order, request)
            .await
            .map(drop)
    }

    async fn continue_saga(&self, facts: &Facts, saga: &LiveSaga) -> Result<(), Failure> {
        saved(self.restore_outcomes(facts).await)?;
        let request = RetrySagaRequest {
            saga_id: saga.id.to_string(),
            wish: Some(self.wish(saga.version)),
        };
        call!(self.services.order, saga_admin_service.retry_saga, request)
            .await
            .map(drop)
    }

    fn wish(&self, expected_version: i64) -> Wish {
        Wish {
            actor: self.operator.actor.to_owned(),
            reason: self.operator.reason.to_owned(),
            expected_version,
        }
    }

    async fn compensate(&self, order: &Order) -> Result<(), Failure> {
        let request = TurnBackSagaRequest {
            saga_id: order.saga_id.to_string(),
            wish: Some(self.wish(order.saga_version)),
        };
        call!(
            self.services.order,
            saga_admin_service.turn_back_saga,
            request
        )
        .await
        .map(drop)
    }
}

fn id_in(facts: &Facts, service: Service) -> String {
    facts.id_in(service).unwrap_or_default().to_string()
}

fn saved(result: sqlx::Result<()>) -> Result<(), Failure> {
    result.map_err(|error| {
        anyhow::Error::from(error)
            .context("cannot write to the payment database")
            .into()
    })
}

fn line((sku, &quantity): (&String, &i64)) -> StockLine {
    StockLine {
        sku: sku.clone(),
        quantity,
    }
}
