//! A card processor with Stripe's intents and idempotency keys. Unlike Stripe it refunds any amount, so that only
//! Tercet's own rules prevent a second refund.

use std::{collections::BTreeMap, fmt};

use crate::domain::{RefundId, RefundState};

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Processor {
    /// An ID is an index, here and for the refunds.
    pub(crate) intents: Vec<Intent>,
    pub(crate) refunds: Vec<Refund>,
    /// The first response under each idempotency key.
    pub(crate) stored: BTreeMap<String, Response>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Intent {
    Open,
    Challenged,
    /// The browser can still confirm it again.
    ChallengeFailed,
    Declined,
    Held,
    Captured,
    Canceled,
}

#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Refund {
    pub(crate) id: RefundId,
    pub(crate) minor: i64,
    pub(crate) state: RefundState,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Request {
    pub(crate) call: Call,
    pub(crate) key: Option<String>,
}

/// Each with its intent, if it has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Call {
    Create,
    Charge(usize),
    Hold(usize),
    Capture(usize),
    Cancel(usize),
    Read(usize),
    Refund(RefundId, i64),
    ListRefunds,
}

#[derive(Clone, Debug, Hash)]
pub(crate) enum Response {
    Intent(usize, Intent),
    Refund(usize, RefundState),
    Refunds(Vec<Refund>),
    Refused,
    /// A 500, or a 400 about the intent's state.
    Inconclusive,
    /// A 500 that is replayed.
    StoredError,
    TimedOut,
}

/// How a new request ends, if not well.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Twist {
    Decline,
    Challenge,
    LeavePending,
    Refuse,
    FailBefore,
    FailAfter,
}

impl Processor {
    pub(crate) fn execute(&mut self, request: &Request, twist: Option<Twist>) -> Response {
        let Some(key) = &request.key else {
            return self.act(request.call, None);
        };
        match (self.stored.get(key).cloned(), request.call) {
            // The HTTP adapter reads a hold's intent after a replay.
            (Some(Response::Intent(id, _)), Call::Hold(_) | Call::Capture(_)) => {
                self.act(Call::Read(id), None)
            }
            (Some(stored), _) => stored,
            (None, call) => {
                let response = self.act(call, twist);
                if matches!(twist, Some(Twist::FailBefore | Twist::FailAfter)) {
                    self.stored.insert(key.clone(), Response::StoredError);
                    return Response::Inconclusive;
                }
                self.stored.insert(key.clone(), response.clone());
                response
            }
        }
    }

    /// A closed payment is not charged again, but a refund may reuse the key of an earlier one.
    pub(crate) fn forget_keys_of_the_charge(&mut self) {
        let is_of_refund =
            |key: &str| key.starts_with("refund:") || key.starts_with(char::is_numeric);
        self.stored.retain(|key, _| is_of_refund(key));
    }

    fn act(&mut self, call: Call, twist: Option<Twist>) -> Response {
        use Intent::{Canceled, Captured, Challenged, Declined, Held, Open};
        let state = |id: usize| self.intents.get(id).copied().unwrap_or(Canceled);
        match (call, twist) {
            (_, Some(Twist::FailBefore | Twist::Refuse)) => Response::Refused,
            (Call::Create, _) => {
                self.intents.push(Open);
                Response::Intent(self.intents.len() - 1, Open)
            }
            (Call::Charge(id) | Call::Hold(id), _) if state(id) != Open => Response::Inconclusive,
            (Call::Charge(id) | Call::Hold(id), Some(Twist::Decline)) => self.set(id, Declined),
            // No customer is there to pass it.
            (Call::Charge(id), Some(Twist::Challenge)) => Response::Intent(id, Challenged),
            (Call::Hold(id), Some(Twist::Challenge)) => self.set(id, Challenged),
            (Call::Charge(id), _) => self.set(id, Captured),
            (Call::Hold(id), _) => self.set(id, Held),
            (Call::Capture(id), _) if state(id) == Held => self.set(id, Captured),
            (Call::Cancel(id), _) if !matches!(state(id), Captured | Canceled) => {
                self.set(id, Canceled)
            }
            (Call::Capture(_) | Call::Cancel(_), _) => Response::Inconclusive,
            (Call::Read(id), _) => Response::Intent(id, state(id)),
            (Call::Refund(id, minor), _) => {
                let state = if twist == Some(Twist::LeavePending) {
                    RefundState::Pending
                } else {
                    RefundState::Succeeded
                };
                self.refunds.push(Refund { id, minor, state });
                Response::Refund(self.refunds.len() - 1, state)
            }
            (Call::ListRefunds, _) => Response::Refunds(self.refunds.clone()),
        }
    }

    pub(crate) fn set(&mut self, id: usize, state: Intent) -> Response {
        if let Some(intent) = self.intents.get_mut(id) {
            *intent = state;
        }
        Response::Intent(id, state)
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.call {
            Call::Create => "create an intent",
            Call::Charge(_) => "charge the card",
            Call::Hold(_) => "hold the amount",
            Call::Capture(_) => "capture the hold",
            Call::Cancel(_) => "cancel the intent",
            Call::Read(_) => "read the intent",
            Call::Refund(..) => "refund",
            Call::ListRefunds => "list the refunds",
        })
    }
}
