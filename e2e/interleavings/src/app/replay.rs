//! A [`Gateway`] that gives an attempt the responses that it had before, and stops it at its next call.

use std::{
    collections::VecDeque,
    future::pending,
    ops::Range,
    sync::{Mutex, OnceLock},
};

use time::OffsetDateTime;

use crate::{
    domain::{
        ListedRefund, PaymentId, ProcessorEvent, Reason, RefundList, disputes::dispute::Dispute,
    },
    gateway::{
        CardKind, CreatedRefund, Failure, FailureCause, Gateway, HoldCall, HoldState, Intent,
        IntentId, IntentRequest, IntentState, Intervals, NewRefund,
    },
    processor::{self, Call, Request, Response},
    rows::NOW,
};

#[derive(Debug)]
pub(super) struct Replay {
    responses: Mutex<VecDeque<Response>>,
    next: OnceLock<Request>,
}

impl Replay {
    pub(super) fn new(responses: &[Response]) -> Self {
        Self {
            responses: Mutex::new(responses.iter().cloned().collect()),
            next: OnceLock::new(),
        }
    }

    pub(super) fn next_request(&self) -> Option<Request> {
        self.next.get().cloned()
    }

    async fn send(&self, call: Call, key: Option<String>) -> Response {
        if let Some(response) = self.responses.lock().ok().and_then(|mut it| it.pop_front()) {
            return response;
        }
        self.next.get_or_init(|| Request { call, key });
        pending().await
    }

    async fn intent(&self, call: Call, key: Option<String>) -> Result<Intent, Failure> {
        use processor::Intent as At;
        let (id, state) = match self.send(call, key).await {
            Response::Intent(id, state) => (IntentId(id.to_string()), state),
            other => return Err(failure(&other)),
        };
        let state = match state {
            At::Open | At::Held => IntentState::Open,
            At::Challenged => IntentState::RequiresAction,
            At::ChallengeFailed | At::Declined => IntentState::Declined(declined()),
            At::Captured => IntentState::Succeeded,
            At::Canceled => IntentState::Canceled,
        };
        Ok(Intent { id, state })
    }
}

impl Gateway for Replay {
    fn intervals(&self) -> Intervals {
        Intervals::default()
    }

    async fn create_intent(&self, new: &IntentRequest<'_>) -> Result<Intent, Failure> {
        self.intent(Call::Create, Some(format!("create:{}", new.key_number)))
            .await
    }

    async fn confirm_intent(
        &self,
        intent: &IntentId,
        _: PaymentId,
        key_number: u32,
        _: CardKind<'_>,
    ) -> Result<Intent, Failure> {
        self.intent(
            Call::Charge(index(intent)),
            Some(format!("charge:{key_number}")),
        )
        .await
    }

    async fn cancel_intent(&self, intent: &IntentId) -> Result<Intent, Failure> {
        self.intent(Call::Cancel(index(intent)), None).await
    }

    async fn retrieve_intent(&self, intent: &IntentId) -> Result<Intent, Failure> {
        self.intent(Call::Read(index(intent)), None).await
    }

    async fn call_hold(
        &self,
        intent: &IntentId,
        _: PaymentId,
        call: HoldCall<'_>,
    ) -> Result<HoldState, Failure> {
        use processor::Intent as At;
        let id = index(intent);
        let (call, key) = match call {
            HoldCall::Confirm { key_number, .. } | HoldCall::ConfirmToken { key_number, .. } => {
                (Call::Hold(id), Some(format!("hold:{key_number}")))
            }
            HoldCall::Capture { key_number } => {
                (Call::Capture(id), Some(format!("capture:{key_number}")))
            }
            HoldCall::Retrieve => (Call::Read(id), None),
        };
        Ok(match self.send(call, key).await {
            Response::Intent(_, At::Open) => HoldState::Open,
            Response::Intent(_, At::Challenged) => HoldState::Challenged {
                client_secret: "".into(),
                redirect_url: None,
            },
            Response::Intent(_, At::ChallengeFailed | At::Declined) => {
                HoldState::Declined(declined())
            }
            Response::Intent(_, At::Held) => HoldState::Held,
            Response::Intent(_, At::Captured) => HoldState::Captured,
            Response::Intent(_, At::Canceled) => HoldState::Canceled,
            other => return Err(failure(&other)),
        })
    }

    async fn create_refund(&self, new: &NewRefund) -> Result<CreatedRefund, Failure> {
        let call = Call::Refund(new.refund_id, new.amount_minor);
        match self.send(call, Some(new.idempotency_key.clone())).await {
            Response::Refund(id, state) => Ok(CreatedRefund {
                id: id.to_string(),
                state,
            }),
            other => Err(failure(&other)),
        }
    }

    async fn list_refunds(&self, _: &IntentId) -> Result<RefundList, Failure> {
        let listed = |(id, it): (usize, processor::Refund)| ListedRefund {
            id: id.to_string(),
            refund_id: Some(it.id),
            amount_minor: it.minor,
            state: it.state,
            failure_reason: None,
            is_reversed: false,
            created_at: NOW,
        };
        match self.send(Call::ListRefunds, None).await {
            Response::Refunds(all) => Ok(RefundList {
                refunds: all.into_iter().enumerate().rev().map(listed).collect(),
                ..RefundList::default()
            }),
            other => Err(failure(&other)),
        }
    }

    // No attempt makes the other calls here. One that did would stop without a request, which fails the check.

    async fn find_intents(
        &self,
        _: PaymentId,
        _: Range<OffsetDateTime>,
    ) -> Result<Vec<Intent>, Failure> {
        pending().await
    }

    async fn find_payment(&self, _: &IntentId) -> Result<Option<PaymentId>, Failure> {
        pending().await
    }

    async fn list_disputes(&self, _: &IntentId) -> Result<Vec<Dispute>, Failure> {
        pending().await
    }

    async fn list_challenge_events(
        &self,
        _: OffsetDateTime,
    ) -> Result<Vec<ProcessorEvent>, Failure> {
        pending().await
    }

    async fn list_events(&self, _: OffsetDateTime) -> Result<Vec<ProcessorEvent>, Failure> {
        pending().await
    }
}

fn index(intent: &IntentId) -> usize {
    intent.0.parse().unwrap_or(usize::MAX)
}

fn declined() -> Reason {
    Reason::from_code("CARD_DECLINED")
}

fn failure(response: &Response) -> Failure {
    let detail = String::new();
    let cause = match response {
        Response::Refused => {
            return Failure::Refused {
                reason: Reason::from_code("REFUSED"),
                detail,
            };
        }
        Response::StoredError => FailureCause::StoredError,
        Response::TimedOut => FailureCause::TimedOut,
        _ => FailureCause::Inconclusive,
    };
    Failure::Unknown { cause, detail }
}
