//! One attempt to advance a payment: which calls to the card processor, in which order, and what their
//! answers mean. Nothing is saved here.
//!
//! | The payment is | and | so the attempt |
//! |---|---|---|
//! | CHARGING, `OUTCOME_UNKNOWN` | still wanted | creates and confirms the intent, under its fixed keys |
//! | CHARGING, `OUTCOME_UNKNOWN` | is a hold | confirms, reads or captures the intent, by the stage |
//! | CHARGING, `OUTCOME_UNKNOWN` | has a saved reason to decline | cancels the intent |
//! | CHARGING, `OUTCOME_UNKNOWN` | must be undone | cancels the intent, so that a late confirm captures nothing; no call if no worker got an intent |
//! | `OUTCOME_UNKNOWN` | was reopened | finds the intent in the processor's list first, then cancels it |
//! | REFUNDING | the list of refunds has no live one with its ID | requests the refund |
//! | REFUNDING | it has | saves that one's state |

mod charge;
mod holds;
mod refund;

use std::{sync::Arc, time::Duration};

use tercet_payment_model::CallFailure;

pub(super) use self::refund::{pending, refunded};
pub(super) use crate::domain::AttemptResult;
use crate::{
    domain::{Operation, ProcessorCall, Reason},
    gateway::{Failure, FailureCause, with_notes},
};

/// One reason for all kinds of missing answers: each change of the reason is published.
const UNAVAILABLE: &str = "GATEWAY_UNAVAILABLE";
/// The processor has stored a 500 under the key.
pub(super) const STORED_ERROR: &str = "PROCESSOR_ERROR";

/// The processor, and the calls of this attempt.
#[derive(Debug)]
pub(super) struct Attempt<G> {
    gateway: Arc<G>,
    pub(super) calls: Calls,
    /// The charge's intent, once it is known.
    pub(super) intent_id: Option<String>,
    /// The processor's ID of the charge that captured the money.
    pub(super) charge_id: Option<String>,
}

impl<G> Attempt<G> {
    pub(super) fn new(gateway: Arc<G>) -> Self {
        Self {
            gateway,
            calls: Calls::default(),
            intent_id: None,
            charge_id: None,
        }
    }
}

/// Calls to the processor, oldest first.
#[derive(Debug, Default)]
pub(super) struct Calls(pub(super) Vec<ProcessorCall>);

impl Calls {
    /// Awaits `call`, and adds it. `describe` names an answer that is no failure.
    fn log<T>(
        &mut self,
        operation: Operation,
        call: impl Future<Output = Result<T, Failure>>,
        describe: impl FnOnce(&T) -> &'static str,
    ) -> impl Future<Output = Result<T, Failure>> {
        let logged = self.log_charge(operation, call, describe);
        async move { logged.await.0 }
    }

    /// The same, with the ID of the charge if the answer is an intent that has succeeded.
    fn log_charge<T>(
        &mut self,
        operation: Operation,
        call: impl Future<Output = Result<T, Failure>>,
        describe: impl FnOnce(&T) -> &'static str,
    ) -> impl Future<Output = (Result<T, Failure>, Option<String>)> {
        // Each future around it would keep a copy of its kilobytes.
        let call = with_notes(Box::pin(call));
        async move {
            let (answer, notes) = call.await;
            let result = answer.as_ref().map(|value| (describe(value), notes.error));
            self.push(operation, result, notes.request_id);
            (answer, notes.charge_id)
        }
    }

    fn push(
        &mut self,
        operation: Operation,
        answer: Result<(&'static str, Option<String>), &Failure>,
        request_id: Option<String>,
    ) {
        let (result, detail) = match answer {
            Ok(result) => result,
            Err(Failure::Refused { detail, .. }) => {
                (CallFailure::Refused.as_str(), Some(detail.clone()))
            }
            Err(Failure::Unknown { cause, detail }) => {
                let result = match cause {
                    FailureCause::NotSent => CallFailure::NoAnswer,
                    FailureCause::TimedOut => CallFailure::TimedOut,
                    FailureCause::Inconclusive
                    | FailureCause::StoredError
                    | FailureCause::KeyReused => CallFailure::Unknown,
                    FailureCause::Busy { .. } => CallFailure::Busy,
                };
                (result.as_str(), Some(detail.clone()))
            }
        };
        self.0.push(ProcessorCall {
            operation,
            result,
            detail,
            request_id,
        });
    }
}

pub(super) fn unavailable(failure: &Failure) -> AttemptResult {
    AttemptResult::Undecided {
        reason: Reason::from_code(UNAVAILABLE),
        retry_after: failure.retry_after(),
    }
}

/// The processor answered, and the operation is not finished.
pub(super) fn undecided(reason: &str) -> AttemptResult {
    AttemptResult::Undecided {
        reason: Reason::from_code(reason),
        retry_after: Duration::ZERO,
    }
}
