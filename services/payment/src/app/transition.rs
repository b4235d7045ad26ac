//! Saves decided changes of payments, together with their events.
//!
//! A saga waits for an event that the worker produces long after the command was acknowledged. So the payment's row
//! keeps the commands that are still open, and each event is matched to one of them here: as its outcome, as a report
//! of its progress, or as a plain event that no saga waits for. The events and the rows are written in the caller's
//! transaction, so a crash loses both or neither.

use std::collections::BTreeMap;

use tercet_participant::{CommandKey, Direction, OpenCommand, Transaction};
use tracing::Span;

use super::{Error, state::Inner};
use crate::{
    domain::{
        CommandRef, HoldStage, PaymentId,
        event::{PaymentEvent, ReplyTo},
        payment::{Payment, PaymentDecision},
        refund::Origin,
    },
    outbox::events,
    store::{
        StoreError,
        payments::{self, Change, Record, Work},
    },
};

/// A decided change of a locked payment.
#[derive(Debug)]
pub(super) struct Transition<'a> {
    pub(super) before: Record,
    pub(super) decision: PaymentDecision,
    /// The stage that its hold has reached.
    pub(super) hold: Option<HoldStage>,
    /// The undo that the events reply to.
    pub(super) undo: Option<CommandRef>,
    /// The first event replies to the return instead.
    pub(super) answers_return: bool,
    pub(super) work: Work,
    /// That of the command that caused the change, if any.
    pub(super) trace_context: Option<BTreeMap<String, String>>,
    /// The processor's ID of a charge that was just captured.
    pub(super) charge_id: Option<&'a str>,
    /// The caller's span.
    pub(super) span: &'a Span,
}

impl Inner {
    /// Saves changes of different payments with their events, some of which are outcomes of commands. Returns the
    /// payments with work that is left to this process, under its lease.
    pub(super) async fn save(
        &self,
        tx: &mut Transaction,
        transitions: &[Transition<'_>],
    ) -> Result<Vec<Record>, Error> {
        for transition in transitions {
            let _in_trace = transition.span.enter();
            transition.add_events(tx)?;
        }
        let changes: Vec<Change<'_>> = transitions.iter().map(Transition::change).collect();
        let keeps_lease = |change: &Change<'_>| change.work == Work::Continue;
        if !changes.iter().any(keeps_lease) {
            payments::update_in(tx.last_statement(), &changes, &self.lease)?;
            return Ok(Vec::new());
        }
        let after = payments::update_all(tx.conn(), &changes, &self.lease).await?;
        let leased = changes
            .iter()
            .zip(after)
            .filter(|(change, _)| keeps_lease(change));
        Ok(leased.map(|(_, record)| record).collect())
    }
}

impl Transition<'_> {
    fn add_events(&self, tx: &mut Transaction) -> Result<(), Error> {
        let is_held = self.hold.or(self.before.stage()) == Some(HoldStage::Held);
        // A capture is accepted only after the hold's events, so these never reply to it.
        let charge = self.before.capture().or(self.before.charge.as_ref());
        let mut events = self.decision.events.iter();
        if self.answers_return
            && let Some(reply) = events.next()
        {
            add_event(tx, reply, None, self.before.returning.as_ref())?;
        }
        for event in events {
            if is_held && event.kind.reply_to() == ReplyTo::Charge {
                // The hold has had its outcome, and no capture waits for one.
                tx.publish(events::event(event)?);
            } else {
                add_event(tx, event, charge, self.undo.as_ref())?;
            }
        }
        Ok(())
    }

    fn change(&self) -> Change<'_> {
        let after = &self.decision.payment;
        Change {
            from: self.before.payment.status,
            after,
            undo: self.undo.as_ref().filter(|_| after.undo.is_some()),
            work: self.work,
            trace_context: self.trace_context.as_ref(),
            charge_id: self.charge_id,
            hold: self.hold,
        }
    }
}

/// Saves changes of a locked payment that no command waits for. One statement each: the ledger has a
/// transaction for every statement.
pub(super) async fn save_amounts(
    tx: &mut Transaction,
    before: &Payment,
    decisions: &[PaymentDecision],
) -> Result<(), Error> {
    let mut from = before.status;
    for decision in decisions {
        payments::update_amounts(tx.conn(), from, &decision.payment).await?;
        from = decision.payment.status;
        for event in &decision.events {
            add_event(tx, event, None, None)?;
        }
    }
    Ok(())
}

/// Adds the event to the transaction, as the reply to the payment's `charge` or `undo` if it is one.
fn add_event(
    tx: &mut Transaction,
    event: &PaymentEvent,
    charge: Option<&CommandRef>,
    undo: Option<&CommandRef>,
) -> Result<(), Error> {
    let open = |command, direction| open_command(command, event.payment_id, direction);
    let undo_direction = undo.map_or(Direction::Backward, |undo| direction(undo.refund_origin()));
    let message = events::event(event)?;
    match event.kind.reply_to() {
        ReplyTo::Hold | ReplyTo::Charge => tx.finish(open(charge, Direction::Forward)?, message),
        ReplyTo::HoldProgress => tx.report_progress(&open(charge, Direction::Forward)?, message),
        ReplyTo::Undo => tx.finish(open(undo, undo_direction)?, message),
        ReplyTo::UndoProgress => tx.report_progress(&open(undo, undo_direction)?, message),
        ReplyTo::Nothing => tx.publish(message),
    }
    Ok(())
}

fn open_command(
    command: Option<&CommandRef>,
    id: PaymentId,
    direction: Direction,
) -> Result<OpenCommand, Error> {
    let command = command.ok_or(StoreError::NoCommand(id))?;
    Ok(OpenCommand::new(
        command.saga_id,
        &command.step,
        &command.command_id,
        direction,
    ))
}

/// The direction in which a saga sends a refund with this origin.
pub(super) fn direction(origin: Origin) -> Direction {
    match origin {
        Origin::Undo => Direction::Backward,
        Origin::Cancel | Origin::Operator | Origin::Return => Direction::Forward,
    }
}

/// The part of a command that is stored until its outcome is known. The guard stores its epoch.
pub(crate) fn command_ref(command: &CommandKey) -> CommandRef {
    CommandRef {
        saga_id: command.saga_id,
        step: command.step.clone(),
        command_id: command.command_id.clone(),
    }
}
