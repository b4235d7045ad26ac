//! The calls that hold a payment's money, follow its challenge, and capture it. Keys are used as for a charge.

use std::sync::Arc;

use tercet_crash_point::around;

use super::{
    Attempt, AttemptResult, STORED_ERROR, UNAVAILABLE,
    charge::{KEYS_MAX, Step},
    unavailable, undecided,
};
use crate::{
    domain::{ChargeOutcome, HOLD_CANCELED, Hold, HoldStage, Operation, PaymentId, Reason},
    gateway::{Failure, Gateway, HoldCall, HoldState, IntentId},
    store::payments::Record,
};

impl<G: Gateway> Attempt<G> {
    pub(in crate::app) async fn hold(&mut self, record: &Record, hold: &Hold) -> AttemptResult {
        self.try_hold(record, hold)
            .await
            .unwrap_or_else(|ended| ended)
    }

    async fn try_hold(&mut self, record: &Record, hold: &Hold) -> Step<AttemptResult> {
        let intent = self.intent(record).await?;
        let id = record.payment.id;
        let state = match hold.stage {
            HoldStage::Requested | HoldStage::Capturing => {
                self.write_hold(&intent, record, hold).await?
            }
            _ => self.read_hold(&intent, id).await?,
        };
        let is_overdue = hold.stage == HoldStage::Challenged && hold.challenge_left.is_zero();
        Ok(match state {
            HoldState::Captured => AttemptResult::Charge(ChargeOutcome::Captured),
            HoldState::Held if hold.stage < HoldStage::Capturing => AttemptResult::Held,
            HoldState::Declined(reason) => AttemptResult::MustCancel(reason),
            _ if is_overdue => {
                AttemptResult::MustCancel(Reason::from_code("AUTHENTICATION_EXPIRED"))
            }
            HoldState::Challenged { .. } if hold.stage < HoldStage::Held => {
                AttemptResult::Challenged(hold.challenge_left)
            }
            HoldState::Canceled => {
                AttemptResult::Charge(ChargeOutcome::Declined(Reason::from_code(HOLD_CANCELED)))
            }
            _ => undecided(UNAVAILABLE),
        })
    }

    /// Confirms or captures. After an error, only the intent shows what has happened.
    async fn write_hold(
        &mut self,
        intent: &IntentId,
        record: &Record,
        hold: &Hold,
    ) -> Step<HoldState> {
        let (id, card) = (record.payment.id, record.payment_method.as_ref());
        let token = card.filter(|card| card.confirmation_token().is_some());
        let is_capture = hold.stage == HoldStage::Capturing;
        let return_url = hold.return_url.as_deref();
        for key_number in 0..KEYS_MAX {
            let call = match token {
                _ if is_capture => HoldCall::Capture { key_number },
                Some(token) => HoldCall::ConfirmToken {
                    key_number,
                    return_url,
                    token,
                },
                None => HoldCall::Confirm {
                    key_number,
                    return_url,
                },
            };
            let failure = match self.call_hold(intent, id, call).await {
                Ok(state) => return Ok(state),
                Err(failure) if failure.is_finished() => failure,
                // The call may still be running: repeat it later, under the same key.
                Err(failure) => return Err(unavailable(&failure)),
            };
            let state = self.read_hold(intent, id).await?;
            let is_unchanged = matches!(
                (&state, is_capture),
                (HoldState::Open, false) | (HoldState::Held, true)
            );
            match failure {
                _ if !is_unchanged => return Ok(state),
                Failure::Refused { .. } if is_capture => {
                    return Ok(HoldState::Declined(Reason::from_code("CAPTURE_REFUSED")));
                }
                Failure::Refused { reason, .. } => return Ok(HoldState::Declined(reason)),
                _ if failure.is_stored_error() => {}
                Failure::Unknown { .. } => return Err(unavailable(&failure)),
            }
        }
        // No key is left, and no saga may give up its pivot. The cancel decides.
        Ok(HoldState::Declined(Reason::from_code(STORED_ERROR)))
    }

    async fn read_hold(&mut self, intent: &IntentId, id: PaymentId) -> Step<HoldState> {
        let read = self.call_hold(intent, id, HoldCall::Retrieve).await;
        read.map_err(|failure| unavailable(&failure))
    }

    async fn call_hold(
        &mut self,
        intent: &IntentId,
        id: PaymentId,
        call: HoldCall<'_>,
    ) -> Result<HoldState, Failure> {
        let gateway = Arc::clone(&self.gateway);
        let sent = async {
            let sent = gateway.call_hold(intent, id, call);
            match call {
                HoldCall::Confirm { .. } | HoldCall::ConfirmToken { .. } => {
                    around("gateway.hold", sent).await
                }
                HoldCall::Capture { .. } => around("gateway.capture", sent).await,
                HoldCall::Retrieve => around("gateway.read_hold", sent).await,
            }
        };
        let operation = match call {
            HoldCall::Confirm { .. } | HoldCall::ConfirmToken { .. } => Operation::Confirm,
            HoldCall::Capture { .. } => Operation::Capture,
            HoldCall::Retrieve => Operation::RetrieveIntent,
        };
        let answer;
        (answer, self.charge_id) = self.calls.log_charge(operation, sent, describe).await;
        answer
    }
}

fn describe(state: &HoldState) -> &'static str {
    match state {
        HoldState::Open => "OPEN",
        HoldState::Challenged { .. } => "REQUIRES_ACTION",
        HoldState::Held => "HELD",
        HoldState::Captured => "SUCCEEDED",
        HoldState::Declined(_) => "DECLINED",
        HoldState::Canceled => "CANCELED",
    }
}
