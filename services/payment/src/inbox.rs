//! The inbox makes each command of a saga, and each event of the card processor, take effect once.
//!
//! A saga repeats a command until it has the outcome, and an undo can overtake its command. So every command passes
//! the *guard*, which is the inbox for commands: the table `command_guards`, with one row for each step and direction
//! of a saga. `submit` of `tercet-participant` runs one transaction:
//!
//! 1. It inserts the guard's row, with the SQL in `libs/command-guard/src/row.rs`. If that row exists, the command is a
//!    repeat, and gets the stored outcome. If its undo has come first, the command is rejected.
//! 2. It runs the command's handler in `app/`, which saves the payment and calls nobody.
//! 3. It stores the outcome in the guard's row and in the [outbox](crate::outbox). If the card processor must be
//!    called first, the row stays open, and `app/record_attempt.rs` stores the outcome later.
//!
//! The card processor repeats its webhooks, and polling finds the same events. The inbox for those is the table
//! `processor_events`, whose key is the processor's ID of the event. An event about a challenge needs no row, because it
//! only makes a worker read the intent sooner.

use tercet_crash_point::durable;
use tercet_participant::CommandKey;
use tercet_payment_model::CHALLENGE_EVENT_TYPES;
use tercet_service_kit::owned;

use crate::{
    app::{Ack, App, Error, OpenPayment, RefundPayment, command_ref},
    domain::{PaymentId, ProcessorEvent, refund::Origin},
    store::disputes::processor_events,
};

impl App {
    /// Accepts the command to charge a card, or to hold an amount on it.
    #[tracing::instrument(name = "charge_payment", skip_all, fields(
        tercet.saga.id = %request.command.saga_id,
        tercet.command.id = request.command.command_id,
        tercet.order.id = %request.order_id,
    ))]
    pub(crate) async fn open_payment(&self, request: OpenPayment) -> Result<Ack, Error> {
        self.charges.submit(request.command.clone(), request).await
    }

    /// Accepts the command to refund a charge, as its undo or for a cancelled order.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %request.command.saga_id,
        tercet.command.id = request.command.command_id,
        tercet.order.id = %request.order_id,
    ))]
    pub(crate) async fn refund_payment(&self, request: RefundPayment) -> Result<Ack, Error> {
        let refunds = match command_ref(&request.command).refund_origin() {
            Origin::Cancel => &self.cancels,
            Origin::Undo | Origin::Operator | Origin::Return => &self.undos,
        };
        refunds.submit(request.command.clone(), request).await
    }

    /// Accepts the command to capture a hold.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %command.saga_id,
        tercet.command.id = command.command_id,
    ))]
    pub(crate) async fn capture_payment(
        &self,
        command: CommandKey,
        id: PaymentId,
    ) -> Result<Ack, Error> {
        self.captures.submit(command, id).await
    }

    /// Accepts the command to refund a return, whose share is the request's amount.
    #[tracing::instrument(skip_all, fields(
        tercet.saga.id = %request.command.saga_id,
        tercet.command.id = request.command.command_id,
        tercet.order.id = %request.order_id,
    ))]
    pub(crate) async fn refund_return(&self, request: RefundPayment) -> Result<Ack, Error> {
        self.returns.submit(request.command.clone(), request).await
    }

    /// Accepts the event of a webhook, and returns `false` if the inbox already has it.
    pub(crate) async fn receive_event(&self, event: ProcessorEvent) -> Result<bool, Error> {
        if CHALLENGE_EVENT_TYPES.contains(&&*event.kind) {
            return self.check_challenges(&[event]).await.map(|()| true);
        }
        let app = self.clone();
        owned(async move {
            let mut conn = app.inner.pool.acquire().await?;
            let events = [event];
            let insert = processor_events::insert_all(&mut conn, &events);
            let is_new = durable("processor_event.receive", insert).await? > 0;
            if is_new {
                app.inner.event_stored.notify_one();
            }
            Ok(is_new)
        })
        .await?
    }
}
