//! Accept the capture of a hold. As for a charge, the worker calls the processor afterwards.

use std::sync::Arc;

use tercet_participant::{AdmittedCommand, Handler, Outcome, Transaction};
use tercet_telemetry::propagation::current_headers;

use crate::{
    app::{
        error::Error,
        state::Inner,
        transition::{Transition, command_ref},
    },
    domain::{
        Capture, HoldStage, InvalidTransition, PaymentId, Status, Work, payment::PaymentDecision,
    },
    store::{
        holds,
        payments::{self, Record},
    },
};

pub(crate) struct CaptureHold(pub(in crate::app) Arc<Inner>);

impl Handler for CaptureHold {
    type Command = PaymentId;
    type Error = Error;
    const CRASH_POINT: &str = "payment.capture";

    async fn execute_all(
        &self,
        tx: &mut Transaction,
        calls: &[AdmittedCommand<'_, PaymentId>],
    ) -> Result<Vec<Outcome>, Error> {
        let ids: Vec<PaymentId> = calls.iter().map(|call| *call.command).collect();
        let mut locked = payments::lock_all(tx.conn(), &ids, &[]).await?;
        let mut captures = Vec::new();
        let mut transitions = Vec::new();
        for call in calls {
            captures.push((*call.command, command_ref(call.key)));
            transitions.push(capture(call, locked.remove(call.command))?);
        }
        holds::save_captures(tx.conn(), &captures).await?;
        for record in self.0.save(tx, &transitions).await? {
            self.0.queue.send_after_commit(tx, record);
        }
        // `save` finishes the command: above if the hold has ended, or else for the worker.
        Ok(vec![Outcome::Later; calls.len()])
    }

    async fn resume(
        &self,
        tx: &mut Transaction,
        call: &AdmittedCommand<'_, PaymentId>,
    ) -> Result<(), Error> {
        self.0
            .resume(tx, *call.command, &command_ref(call.key))
            .await
    }
}

fn capture<'a>(
    call: &AdmittedCommand<'a, PaymentId>,
    record: Option<Record>,
) -> Result<Transition<'a>, Error> {
    let is_own = |record: &Record| {
        record.charge.as_ref().map(|charge| charge.saga_id) == Some(call.key.saga_id)
    };
    let mut record = record
        .filter(is_own)
        .ok_or(Error::PaymentNotFound(*call.command))?;
    let not_held = InvalidTransition {
        from: record.payment.status,
        to: Status::Charged,
    };
    let hold = record.hold.as_mut().ok_or(not_held)?;
    let (decision, work) = match record.payment.request_capture(hold.stage) {
        Capture::Begin => {
            let payment = record.payment.clone();
            let events = Vec::new();
            (PaymentDecision { payment, events }, Work::Continue)
        }
        Capture::Done(decision) => (*decision, Work::Done),
        Capture::NotHeld => return Err(not_held.into()),
    };
    (hold.stage, hold.capture) = (HoldStage::Capturing, Some(command_ref(call.key)));
    Ok(Transition {
        undo: record.undo.clone(),
        before: record,
        decision,
        hold: None,
        answers_return: false,
        work,
        trace_context: Some(call.span.in_scope(current_headers)),
        charge_id: None,
        span: call.span,
    })
}
