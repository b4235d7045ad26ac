//! The use cases, one file each, and the worker that finishes what they start.
//!
//! Each command of a saga is a `Handler` of `tercet-participant`, which adds the guard, the outbox and the commit.
//! The command is acknowledged after that transaction, and its outcome follows later: the [`Worker`] calls the card
//! processor under the lease that the transaction took. If the process dies, another worker claims the payment when
//! the lease expires.

mod advance_payment;
mod attempt;
mod backlog;
mod charge_payment;
mod error;
mod permits;
mod record_attempt;
mod refund_payment;
mod run_worker;
mod state;
mod transition;
mod waits;
mod worker_queue;

// An order's path ends here. The other subjects have folders.
mod holds {
    pub(super) mod capture_payment;
    pub(super) mod challenge_secrets;
    pub(super) mod challenges;
}
mod after_sale {
    pub(super) mod refund_return;
}
mod disputes {
    pub(super) mod check_payment;
    pub(super) mod list_disputes;
    pub(super) mod processor_events;
}
mod restore;
mod back_office {
    pub(super) mod get_payment;
    pub(super) mod get_processor_details;
    pub(super) mod list_payments;
    pub(super) mod record_repayment;
    pub(super) mod refund_part;
    pub(super) mod reopen_payment;
    pub(super) mod request_check;
}

use std::sync::Arc;

use sqlx::PgPool;
use tercet_batching::{Batcher, Limits};
use tercet_outbox::Wake;
use tercet_participant::{Endpoint, Participant};
use tokio::sync::Notify;

use self::{
    after_sale::refund_return::RefundReturn, charge_payment::Charge,
    holds::capture_payment::CaptureHold, record_attempt::Results, refund_payment::Refund,
    state::Inner,
};
use crate::{domain::refund::Origin, store::payments::Lease};

pub(crate) use crate::store::waits::WaitingCommand;
pub(crate) use advance_payment::Worker;
pub(crate) use back_office::get_payment::PaymentDetails;
pub(crate) use back_office::get_processor_details::ProcessorDetails;
pub(crate) use back_office::record_repayment::RecordRepayment;
pub(crate) use back_office::refund_part::RefundPart;
pub(crate) use charge_payment::OpenPayment;
pub(crate) use disputes::processor_events::EventOptions;
pub(crate) use error::Error;
pub(crate) use holds::challenge_secrets::ChallengeSecrets;
pub(crate) use refund_payment::RefundPayment;
pub(crate) use tercet_participant::Ack;
pub(crate) use transition::command_ref;
#[cfg(test)]
pub(crate) use worker_queue::QueueReceiver;
pub(crate) use worker_queue::{QueueSender, worker_queue};

/// The use cases are its methods. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct App {
    pub(crate) inner: Arc<Inner>,
    pub(crate) charges: Endpoint<Charge>,
    pub(crate) captures: Endpoint<CaptureHold>,
    pub(crate) undos: Endpoint<Refund>,
    pub(crate) cancels: Endpoint<Refund>,
    pub(crate) returns: Endpoint<RefundReturn>,
    results: Batcher<Results>,
}

impl App {
    /// This process leases payments under `lease`, and hands them to the worker through `queue`.
    pub(crate) fn new(
        pool: PgPool,
        wake: Wake,
        topic: String,
        lease: Lease,
        queue: QueueSender,
    ) -> Self {
        let inner = Arc::new(Inner {
            participant: Participant::new(pool.clone(), wake, topic),
            pool,
            lease,
            queue,
            event_stored: Notify::new(),
        });
        let participant = &inner.participant;
        let refunds = |origin| {
            let inner = Arc::clone(&inner);
            participant.endpoint(Refund { inner, origin })
        };
        Self {
            charges: participant.endpoint(Charge(Arc::clone(&inner))),
            captures: participant.endpoint(CaptureHold(Arc::clone(&inner))),
            undos: refunds(Origin::Undo),
            cancels: refunds(Origin::Cancel),
            returns: participant.endpoint(RefundReturn(Arc::clone(&inner))),
            results: Batcher::new(Results(Arc::clone(&inner)), Limits::default()),
            inner,
        }
    }
}
