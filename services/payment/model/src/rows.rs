//! The rows of the payment database, as the tools read them.

use tercet_model::{Stored, When, row};
use uuid::Uuid;

use crate::{Balance, CallFailure, Operation, PartialRefundState, Status};

row! {
    /// A payment; read by its id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Payment {
        pub id: Uuid,
        pub order_id: Uuid,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        /// The order's total, in minor units.
        pub amount_minor: i64,
        pub currency: String,
        pub captured_minor: i64,
        pub refunded_minor: i64,
        /// See [`Balance`] for these four.
        pub returned_minor: i64,
        pub goodwill_minor: i64,
        pub pending_minor: i64,
        pub owed_minor: i64,
        /// Why the debt last grew.
        pub refund_failure: Option<String>,
        /// Paid to the customer without the card processor.
        pub repaid_minor: i64,
        /// Withdrawn by open disputes.
        pub disputed_minor: i64,
        /// Withdrawn by lost disputes.
        pub charged_back_minor: i64,
        /// The version of its latest event; 0 before the first.
        pub version: i64,
        /// Tries in this phase.
        pub attempts: i32,
        /// When the card processor is called next.
        pub next_attempt: Option<When>,
        pub changed: When,
    }
}

impl Stored for Payment {
    const SELECT: &'static str = "
        SELECT payment_id AS id, order_id, status AS state, amount_minor, currency, captured_minor,
               refunded_minor, owed_minor, refund_failure, repaid_minor, disputed_minor,
               returned_minor, goodwill_minor,
               pending_outside_minor + (status = 'REFUNDING')::int * delayed_refund_minor AS pending_minor,
               charged_back_minor, version, attempts, ARRAY[updated_at, now()] AS changed,
               CASE WHEN next_attempt_at IS NOT NULL THEN ARRAY[next_attempt_at, now()] END
                   AS next_attempt
          FROM payments WHERE $1::uuid IS NULL OR payment_id = $1";
}

impl Payment {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<Status> {
        Status::parse(&self.state).ok()
    }

    /// Whether the card processor may still be called for it.
    pub fn is_open(&self) -> bool {
        self.state().is_some_and(Status::is_open)
    }

    /// Its amounts, without regard to an undo.
    pub fn balance(&self) -> Balance {
        Balance {
            captured: self.captured_minor,
            returned: self.returned_minor,
            goodwill: self.goodwill_minor,
            refunded: self.refunded_minor,
            pending: self.pending_minor,
            repaid: self.repaid_minor,
            owed: self.owed_minor,
            disputed: self.disputed_minor,
            charged_back: self.charged_back_minor,
            is_undone: false,
        }
    }

    /// What the customer lacks of returns over `returned_minor`: it is neither paid in any way, on its way, disputed,
    /// nor owed.
    pub fn shortfall_minor(&self, returned_minor: i64) -> i64 {
        let paid = self.refunded_minor + self.repaid_minor + self.charged_back_minor;
        let due = returned_minor.min(self.captured_minor);
        (due - paid - self.pending_minor - self.disputed_minor - self.owed_minor).max(0)
    }
}

row! {
    /// A refund; read by its payment's id, the latest last.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Refund {
        pub id: Uuid,
        pub amount_minor: i64,
        /// As stored; see [`state`](Self::state()).
        pub state: String,
        pub changed: When,
    }
}

impl Stored for Refund {
    const SELECT: &'static str = "
        SELECT refund_id AS id, amount_minor, status AS state, ARRAY[updated_at, now()] AS changed
          FROM refunds WHERE $1::uuid IS NULL OR payment_id = $1 ORDER BY created_at";
}

impl Refund {
    /// `None` if this version does not know the stored name.
    pub fn state(&self) -> Option<PartialRefundState> {
        PartialRefundState::parse(&self.state)
    }
}

row! {
    /// An open refund that waits for the card processor; read by its payment's id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct PendingRefund {
        pub amount_minor: i64,
        /// `INSUFFICIENT_FUNDS`, `REQUIRES_ACTION`, …
        pub reason: Option<String>,
        pub since: When,
    }
}

impl PendingRefund {
    pub fn new(amount_minor: i64, reason: Option<String>, since: When) -> Self {
        Self {
            amount_minor,
            reason,
            since,
        }
    }
}

impl Stored for PendingRefund {
    const SELECT: &'static str = "
        SELECT amount_minor, pending_reason AS reason, ARRAY[pending_since, now()] AS since FROM refunds
         WHERE status = 'OPEN' AND pending_since IS NOT NULL AND ($1::uuid IS NULL OR payment_id = $1)";
}

row! {
    /// A call to the card processor; read by its payment's id: the latest 200, the latest last.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct GatewayCall {
        /// As stored; see [`operation`](Self::operation()).
        pub operation: String,
        /// `SUCCEEDED`, `TIMED_OUT`, …
        pub result: String,
        /// The card processor's own words.
        pub detail: Option<String>,
        /// By which the card processor's support finds the call.
        pub request_id: Option<String>,
        /// Which try of its phase it belonged to, from 1.
        pub attempt: i32,
        pub finished: When,
    }
}

impl Stored for GatewayCall {
    const SELECT: &'static str = "
        SELECT operation, result, detail, request_id, attempt, ARRAY[recorded_at, now()] AS finished
          FROM (SELECT * FROM gateway_attempts WHERE $1::uuid IS NULL OR payment_id = $1
                 ORDER BY id DESC LIMIT 200) AS latest
         ORDER BY id";
}

impl GatewayCall {
    /// `None` if this version does not know the stored name.
    pub fn api_operation(&self) -> Option<Operation> {
        Operation::parse(&self.operation)
    }

    /// Its result, if that is a failure.
    pub fn failure(&self) -> Option<CallFailure> {
        CallFailure::parse(&self.result)
    }
}

row! {
    /// One side of a transaction of the ledger; read by its payment's id.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct LedgerEntry {
        pub payment_id: Uuid,
        /// The version of the payment's event; with the payment it names the transaction.
        pub version: i64,
        /// The name of a [`LedgerAccount`](crate::LedgerAccount).
        pub account: String,
        /// Debits are positive, credits negative.
        pub amount_minor: i64,
        pub currency: String,
    }
}

impl Stored for LedgerEntry {
    const SELECT: &'static str = "
        SELECT payment_id, version, account, amount_minor, currency
          FROM ledger_entries WHERE $1::uuid IS NULL OR payment_id = $1";
}
