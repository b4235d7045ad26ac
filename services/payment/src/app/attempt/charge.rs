//! The calls that capture a payment's money, or prevent that.
//!
//! The processor calls a charge an *intent*. An attempt may be the repetition of one that crashed or got no answer,
//! and the card must still be charged only once:
//!
//! 1. *Create* the intent, which moves no money. The idempotency key derives from the payment's ID, so a worker that
//!    repeats the call after a crash gets the same intent.
//! 2. *Confirm* it, which captures the money. The processor captures an intent at most once, so this can be repeated,
//!    too.
//! 3. If the answer is an error that does not show what happened, *retrieve* the intent. If there is no answer, the
//!    confirm may still be running, so the attempt ends undecided and is repeated later.
//!
//! An undo *cancels* the intent instead of confirming it. After that, a confirm that arrives late captures nothing.
//!
//! The processor stores the first result of a key, even a 500, and replays it for every repetition. Such a key can
//! never succeed. Every attempt therefore starts at the first key, and takes the next one only when the processor
//! replays a 500. So all workers arrive at the same key without a stored counter, and only one intent of a payment is
//! ever confirmed.

use std::sync::Arc;

use tercet_crash_point::around;
use time::Duration;

use super::{Attempt, AttemptResult, STORED_ERROR, UNAVAILABLE, unavailable, undecided};
use crate::{
    domain::{ChargeOutcome, Operation, Reason},
    gateway::{CardKind, Failure, Gateway, Intent, IntentId, IntentRequest, IntentState},
    store::payments::Record,
};

/// The create has this many keys, and so has the confirm. With the default backoff, they last for 90 seconds of errors.
pub(super) const KEYS_MAX: u32 = 10;

/// An intent is searched in these periods around the payment's creation: first where it usually is, then for as long
/// as it may be created, and last where a wrong clock would put it.
const PERIODS: [(Duration, Duration); 3] = [
    (Duration::minutes(-5), Duration::minutes(5)),
    (Duration::minutes(5), Duration::hours(25)),
    (Duration::hours(-1), Duration::minutes(-5)),
];

/// The value that the next call needs, or the result with which the attempt ends early.
pub(super) type Step<T> = Result<T, AttemptResult>;

impl<G: Gateway> Attempt<G> {
    /// Captures the money, or finds out whether it was captured.
    pub(in crate::app) async fn charge(&mut self, record: &Record) -> AttemptResult {
        let state = async {
            let intent = self.intent(record).await?;
            match self.confirm(record, &intent).await? {
                // No customer is there to authenticate, and until it is cancelled the intent may capture.
                IntentState::RequiresAction => {
                    let reason = Reason::from_code("AUTHENTICATION_REQUIRED");
                    Err(AttemptResult::MustCancel(reason))
                }
                state => Ok(state),
            }
        };
        charge_result(state.await)
    }

    /// Prevents any further capture, or finds out that there was one.
    pub(in crate::app) async fn cancel_charge(&mut self, record: &Record) -> AttemptResult {
        let state = async {
            let intent = if record.payment.is_reopened {
                // The intent that captured may not be the stored one, for example after a restored database.
                let stored = record.payment.gateway_intent_id.clone().map(IntentId);
                let intent = self.find_intent(record).await?.or(stored);
                intent.ok_or(AttemptResult::Charge(ChargeOutcome::Canceled))?
            } else {
                self.intent(record).await?
            };
            if record.hold.is_some() {
                // Also if its challenge has succeeded since it was read.
                return self.release(&intent).await;
            }
            self.cancel(&intent).await
        };
        charge_result(state.await)
    }

    /// Confirms the intent under the first key that has no stored 500, and returns its state.
    async fn confirm(&mut self, record: &Record, intent: &IntentId) -> Step<IntentState> {
        let gateway = Arc::clone(&self.gateway);
        let card = match &record.payment_method {
            Some(method) if method.confirmation_token().is_some() => CardKind::Token(method),
            Some(method) if method.customer().is_some() => CardKind::Saved,
            _ => CardKind::OneTime,
        };
        for key_number in 0..KEYS_MAX {
            let confirm = gateway.confirm_intent(intent, record.payment.id, key_number, card);
            let confirm = around("gateway.confirm", confirm);
            match self.log_intent(Operation::Confirm, confirm).await {
                Err(failure) if failure.is_stored_error() => {}
                Err(Failure::Refused { reason, .. }) => {
                    return self.state_after_refusal(intent, reason).await;
                }
                answer => return self.state_after(intent, answer).await,
            }
            // The confirm may have captured the money despite its 500. Later keys skip this read, because the
            // processor captures an intent only once, under whichever key.
            if key_number == 0 {
                match self.retrieve(intent).await? {
                    IntentState::Open => {}
                    state => return Ok(state),
                }
            }
        }
        Ok(IntentState::Open)
    }

    /// Reads the intent after a refused confirm, because another confirm may have captured the money, or may still.
    async fn state_after_refusal(
        &mut self,
        intent: &IntentId,
        reason: Reason,
    ) -> Step<IntentState> {
        match self.retrieve(intent).await? {
            IntentState::Open | IntentState::RequiresAction => {
                Err(AttemptResult::MustCancel(reason))
            }
            // An attempt that is not saved has cancelled it, for example before the database was restored.
            IntentState::Canceled => Ok(IntentState::Declined(reason)),
            state => Ok(state),
        }
    }

    /// Cancels the intent of a hold. A decline does not end that: a browser with its secret can confirm it again.
    async fn release(&mut self, intent: &IntentId) -> Step<IntentState> {
        Ok(match self.cancel(intent).await? {
            IntentState::Declined(_) => IntentState::Open,
            state => state,
        })
    }

    async fn cancel(&mut self, intent: &IntentId) -> Step<IntentState> {
        let gateway = Arc::clone(&self.gateway);
        let cancel = around("gateway.cancel", gateway.cancel_intent(intent));
        let answer = self.log_intent(Operation::Cancel, cancel).await;
        self.state_after(intent, answer).await
    }

    /// Returns the intent's state after a confirm or a cancel that got this `answer`.
    async fn state_after(
        &mut self,
        intent: &IntentId,
        answer: Result<Intent, Failure>,
    ) -> Step<IntentState> {
        match answer {
            Ok(intent) => Ok(intent.state),
            // Only the intent shows the outcome.
            Err(failure) if failure.is_finished() => self.retrieve(intent).await,
            // The call may still be running: repeat it later, under the same key.
            Err(failure) => Err(unavailable(&failure)),
        }
    }

    async fn retrieve(&mut self, intent: &IntentId) -> Step<IntentState> {
        let gateway = Arc::clone(&self.gateway);
        let retrieve = around("gateway.retrieve", gateway.retrieve_intent(intent));
        let found = self.log_intent(Operation::RetrieveIntent, retrieve).await;
        Ok(found.map_err(|failure| unavailable(&failure))?.state)
    }

    /// Logs a call whose answer may show the capture.
    fn log_intent(
        &mut self,
        operation: Operation,
        call: impl Future<Output = Result<Intent, Failure>>,
    ) -> impl Future<Output = Result<Intent, Failure>> {
        let logged = self.calls.log_charge(operation, call, describe);
        let charge_id = &mut self.charge_id;
        async move {
            let answer;
            (answer, *charge_id) = logged.await;
            answer
        }
    }

    /// Returns the payment's intent. Its ID is not saved before the confirm, which would cost a commit: the same
    /// create requests return it again for as long as the processor keeps their keys.
    pub(super) async fn intent(&mut self, record: &Record) -> Step<IntentId> {
        if let Some(id) = &record.payment.gateway_intent_id {
            return Ok(IntentId(id.clone()));
        }
        let Some(payment_method) = &record.payment_method else {
            return Err(undecided("NOTHING_TO_CHARGE")); // a tombstone, which is never open
        };
        let declined = |reason| AttemptResult::Charge(ChargeOutcome::Declined(reason));
        if record.create_key_is_old {
            let found = self.find_intent(record).await?;
            return found.ok_or_else(|| declined(Reason::from_code("CHARGE_NOT_FOUND")));
        }
        for key_number in 0..KEYS_MAX {
            let request = IntentRequest {
                payment_id: record.payment.id,
                amount: record.payment.amount,
                payment_method: payment_method.clone(),
                key_number,
                is_hold: record.hold.is_some(),
                reference: record.reference.as_deref(),
            };
            let create = around("gateway.create", self.gateway.create_intent(&request));
            let created = self.calls.log(Operation::CreateIntent, create, describe);
            match created.await {
                Ok(intent) => return Ok(self.set_intent(intent.id)),
                // The failed create may have left an intent. No worker has its ID, so none confirms it.
                Err(failure) if failure.is_stored_error() => {}
                Err(failure @ Failure::Unknown { .. }) => {
                    return Err(unavailable(&failure));
                }
                // Nothing was created, so there is nothing to confirm.
                Err(Failure::Refused { reason, .. }) if record.attempts == 1 => {
                    return Err(declined(reason));
                }
                // An earlier attempt may have created the intent.
                Err(Failure::Refused { reason, .. }) => {
                    return self.find_intent(record).await?.ok_or(declined(reason));
                }
            }
        }
        // No worker can have got an intent, so none was confirmed.
        Err(declined(Reason::from_code(STORED_ERROR)))
    }

    /// Finds the intent by the payment's ID, where the create request must not be repeated.
    async fn find_intent(&mut self, record: &Record) -> Step<Option<IntentId>> {
        let id = record.payment.id;
        let at = record.payment.created_at;
        let mut intents = Vec::new();
        for (from, until) in PERIODS {
            let find = self.gateway.find_intents(id, at + from..at + until);
            let find = around("gateway.find", find);
            let describe = |found: &Vec<_>| if found.is_empty() { "NONE" } else { "FOUND" };
            let found = self.calls.log(Operation::FindIntents, find, describe).await;
            intents.extend(found.map_err(|failure| unavailable(&failure))?);
            // An intent that has not succeeded may be left from a create that failed, so the search continues.
            if (intents.iter()).any(|intent: &Intent| intent.state == IntentState::Succeeded) {
                break;
            }
        }
        let first = intents.into_iter().min_by_key(|intent| match intent.state {
            IntentState::Succeeded => 0,
            IntentState::RequiresAction => 1,
            IntentState::Open => 2,
            IntentState::Declined(_) => 3,
            IntentState::Canceled => 4,
        });
        Ok(first.map(|intent| self.set_intent(intent.id)))
    }

    fn set_intent(&mut self, id: IntentId) -> IntentId {
        self.intent_id = Some(id.0.clone());
        id
    }
}

fn describe(intent: &Intent) -> &'static str {
    match intent.state {
        IntentState::Succeeded => "SUCCEEDED",
        IntentState::Declined(_) => "DECLINED",
        IntentState::Canceled => "CANCELED",
        IntentState::RequiresAction => "REQUIRES_ACTION",
        IntentState::Open => "OPEN",
    }
}

fn charge_result(state: Step<IntentState>) -> AttemptResult {
    AttemptResult::Charge(match state {
        Ok(IntentState::Succeeded) => ChargeOutcome::Captured,
        Ok(IntentState::Declined(reason)) => ChargeOutcome::Declined(reason),
        Ok(IntentState::Canceled) => ChargeOutcome::Canceled,
        Ok(IntentState::Open | IntentState::RequiresAction) => return undecided(UNAVAILABLE),
        Err(result) => return result,
    })
}
